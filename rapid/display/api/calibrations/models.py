"""Response models for verification results and master calibs."""

from datetime import datetime

from pydantic import Field

from rapid.documents import NoExtraFieldsModel


class VerifiedItemView(NoExtraFieldsModel):
    """The item that was verified: a calibration exposure, or a build (the combination of exposures into master calibs)."""

    exposure_id: int = Field(description="The exposure; for a build, its newest input.")
    seq_num: int
    short_name: str = Field(default="", description="Its real sequence number, else a short file name or its UTC time.")
    pipeline: str
    kind: str = Field(description="bias, dark, flat, ptc, ...")
    is_master: bool = Field(description="True for a build of master calibs, False for a single exposure.")
    physical_filter: str | None = None
    begin: datetime | None = Field(default=None, description="Start of the exposure, TAI.")
    n_finished: int = Field(description="Number of detectors that have been processed.")
    n_expected: int = Field(description="Number of detectors that are to be processed.")
    outcome: str | None = Field(default=None, description="pass, warn, fail or not_measured; null if not verified.")
    unconfirmed: list[int] = Field(
        default_factory=list, description="In a night's list: the detectors whose master awaits a confirmation."
    )
    n_failed_amps: int | None = None
    failures: list[str] = Field(default_factory=list, description='First failures, as "R22_S11 C00 NOISE".')
    warnings: str = Field(default="", description='Tests that warn, with their counts: "NOISE 3".')


class AmpTestView(NoExtraFieldsModel):
    """The result of one verification test on one amplifier, or on the whole detector."""

    amp: str | None = None
    test: str
    value: float | None
    uncertainty: float | None = None
    unit: str = ""
    outcome: str
    warn: str | None = Field(default=None, description="The range outside which the test warns, as text.")
    error: str | None = Field(default=None, description="The range outside which the test fails, as text.")
    reason: str = Field(default="", description="Rationale for the limits.")
    note: str = Field(default="", description="Why the value is missing, or why it passes outside its limits.")


class DetectorVerification(NoExtraFieldsModel):
    """The verification outcome of one detector."""

    detector: int
    name: str
    state: str = Field(description="State of the detector in the exposure: finished, failed, ...")
    outcome: str | None = Field(default=None, description="Null if not verified.")
    failures: list[str] = Field(default_factory=list, description='All failures: "C00 NOISE".')
    amps: dict[str, str] = Field(default_factory=dict, description="Outcome of each amp.")
    tests: dict[str, str] = Field(default_factory=dict, description="Worst outcome of each test.")


class VerificationMatrix(NoExtraFieldsModel):
    """The verification outcomes of one exposure or calib build, as a matrix of detectors and tests."""

    subject: VerifiedItemView = Field(description="The exposure or calib build that was verified.")
    tests: list[str]
    detectors: list[DetectorVerification]


class DetectorTests(NoExtraFieldsModel):
    """Every test of one detector."""

    subject: VerifiedItemView = Field(description="The exposure or calib build that was verified.")
    detector: int
    name: str
    outcome: str | None
    excluded: dict[str, str] = Field(default_factory=dict, description="Excluded amplifiers, with the reason.")
    tests: list[AmpTestView]


class DetectorMasterCalib(NoExtraFieldsModel):
    """The master calib of one detector."""

    detector: int
    name: str
    calib_id: str
    state: str
    status: str = Field(default="", description="Its state, or else spare, unconfirmed or provisional.")
    comparison: str = Field(default="", description="How it compares with the calib before it, and what was decided.")
    outcome: str | None = None
    is_overridden: bool = Field(
        default=False, description="Whether it was certified although it did not pass its verification."
    )
    failures: list[str] = Field(default_factory=list)


class MasterCalibSet(NoExtraFieldsModel):
    """A set of master calibs of one kind and validity range, one for each detector."""

    kind: str
    physical_filter: str | None = None
    valid_from: datetime
    valid_to: datetime | None = None
    version: int
    created_at: datetime
    n_inputs: int = Field(description="Number of exposures that were combined, for the detector with the most.")
    states: dict[str, int] = Field(
        description="Number of detectors by state: certified, unconfirmed, rejected, withdrawn."
    )
    statuses: dict[str, int] = Field(default_factory=dict, description="Number of detectors by status.")
    outcomes: dict[str, int] = Field(description="Number of detectors by verification outcome.")
    is_in_force: bool = Field(description="Whether any of these calibs would be used for an exposure taken now.")
    detectors: list[DetectorMasterCalib]


class CalibrationNight(NoExtraFieldsModel):
    """Everything that was verified in a night, newest first."""

    day_obs: int
    previous: int | None = Field(default=None, description="Previous night with calibration exposures.")
    next: int | None = Field(default=None, description="Next night with calibration exposures.")
    readiness: str = Field(default="", description="A sentence on whether the camera is ready for the night.")
    flats: list[str] = Field(
        default_factory=list, description="A sentence for each filter on the flat that its exposures got."
    )
    subjects: list[VerifiedItemView] = Field(description="The exposures and calib builds that were verified.")

"""The data models of a night report."""

from datetime import datetime

from pydantic import Field

from rapid.documents import NoExtraFieldsModel


class ReportModel(NoExtraFieldsModel):
    """Base class for the sections of a night report."""


class Count(ReportModel):
    """The number of exposures of one image type and filter."""

    image_type: str
    physical_filter: str | None = None
    n: int
    exposure_time_s: float = Field(description="Total exposure time [s].")


class Gap(ReportModel):
    """An interval during which the shutter stayed closed."""

    after_seq_num: int
    begin: datetime = Field(description="UTC.")
    minutes: float


class Efficiency(ReportModel):
    """The observing efficiency of a night."""

    night_begin: datetime | None = Field(default=None, description="Sun at -12 degrees in the evening, UTC.")
    night_end: datetime | None = Field(default=None, description="Sun at -12 degrees in the morning, UTC.")
    night_hours: float | None = None
    first: datetime | None = Field(default=None, description="Start of the first sky exposure, UTC.")
    last: datetime | None = Field(default=None, description="End of the last sky exposure, UTC.")
    n_sky: int = Field(description="Number of sky exposures.")
    open_hours: float = Field(description="Time with the shutter open on the sky [h].")
    open_fraction: float | None = Field(default=None, description="Fraction of the night with the shutter open.")
    open_fraction_between: float | None = Field(
        default=None, description="Fraction of the time between the first and last exposure with the shutter open."
    )
    typical_gap_s: float | None = Field(
        default=None, description="Median time from the end of one exposure to the start of the next."
    )
    long_gaps: list[Gap] = Field(default_factory=list, description="The five longest gaps of more than two minutes.")


class LostTime(ReportModel):
    """Exposures and hours lost to one cause."""

    cause: str = Field(description="Kind of the main cause, as in verdicts; empty if none was found.")
    text: str = Field(description="Title of the cause.")
    n_bad: int = Field(description="Bad exposures, which must be taken again.")
    n_usable: int = Field(description="Exposures that this cause degraded to the grade Usable.")
    hours: float = Field(description="Open-shutter time of the bad exposures [h].")


class Spread(ReportModel):
    """The distribution of a metric over the exposures in one filter."""

    quantity: str
    title: str
    unit: str
    decimals: int
    physical_filter: str | None = Field(default=None, description="None: all filters together.")
    n: int
    median: float
    p10: float
    p90: float
    best: float
    worst: float


class SeriesPoint(ReportModel):
    """One exposure's value in a time series."""

    exposure_id: int
    seq_num: int
    at: datetime = Field(description="Start, UTC.")
    physical_filter: str | None = None
    value: float
    error: float | None = None


class Series(ReportModel):
    """The time series of a metric during a night."""

    quantity: str
    title: str
    unit: str
    decimals: int
    points: list[SeriesPoint]


class CalibVerdict(ReportModel):
    """One row of the report: the verification outcome of calibration exposures, or of masters built this night."""

    subject: str = Field(description="What was verified: exposure or master.")
    name: str = Field(description="Name of a failed exposure, or a count such as '3 detectors'.")
    kind: str
    physical_filter: str | None = None
    outcome: str | None = Field(default=None, description="pass, warn, fail; None: not verified.")
    state: str | None = Field(default=None, description="State of a master: certified, rejected or withdrawn.")
    status: str | None = Field(default=None, description="Its state, or else spare, unconfirmed or provisional.")
    n: int = Field(default=1, description="Number of exposures or detectors in this line.")
    failures: list[str] = Field(default_factory=list)

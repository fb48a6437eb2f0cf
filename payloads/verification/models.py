"""Verifications: value, limits and outcome of every test, amp by amp.

A `Verification` is for one detector of a calibration exposure, or for a new calib. `ExposureVerification` combines
them. `payloads.verification.layout` writes them in the layout of the LSST package cp_verify.
"""

from collections.abc import Iterator
from enum import StrEnum

from pydantic import Field, model_validator

from rapid.documents import FrozenModel


class Outcome(StrEnum):
    """The outcome of a test."""

    PASS = "pass"  # noqa: S105 - not a password
    WARN = "warn"
    """Unusual, but acceptable."""

    NOT_MEASURED = "not_measured"
    """There is no value; it counts neither as good nor as 0."""

    FAIL = "fail"

    @property
    def is_success(self) -> bool:
        """Whether a calib with this outcome is certified without an override."""
        return self in {Outcome.PASS, Outcome.WARN}


_SEVERITY = (Outcome.PASS, Outcome.WARN, Outcome.NOT_MEASURED, Outcome.FAIL)


def worst_outcome(outcomes: "Iterator[Outcome] | list[Outcome]") -> Outcome:
    """Return the worst outcome: fail before not measured before warn; not measured if there is none.

    Examples
    --------
    >>> worst_outcome([Outcome.PASS, Outcome.WARN]).value
    'warn'
    """
    return max(outcomes, key=_SEVERITY.index, default=Outcome.NOT_MEASURED)


class VerificationScope(StrEnum):
    """The level at which a test is applied: amplifier, detector or exposure."""

    AMP = "amp"
    DETECTOR = "detector"
    EXPOSURE = "exposure"


class Subject(StrEnum):
    """What is verified: a single calibration exposure, or a new calib."""

    EXPOSURE = "exposure"
    """A calibration exposure."""

    MASTER = "master"
    """A new calib, before it is certified."""


class Interval(FrozenModel):
    """A closed interval of allowed values. A bound that is None means no limit."""

    low: float | None = None
    high: float | None = None

    @model_validator(mode="after")
    def _check_bounds(self) -> "Interval":
        if self.low is None and self.high is None:
            raise ValueError("needs low, high, or both")
        if self.low is not None and self.high is not None and self.low > self.high:
            raise ValueError(f"low {self.low:g} is above high {self.high:g}")
        return self

    def excess(self, value: float) -> float:
        """Return the distance of a value from the interval, or 0 if it is inside."""
        below = self.low - value if self.low is not None else 0.0
        above = value - self.high if self.high is not None else 0.0
        return max(below, above, 0.0)

    def __str__(self) -> str:
        """Return the interval as text, such as `-0.05 to 0.05` or `at most 3`."""
        if self.low is None:
            return f"at most {self.high:g}"
        return f"at least {self.low:g}" if self.high is None else f"{self.low:g} to {self.high:g}"


class Limits(FrozenModel):
    """The limits of a test."""

    unit: str = Field(default="", description="Unit of value and intervals; empty for a ratio.")
    warn: Interval | None = Field(default=None, description="Values outside this interval give a warning.")
    error: Interval | None = Field(default=None, description="Values outside this interval fail.")
    required: bool = Field(default=True, description="Whether a calib without this value is not certified.")
    chance_sigma: float = Field(
        default=3.0,
        description="A value exceeds an interval if it is outside by more than this number of standard errors.",
    )
    reason: str = Field(default="", description="Reason for these limits.")
    valid_from: str = Field(default="", description="Date of the entry in the thresholds.")


class VerificationValue(FrozenModel):
    """The value and outcome of one test of one amp, detector or exposure."""

    value: float | None = Field(default=None, description="None if it could not be measured.")
    uncertainty: float | None = Field(default=None, description="Standard error of the value, where it is known.")
    outcome: Outcome = Outcome.PASS
    note: str = Field(
        default="", description="Reason for a missing value, or for a milder outcome than its limits give."
    )


class TestResult(FrozenModel):
    """One test with its location and limits, as returned by `Verification.results`."""

    __test__ = False  # keeps pytest from collecting this class

    detector: str
    amp: str | None
    test: str
    value: float | None
    uncertainty: float | None
    unit: str
    outcome: Outcome
    warn: Interval | None
    error: Interval | None
    reason: str
    note: str
    chance_sigma: float = 3.0

    @property
    def within_uncertainty_note(self) -> str:
        """A note that the value is outside a limit by less than its uncertainty allows; empty for other values."""
        passed_intervals = {Outcome.PASS: (self.warn, self.error), Outcome.WARN: (self.error,)}.get(self.outcome, ())
        if self.value is None or not self.uncertainty:
            return ""
        excess = max(
            (interval.excess(self.value) for interval in passed_intervals if interval is not None), default=0.0
        )
        if excess <= 0.0:
            return ""
        prefix = "outside" if self.outcome is Outcome.PASS else f"outside of {self.error}"
        return f"{prefix} by {excess / self.uncertainty:.2g} of its standard errors, {self.chance_sigma:g} are allowed"

    def __str__(self) -> str:
        """Return one line with the location, the test, the value with its error, and the limits."""
        location = f"{self.detector} {self.amp}" if self.amp else self.detector
        error = f" ± {self.uncertainty:.2g}" if self.uncertainty else ""
        value = "" if self.value is None else f"{self.value:.4g}{error} {self.unit}".rstrip()
        value_text = value or self.note or "not measured"
        interval = self.error if self.outcome is Outcome.FAIL else self.warn or self.error
        limit = ""
        if interval is not None and value:
            limit = "; ".join(part for part in (str(interval), self.note or self.within_uncertainty_note) if part)
        return f"{location} {self.test}: {self.outcome.value}, {value_text}{f' ({limit})' if limit else ''}"


class Verification(FrozenModel):
    """The verification of one detector of a calibration exposure, or of one new calib.

    Attributes
    ----------
    amps
        Results of the amplifiers' tests, by amp name and then by test name.
    tests
        Tests of the detector as a whole.
    limits
        Limits by test name.
    amp_limits
        Limits that differ from those in ``limits``, with keys such as ``"C00 NOISE"`` or ``"DET FRACTION"``.
    excluded
        The reason for each excluded amplifier. These are not tested.
    """

    camera: str
    kind: str = Field(description="bias, dark, flat, ptc, linearity, crosstalk, defects.")
    subject: Subject
    exposure: int = Field(description="The exposure; for a calib, its newest input.")
    detector: int
    detector_name: str
    physical_filter: str | None = None
    inputs: tuple[int, ...] = Field(default=(), description="Exposures from which a calib was built.")
    outcome: Outcome
    thresholds: str = Field(default="", description="Digest of the thresholds in force.")
    amps: dict[str, dict[str, VerificationValue]] = Field(default_factory=dict)
    tests: dict[str, VerificationValue] = Field(default_factory=dict)
    limits: dict[str, Limits] = Field(default_factory=dict)
    amp_limits: dict[str, Limits] = Field(default_factory=dict)
    excluded: dict[str, str] = Field(default_factory=dict)

    def results(self) -> Iterator[TestResult]:
        """Return every test: those of the amps, then those of the detector."""
        for amp, row in self.amps.items():
            for test, measurement in row.items():
                yield self._result(amp, test, measurement)
        for test, measurement in self.tests.items():
            yield self._result(None, test, measurement)

    def limits_of(self, amp: str | None, test: str) -> Limits:
        """Return the limits of a test of an amplifier, or of the detector if ``amp`` is None."""
        return self.amp_limits.get(f"{amp or 'DET'} {test}") or self.limits.get(test) or Limits()

    def _result(self, amp: str | None, test: str, measurement: VerificationValue) -> TestResult:
        limits = self.limits_of(amp, test)
        return TestResult(
            detector=self.detector_name,
            amp=amp,
            test=test,
            value=measurement.value,
            uncertainty=measurement.uncertainty,
            unit=limits.unit,
            outcome=measurement.outcome,
            warn=limits.warn,
            error=limits.error,
            reason=limits.reason,
            note=measurement.note,
            chance_sigma=limits.chance_sigma,
        )

    def tests_with_outcome(self, *outcomes: Outcome) -> tuple[str, ...]:
        """Return the tests with these outcomes, as ``"C00 NOISE"``; tests of the detector as ``"DET SCATTER"``."""
        rows = (*self.amps.items(), ("DET", self.tests))
        return tuple(
            f"{name} {test}"
            for name, row in rows
            for test, measurement in row.items()
            if measurement.outcome in outcomes
        )

    @property
    def failures(self) -> tuple[str, ...]:
        """Failed tests: ``"C00 NOISE"``."""
        return self.tests_with_outcome(Outcome.FAIL)

    @property
    def warnings(self) -> tuple[str, ...]:
        """Tests with a warning."""
        return self.tests_with_outcome(Outcome.WARN)

    @property
    def not_measured(self) -> tuple[str, ...]:
        """Tests without a value, required or not."""
        return self.tests_with_outcome(Outcome.NOT_MEASURED)

    @property
    def failing_amps(self) -> tuple[str, ...]:
        """Amps with a test that failed."""
        return tuple(
            amp
            for amp, row in self.amps.items()
            if any(measurement.outcome is Outcome.FAIL for measurement in row.values())
        )

    def to_stored(self) -> dict[str, object]:
        """Return the document for the results store, without default values."""
        return self.model_dump(mode="json", exclude_defaults=True)

    @classmethod
    def from_stored(cls, document: object) -> "Verification":
        """Return the verification of a stored document."""
        return cls.model_validate(document)


class DetectorOutcome(FrozenModel):
    """The outcome of one detector in an `ExposureVerification`."""

    outcome: Outcome
    failures: tuple[str, ...] = ()
    warnings: tuple[str, ...] = ()
    calib_id: str | None = None


class ExposureVerification(FrozenModel):
    """The verification of a calibration exposure or a new calib, combined over all detectors."""

    camera: str
    exposure: int
    kind: str
    subject: Subject = Subject.EXPOSURE
    physical_filter: str | None = None
    outcome: Outcome
    n_amps: int
    n_failed_amps: int
    detectors: dict[str, DetectorOutcome] = Field(default_factory=dict)
    tests: dict[str, VerificationValue] = Field(default_factory=dict, description="Tests over all detectors.")
    limits: dict[str, Limits] = Field(default_factory=dict)
    without: dict[str, str] = Field(
        default_factory=dict, description="The detectors without a verification, each with the reason."
    )

    @property
    def failures(self) -> tuple[str, ...]:
        """Failed tests, as ``"R22_S11 C00 NOISE"``; tests of all detectors as ``"EXP SCATTER"``."""
        exposure_failures = tuple(
            f"EXP {test}" for test, measurement in self.tests.items() if measurement.outcome is Outcome.FAIL
        )
        return exposure_failures + tuple(
            f"{name} {failure}"
            for name, detector_outcome in self.detectors.items()
            for failure in detector_outcome.failures
        )


def is_metric_test(test: str) -> bool:
    """Return whether a test is a site's limit on a metric. The names of the built-in tests are in upper case."""
    return test[:1].islower()

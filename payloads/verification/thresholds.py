"""Load the limits of the verification tests, which are dated entries in data files.

An entry of ``data/thresholds.yaml`` has a test's intervals for warning and failure, a reason and a start date. It may
apply only to some cameras, CCD types, detectors or amplifiers. An entry of the site's file takes precedence over the
packaged ones, then the most specific valid entry, then the newest.
"""

import json
import math
from collections.abc import Iterable
from datetime import date
from pathlib import Path
from typing import Annotated, Any

from pydantic import Field, ValidationError, field_validator, model_validator

from payloads.verification.models import Interval, Limits, Subject, VerificationScope, is_metric_test
from rapid.base.runtime.live_files import LiveFiles
from rapid.base.text.checksums import sha256_hex
from rapid.base.text.error_wording import describe_error
from rapid.base.text.known_names import find_closest, suggest_names
from rapid.base.text.site_files import read_yaml
from rapid.base.text.validation_errors import find_line
from rapid.definitions.calib_kinds import CALIB_KINDS
from rapid.definitions.camera.models import Amp, Camera, Detector
from rapid.definitions.camera.store import list_cameras, load_camera
from rapid.definitions.exposure.identifier_parsing import find_detectors, matches_detector_name
from rapid.definitions.exposure.ids import day_obs_to_date
from rapid.definitions.exposure.site_fields import ONE_OR_MANY, CameraName, Day
from rapid.definitions.metrics import describe, is_described, metric_catalogue
from rapid.documents import FrozenModel
from rapid.errors import ConfigurationError, RapidError

BUILT_IN_PATH = Path(__file__).parent / "data" / "thresholds.yaml"

MAX_BYTES = 4 * 1024 * 1024
"""Maximum file size: four times what an entry with a reason for every amplifier of the largest camera needs."""


class Threshold(FrozenModel):
    """One entry: the limits of a test."""

    test: str = Field(
        pattern=r"^([A-Z][A-Z0-9_]*|[a-z][a-z0-9_]*)$",
        max_length=64,
        description="A built-in test, in upper case, or a described metric.",
    )
    kinds: Annotated[tuple[str, ...], ONE_OR_MANY] = Field(
        min_length=1, description="Kinds of calibration that the entry applies to."
    )
    scope: VerificationScope = VerificationScope.AMP
    subjects: tuple[Subject, ...] = Field(
        default=(Subject.EXPOSURE, Subject.MASTER),
        min_length=1,
        description="Whether the entry applies to incoming exposures, to calibs (master), or to both.",
    )
    unit: str = Field(default="", description="Unit of the intervals; empty for a ratio.")
    warn: Interval | None = Field(default=None, description="Values outside this interval give a warning.")
    error: Interval | None = Field(default=None, description="Values outside this interval fail.")
    floor: float = Field(
        default=0.0,
        ge=0,
        description="For tests in standard errors: added to the error in quadrature, in the unit of the value.",
    )
    chance_sigma: float = Field(
        default=3.0,
        ge=0,
        description="A value exceeds a limit if it does so by more than this number of standard errors.",
    )
    only_if_harmful: bool = Field(
        default=False,
        description="For MEAN, AMP_CORNER, NOISE and READ_NOISE: whether a value beyond a limit must also harm images or be new.",
    )
    required: tuple[Subject, ...] = Field(
        default=(Subject.MASTER,), description="Subjects that do not pass without this value."
    )
    reason: str = Field(min_length=1, max_length=500, description="Reason for these limits.")
    valid_from: Day
    valid_to: Day | None = Field(default=None, description="First day on which the entry no longer applies.")
    overscan: bool | None = Field(
        default=None, description="Only for amps with an overscan (true), or without one (false); left out for all."
    )
    cameras: Annotated[tuple[CameraName, ...], ONE_OR_MANY] = ()
    physical_types: Annotated[tuple[str, ...], ONE_OR_MANY] = Field(default=(), description="Kinds of CCD: E2V, ITL.")
    detectors: tuple[str, ...] = Field(default=(), description="Names, numbers, rafts: R22_S11, 94, R22.")
    amps: Annotated[tuple[str, ...], ONE_OR_MANY] = Field(default=(), description="Names: C00.")

    @model_validator(mode="before")
    @classmethod
    def _choose_defaults_for_metric(cls, fields: Any) -> Any:
        """Let a metric be that of a detector in each exposure. A payload that fails to measure it stops no master."""
        if not (isinstance(fields, dict) and is_metric_test(str(fields.get("test", "")))):
            return fields
        scope = VerificationScope.AMP if fields.get("amps") else VerificationScope.DETECTOR
        return {
            "scope": scope,
            "subjects": [Subject.EXPOSURE],
            "required": [],
            "unit": describe(fields["test"]).unit,
        } | fields

    @field_validator("detectors", mode="before")
    @classmethod
    def _numbers_to_strings(cls, value: Any) -> Any:
        names = [value] if type(value) in {str, int} else value
        return (
            [str(name) if type(name) is int else name for name in names] if isinstance(names, list | tuple) else names
        )

    @field_validator("detectors", "amps")
    @classmethod
    def _normalise_case(cls, names: tuple[str, ...]) -> tuple[str, ...]:
        return tuple(name.strip().upper() for name in names)

    @model_validator(mode="after")
    def _check_consistency(self) -> "Threshold":
        for kind in self.kinds:
            if kind not in CALIB_KINDS:
                raise ValueError(f"kinds: {kind!r} is none of {', '.join(CALIB_KINDS)}")
        for interval in (self.warn, self.error):
            if interval and not all(math.isfinite(end) for end in (interval.low, interval.high) if end is not None):
                raise ValueError("warn, error: a bound is not a finite number; leave it out for no limit")
        if self.warn is None and self.error is None:
            raise ValueError("needs a band: warn, error, or both")
        for end in ("low", "high"):
            inner, outer = (getattr(interval, end) if interval else None for interval in (self.warn, self.error))
            if inner is not None and outer is not None and (inner < outer if end == "low" else inner > outer):
                raise ValueError(f"warn.{end} is outside of error.{end}: no value could be a warning")
        if self.valid_to is not None and self.valid_to <= self.valid_from:
            raise ValueError("valid_to is not after valid_from")
        if self.amps and self.scope is not VerificationScope.AMP:
            raise ValueError(f"amps: a test of a {self.scope.value} has none")
        return self

    @property
    def specificity(self) -> tuple[bool, bool, bool, bool]:
        """The specificity of the entry: amplifiers rank above detectors, then CCD types, then cameras."""
        return bool(self.amps), bool(self.detectors), bool(self.physical_types), bool(self.cameras)

    def limits(self, subject: Subject) -> Limits:
        """Return the limits to show beside a value."""
        return Limits(
            unit=self.unit,
            warn=self.warn,
            error=self.error,
            required=subject in self.required,
            chance_sigma=self.chance_sigma,
            reason=self.reason,
            valid_from=self.valid_from.isoformat(),
        )


class ThresholdEntries:
    """The entries of all files, in order. The first ``n_packaged`` apply only where no other does."""

    def __init__(self, entries: Iterable[Threshold], *, n_packaged: int = 0) -> None:
        self._n_packaged = n_packaged
        self.entries = tuple(entries)
        text = json.dumps([entry.model_dump(mode="json") for entry in self.entries], sort_keys=True)
        self.digest = sha256_hex(text)[:12]
        self._by_kind: dict[tuple[str, VerificationScope], list[tuple[int, Threshold]]] = {}
        for index, entry in enumerate(self.entries):
            for kind in entry.kinds:
                self._by_kind.setdefault((kind, entry.scope), []).append((index, entry))

    def applicable(
        self,
        *,
        kind: str,
        subject: Subject,
        scope: VerificationScope,
        camera: str,
        at: date,
        detector: Detector | None = None,
        amp: Amp | None = None,
    ) -> dict[str, Threshold]:
        """Return the entry that applies to each test, by test name.

        Parameters
        ----------
        at
            Observing day of the calibration, not the present day.
        detector, amp
            If None, entries for specific detectors or amplifiers are ignored.
        """
        best_by_test: dict[str, tuple[Any, Threshold]] = {}
        for index, entry in self._by_kind.get((kind, scope), ()):
            if (
                subject not in entry.subjects
                or entry.valid_from > at
                or (entry.valid_to is not None and entry.valid_to <= at)
                or entry.overscan not in {None, _has_overscan(detector, amp)}
                or (entry.cameras and camera not in entry.cameras)
                or (entry.physical_types and (detector is None or not _is_type(detector, entry.physical_types)))
                or (
                    entry.detectors
                    and (detector is None or not any(matches_detector_name(name, detector) for name in entry.detectors))
                )
                or (entry.amps and (amp is None or amp.name.upper() not in entry.amps))
            ):
                continue
            rank = (index >= self._n_packaged, entry.specificity, entry.valid_from, index)
            if entry.test not in best_by_test or rank > best_by_test[entry.test][0]:
                best_by_test[entry.test] = (rank, entry)
        return {test: entry for test, (_, entry) in best_by_test.items()}


def _has_overscan(detector: Detector | None, amp: Amp | None) -> bool:
    sample_amp = amp or (detector.amps[0] if detector else None)
    return sample_amp is None or sample_amp.has_overscan


def _is_type(detector: Detector, types: tuple[str, ...]) -> bool:
    """Return whether a detector has one of these types. E2V_x and e2v match E2V; ITL_G and ITL_WF match ITL."""
    physical_type = detector.physical_type.upper()
    return any(physical_type == name.upper() or physical_type.startswith(f"{name.upper()}_") for name in types)


def read_thresholds(path: Path) -> tuple[Threshold, ...]:
    """Return the entries of a file.

    Raises
    ------
    ConfigurationError
        Raised, naming file and entry, for anything that is not valid.
    """
    document = read_yaml(path, model=dict[str, list[Threshold]], field="thresholds", max_bytes=MAX_BYTES)
    if (
        not isinstance(document, dict)
        or set(document) != {"thresholds"}
        or not isinstance(document["thresholds"], list)
    ):
        raise ConfigurationError("thresholds", f"{path}: needs one key, thresholds, with a list of entries")
    entries = []
    for index, entry in enumerate(document["thresholds"]):
        try:
            entries.append(Threshold.model_validate(entry))
        except ValidationError as error:
            first_error = error.errors(include_url=False)[0]
            field = ".".join(str(part) for part in (f"thresholds.{index}", *first_error["loc"]))
            line = find_line(path, ("thresholds", index, *first_error["loc"]))
            test_label = f" ({entry['test']})" if isinstance(entry, dict) and "test" in entry else ""
            raise ConfigurationError(
                field, f"{path} line {line}{test_label}: {describe_error(first_error, Threshold)}"
            ) from error
    return tuple(entries)


def load_thresholds(path: Path | None = None) -> ThresholdEntries:
    """Return the packaged thresholds, and the last valid ones in a site's file.

    Raises
    ------
    ConfigurationError
        Raised, naming file and entry, if the file has never been valid or names an unknown test.
    """
    return _FILES.read(path or BUILT_IN_PATH)


def _load(path: Path) -> ThresholdEntries:
    from payloads.verification.measures import known_tests

    entries = read_thresholds(BUILT_IN_PATH)
    n_packaged = len(entries)
    if path != BUILT_IN_PATH:
        entries += read_thresholds(path)
    for index, entry in enumerate(entries):
        if is_metric_test(entry.test):
            _check_metric_test(entry, field=f"thresholds.{index}.test")
            continue
        for kind in entry.kinds:
            tests = known_tests(kind, entry.scope)
            if entry.test not in tests:
                valid_names = ", ".join(sorted(tests)) or "none"
                raise ConfigurationError(
                    f"thresholds.{index}.test",
                    f"{entry.test} is not a test of a {entry.scope.value} of kind {kind}; there are {valid_names}",
                )
    return ThresholdEntries(entries, n_packaged=n_packaged)


def _check_metric_test(entry: Threshold, *, field: str) -> None:
    if not is_described(entry.test):
        hint = suggest_names(entry.test, metric_catalogue())
        raise ConfigurationError(field, f"{entry.test} is no described metric{hint}; built-in tests are in upper case")
    if entry.scope is VerificationScope.EXPOSURE:
        raise ConfigurationError(field, "a metric is tested for each detector or amp, and not for a whole exposure")


_FILES = LiveFiles("thresholds", _load)


def check_detector_names(thresholds: ThresholdEntries, camera: Camera, *, file: Path | None = None) -> None:
    """Raise an error for entries that name unknown detectors or amps, because they would never apply.

    One of the entry's cameras must have them; without ``cameras``, any known camera.

    Raises
    ------
    ConfigurationError
        Raised, naming the entry and the nearest name.
    """
    for index, entry in enumerate(thresholds.entries):
        if entry.cameras and camera.name not in entry.cameras:
            continue
        amps = {amp.name.upper() for detector in camera.detectors for amp in detector.amps}
        problems: list[tuple[str, str]] = []
        for name in entry.detectors:
            try:
                find_detectors(name, camera)
            except ValueError as error:
                problems.append(("detectors", str(error)))
        for name in entry.amps:
            if name not in amps:
                suggestion = find_closest(name, amps)
                problems.append(
                    (
                        "amps",
                        f"{camera.name} has no amp {name}" + (f" (did you mean {suggestion}?)" if suggestion else ""),
                    )
                )
        for name in entry.physical_types:
            if not any(_is_type(detector, (name,)) for detector in camera.detectors):
                types = sorted({detector.physical_type for detector in camera.detectors})
                problems.append(
                    ("physical_types", f"{camera.name} has no CCD of type {name!r}{suggest_names(name, types)}")
                )
        if problems and not _matches_any_camera(entry):
            field, reason = problems[0]
            raise ConfigurationError(f"{file or 'thresholds'}: {entry.test}, entry {index + 1}, {field}", reason)


def _matches_any_camera(entry: Threshold) -> bool:
    """Return whether one of an entry's cameras, or any known camera, has all its detectors, amplifiers and types."""
    for name in entry.cameras or list_cameras():
        try:
            camera = load_camera(name)
            for detector_name in entry.detectors:
                find_detectors(detector_name, camera)
            if any(
                not any(_is_type(detector, (name,)) for detector in camera.detectors) for name in entry.physical_types
            ):
                continue
        except (ValueError, RapidError):
            continue
        if set(entry.amps) <= {amp.name.upper() for detector in camera.detectors for amp in detector.amps}:
            return True
    return False


def to_date(day_obs: int | None) -> date:
    """Return the date whose thresholds apply to an observing day; the earliest if that is unknown."""
    return day_obs_to_date(day_obs) if day_obs else date(1990, 1, 1)

"""Requirements on exposures, from the packaged data file and that of a site. They limit a quantity, or any metric.

The comments at the top of ``data/requirements.yaml`` explain how entries are chosen. Limits in the exposure's header or
its processing request take precedence over all entries.
"""

import difflib
import re
from collections.abc import Iterable, Mapping, Sequence
from fnmatch import fnmatchcase
from operator import not_
from pathlib import Path
from typing import Annotated, Any, Self

from pydantic import Field, PrivateAttr, ValidationError, ValidationInfo, field_validator, model_validator

from payloads.verdict.features.groups.record import Estimate
from payloads.verdict.grades import LimitedQuantity
from rapid.base.runtime.live_files import LiveFiles
from rapid.base.text.known_names import find_misspelled, suggest_names
from rapid.base.text.site_files import read_yaml
from rapid.base.text.validation_errors import describe_file_error
from rapid.definitions.exposure.models import ExposureInfo, ImageType
from rapid.definitions.exposure.site_fields import ONE_OR_MANY, BandName, CameraName, ImageTypeName
from rapid.definitions.fwhm_limit import read_fwhm_limit
from rapid.definitions.metrics import PATH_VARIABLE, check_metric, is_described, is_text_metric, metric_catalogue
from rapid.documents import FiniteFrozenModel
from rapid.errors import ConfigurationError

__all__ = ["LimitedQuantity", "Requirement", "RequirementContext", "Requirements", "load_requirements"]

PACKAGED_FILE = Path(__file__).parent / "data" / "requirements.yaml"
MAX_FILE_BYTES = 1024 * 1024
DEFAULT_REASON = "The site has set this limit."
FILE_CONTEXT = "file"
"""The pydantic validation context that marks input from a file, or from a new request."""
ACCEPTED_CONTEXT = "accepted"
"""The context of the limits of a stored request, whose metrics need not be described any more."""
QUANTITY_NAMES = ("fwhm", *LimitedQuantity)
HEADER_NUMBERS = tuple(
    name
    for name, field in ExposureInfo.model_fields.items()
    if field.annotation in (int, float, bool, int | None, float | None, bool | None)
)
"""The values from an exposure's header that can be limited like metrics."""
METRIC_NAME = re.compile(r"[\w.+-]{1,100}")
CALIBRATION_TYPES = frozenset({ImageType.BIAS, ImageType.DARK, ImageType.FLAT})
ONE_LINE = r"^[^\x00-\x1f\x7f-\x9f]*$"


def _check_is_measured(name: str) -> None:
    """Raise `ValueError` for a name that no numerical metric has, because its limit would never be checked."""
    if not is_described(name) and name not in HEADER_NUMBERS:
        known_names = [known for known in (*QUANTITY_NAMES, *HEADER_NUMBERS, *metric_catalogue()) if "*" not in known]
        nearest = difflib.get_close_matches(name.lower(), known_names, n=3, cutoff=0.0)
        raise ValueError(
            f"no quantity or metric {name}; the nearest are {', '.join(nearest)}. The graded quantities are "
            f"{', '.join(QUANTITY_NAMES)}. If your own payload measures it, describe it in a file of {PATH_VARIABLE}"
        )
    if is_text_metric(name):
        raise ValueError(f"{name} is a text, so it can have no limit")


class Requirement(FiniteFrozenModel):
    """One entry: a limit, the exposures it is for, and the reason."""

    require: LimitedQuantity | str = Field(description="One of the graded quantities, or the name of a metric.")
    limit: float | None = Field(description="None for no requirement.")
    bad_limit: float | None = Field(
        default=None,
        description="The value beyond which an exposure is bad; by default a tenth beyond the limit. A metric needs it: "
        "it is above a maximum, and below a minimum.",
    )
    title: str = Field(
        default="", max_length=80, pattern=ONE_LINE, exclude_if=not_, description="For a metric: the name of the fault."
    )
    action: str = Field(
        default="", max_length=300, exclude_if=not_, description="For a metric: what the observer is advised to do."
    )
    min_px: float | None = Field(
        default=None,
        gt=0,
        description="For the FWHM: the minimum limit in pixels.",
    )
    moon_margin: float | None = Field(
        default=None, ge=1, description="For the sky: the limit is at least this multiple of the predicted moonlit sky."
    )
    reason: str = Field(min_length=1, max_length=500)
    source: str = Field(min_length=1, max_length=500, description="Author or origin of the limit.")
    cameras: Annotated[tuple[CameraName, ...], ONE_OR_MANY] = ()
    bands: Annotated[tuple[BandName, ...], ONE_OR_MANY] = ()
    image_types: Annotated[tuple[ImageTypeName, ...], ONE_OR_MANY] = ()
    programs: Annotated[tuple[str, ...], ONE_OR_MANY] = Field(
        default=(), description="Names of programs; * and ? are wildcards."
    )
    targets: Annotated[tuple[str, ...], ONE_OR_MANY] = Field(
        default=(), description="Names of targets; * and ? are wildcards."
    )
    _is_packaged: bool = PrivateAttr(default=False)

    @field_validator("require", mode="plain", json_schema_input_type=str)
    @classmethod
    def _validate_name(cls, name: object, info: ValidationInfo) -> LimitedQuantity | str:
        if not isinstance(name, str) or not METRIC_NAME.fullmatch(name):
            raise ValueError(f"must be the name of a quantity or a metric{suggest_names(str(name), QUANTITY_NAMES)}")
        if name in set(LimitedQuantity):
            return LimitedQuantity(name)
        if quantity := find_misspelled(name, QUANTITY_NAMES, min_letters=1):
            raise ValueError(f"no quantity {name}; did you mean {quantity}?")
        check_metric(name)
        if info.context == FILE_CONTEXT:
            _check_is_measured(name)
        return name

    @field_validator("limit", "bad_limit")
    @classmethod
    def _validate_sign(cls, limit: float | None, info: ValidationInfo) -> float | None:
        if isinstance(info.data.get("require"), LimitedQuantity) and limit is not None and limit <= 0:
            raise ValueError(f"must be above 0, not {limit:g}")
        return limit

    @field_validator("bad_limit")
    @classmethod
    def _validate_bad_limit(cls, bad_limit: float | None, info: ValidationInfo) -> float | None:
        name, limit = info.data.get("require"), info.data.get("limit")
        if not isinstance(name, LimitedQuantity) or bad_limit is None:
            return bad_limit
        if limit is None or (bad_limit > limit) != name.is_upper:
            raise ValueError(f"must be {'above' if name.is_upper else 'below'} the limit")
        return bad_limit

    @model_validator(mode="after")
    def _validate_keys(self) -> Self:
        if not self.is_on_metric:
            if self.title or self.action:
                raise ValueError(f"`title` and `action` are for metrics; those of {self.require} follow from its cause")
        elif self.limit is not None and self.bad_limit in {None, self.limit}:
            raise ValueError(
                f"{self.require} is none of {', '.join(QUANTITY_NAMES)}. As a metric, it needs a `bad_limit`: "
                "above `limit` for a maximum, or below it for a minimum"
            )
        elif self.min_px or self.moon_margin:
            raise ValueError("`min_px` and `moon_margin` do not apply to a metric")
        elif not CALIBRATION_TYPES.isdisjoint(self.image_types):
            raise ValueError(
                "requirements apply to exposures of the sky; for calibrations, give the metric an entry in `thresholds`"
            )
        return self

    @property
    def is_on_metric(self) -> bool:
        """Whether it limits a metric, and not one of the graded quantities."""
        return not isinstance(self.require, LimitedQuantity)

    @property
    def is_upper(self) -> bool:
        """Whether its limit is a maximum."""
        if isinstance(self.require, LimitedQuantity):
            return self.require.is_upper
        return (self.bad_limit or 0.0) > (self.limit or 0.0)

    @property
    def explanation(self) -> str:
        """The reason for the limit, with its source."""
        return f"{self.reason} ({self.source})"

    @property
    def is_declared(self) -> bool:
        """Whether it says which loss is acceptable: a site or an exposure has set it, or it removes the requirement."""
        return self.limit is None or not self._is_packaged

    @field_validator("limit")
    @classmethod
    def _validate_limit(cls, limit: float | None, info: ValidationInfo) -> float | None:
        # Only files are checked. A stored verdict may have a limit that is no longer allowed, and must remain readable.
        name = info.data.get("require") if info.context in {FILE_CONTEXT, ACCEPTED_CONTEXT} else None
        return name.check_limit(limit) if limit is not None and isinstance(name, LimitedQuantity) else limit

    def applies_to(self, purpose: "RequirementContext") -> bool:
        """Return whether the requirement applies to an exposure."""
        return (
            (not self.cameras or purpose.camera in self.cameras)
            and (not self.bands or not {purpose.band, purpose.physical_filter}.isdisjoint(self.bands))
            and (not self.image_types or purpose.image_type in self.image_types)
            and (not self.programs or any(fnmatchcase(purpose.program or "", name) for name in self.programs))
            and (not self.targets or any(fnmatchcase(purpose.target or "", name) for name in self.targets))
        )

    def for_pixel_size(self, pixel_arcsec: float) -> "Requirement":
        """Return the requirement with its limit adjusted for a pixel size."""
        minimum = (self.min_px or 0.0) * pixel_arcsec
        return self if self.limit is None or self.limit >= minimum else self.model_copy(update={"limit": minimum})

    def rank(self, index: int) -> tuple[int, ...]:
        """Return the entry's precedence: program or target, then image type, a site's own entry, band and camera."""
        is_for_some = bool(self.programs or self.targets)
        return is_for_some, bool(self.image_types), not self._is_packaged, bool(self.bands), bool(self.cameras), index


class RequirementContext(FiniteFrozenModel):
    """The properties of an exposure that decide which requirements apply to it."""

    camera: str
    image_type: str
    band: str | None = None
    physical_filter: str | None = None
    program: str | None = None
    target: str | None = None
    pixel_arcsec: float = Field(default=0.0, ge=0, description="Side of a pixel on the sky.")


class Goal(FiniteFrozenModel):
    """The value that a telescope aims for. The display shows it, but it changes neither a grade nor an action."""

    require: LimitedQuantity
    goal: float | None = Field(gt=0, description="In the unit of the limit; None for no goal.")
    source: str = Field(min_length=1, max_length=500, description="Author or origin of the goal.")
    cameras: Annotated[tuple[CameraName, ...], ONE_OR_MANY] = ()

    @field_validator("goal")
    @classmethod
    def _validate_goal(cls, goal: float | None, info: ValidationInfo) -> float | None:
        name = info.data.get("require")
        return goal if goal is None or name is None else name.check_limit(goal)


class Thresholds(FiniteFrozenModel):
    """The thresholds above which a cause is reported even though no requirement is missed."""

    min_loss: float = Field(
        default=0.07, gt=0, le=1, description="Minimum fraction of the effective exposure time that a cause must cost."
    )
    significance: float = Field(
        default=3.0, ge=1, le=100, description="Minimum deviation from the baseline, in units of the normal scatter."
    )

    def is_significant(self, excess: float, error: float) -> bool:
        """Return whether an excess stands out from its uncertainty."""
        return excess > self.significance * error

    def stands_out(self, estimate: Estimate) -> bool:
        """Return whether a measured excess is significant."""
        return self.is_significant(estimate.value, estimate.error)

    def is_real_loss(self, loss: float, excess: float, error: float) -> bool:
        """Return whether a loss is large enough to count, and the excess that shows it is significant."""
        return loss >= self.min_loss and self.is_significant(excess, error)


class Requirements(FiniteFrozenModel):
    """A file of requirements, or the packaged ones and a site's together."""

    requirements: tuple[Requirement, ...] = ()
    dark_sky_e_s: dict[CameraName, dict[BandName, Annotated[float, Field(gt=0)]]] = Field(default_factory=dict)
    """Level of a dark sky by camera and band [electron/s per pixel]."""
    thresholds: Thresholds = Thresholds()
    goals: tuple[Goal, ...] = ()

    def with_site_requirements(self, site_requirements: "Requirements") -> "Requirements":
        """Merge a site's requirements into these. Its dark skies replace those of the same camera and band."""
        skies = {
            camera: self.dark_sky_e_s.get(camera, {}) | site_requirements.dark_sky_e_s.get(camera, {})
            for camera in self.dark_sky_e_s | site_requirements.dark_sky_e_s
        }
        entries = self.requirements + site_requirements.requirements
        goals = self.goals + site_requirements.goals
        return Requirements(
            requirements=entries, dark_sky_e_s=skies, thresholds=site_requirements.thresholds, goals=goals
        )

    def overridden_by(self, entries: Sequence[Requirement]) -> "Requirements":
        """Return these requirements with those of a request. One without conditions replaces all on its quantity."""
        conditions = {"cameras", "bands", "image_types", "programs", "targets"}
        replaced = {entry.require for entry in entries if conditions.isdisjoint(entry.model_fields_set)}
        kept = tuple(entry for entry in self.requirements if entry.require not in replaced)
        return self.model_copy(update={"requirements": (*kept, *entries)}) if entries else self

    def select_goals(self, camera: str) -> list[Goal]:
        """Return a camera's goals. The last entry for each quantity counts, so a site's replaces a packaged one."""
        goals = {entry.require: entry for entry in self.goals if not entry.cameras or camera in entry.cameras}
        return [entry for entry in goals.values() if entry.goal is not None]

    def select(
        self, purpose: RequirementContext, *, exposure_limits: Mapping[str, Any] | None = None
    ) -> dict[LimitedQuantity, Requirement]:
        """Return the entries on the graded quantities for an exposure, including those that remove a requirement.

        Parameters
        ----------
        exposure_limits
            Limits from the exposure's header or request, by name. Unknown names and impossible limits are ignored.
        """
        entries = _select_best((entry for entry in self.requirements if not entry.is_on_metric), purpose)
        chosen = {LimitedQuantity(entry.require): entry.for_pixel_size(purpose.pixel_arcsec) for entry in entries}
        for name, limit in (exposure_limits or {}).items():
            if name in set(LimitedQuantity) and _is_valid_limit(LimitedQuantity(name), limit):
                chosen[LimitedQuantity(name)] = Requirement(
                    require=LimitedQuantity(name),
                    limit=float(limit),
                    reason="The exposure asked for it.",
                    source="its header or request",
                    cameras=(purpose.camera,),
                )
        return chosen

    def select_on_metrics(self, purpose: RequirementContext) -> list[Requirement]:
        """Return the limits on metrics for an exposure. A metric can have a maximum and a minimum."""
        on_metrics = [entry for entry in self.requirements if entry.is_on_metric]
        maxima = (entry for entry in on_metrics if entry.limit is None or entry.is_upper)
        minima = (entry for entry in on_metrics if entry.limit is None or not entry.is_upper)
        chosen = _select_best(maxima, purpose) + _select_best(minima, purpose)
        return [entry for entry in chosen if entry.limit is not None]


def _select_best(entries: Iterable[Requirement], purpose: RequirementContext) -> list[Requirement]:
    """Return the entry with the highest precedence for each quantity or metric, among those that apply."""
    best: dict[str, tuple[Any, Requirement]] = {}
    for index, entry in enumerate(entries):
        if not entry.applies_to(purpose):
            continue
        rank = entry.rank(index)
        if entry.require not in best or rank > best[entry.require][0]:
            best[entry.require] = (rank, entry)
    return [entry for _, entry in best.values()]


def _is_valid_limit(name: LimitedQuantity, limit: object) -> bool:
    if isinstance(limit, bool) or not isinstance(limit, int | float):
        return False
    return limit > 0 and not (name.is_fraction and limit > 1.0)


def load_requirements(path: Path | None = None) -> Requirements:
    """Return the packaged requirements, overridden by the last valid ones in a site's file.

    The site's requirements include the setting ``max_fwhm_arcsec``.

    Raises
    ------
    ConfigurationError
        Raised, naming file and entry, if the file has never been valid.
    """
    requirements = _FILES.read(PACKAGED_FILE)
    if (limit_arcsec := read_fwhm_limit()) is not None:  # before the site's file, so that its entries take precedence
        entry = Requirement(
            require=LimitedQuantity.IMAGE_QUALITY,
            limit=limit_arcsec,
            reason=DEFAULT_REASON,
            source="the setting max_fwhm_arcsec",
        )
        requirements = requirements.model_copy(update={"requirements": (*requirements.requirements, entry)})
    return requirements if path is None else requirements.with_site_requirements(_FILES.read(path))


def _complete_entry(entry: Any, source: str) -> Any:
    """Return an entry of a file with the fields that it may leave out, and with ``fwhm`` under its stored name."""
    if not isinstance(entry, dict):
        return entry
    is_fwhm = str(entry.get("require")).lower() == "fwhm"
    return {"reason": DEFAULT_REASON, "source": source} | entry | ({"require": "image_quality"} if is_fwhm else {})


def read_request_entries(entries: Iterable[Any], *, is_new: bool = False) -> tuple[Requirement, ...]:
    """Return the limits of a request, which have the form of those in a file. Raises pydantic's `ValidationError`.

    Only the limits of a new request must be on described metrics.
    """
    document = {"requirements": [_complete_entry(entry, "the request") for entry in entries]}
    return Requirements.model_validate(document, context=FILE_CONTEXT if is_new else ACCEPTED_CONTEXT).requirements


def read_requirements(path: Path) -> Requirements:
    """Return the entries of a file. Raises `ConfigurationError`, naming file and entry, for a mistake."""
    document = read_yaml(path, model=Requirements, kind="requirements", field="requirements", max_bytes=MAX_FILE_BYTES)
    if isinstance(document, dict) and isinstance(entries := document.get("requirements"), list):
        document["requirements"] = [_complete_entry(entry, path.name) for entry in entries]
    try:
        requirements = Requirements.model_validate(document, context=FILE_CONTEXT)
    except ValidationError as error:
        field, reason = describe_file_error(error, path, Requirements)
        raise ConfigurationError(field or "requirements", f"{path}: {reason}") from error
    for entry in requirements.requirements:
        entry._is_packaged = path == PACKAGED_FILE
    return requirements


_FILES = LiveFiles("requirements", read_requirements)

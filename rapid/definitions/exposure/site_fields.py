"""Pydantic types for fields of a site's configuration files that name a camera, image type, band, metric or day.

Each name is checked when it is read. Otherwise an entry with a misspelled name would silently apply to nothing.
"""

from datetime import date
from typing import TYPE_CHECKING, Annotated, Any

from pydantic import AfterValidator, BeforeValidator

from rapid.base.runtime.lazy_modules import lazy_module
from rapid.base.text.known_names import find_closest, resolve_name
from rapid.definitions.camera.headers import IMAGE_TYPES
from rapid.definitions.camera.names import validate_camera_name
from rapid.definitions.exposure.identifier_parsing import parse_day

if TYPE_CHECKING:
    import structlog
else:
    structlog = lazy_module("structlog")  # the scripting client does not need it

MIN_TYPO_SIMILARITY = 0.8
"""Minimum similarity to a packaged camera's name at which an unknown name counts as a typo, and not as another camera."""

BANDS = ("u", "g", "r", "i", "z", "y", "white")
"""All values that `rapid.definitions.exposure.translate.filter_to_band` returns."""

USUAL_FILTERS = ("U", "B", "V", "R", "I", "Rc", "Ic", "J", "H", "K", "Ks", "L", "G", "Ha", "OIII", "SII")
"""Names that are accepted for a site's own camera even if its definition does not list them yet."""


def _to_day_number(value: Any) -> Any:
    return parse_day(value.isoformat()[:10] if isinstance(value, date) else value) if _has_day_type(value) else value


def _to_date(value: Any) -> Any:
    if not _has_day_type(value) or isinstance(value, date):
        return value
    day = str(parse_day(value))
    return date(int(day[:4]), int(day[4:6]), int(day[6:]))


def _has_day_type(value: Any) -> bool:
    """Whether a value has a type in which an observing day can be written."""
    return isinstance(value, int | str | date) and not isinstance(value, bool)


def _check_metric_name(name: str) -> str:
    from rapid.definitions.metrics import check_metric  # the scripting client needs neither this nor YAML

    return check_metric(name)


def _check_band(name: str) -> str:
    """Validate and return a band, or a filter of the site's own cameras. Filter names are case-sensitive: R is not r."""
    if name.strip() in BANDS:
        return name.strip()
    from rapid.definitions.camera.store import site_filters

    filters = site_filters()
    if filters is not None and name.strip() in filters:
        return name.strip()
    if filters is not None and name.strip().lower() not in map(str.lower, filters) and name.strip() in USUAL_FILTERS:
        return name.strip()
    try:
        return resolve_name(name, [*BANDS, *(filters or ())], what="band")
    except ValueError as error:
        advice = "" if filters is None else "; a new filter must be listed under `filters` in its camera's definition"
        raise ValueError(f"{error}{advice}") from None


def _check_camera(name: str) -> str:
    from rapid.definitions.camera.packaged import PACKAGED

    try:
        return validate_camera_name(name)
    except ValueError as error:
        # Only a name close to a packaged camera's counts as a typo. Similar names are normal among a site's own
        # cameras (Cam1, Cam2), and for variants that extend a packaged name (LSSTCamSim).
        packaged = tuple(path.stem.upper() for path in PACKAGED.glob("*.yaml"))
        is_variant = name.upper().startswith(packaged)
        if not is_variant and find_closest(name, packaged, cutoff=MIN_TYPO_SIMILARITY):
            raise
        structlog.get_logger().warning(
            "a site's file has entries for a camera that is not defined here", reason=str(error)
        )
        return name


ONE_OR_MANY = BeforeValidator(lambda value: (value,) if type(value) in {str, int} else value)
"""Annotation of a list in which a single value needs no brackets: ``bands: r``."""

CameraName = Annotated[str, AfterValidator(_check_camera)]
"""A camera name. An undefined camera only causes a warning, because several telescopes may share a file."""

ImageTypeName = Annotated[str, AfterValidator(lambda name: resolve_name(name, IMAGE_TYPES, what="image type"))]
BandName = Annotated[str, AfterValidator(_check_band)]
"""A band, or the name of any other filter."""

MetricPattern = Annotated[str, AfterValidator(_check_metric_name)]
"""A metric name, which may contain the wildcards * and ?."""

DayNumber = Annotated[int, BeforeValidator(_to_day_number)]
"""An observing day, written 20261120 or 2026-11-20."""

Day = Annotated[date, BeforeValidator(_to_date)]
"""An observing day as a `datetime.date`, written 20261120 or 2026-11-20."""

"""Validate the query parameters in a page's URL. A banner on the page lists the unknown or invalid ones.

Unlike the API, a page does not reject such a URL: it may come from a chat or an old bookmark, and the rest of it is
still useful. The page's scripts see only the valid parameters, in their canonical spelling.
"""

import re
from collections.abc import Callable
from contextvars import ContextVar
from dataclasses import dataclass, field
from urllib.parse import urlencode

from fastapi import Request

from rapid.base.text.known_names import resolve_name, suggest_names
from rapid.definitions.camera.models import Camera
from rapid.definitions.exposure.identifier_parsing import check_exposure_id, find_detector, parse_day
from rapid.definitions.exposure.ids import exposure_id_to_day_obs
from rapid.display.live.archive import NightArchive
from rapid.errors import NotFoundError, RapidError

MAX_CHARS_SHOWN = 60
"""Maximum number of characters of an invalid name or value that the banner repeats."""

MAX_PROBLEMS = 3
"""Maximum number of problems in the banner, so that it does not hide the page."""

ParameterParser = Callable[[str, Camera], str]
"""Converts a value to its canonical spelling, and raises ValueError for an invalid one."""


def _accept_any(text: str, _camera: Camera) -> str:
    return text  # The page's script validates this value.


def _parse_day(text: str, _camera: Camera) -> str:
    return str(parse_day(text))


def _parse_exposure(text: str, _camera: Camera) -> str:
    if not (text.isascii() and text.isdigit()):
        raise ValueError(f"{text[:MAX_CHARS_SHOWN]} is not an exposure id (e.g. 2026112000012)")
    return str(check_exposure_id(int(text[:MAX_CHARS_SHOWN])))


def _parse_detector(text: str, camera: Camera) -> str:
    return str(find_detector(text, camera).id)


def _parse_coordinate_frame(text: str, _camera: Camera) -> str:
    return resolve_name(text, ["camera", "altaz"], what="frame")  # the coordinate frame in which the field is drawn


def _parse_view(text: str, _camera: Camera) -> str:
    return resolve_name(text, ["table", "stars"], what="view")


def _parse_request_id(text: str, _camera: Camera) -> str:
    if not re.fullmatch(r"\d{1,20}-\d{1,20}", text, re.ASCII):
        raise ValueError(f"{text[:MAX_CHARS_SHOWN]} is not the id of a request (e.g. 1763683200000-0)")
    return text


def _parse_boolean(text: str, _camera: Camera) -> str:
    if (normalized := text.strip().lower()) in {"true", "yes", "on", "1"}:
        return "true"
    if normalized in {"false", "no", "off", "0"}:
        return "false"
    raise ValueError(f"{text[:MAX_CHARS_SHOWN]!r} is neither true nor false")


def _parse_exposure_and_pipeline(text: str, _camera: Camera) -> str:
    if not re.fullmatch(r"\d{13,15}:[\w-]{1,64}", text, re.ASCII):
        raise ValueError(f"{text[:MAX_CHARS_SHOWN]} is not an exposure and its pipeline (e.g. 2026112000012:bias)")
    return text


COMMON_PARSERS: dict[str, ParameterParser] = {"panel": _accept_any}
PARSERS_BY_PAGE: dict[str, dict[str, ParameterParser]] = {
    "now": {"exposure": _parse_exposure, "frame": _parse_coordinate_frame},
    "night": {
        "day": _parse_day,
        "exposure": _parse_exposure,
        "sort": _accept_any,
        "columns": _accept_any,
        "colour": _accept_any,
        "focus": _accept_any,
        "view": _parse_view,
    },
    "exposure": {"detector": _parse_detector},
    "focus": {"day": _parse_day, "sweep": _accept_any, "wavefront": _parse_exposure},
    "log": {"day": _parse_day},
    "calibrations": {"day": _parse_day, "of": _parse_exposure_and_pipeline, "detector": _parse_detector},
    "requests": {"id": _parse_request_id},
    "campaigns": {"run": _accept_any},
    "report": {"download": _parse_boolean},
}
"""The parameters of each page, by the first part of its path. The key "report" is for ``/night/DAY/report``."""

FILTER_PREFIX = "f."
"""Prefix of the parameters that filter the night's table by one column."""


@dataclass(frozen=True)
class PageParameters:
    """The validated query parameters of a page's URL."""

    values: dict[str, str] = field(default_factory=dict)
    """Valid parameters."""
    problems: tuple[str, ...] = ()
    """One sentence for each invalid parameter."""
    corrected: str | None = None
    """The query string with only the valid parameters, or None if the URL needs no correction."""


_PAGE_PARAMETERS: ContextVar[PageParameters] = ContextVar("page_parameters", default=PageParameters())  # noqa: B039 - frozen, never changed


def get_page_parameters() -> PageParameters:
    """Return the parameters of the page that is being rendered."""
    return _PAGE_PARAMETERS.get()


def make_url_validator(archive: NightArchive) -> Callable[[Request], object]:
    """Return the FastAPI dependency that validates the parameters of every page."""

    async def validate_parameters(request: Request) -> None:
        path = str(getattr(request.scope.get("route"), "path", "/"))
        page = "report" if path.endswith("/report") else path.split("/")[1] or "now"
        _PAGE_PARAMETERS.set(await _parse_parameters(page, request, archive))

    return validate_parameters


async def _parse_parameters(page: str, request: Request, archive: NightArchive) -> PageParameters:
    parsers = ({} if page == "report" else COMMON_PARSERS) | PARSERS_BY_PAGE.get(page, {})
    values: dict[str, str] = {}
    problems: list[str] = []
    for name, text in request.query_params.multi_items():
        is_filter = page == "night" and name.startswith(FILTER_PREFIX)
        if name not in parsers and not is_filter:
            problems.append(
                f"This page has no parameter {name[:MAX_CHARS_SHOWN]!r}{suggest_names(name, sorted(parsers))}"
            )
            continue
        try:
            values[name] = text if is_filter else parsers[name](text, archive.camera)
            if name == "exposure":
                await _check_exists(int(text), archive)
        except ValueError as error:
            values.pop(name, None)
            problems.append(f"{name}: {error}")
    if len(problems) > MAX_PROBLEMS:
        problems[MAX_PROBLEMS:] = [f"{len(problems) - MAX_PROBLEMS} more parameters are not valid"]
    is_canonical = list(values.items()) == request.query_params.multi_items()
    return PageParameters(values, tuple(problems), None if is_canonical else urlencode(values))


async def _check_exists(exposure_id: int, archive: NightArchive) -> None:
    """Raise ValueError if an exposure does not exist. The message suggests the nearest exposure of the same night."""
    try:
        await archive.exposure(exposure_id)
    except NotFoundError:
        rows = (await archive.night(exposure_id_to_day_obs(exposure_id))).exposures
        nearest_id = min(
            (row.exposure_id for row in rows), key=lambda other_id: abs(other_id - exposure_id), default=None
        )
        hint = "its night has none" if nearest_id is None else f"the nearest one is {nearest_id}"
        raise ValueError(f"there is no exposure {exposure_id}; {hint}") from None
    except RapidError:
        return  # A store is unavailable, which the page reports separately.

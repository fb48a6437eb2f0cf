"""Build RubinTV's table row of an exposure, and choose the products for its channels (series of images).

The functions are pure. RubinTV renders every value in ``metadata.json``, and one that it cannot render breaks the whole
page. So a row has only scalars, fold-outs (expandable cells with a flat table of scalars), and null for missing numbers.
"""

import contextlib
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from functools import cache, partial
from typing import Any

from payloads.measured import as_finite_float
from payloads.verdict.verdict import Judgement
from rapid.definitions.camera.store import load_camera
from rapid.definitions.exposure.expected_detectors import detectors_not_read_out
from rapid.definitions.exposure.ids import exposure_id_to_seq_num
from rapid.definitions.exposure.stored_metadata import StoredMetadata
from rapid.definitions.pipeline.store import is_calib_build_pipeline, rank_pipeline
from rapid.errors import NotFoundError
from rapid.job_queue.models import BatchState
from rapid.rubin.pointing.offsets import compute_pointing_offsets
from rapid.rubin.rubintv.models import CELL_INDICATORS, MOVIES, CameraSpec, ChannelSpec, ColumnSpec, RubinTVConfig
from rapid.rubin.rubintv.sky_columns import compute_sky_values
from rapid.rubin.science_detectors import has_science_detectors, is_science_summary
from rapid.stores.results.models import DetectorState, ExposureSummary

FlatValue = float | int | str | bool | None
Cell = FlatValue | dict[str, FlatValue]
Row = dict[str, Cell]
Precedence = tuple[bool, bool, bool, int, str]

MAX_TEXT_LENGTH = 400
"""Maximum length of a cell's text. A longer one, such as a traceback, would push the others off the screen."""

MAX_FOLD_OUT_ENTRIES = 400
"""Maximum number of entries in a fold-out (an expandable cell), which is more than a camera has detectors."""

WAITING, FAILED, PARTIAL = "…", "✗", "–"
"""Symbols in a channel's cell without an image: still to come; failed; missing. Every font has them, while emoji may
appear as boxes in a control room's browser."""

_SkyReader = Callable[[], dict[str, float]]

_NOT_MISSING_STATES = frozenset({DetectorState.FINISHED, DetectorState.EXCLUDED})
_FAILED_STATES = frozenset({DetectorState.FAILED, DetectorState.QUARANTINED})
_PENDING_STATES = frozenset(
    {DetectorState.WAITING, DetectorState.QUEUED, DetectorState.RUNNING, DetectorState.SUPERSEDED}
)
"""States of detectors that may still have a result."""

_STRIPE_CLASS_BY_IMAGE_TYPE = {"flat": "r_stripes", "dark": "b_stripes"}


@dataclass(frozen=True)
class QueuedExposure:
    """An exposure whose jobs are queued and that has no summary yet."""

    exposure: int
    seq_num: int
    pipeline: str
    image_type: str
    info: Mapping[str, Any] = field(default_factory=dict)
    n_expected: int = 0
    is_science: bool = True


def get_precedence(exposure: ExposureSummary | QueuedExposure) -> Precedence:
    """Return a key that sorts the pipelines of an exposure. RubinTV shows the values and pictures of the highest.

    Science detectors come before wavefront sensors and guiders, whose summaries describe only a few small detectors.
    """
    return _is_science(exposure), *rank_pipeline(exposure.pipeline, exposure.n_expected)


def _is_science(exposure: ExposureSummary | QueuedExposure) -> bool:
    return exposure.is_science if isinstance(exposure, QueuedExposure) else is_science_summary(exposure)


def shows_pictures_of(camera: CameraSpec, exposure: ExposureSummary | QueuedExposure) -> bool:
    """Whether a camera's channels show the pictures of one pipeline of an exposure."""
    return camera.pictures == "all" or _is_science(exposure)


def to_scalar(value: object, *, digits: int | None = None) -> FlatValue:
    """Return a value that RubinTV can show: a scalar, None for NaN and infinity, text for anything else.

    Examples
    --------
    >>> to_scalar(float("nan")), to_scalar(0.123456789, digits=3), to_scalar([1, 2]), to_scalar("x" * 500)[-1]
    (None, 0.123, '[1, 2]', '…')
    >>> to_scalar(1.7976931348623157e308, digits=3) is None
    True
    """
    if value is None or isinstance(value, int):
        return value
    if isinstance(value, float):
        shown = float(f"{value:.{digits}g}") if digits is not None else value
        return as_finite_float(shown)  # rounding up the largest float gives infinity
    text = str(getattr(value, "value", value))
    # A lone surrogate cannot be written as UTF-8.
    text = text.encode("utf-8", "replace").decode("utf-8")
    return text if len(text) <= MAX_TEXT_LENGTH else f"{text[: MAX_TEXT_LENGTH - 1]}…"


def fold_out(shown: str, entries: Mapping[str, object]) -> dict[str, FlatValue]:
    """Return a fold-out: a cell with a label that expands to a table of scalar values.

    RubinTV shows booleans in a fold-out as blanks, so they are converted to text.
    """
    cell: dict[str, FlatValue] = {"DISPLAY_VALUE": shown}
    for name, value in list(entries.items())[:MAX_FOLD_OUT_ENTRIES]:
        flattened = to_scalar(value, digits=6)
        cell[str(to_scalar(name)) or "-"] = str(flattened) if isinstance(flattened, bool) else flattened
    if len(entries) > MAX_FOLD_OUT_ENTRIES:
        cell["…"] = f"{len(entries) - MAX_FOLD_OUT_ENTRIES} more"
    return cell


def make_row(catalogue: RubinTVConfig, camera: CameraSpec, exposure: ExposureSummary | QueuedExposure) -> Row:
    """Return the columns of a camera's table from one pipeline of an exposure.

    `merge_rows` combines the rows of several pipelines.
    """
    row: Row = {}
    read_sky = cache(partial(_read_sky_values, exposure))
    for column in catalogue.get_columns(camera):
        if column.image_types and exposure.image_type not in column.image_types:
            continue
        value, colour_class = _make_cell(column, exposure, read_sky)
        if value is None and column.kind != "detectors":
            continue
        row[column.name] = value
        if colour_class is not None and colour_class in CELL_INDICATORS:
            row[f"_{column.name}"] = colour_class
    for channel, spec in camera.channels.items() if shows_pictures_of(camera, exposure) else ():
        if isinstance(exposure, ExposureSummary) and find_product(spec, exposure) is not None:
            continue
        text = _choose_placeholder_symbol(spec, exposure)
        if text is not None:
            row[f"@{channel}"] = text
    return row


def merge_rows(rows: Mapping[str, Row]) -> Row:
    """Combine the rows of several pipelines, which are given in descending order of precedence, into one.

    Fold-outs of the same column are joined. A colour always comes from the same pipeline as its value.
    """
    merged: Row = {}
    for pipeline, row in rows.items():
        for name, value in row.items():
            if name[0] == "_":
                continue
            existing = merged.get(name)
            if isinstance(existing, dict) and isinstance(value, dict):
                merged[name] = _merge_fold_outs(existing, value, pipeline)
            elif existing is None:
                merged[name] = value
                colour_class = row.get(f"_{name}")
                if colour_class is not None:
                    merged[f"_{name}"] = colour_class
    return merged


def _merge_fold_outs(
    existing: dict[str, FlatValue], additional: dict[str, FlatValue], pipeline: str
) -> dict[str, FlatValue]:
    joined = dict(existing)
    for name, value in additional.items():
        if name == "DISPLAY_VALUE":
            continue
        joined[name if name not in joined else f"{name} ({pipeline})"] = value
    return dict(list(joined.items())[: MAX_FOLD_OUT_ENTRIES + 2])


def find_product(spec: ChannelSpec, summary: ExposureSummary) -> tuple[str, str] | None:
    """Return the entry of a channel's ``products`` that it shows for a summary, and the product's key; or None."""
    if spec.pipelines and summary.pipeline not in spec.pipelines:
        return None
    for entry in spec.products:
        key = summary.products.get(entry.removeprefix(f"{summary.pipeline}/"))
        if key is not None and get_extension(key) is not None:
            return entry, key
    return None


def make_queued_exposure(state: BatchState, camera: str) -> QueuedExposure:
    """Return the values that are known before an exposure has a summary."""
    return QueuedExposure(
        exposure=state.key.exposure_id,
        seq_num=StoredMetadata(state.info).seq_num or exposure_id_to_seq_num(state.key.exposure_id),
        pipeline=state.key.pipeline,
        image_type=state.image_type,
        info=state.info,
        n_expected=len(state.expected),
        is_science=has_science_detectors(camera, state.expected),
    )


def get_extension(key: str) -> str | None:
    """Return the file extension of a product's key, or None if RubinTV does not show such files.

    Examples
    --------
    >>> get_extension("LSSTCam/20261120/000001/prompt/quicklook/mosaic.v2.jpg")
    'jpg'
    """
    extension = key.rpartition(".")[2].lower()
    return extension if extension in {"jpg", "jpeg", "png", "mp4"} else None


def _choose_placeholder_symbol(spec: ChannelSpec, exposure: ExposureSummary | QueuedExposure) -> str | None:
    """Return the symbol for a channel's cell that has no image; None if no product is expected."""
    if spec.make in MOVIES or (spec.pipelines and exposure.pipeline not in spec.pipelines):
        return None
    if spec.image_types is not None and exposure.image_type not in spec.image_types:
        return None
    if is_calib_build_pipeline(exposure.pipeline):
        return None
    if isinstance(exposure, QueuedExposure):
        return WAITING
    if exposure.n_finished == 0:
        return WAITING if _is_waiting(exposure) else FAILED
    if spec.make:
        return None
    return WAITING if not exposure.is_complete else PARTIAL


def _is_waiting(summary: ExposureSummary) -> bool:
    """Whether an exposure has no result yet only because its jobs are still waiting."""
    return summary.n_finished == 0 and any(status.state in _PENDING_STATES for status in summary.detectors.values())


def _not_read_out(summary: ExposureSummary) -> list[int]:
    try:
        camera = load_camera(summary.camera)
    except NotFoundError:
        return []
    return detectors_not_read_out(camera, summary.control, summary.detectors)


def _make_cell(
    column: ColumnSpec, exposure: ExposureSummary | QueuedExposure, read_sky: _SkyReader
) -> tuple[Cell, str | None]:
    match column.kind:
        case "image_type":
            return exposure.image_type, _STRIPE_CLASS_BY_IMAGE_TYPE.get(exposure.image_type)
        case "filter":
            return _filter_cell(column, exposure)
        case "time":
            return _read_first_available_value(column, exposure, read_sky), None
        case "detectors":
            return _detectors_cell(exposure)
        case "state":
            return _state_cell(exposure)
        case "verdict":
            return _verdict_cell(exposure)
        case "gap":
            return None, None  # it depends on another exposure, so `PublishedNight` fills it in
        case "missing":
            return _missing_cell(exposure), None
        case "all_metrics":
            if isinstance(exposure, QueuedExposure) or not exposure.metrics:
                return None, None
            # The browser reloads the whole night's table for every exposure; the ``*_scatter`` metrics would double its size.
            shown_metrics = {
                name: value for name, value in sorted(exposure.metrics.items()) if not name.endswith("_scatter")
            }
            # The label is the count, because the button fits only three characters.
            return fold_out(str(len(shown_metrics)), shown_metrics), None
        case _:
            value = _read_first_available_value(column, exposure, read_sky)
            if isinstance(value, int | float) and not isinstance(value, bool) and column.scale != 1.0:
                value = to_scalar(value * column.scale, digits=column.digits)
            return value, column.colours.get(value) if isinstance(value, str) else _choose_colour(column, value)


def _read_first_available_value(
    column: ColumnSpec, exposure: ExposureSummary | QueuedExposure, read_sky: _SkyReader
) -> FlatValue:
    for source in column.sources:
        section, _, name = source.partition(".")
        if section == "summary":
            value = getattr(exposure, name, None)
        elif section == "info":
            value = exposure.info.get(name)
        elif section == "sky":
            value = read_sky().get(name)
        else:
            value = getattr(exposure, section, {}).get(name)
        shown = to_scalar(value, digits=column.digits)
        if shown is not None:
            return shown
    return None


def _read_sky_values(exposure: ExposureSummary | QueuedExposure) -> dict[str, float]:
    if isinstance(exposure, ExposureSummary):
        with contextlib.suppress(NotFoundError, OverflowError):  # an unknown camera, or an impossible date
            return compute_sky_values(exposure.info, load_camera(exposure.camera)) | compute_pointing_offsets(exposure)
    return {}


def _choose_colour(column: ColumnSpec, value: FlatValue) -> str | None:
    """Return the colour of a number's cell."""
    thresholds = column.band
    if thresholds is None or isinstance(value, bool) or not isinstance(value, int | float):
        return None
    if (thresholds.bad_below is not None and value < thresholds.bad_below) or (
        thresholds.bad_above is not None and value > thresholds.bad_above
    ):
        return "bad"
    if (thresholds.ok_above is not None and value < thresholds.ok_above) or (
        thresholds.ok_below is not None and value > thresholds.ok_below
    ):
        return "warning"
    return "ok" if thresholds.colour_ok else None


def _filter_cell(column: ColumnSpec, exposure: ExposureSummary | QueuedExposure) -> tuple[Cell, str | None]:
    name = to_scalar(exposure.info.get("physical_filter"))
    if column.part is not None and isinstance(name, str):
        parts = name.split("~")
        name = parts[column.part] if column.part < len(parts) else "empty"
    if column.part:
        return name, None
    band = exposure.info.get("band")
    return name if name is not None else to_scalar(band), f"{band}_color" if band else None


def _detectors_cell(exposure: ExposureSummary | QueuedExposure) -> tuple[Cell, str | None]:
    if isinstance(exposure, QueuedExposure) or _is_waiting(exposure):
        return f"0/{exposure.n_expected}", None
    # Count all detectors of the camera: if 2 of 189 were not read out, show "187/189" and not "187/187".
    n_detectors = exposure.n_expected + len(_not_read_out(exposure))
    if exposure.n_finished >= n_detectors:
        colour_class = "ok" if exposure.is_complete else "warning"
    else:
        colour_class = "bad" if exposure.n_finished == 0 else "warning"
    return f"{exposure.n_finished}/{n_detectors}", colour_class


def _state_cell(exposure: ExposureSummary | QueuedExposure) -> tuple[Cell, str | None]:
    if isinstance(exposure, QueuedExposure):
        return "processing", "measured"
    if exposure.is_complete:
        return "complete", None
    if _is_waiting(exposure):
        return "waiting", "measured"
    if exposure.n_finished == 0:
        return "failed", "bad"
    return "partial", "warning"


_GRADE_COLOURS = {Judgement.GOOD: "ok", Judgement.USABLE: "warning", Judgement.BAD: "bad"}


def _verdict_cell(exposure: ExposureSummary | QueuedExposure) -> tuple[Cell, str | None]:
    """Return the grade. If the exposure is not good, the cell is a fold-out with the cause and the action."""
    if isinstance(exposure, QueuedExposure) or (verdict := exposure.verdict) is None:
        return None, None
    colour = _GRADE_COLOURS.get(verdict.judgement)
    if not verdict.reason:
        return verdict.word, colour if verdict.is_plain or colour != "ok" else None
    return fold_out(verdict.word, {"Cause": verdict.reason, "Action": verdict.advice}), colour


def _missing_cell(exposure: ExposureSummary | QueuedExposure) -> Cell:
    """Return a fold-out that lists each unfinished detector with the reason."""
    if isinstance(exposure, QueuedExposure):
        return None
    missing = {
        f"{number:03d}": f"{status.state.value}: {status.reason}" if status.reason else status.state.value
        for number, status in sorted(exposure.detectors.items())
        if status.state not in _NOT_MISSING_STATES
    }
    missing |= {f"{number:03d}": "was not read out" for number in _not_read_out(exposure)}
    if not missing:
        return None
    failed = sum(status.state in _FAILED_STATES for status in exposure.detectors.values())
    return fold_out(f"{len(missing)}{'✗' if failed else ''}", missing)

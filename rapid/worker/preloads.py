"""In a worker's child process, load the data for announced visits, one calibration file per step, and release them."""

import inspect
from collections.abc import Callable
from typing import Any

import structlog

from payloads.plugin import Payload
from rapid.base.runtime.clock import utc_now
from rapid.base.runtime.lru_cache import LruCache
from rapid.definitions.calib_kinds import calib_kind
from rapid.definitions.camera.store import load_camera
from rapid.definitions.exposure.header_words import filter_to_band
from rapid.errors import RapidError
from rapid.stores.calibs.store import CalibCache
from rapid.stores.results.models import CalibRecord
from rapid.stores.results.store import ResultsStore
from rapid.worker.messages import Preload

log = structlog.get_logger()

MAX_REMEMBERED_VISITS = 32
"""Maximum number of visits whose preloads are remembered. Data of older ones stay loaded until the memory is needed."""

_SkyField = tuple[tuple[float, float], frozenset[str]]
"""The sky field of a visit: its announced pointing, ICRS [deg], and its bands."""


class PreloadedVisits:
    """The data loaded for each announced visit.

    Parameters
    ----------
    payloads
        Returns the payloads that have been created. A payload may have a method
        ``preload(sky, bands)`` that loads its own data for a pointing. It may also have ``release(sky, bands)``,
        which is called when the last visit of that sky field has expired or was canceled. If
        ``preload`` has an argument ``angle_deg``, it also gets ``camera`` and ``detector``.
    """

    def __init__(self, results: ResultsStore, cache: CalibCache, payloads: Callable[[], list[Payload]]) -> None:
        self._results = results
        self._calib_cache = cache
        self._get_payloads = payloads
        self._calib_ids_by_visit: LruCache[str, list[str]] = LruCache(MAX_REMEMBERED_VISITS)
        self._sky_field_by_visit: LruCache[str, _SkyField] = LruCache(MAX_REMEMBERED_VISITS)

    def run_step(self, preload: Preload) -> bool:
        """Do one step; return whether another follows."""
        if preload.is_release:
            calib_ids = self._calib_ids_by_visit.pop(preload.group_id, [])
            still_needed = {calib_id for ids in self._calib_ids_by_visit.values() for calib_id in ids}
            self._calib_cache.release(calib_id for calib_id in calib_ids if calib_id not in still_needed)
            sky_field = self._sky_field_by_visit.pop(preload.group_id, None)
            if sky_field is not None and sky_field not in self._sky_field_by_visit.values():
                self._call_payloads("release", sky_field)
            log.info("preloaded calibs released", group_id=preload.group_id, n=len(calib_ids))
            return False
        records = self._find_calibs(preload)
        if preload.step < len(records):
            self._load_calib(preload, records[preload.step])
            return True
        self._prepare_payloads(preload, {record.physical_filter for record in records if record.physical_filter})
        return False

    def _load_calib(self, preload: Preload, record: CalibRecord) -> None:
        loaded_calib_ids = self._calib_ids_by_visit.fetch(preload.group_id, list)
        try:
            is_new = self._calib_cache.prepare(record)
        except RapidError as error:
            log.warning("calib cannot be preloaded", calib_id=record.calib_id, error=error.message)
            return
        if is_new or any(record.calib_id in ids for ids in self._calib_ids_by_visit.values()):
            loaded_calib_ids.append(record.calib_id)

    def _prepare_payloads(self, preload: Preload, filters: set[str]) -> None:
        if preload.pointing_deg is None:
            return
        filter_names = {*filters, *preload.filters}
        bands = {band for name in filter_names if (band := name if len(name) == 1 else filter_to_band(name))}
        sky_field = (preload.pointing_deg, frozenset(bands))
        self._sky_field_by_visit[preload.group_id] = sky_field
        self._call_payloads("preload", sky_field, preload)

    def _call_payloads(self, method_name: str, sky_field: _SkyField, preload: Preload | None = None) -> None:
        """Call a method of those payloads that have it."""
        for payload in self._get_payloads():
            method: Any = getattr(payload, method_name, None)
            if method is None:
                continue
            try:
                method(*sky_field, **_make_detector_arguments(preload, method))
            except Exception as error:  # noqa: BLE001 - errors in another package's payload must not stop the exposure
                log.warning(
                    "payload cannot preload", method=method_name, payload=type(payload).__name__, error=repr(error)
                )

    def _find_calibs(self, preload: Preload) -> list[CalibRecord]:
        """Return the calibrations that the detector would get, for each kind and each announced filter."""
        at = preload.begin or utc_now().replace(tzinfo=None)
        in_force, _ = self._results.calibs_in_force(preload.camera, preload.detector, at)
        records = []
        for (kind, filter_name), record in sorted(in_force.items()):
            is_announced = not preload.filters or {filter_name, filter_to_band(filter_name)} & set(preload.filters)
            if is_announced or not calib_kind(kind).is_per_filter:
                records.append(record)
        return records


def _make_detector_arguments(preload: Preload | None, method: Callable[..., object]) -> dict[str, Any]:
    """Return the detector and its orientation on the sky, for a method that has arguments for them."""
    if preload is None or "angle_deg" not in inspect.signature(method).parameters:
        return {}
    camera = load_camera(preload.camera)
    return {"camera": camera, "detector": camera.by_id.get(preload.detector), "angle_deg": preload.angle_deg}

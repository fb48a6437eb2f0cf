"""Choose how to process an exposure, from the operator's control settings and the workers' load.

The rules are in `rapid.head.decide`. A *pattern* is a named CCD selection, such as a checkerboard, whose *phases* can
alternate from one exposure to the next. *Load shedding* processes fewer rows or CCDs while the workers cannot keep up.
"""

import contextlib
from collections.abc import Mapping
from dataclasses import replace
from typing import Any, Protocol

import structlog

from rapid.coordination.control.models import ControlDocument, ControlState
from rapid.definitions.camera.models import Camera, DetectorPurpose
from rapid.definitions.camera.strips import measured_fraction
from rapid.definitions.exposure.ids import chronological_key
from rapid.definitions.exposure.models import ExposureInfo
from rapid.definitions.exposure.stored_control import StoredControl
from rapid.definitions.patterns import PatternError, VisitMode, choose_phase, is_guaranteed, parse_pattern
from rapid.definitions.pipeline.models import Pipeline, PipelineRegistry
from rapid.definitions.pipeline.store import choose_pipeline, load_pipeline
from rapid.errors import RapidError
from rapid.head.batch_plans import find_main_override
from rapid.head.decide import (
    SHED_ROW_FRACTION,
    CadenceEstimator,
    GatherTimeouts,
    LoadShedder,
    ProcessingChoice,
    SheddingDecision,
    can_shed_rows,
    list_shedding_steps,
    make_choice,
    relative_job_time,
)
from rapid.job_queue.client import AsyncJobQueue
from rapid.job_queue.models import PoolLoad

log = structlog.get_logger()

NO_LOAD = PoolLoad(workers=0, running_current=0, running_backlog=0, queued_current=0)


class ControlSource(Protocol):
    """Provides the operator's current control settings (the control state)."""

    async def read(self) -> ControlDocument:
        """Return the current control state."""
        ...


class ProcessingChooser:
    """Chooses the detectors and pipelines for each exposure, in order of arrival.

    Parameters
    ----------
    control_source
        Provides the control state.
    timeouts
        The timeouts for summarising an exposure, unless the control state overrides them.
    """

    def __init__(
        self,
        camera: Camera,
        job_queue: AsyncJobQueue,
        registry: PipelineRegistry,
        control_source: ControlSource,
        timeouts: GatherTimeouts,
    ) -> None:
        self._timeouts = timeouts
        self._camera = camera
        self._job_queue = job_queue
        self._registry = registry
        self._control_source = control_source
        self._shedder = LoadShedder()
        self._cadence = CadenceEstimator()
        self._n_exposures_seen = 0
        self._newest_exposure_key = 0
        self._last_row_fraction = 1.0
        self._last_pattern: str | None = None

    async def resume(self) -> None:
        """Continue from the previous leader, with the pattern phase and shedding level of the newest exposure."""
        for key in await self._job_queue.recent(20):
            state = await self._job_queue.state(key)
            decisions = StoredControl({} if state is None else state.control)
            if decisions.visit is not None:
                self._n_exposures_seen = decisions.visit + 1
                self._shedder.level = decisions.shed_level or 0
                self._last_row_fraction = decisions.row_fraction or 1.0
                return

    async def choose(
        self,
        info: ExposureInfo,
        header: Mapping[str, Any],
        *,
        age_s: float = 0.0,
        excluded: Mapping[int, str],
        expected: frozenset[int] | None = None,
        is_requested: bool = False,
    ) -> ProcessingChoice:
        """Return the choice for an exposure whose first raw has arrived.

        Parameters
        ----------
        age_s
            Time since that raw arrived [s]. The cadence is measured on the Redis clock, like the job times.
        expected
            The detectors that are read out, if known. Only these count towards the load.
        is_requested
            Whether a request needs all its detectors.
        """
        control_document = await self._control_source.read()
        control_state = control_document.state
        # The choice is made again when a CCD follows such a guider, and the exposure must count only once.
        is_final = not info.is_anonymous_guider
        exposure_index = self._n_exposures_seen
        self._n_exposures_seen += is_final
        phase = 0
        if control_state.visit_mode is not VisitMode.CONSTANT:
            with contextlib.suppress(PatternError):  # logged below
                n_phases = parse_pattern(control_state.pattern).phases(self._camera, control_state.patterns)
                phase = choose_phase(control_state.visit_mode, exposure_index, n_phases)
        is_newest = is_final and chronological_key(info.exposure_id) > self._newest_exposure_key
        if is_newest:
            self._newest_exposure_key = chronological_key(info.exposure_id)
            clock = await self._job_queue.time()
            self._cadence.add_arrival(clock.now_ms / 1000 - age_s * clock.rate)
        try:
            shedding_steps = list_shedding_steps(control_state, self._camera, phase)
        except PatternError as error:
            # The CCD selection was valid when it was set, so the camera's definition has changed since.
            log.error(
                "pattern cannot be used, all detectors are processed",
                pattern=control_state.pattern,
                error=error.message,
            )
            shedding_steps = [("all", self._camera.science_ids)]
        guaranteed = is_requested or is_guaranteed(
            info, control_state.guaranteed, header_flag=header.get(control_state.guaranteed_header)
        )
        if self._last_pattern not in {None, control_state.pattern}:
            self._shedder = LoadShedder()  # Its level was a step below another pattern.
        self._last_pattern = control_state.pattern
        shedding = SheddingDecision(level=0)
        if is_newest and not guaranteed and not info.image_type.is_calibration:
            active_detectors = (self._camera.science_ids if expected is None else expected) - excluded.keys()
            pipeline = self._find_pipeline(info, header, control_state)
            load = NO_LOAD if pipeline is None else await self._job_queue.get_load(pipeline.pool, pipeline.name)
            reduced_row_fraction = self._shed_row_fraction(pipeline) if info.image_type.is_sky else 1.0
            if reduced_row_fraction < 1:
                # Level 1 reduces only the rows, and keeps all detectors.
                shedding_steps = [shedding_steps[0], *shedding_steps]
            row_fraction_by_level = [1.0, *[reduced_row_fraction] * (len(shedding_steps) - 1)]
            n_detectors_by_level = [len(detectors & active_detectors) for _, detectors in shedding_steps]
            costs = [
                self._relative_job_time(row_fraction) / self._relative_job_time(self._last_row_fraction)
                for row_fraction in row_fraction_by_level
            ]
            shedding = self._shedder.decide(
                control_state.shedding, n_detectors_by_level, load, self._cadence.median_interval_s, costs=costs
            )
            shedding = replace(shedding, row_fraction=row_fraction_by_level[shedding.level])
        if is_newest and not info.image_type.is_calibration:
            self._last_row_fraction = shedding.row_fraction
        choice = make_choice(
            control_document,
            self._camera,
            info,
            phase=phase,
            guaranteed=guaranteed,
            shedding=shedding,
            steps=shedding_steps,
            excluded=excluded,
            timeouts=self._timeouts,
        )
        if shedding.level:
            log.warning(
                "load shedding reduces the processing of an exposure", exposure_id=info.exposure_id, **choice.control
            )
        return ProcessingChoice(**{**vars(choice), "control": {**choice.control, "visit": exposure_index}})

    def _find_pipeline(self, info: ExposureInfo, header: Mapping[str, Any], state: ControlState) -> Pipeline | None:
        """Return the pipeline of an exposure's science detectors; None if there is none for such images."""
        science = info.model_copy(update={"is_guider": False})
        try:
            if name := find_main_override(state.pipelines, info.image_type):
                return load_pipeline(name, self._registry)
            return choose_pipeline(science, dict(header), self._registry, purpose=DetectorPurpose.SCIENCE)
        except RapidError:
            return None

    def _shed_row_fraction(self, pipeline: Pipeline | None) -> float:
        """Return the fraction of rows to measure under overload; 1 if the CCDs or the pipeline need all rows."""
        if (
            pipeline is None
            or not can_shed_rows(pipeline)
            or self._relative_job_time(SHED_ROW_FRACTION) == self._relative_job_time(1.0)
        ):
            return 1.0
        return SHED_ROW_FRACTION

    def _relative_job_time(self, row_fraction: float) -> float:
        return relative_job_time(measured_fraction(self._camera.by_id[self._camera.witness_detector], row_fraction))

"""Read the focuser's positions from the stored features, and advise the next one."""

import math
from collections.abc import Sequence
from dataclasses import dataclass
from datetime import datetime

import sqlalchemy as sa
from pydantic import Field

from payloads.focus.advice import FocusAction, FocuserAdvice, advise
from payloads.focus.learning import FocusModel, Source, Term, learn_focus_model
from payloads.focus.night import NightFocus
from payloads.focus.points import FocuserUnit
from payloads.focus.recognition import Sweep
from payloads.focus.surface_models import FocusSurface
from payloads.verdict.features.units import convert_features
from payloads.verdict.focus_points import read_focus_points
from rapid.base.runtime.lru_cache import LruCache
from rapid.base.runtime.numbers import clamp
from rapid.definitions.camera.models import Camera
from rapid.documents import NoExtraFieldsModel
from rapid.errors import RefusedError
from rapid.stores.results.feature_schema import exposure_features
from rapid.stores.results.features import FeatureStore
from rapid.stores.results.focus_surface import is_in_window, list_sweep_summaries, read_focus_surface
from rapid.stores.results.models import ExposureSummary
from rapid.stores.results.sql import SqlStore
from rapid.stores.results.store import ResultsStore

N_LEARNED_NIGHTS = 6
"""Number of nights from which the temperature slope and the filter offsets are learned."""

MAX_TRIED_SWEEPS = 5
"""Number of the newest sweeps in which a surface of best focus is sought. Those on a single star give none."""

N_KEPT_SURFACES = 100


class LearnedTerm(NoExtraFieldsModel):
    """A temperature slope or a filter offset, in the focuser's unit."""

    value: float
    error: float
    n_positions: int = Field(description="Number of positions in focus from which it was learned.")
    source: Source = Field(description="Whether these are only results of `sweeps`, or include sharp `exposures`.")


class FocusAdvice(NoExtraFieldsModel):
    """Where to set the focuser for the next exposure. Positions are absolute, and in the focuser's own unit."""

    action: FocusAction = Field(
        description="`move` to `position`, `stay`, or take a `sweep` because best focus is not known or is in doubt."
    )
    position: int | float | None = Field(description="The best position that is known; null if there is none.")
    error: int | float | None = Field(description="Its uncertainty; null unless it goes back to a sweep.")
    current_position: int | float | None = Field(description="The position during the newest exposure.")
    unit: str = Field(description="`steps`, `µm` or `mm`.")
    message: str = Field(description="The advice and its basis, for people.")
    headline: str = Field(description="The first sentence of the message.")
    basis: str = Field(description="The rest of the message.")
    is_acknowledged: bool = Field(default=False, description="Whether somebody has acknowledged this move.")
    physical_filter: str | None = Field(description="The filter for which the advice holds.")
    temperature_c: float | None = Field(description="The temperature for which it holds.")
    exposure_id: int | None = Field(description="The newest exposure that it takes into account.")
    file_name: str | None = Field(description="The file of that exposure.")
    begin: datetime | None = Field(description="The start of that exposure, UTC.")
    temperature_slope: LearnedTerm | None = Field(description="Change of best focus per °C; null until it is learned.")
    reference_filter: str | None = Field(description="The filter to which the offsets refer.")
    filter_offsets: dict[str, LearnedTerm] = Field(description="Best focus of each other filter, relative to that one.")
    surface: FocusSurface | None = Field(
        default=None, description="The tilt and curvature of the focal plane, from the newest sweep that gives them."
    )


@dataclass(frozen=True)
class FocusState:
    """The focus of a night, and the model that it and the nights before it support."""

    night: NightFocus
    model: FocusModel


class FocusStore(SqlStore):
    """Reads the focus of one camera's nights. It keeps the nights that it has read until they change."""

    def __init__(self, results: ResultsStore, camera: Camera, run: str = "prompt") -> None:
        super().__init__(results.engine)
        self._results, self._camera, self._run = results, camera, run
        self._earlier_nights: dict[tuple[int, int, frozenset[int]], NightFocus] = {}
        self._parsed: Sequence[object] = ()
        """The features that were read last. While they are in use, their documents are not parsed again."""
        self._surfaces: LruCache[tuple[tuple[int, str, int], ...], FocusSurface | None] = LruCache(N_KEPT_SURFACES)
        self.unit = FocuserUnit(camera.headers.focus.unit_name) if camera.headers.focus else FocuserUnit()

    def read_night(self, day_obs: int, *, last_exposure: int | None = None) -> NightFocus:
        """Return the focus of a night, without the exposures that observers have taken out of the baselines."""
        store = FeatureStore(self.engine)
        ignored = store.observer_input(self._camera.name).ignored
        records = self._parsed = store.night(self._camera.name, day_obs, run=self._run)
        if ends := [record.position for record in records if record.exposure_id == last_exposure]:
            records = [record for record in records if record.position <= ends[0]]
        # The newest exposure says where the focuser is, whatever an observer thinks of it.
        records = [record for record in records if record.exposure_id not in ignored or record is records[-1]]
        return NightFocus(read_focus_points([convert_features(record, records[-1].setup.units) for record in records]))

    def read_state(self, day_obs: int | None = None) -> FocusState:
        """Return the focus of a night, by default the newest one, with its model."""
        columns = exposure_features.c
        query = sa.select(columns.day_obs, sa.func.count()).where(
            columns.camera == self._camera.name, columns.run == self._run
        )
        if day_obs is not None:
            query = query.where(columns.day_obs <= day_obs)
        counts = self._fetch(query.group_by(columns.day_obs).order_by(columns.day_obs.desc()).limit(N_LEARNED_NIGHTS))
        day_obs = day_obs or (counts[0].day_obs if counts else 0)
        ignored = frozenset(FeatureStore(self.engine).observer_input(self._camera.name).ignored)
        keys = [(day, count, ignored) for day, count in reversed(counts) if day != day_obs]
        earlier = {key: self._earlier_nights.get(key) or self.read_night(key[0]) for key in keys}
        self._earlier_nights, night = earlier, self.read_night(day_obs)
        same_telescope = [one for one in earlier.values() if not night.points or one.optics == night.optics]
        return FocusState(night, learn_focus_model([*same_telescope, night]))

    def predict(
        self, state: FocusState, *, physical_filter: str | None = None, temperature_c: float | None = None
    ) -> FocuserAdvice:
        """Return what the sweeps and the model say at the end of a night. `rapid.coordination.verdicts.focus` decides.

        Raises
        ------
        RefusedError
            Raised if the camera has no focuser.
        """
        if self._camera.has_hexapod:
            raise RefusedError(f"{self._camera.name} has no focuser. Its verdicts advise the moves of its hexapod.")
        if not state.night.points and self._camera.headers.focus is None:
            raise RefusedError(
                f"The definition of {self._camera.name} must name the focuser's position in headers.focus."
            )
        return advise(state.night, state.model, self.unit, physical_filter=physical_filter, temperature_c=temperature_c)

    def read_newest_summary(self, state: FocusState) -> ExposureSummary | None:
        """Return the summary of the last exposure of a night that has a position of the focuser."""
        points = state.night.points
        return (
            self._results.latest_summary(self._camera.name, points[-1].exposure_id, run=self._run) if points else None
        )

    def describe(
        self, state: FocusState, advice: FocuserAdvice, *, physical_filter: str | None, temperature_c: float | None
    ) -> FocusAdvice:
        """Return an advice with the model and the exposure that it rests on."""
        unit, summary = self.unit, self.read_newest_summary(state)
        newest = state.night.points[-1] if state.night.points else None
        offsets = {name: self._describe_term(term) for name, term in state.model.offsets.items()}
        return FocusAdvice(
            action=advice.action,
            position=None if advice.position is None else unit.round(advice.position),
            error=None if advice.error is None else unit.round_error(advice.error),
            current_position=None if advice.current_position is None else unit.round(advice.current_position),
            unit=unit.name,
            message=advice.message,
            headline=advice.headline,
            basis=advice.basis,
            physical_filter=physical_filter or (newest.physical_filter if newest else None) or None,
            temperature_c=newest.temperature_c if newest and temperature_c is None else temperature_c,
            exposure_id=newest.exposure_id if newest else None,
            file_name=summary.metadata.single_file_name if summary else None,
            begin=newest.begin if newest else None,
            temperature_slope=self._describe_term(state.model.slope) if state.model.slope else None,
            reference_filter=state.model.reference_filter if offsets else None,
            filter_offsets=offsets,
        )

    def read_newest_surface(self, state: FocusState) -> FocusSurface | None:
        """Return the surface of best focus from the newest sweep that gives one, of the nights that `read_state` has read.

        A sweep of the whole sensor goes before any in a window.
        """
        nights = [
            night for night in (*self._earlier_nights.values(), state.night) if night.optics == state.night.optics
        ]
        sweeps = [sweep for night in nights for sweep in night.sweeps if sweep.best][::-1]
        tried = sorted(sweeps, key=self._is_in_window)[:MAX_TRIED_SWEEPS]
        members = (list_sweep_summaries(self._results, self._camera, sweep, run=self._run) for sweep in tried)
        return next(filter(None, map(self.read_surface, members)), None)

    def _is_in_window(self, sweep: Sweep) -> bool:
        last = self._results.latest_summary(self._camera.name, sweep.points[-1].exposure_id, run=self._run)
        return last is not None and is_in_window(self._camera, last)

    def read_surface(self, summaries: Sequence[ExposureSummary]) -> FocusSurface | None:
        """Return the surface of best focus from the exposures of a sweep. It is kept until they change."""
        key = tuple((summary.exposure, summary.pipeline, summary.version) for summary in summaries)
        return self._surfaces.fetch(key, lambda: read_focus_surface(self._results, self._camera, summaries))

    def _describe_term(self, term: Term) -> LearnedTerm:
        error = max(term.error, self.unit.resolution / 10)
        decimals = clamp(1 - math.floor(math.log10(error)), self.unit.decimals, self.unit.decimals + 1)
        return LearnedTerm(
            value=round(term.value, decimals),
            error=round(error, decimals),
            n_positions=term.n_anchors,
            source=term.source,
        )

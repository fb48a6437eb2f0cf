"""Show what the verdict has learned about a camera, and forget a field or a night.

The values come from the verdict's own code, which is asked about an exposure that would follow the newest one.
"""

import math
from collections import Counter
from collections.abc import Collection, Iterator
from datetime import datetime
from itertools import islice

import sqlalchemy as sa

from payloads.verdict.baselines import N_RECENT_NIGHTS, BaselineQuantity, ExposureHistory, summarise_night
from payloads.verdict.estimators import MIN_BASELINE_EXPOSURES
from payloads.verdict.features.groups.photometry import CATALOGUE_SYSTEM, Photometry
from payloads.verdict.features.groups.record import Estimate
from payloads.verdict.features.models import Features
from payloads.verdict.requirements import load_requirements
from payloads.verdict.signals import Signals
from rapid.definitions.exposure.ids import N_SEQ_NUMS, make_exposure_id
from rapid.definitions.exposure.target_names import normalise_target, select_targets
from rapid.errors import NotFoundError, RefusedError
from rapid.stores.results.feature_schema import BaselineSeries, exposure_features
from rapid.stores.results.features import FeatureStore, make_selector
from rapid.stores.results.learned_models import Learned, LearnedConfiguration, LearnedField, LearnedNight
from rapid.stores.results.models import ExposureSummary
from rapid.stores.results.observer_input import Forgetting, ForgettingStore, read_observer_input
from rapid.stores.results.sql import SqlStore

MAX_FIELDS, MAX_NIGHTS = 50, 30
"""Number of fields and of nights that are listed. Older fields can be found by their target."""

_COLUMNS = exposure_features.c


class LearnedStore(SqlStore):
    """The baselines of one camera. An instance reads the observers' input once, so it serves one request."""

    def __init__(self, engine: sa.Engine, camera: str, *, run: str = "prompt") -> None:
        super().__init__(engine)
        self._camera, self._run = camera, run
        self._in_run = (_COLUMNS.camera == camera, _COLUMNS.run == run)
        self._features = FeatureStore(engine)
        self._ignored = read_observer_input(engine, camera).ignored

    def read(self, *, target: str = "") -> Learned:
        """Return what has been learned. With a ``target``, only the fields that `select_targets` selects are listed."""
        fields = list(islice(self._read_fields(target), MAX_FIELDS + 1))
        return Learned(
            camera=self._camera,
            configurations=list(self._read_configurations()),
            fields=fields[:MAX_FIELDS],
            has_more_fields=len(fields) > MAX_FIELDS,
            nights=self._read_nights(),
            forgotten=ForgettingStore(self.engine).history(self._camera),
        )

    def forget_night(self, day_obs: int, *, author: str, now: datetime, reason: str = "") -> Forgetting:
        """Forget the exposures that a night has so far.

        Raises
        ------
        NotFoundError, RefusedError
            Raised if the night has no measured exposures of the sky, or if all of them are forgotten already.
        """
        if not (exposures := self._list_ids(_COLUMNS.day_obs == day_obs)):
            raise NotFoundError("night with exposures of the sky", day_obs)
        return self._forget(exposures, f"night {day_obs}", author=author, now=now, reason=reason)

    def forget_field(self, field: str, *, author: str, now: datetime, reason: str = "") -> Forgetting:
        """Forget the exposures that a field has so far, so that its next exposure becomes a new reference.

        Parameters
        ----------
        field
            The id of any of its exposures; or the name of a target, which selects its fields in all filters.

        Raises
        ------
        NotFoundError, RefusedError
            Raised if there is no such field, or if all of its exposures are forgotten already.
        """
        field = field.strip()
        rows = self._list_fields()
        references = {
            row.system for row in rows if row.target and normalise_target(row.target) == normalise_target(field)
        }
        subject = f"field {field}"
        if not references and field.isascii() and field.isdigit() and int(field) < 2**63:
            member = sa.select(_COLUMNS.system).where(*self._in_run, _COLUMNS.exposure == int(field))
            systems = {int(field), *(row.system for row in self._fetch(member))}
            if row := next((row for row in rows if row.system in systems), None):
                references, subject = {row.system}, f"field {row.target or 'without a name'} (reference {row.system})"
        if not references:
            targets = dict.fromkeys(row.target for row in rows if row.target)
            raise NotFoundError("field", field, ", ".join(islice(targets, 10)))
        exposures = self._list_ids(_COLUMNS.system.in_(references))
        return self._forget(exposures, subject, author=author, now=now, reason=reason)

    def _forget(
        self, exposures: Collection[int], subject: str, *, author: str, now: datetime, reason: str
    ) -> Forgetting:
        store = ForgettingStore(self.engine)
        if store.list_forgotten(self._camera).issuperset(exposures):
            raise RefusedError(f"all exposures of the {subject} are forgotten already")
        return store.forget(self._camera, exposures, subject=subject, author=author, now=now, reason=reason)

    def _read_configurations(self) -> Iterator[LearnedConfiguration]:
        groups = (_COLUMNS.pipeline, _COLUMNS.configuration)
        query = sa.select(*groups, sa.func.max(_COLUMNS.day_obs).label("day_obs")).where(*self._in_run)
        rows = self._fetch(query.group_by(*groups).order_by(*groups))
        for row in rows:
            exposures = self._list_kept(_COLUMNS.pipeline == row.pipeline, _COLUMNS.configuration == row.configuration)
            if exposures and (features := self._features.get(self._make_key(row.pipeline, exposures[-1]))):
                newest_night = max(other.day_obs for other in rows if other.pipeline == row.pipeline)
                yield self._describe_configuration(row.pipeline, features, newest_night)

    def _describe_configuration(self, pipeline: str, features: Features, day_obs: int) -> LearnedConfiguration:
        setup, photometry = features.setup, Photometry(system=CATALOGUE_SYSTEM, dimming_mag=Estimate(value=0.0))
        signals, history = self._compare_next(pipeline, features.model_copy(update={"photometry": photometry}), day_obs)
        name = BaselineQuantity.LOG_FWHM.name
        tonight = [summarise_night(history.tonight, setup.configuration)] if history.tonight else []
        nights = [
            night.in_units(setup.units)
            for night in (*history.nights, *tonight)
            if night.configuration == setup.configuration and name in night.quantities
        ][-N_RECENT_NIGHTS - 1 :]
        n_exposures = sum(night.quantities[name].n for night in nights)
        fwhm, ellipticity = map(signals.usual.long_term, (BaselineQuantity.LOG_FWHM, BaselineQuantity.ELLIPTICITY))
        clear = signals.light.clear_level
        return LearnedConfiguration(
            pipeline=pipeline,
            physical_filter=setup.physical_filter,
            readout_mode=setup.readout_mode,
            fwhm=math.exp(fwhm.value) if fwhm else None,
            fwhm_unit="arcsec" if setup.has_pixel_scale else "px",
            ellipticity=ellipticity.value if ellipticity and ellipticity.n else None,
            clear_dimming_mag=clear.value if clear and clear.n else None,
            faulty_amplifiers=sorted(signals.field.known_faulty_amplifiers),
            n_exposures=n_exposures,
            n_nights=len(nights),
            is_pooled=fwhm is not None and fwhm.n > n_exposures and n_exposures < MIN_BASELINE_EXPOSURES,
            fwhm_by_night={night.day_obs: math.exp(night.quantities[name].value) for night in nights},
        )

    def _read_fields(self, target: str) -> Iterator[LearnedField]:
        rows = self._list_fields()
        selected = select_targets(target, (row.target for row in rows))
        for row in rows:
            if target.strip() and normalise_target(row.target) not in selected:
                continue
            exposures = self._list_kept(_COLUMNS.pipeline == row.pipeline, _COLUMNS.system == row.system)
            if exposures and (features := self._features.get(self._make_key(row.pipeline, exposures[-1]))):
                clear = self._compare_next(row.pipeline, features, features.day_obs)[0].light.clear_level
                yield LearnedField(
                    reference=row.system,
                    target=row.target,
                    physical_filter=features.setup.physical_filter,
                    readout_mode=features.setup.readout_mode,
                    n_exposures=len(exposures),
                    last_day_obs=features.day_obs,
                    clear_dimming_mag=clear.value if clear else None,
                    n_clear=clear.n if clear else 0,
                )

    def _read_nights(self) -> list[LearnedNight]:
        newest = sa.select(_COLUMNS.day_obs).where(*self._in_run).distinct().order_by(_COLUMNS.day_obs.desc())
        days = [row.day_obs for row in self._fetch(newest.limit(MAX_NIGHTS))]
        exposures = sa.select(_COLUMNS.day_obs, _COLUMNS.exposure).where(*self._in_run, _COLUMNS.day_obs.in_(days))
        counts = Counter((row.day_obs, row.exposure in self._ignored) for row in self._fetch(exposures.distinct()))
        return [LearnedNight(day_obs=day, n_exposures=counts[day, False], n_ignored=counts[day, True]) for day in days]

    def _list_fields(self) -> list[sa.Row[tuple[str, int, str | None]]]:
        """Return the pipeline, the reference and the target of every field, the most recently observed first."""
        newest = (
            sa.select(_COLUMNS.pipeline, sa.func.max(_COLUMNS.exposure).label("exposure"))
            .where(*self._in_run, _COLUMNS.system != CATALOGUE_SYSTEM)
            .group_by(_COLUMNS.pipeline, _COLUMNS.system)
        )
        target = _COLUMNS.document["setup", "target"].as_string().label("target")
        query = sa.select(_COLUMNS.pipeline, _COLUMNS.system, target).where(
            *self._in_run, sa.tuple_(_COLUMNS.pipeline, _COLUMNS.exposure).in_(newest)
        )
        return list(self._fetch(query.order_by(_COLUMNS.exposure.desc())))

    def _compare_next(self, pipeline: str, features: Features, day_obs: int) -> tuple[Signals, ExposureHistory]:
        """Return the signals and the history of an exposure like this one at the end of a night."""
        key = self._make_key(pipeline, max(features.exposure_id, make_exposure_id(day_obs, N_SEQ_NUMS - 1)), day_obs)
        history = self._features.history(key, features)
        return Signals(features.model_copy(update={"exposure_id": key.exposure}), history, load_requirements()), history

    def _make_key(self, pipeline: str, exposure: int, day_obs: int = 0) -> ExposureSummary:
        return make_selector(BaselineSeries(self._camera, self._run, pipeline), day_obs, exposure)

    def _list_ids(self, *conditions: sa.ColumnElement[bool]) -> list[int]:
        query = sa.select(_COLUMNS.exposure).where(*self._in_run, *conditions)
        return sorted({row.exposure for row in self._fetch(query)})

    def _list_kept(self, *conditions: sa.ColumnElement[bool]) -> list[int]:
        return [exposure for exposure in self._list_ids(*conditions) if exposure not in self._ignored]

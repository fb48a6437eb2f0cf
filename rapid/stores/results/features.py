"""Store the features of exposures and the baselines of nights, and read the history that a verdict needs.

A *feature* is a measured quantity with its uncertainty, such as the FWHM. A *baseline* is its usual value and scatter.

Exposures that observers have excluded, overridden or forgotten are left out of every history. The amount that is read does
not grow with the length of a night or with the age of the installation.
"""

from bisect import bisect_left
from collections.abc import Collection, Iterable, Iterator, Sequence
from functools import lru_cache, partial
from itertools import groupby, islice
from operator import attrgetter
from typing import Any
from weakref import WeakValueDictionary

import sqlalchemy as sa
import structlog
from pydantic import ValidationError

from payloads.verdict.baselines import (
    N_RECENT_NIGHTS,
    BaselineQuantity,
    ExposureHistory,
    NightBaselines,
    summarise_night,
)
from payloads.verdict.dark_sky import baselines_with_dark_sky, with_dark_sky
from payloads.verdict.estimators import CLEAR_WIDTH_MAG
from payloads.verdict.features.groups.photometry import CATALOGUE_SYSTEM
from payloads.verdict.features.groups.setup import ExposureSetup, Units
from payloads.verdict.features.models import IDS_PER_EPOCH, Features
from payloads.verdict.requirements import Requirements
from payloads.verdict.star_shapes import is_out_of_focus
from rapid.definitions.exposure.arrival_stamp import get_clock_epoch
from rapid.stores.results.deepest_exposures import DeepestExposures
from rapid.stores.results.feature_listing import FeatureListing, NightListing
from rapid.stores.results.feature_schema import (
    HAS_ARRIVED_EARLIER,
    SERIES_KEY_COLUMNS,
    BaselineSeries,
    configuration_key,
    exposure_features,
    in_series,
    make_baselines_row,
    make_features_row,
    night_baselines,
)
from rapid.stores.results.models import IMPORTED_PIPELINE, ExposureSummary, GatherReason
from rapid.stores.results.night_sample import WholeNightSample, sample_earlier
from rapid.stores.results.nights import without_index
from rapid.stores.results.observer_input import ObserverInput, read_observer_input
from rapid.stores.results.sql import DamagedPageError, SqlStore, cast_to_text, upsert

log = structlog.get_logger()

MAX_BASELINE_NIGHTS, MAX_SAME_FIELD_EXPOSURES = 200, 40
"""Maximum number of nights that are read for one filter, and of the clearest exposures of one field."""
MAX_ACCEPTED = 200
"""Number of the newest exposures that observers have graded Good, among which a declared defocus is looked for."""
MAX_OTHER_BASELINES = 20
"""Maximum number of baselines that are read from other configurations (filter and readout mode)."""
N_IDS_PER_QUERY = 500
"""Number of exposures that are read at once. Databases limit the number of a query's parameters."""
MAX_PARSED_DOCUMENTS = 512
"""Number of documents of each kind that a process keeps parsed. Successive verdicts read nearly the same ones."""

_SKY_EXCESS = BaselineQuantity.LOG_SKY_EXCESS.name

DarkSkies = tuple[tuple[str, float], ...]
"""The dark-sky levels of a camera, by filter or band."""

# The statements of every verdict are built once, because building takes longer than executing them.
_FEATURES, _NIGHTS = exposure_features.c, night_baselines.c
_DOCUMENTS = sa.select(_FEATURES.exposure, cast_to_text(_FEATURES.document))
_BY_IDS = _DOCUMENTS.where(in_series(exposure_features), _FEATURES.exposure.in_(sa.bindparam("ids", expanding=True)))
_VERSION = sa.select(_FEATURES.summary_version).where(
    in_series(exposure_features), _FEATURES.exposure == sa.bindparam("exposure")
)
_CLEAREST = (
    sa.select(_FEATURES.exposure)
    .where(
        in_series(exposure_features),
        _FEATURES.system == sa.bindparam("system"),
        without_index(_FEATURES.exposure) != sa.bindparam("exposure"),
    )
    .order_by(_FEATURES.dimming_mag, _FEATURES.exposure)
    .limit(sa.bindparam("limit"))
)
_CLEAREST_SO_FAR = _CLEAREST.where(HAS_ARRIVED_EARLIER)


def _select_baselines(is_earlier: sa.ColumnElement[bool]) -> sa.CompoundSelect[Any]:
    """Return the query for many earlier nights in one configuration, and for the last few in others."""
    earlier = sa.select(_NIGHTS.day_obs, cast_to_text(_NIGHTS.document)).where(in_series(night_baselines), is_earlier)
    is_same = _NIGHTS.configuration == sa.bindparam("configuration")
    parts = (earlier.where(is_same).limit(MAX_BASELINE_NIGHTS), earlier.where(~is_same).limit(MAX_OTHER_BASELINES))
    return sa.union_all(*(sa.select(part.order_by(_NIGHTS.day_obs.desc()).subquery()) for part in parts))


_IS_EARLIER_NIGHT = _NIGHTS.day_obs < sa.bindparam("day_obs")
_NIGHT_EPOCH = sa.func.coalesce(_NIGHTS.document["clock_epoch"].as_integer(), 0)
_EARLIER_BASELINES = _select_baselines(_IS_EARLIER_NIGHT)
_OVERTAKEN_BASELINES = _select_baselines(
    sa.and_(_NIGHTS.day_obs > sa.bindparam("day_obs"), sa.bindparam("epoch") > _NIGHT_EPOCH)
)
"""The nights that have a later date only because the camera's clock was set back since."""
_LATER_BASELINES = (
    sa.select(_NIGHTS.day_obs, cast_to_text(_NIGHTS.document))
    .where(in_series(night_baselines), _NIGHTS.day_obs > sa.bindparam("day_obs"))
    .order_by(_NIGHTS.day_obs, _NIGHTS.configuration)
    .limit(N_RECENT_NIGHTS * MAX_OTHER_BASELINES)
)


_FEATURES_IN_USE: WeakValueDictionary[tuple[str, DarkSkies], Features] = WeakValueDictionary()
"""The records that something still holds, such as the hindsight of a night that is longer than the cache."""


# The key is the stored text, so a change by any process is noticed.
@lru_cache(maxsize=MAX_PARSED_DOCUMENTS)
def _parse_features(document: str, dark_skies: DarkSkies) -> Features:
    if (record := _FEATURES_IN_USE.get((document, dark_skies))) is None:
        record = with_dark_sky(Features.model_validate_json(document), dict(dark_skies))
        _FEATURES_IN_USE[document, dark_skies] = record
    return record


@lru_cache(maxsize=MAX_PARSED_DOCUMENTS)
def _parse_baselines(document: str, dark_skies: DarkSkies) -> NightBaselines:
    return baselines_with_dark_sky(NightBaselines.model_validate_json(document), dict(dark_skies))


def _list_sampled_keys(configuration: tuple[str, str] | None) -> list[str | None]:
    """Return what is sampled for an exposure: the whole night, which is None, and its own configuration."""
    return [None] if configuration is None else [None, configuration_key(configuration)]


def make_selector(series: BaselineSeries, day_obs: int, exposure: int = 0) -> ExposureSummary:
    """Return an empty summary, with the fields by which `FeatureStore` selects."""
    return ExposureSummary(
        **series._asdict(),
        exposure=exposure,
        day_obs=day_obs,
        seq_num=0,
        image_type="science",
        version=1,
        reason=GatherReason.COMPLETE,
        n_finished=0,
        n_expected=0,
        is_complete=True,
        detectors={},
    )


class FeatureStore(SqlStore):
    """The stored features. Methods take a ``summary``, whose camera, run and pipeline select the series of exposures.

    An instance remembers the observers' input and the records that it has read, so it serves one verdict or one night.
    Exposures are in the order of their arrival, which is that of their ids unless the camera's clock was set back.

    Parameters
    ----------
    requirements
        The requirements to whose dark-sky levels everything that is read is converted; None to read it as stored.
    """

    def __init__(self, engine: sa.Engine, requirements: Requirements | None = None) -> None:
        super().__init__(engine)
        levels = {} if requirements is None else requirements.dark_sky_e_s
        self._dark_skies: dict[str, DarkSkies] = {camera: tuple(bands.items()) for camera, bands in levels.items()}
        self._observer_input: dict[str, ObserverInput] = {}
        self._listings: dict[tuple[BaselineSeries, int], NightListing] = {}
        self._records: dict[BaselineSeries, dict[int, Features]] = {}
        self._baselines: dict[tuple[object, ...], list[NightBaselines]] = {}
        self._clearest: dict[tuple[BaselineSeries, int, int], list[int]] = {}
        self._samples: dict[tuple[BaselineSeries, int, str | None], WholeNightSample] = {}
        self._renewed: list[NightBaselines] = []

    def observer_input(self, camera: str) -> ObserverInput:
        """Return the exposures that observers have taken out of the baselines, or accepted."""
        if camera not in self._observer_input:
            self._observer_input[camera] = read_observer_input(self.engine, camera)
        return self._observer_input[camera]

    def place_in_night(self, summary: ExposureSummary) -> ExposureSummary:
        """Return the summary by which an exposure's history is selected.

        A request or a campaign gets that of the night's own processing, if that has used its pipeline.
        """
        if summary.run == "prompt":
            return summary
        in_night = summary.model_copy(update={"run": "prompt"})
        return in_night if self._list_night(in_night).positions else summary

    def find_clock_epoch(self, summary: ExposureSummary) -> int:
        """Return the clock epoch of an exposure. A summary that a request has made again no longer has it."""
        return max(get_clock_epoch(summary.info), self._list_night(summary).find_epoch(summary.exposure))

    def hold(self, summary: ExposureSummary, features: Features) -> None:
        """Let this instance treat the features of an exposure as stored, so that the caller can write many at once."""
        series, position = BaselineSeries.of(summary), features.clock_epoch * IDS_PER_EPOCH + summary.exposure
        listing = self._list_night(summary).with_entry(position, configuration_key(features.setup.configuration))
        self._listings[series, summary.day_obs] = listing
        self._samples.clear()
        self._records.setdefault(series, {})[summary.exposure] = features

    def put(self, summary: ExposureSummary, features: Features, *, with_baselines: bool = True) -> None:
        """Store the features of an exposure and its night's baselines, unless a later summary has already done so."""
        self.hold(summary, features)
        series, listing = BaselineSeries.of(summary), self._list_night(summary)
        nights = [*self._renewed, self.learn(summary, features.setup.configuration)] if with_baselines else []
        self._listings, self._records, self._baselines, self._renewed = {}, {}, {}, []
        self._clearest, self._samples = {}, {}

        key = series._asdict() | {"exposure": summary.exposure}
        row = make_features_row(series, features) | key | {"day_obs": summary.day_obs}
        with self._begin("cannot write exposure_features") as connection:
            self._lock(connection, summary.exposure)
            if (connection.execute(_VERSION, key).scalar() or 0) > summary.version:
                return
            upsert(connection, exposure_features, [row | {"summary_version": summary.version}], tuple(key))
            for night in nights:
                keys = (*SERIES_KEY_COLUMNS, "day_obs", "configuration")
                upsert(connection, night_baselines, [make_baselines_row(series, night)], keys)
        FeatureListing(self.engine).keep(series, summary.day_obs, listing)
        DeepestExposures(self.engine).notice(series, summary.exposure)

    def put_baselines(self, summary: ExposureSummary) -> None:
        """Learn and store the baselines of a summary's night in all its configurations."""
        samples = {name: exposure for exposure, (_, name) in self._list_night(summary).entries.items()}
        nights = [
            self.learn(summary, record.setup.configuration) for record in self._read_ids(summary, samples.values())
        ]
        rows = [make_baselines_row(BaselineSeries.of(summary), night) for night in nights]
        self._upsert(night_baselines, rows, (*SERIES_KEY_COLUMNS, "day_obs", "configuration"))

    def list_systems(self, camera: str, day_obs: int, *, run: str) -> set[tuple[str, int | None]]:
        """Return the pipelines that have features in a night, with each of their photometric systems."""
        pipelines = sa.select(_NIGHTS.pipeline).filter_by(camera=camera, run=run, day_obs=day_obs)
        query = sa.select(_FEATURES.pipeline, _FEATURES.system).filter_by(camera=camera, run=run, day_obs=day_obs)
        # With the pipelines, the query can use the index of nights.
        return set(map(tuple, self._fetch(query.where(_FEATURES.pipeline.in_(pipelines)).distinct())))

    def list_pointings(self, camera: str, run: str, days: Collection[int] | None = None) -> Sequence[Any]:
        """Return the rows, without documents, of the exposures that have no catalogue; by default of all nights."""
        columns = _FEATURES["pipeline", "day_obs", "exposure", "system", "target", "ra_deg", "dec_deg"]
        query = sa.select(*columns).filter_by(camera=camera, run=run)
        query = query.where(_FEATURES.system.is_distinct_from(CATALOGUE_SYSTEM))
        if days is not None:
            query = query.where(_FEATURES.day_obs.in_(days))
        return self._fetch(query)

    def list_exposures(self, summary: ExposureSummary) -> list[int]:
        """Return the exposures of a summary's night that have features, oldest first."""
        return [position % IDS_PER_EPOCH for position in self._list_night(summary).positions]

    def read_version(self, summary: ExposureSummary) -> int | None:
        """Return the version of the summary from which an exposure's features are; None for an old record."""
        rows = self._fetch(_VERSION, BaselineSeries.of(summary)._asdict() | {"exposure": summary.exposure})
        return rows[0].summary_version if rows else None

    def night(self, camera: str, day_obs: int, *, run: str = "prompt", pipeline: str | None = None) -> list[Features]:
        """Return the features of all exposures of a night, oldest first; by default of all pipelines."""
        query = _DOCUMENTS.where(_FEATURES.camera == camera, _FEATURES.run == run, _FEATURES.day_obs == day_obs)
        query = query if pipeline is None else query.where(_FEATURES.pipeline == pipeline)
        return sorted(self._parse(camera, self._fetch(query)).values(), key=lambda record: record.position)

    def tonight(
        self, summary: ExposureSummary, configuration: tuple[str, str] | None = None, *, with_hindsight: bool = False
    ) -> list[Features]:
        """Return a sample of the night's earlier exposures, and ``with_hindsight`` of the later ones, oldest first.

        Those with the exposure's ``configuration`` are also sampled by themselves.
        """
        if not with_hindsight:
            return self._sample_earlier(summary, configuration, self._list_ignored(summary.camera, summary.day_obs))

        position = self._find_position(summary)
        samples = (self._sample_whole(summary, key) for key in _list_sampled_keys(configuration))
        return self._read_ids(summary, {other for sample in samples for other in sample.list_others(position)})

    def references_tonight(self, summary: ExposureSummary, configuration: tuple[str, str]) -> list[Features]:
        """Return a sample of the night's earlier exposures to whose stars an exposure may be tied, oldest first."""
        return self._sample_earlier(summary, configuration, self._list_unfit(summary))

    def _list_unfit(self, summary: ExposureSummary) -> frozenset[int]:
        """Return the exposures that are no references for one. If it is among them, it keeps all that it had."""
        unfit = self.observer_input(summary.camera).unfit
        return frozenset() if summary.exposure in unfit else unfit

    def _find_position(self, summary: ExposureSummary) -> int:
        return self.find_clock_epoch(summary) * IDS_PER_EPOCH + summary.exposure

    def _sample_earlier(
        self, summary: ExposureSummary, configuration: tuple[str, str] | None, left_out: Collection[int]
    ) -> list[Features]:
        listing, position = self._list_night(summary), self._find_position(summary)
        ids: set[int] = set()
        for key in _list_sampled_keys(configuration):
            others = listing.list_positions(without=(summary.exposure, *left_out), configuration=key)
            ids.update(others[index] % IDS_PER_EPOCH for index in sample_earlier(bisect_left(others, position)))
        return self._read_ids(summary, ids)

    def _sample_whole(self, summary: ExposureSummary, configuration: str | None = None) -> WholeNightSample:
        if (key := (BaselineSeries.of(summary), summary.day_obs, configuration)) not in self._samples:
            ignored = frozenset(self._list_ignored(summary.camera, summary.day_obs))
            positions = self._list_night(summary).list_positions(configuration=configuration)
            self._samples[key] = WholeNightSample(positions, ignored, partial(self._read_in_order, summary))
        return self._samples[key]

    def get(self, summary: ExposureSummary) -> Features | None:
        """Return the features of the summary's own exposure; None if there are none."""
        return next(iter(self._read_ids(summary, [summary.exposure])), None)

    def get_measured(self, summaries: Iterable[ExposureSummary]) -> Iterator[tuple[ExposureSummary, Features]]:
        """Yield the summaries that have features and were not imported, with the features. It needs few queries."""
        measured = sorted((summary for summary in summaries if summary.imported_from is None), key=BaselineSeries.of)
        for series, group in groupby(measured, BaselineSeries.of):
            while page := list(islice(group, N_IDS_PER_QUERY)):
                self._read_ids(page[0], [summary.exposure for summary in page])
                known = self._records[series]
                yield from ((summary, known[summary.exposure]) for summary in page if summary.exposure in known)

    def history(self, summary: ExposureSummary, features: Features, *, with_hindsight: bool = False) -> ExposureHistory:
        """Return the history of an exposure; ``with_hindsight`` also the later exposures of its night and field."""
        photometry, same_field = features.photometry, []
        if photometry is not None and photometry.system != CATALOGUE_SYSTEM:
            if with_hindsight:
                clearest = self._list_clearest(summary, photometry.system)
                same_field = [other for other in clearest if other != summary.exposure][:MAX_SAME_FIELD_EXPOSURES]
            else:
                own = {"system": photometry.system, "exposure": summary.exposure, "epoch": features.clock_epoch}
                parameters = BaselineSeries.of(summary)._asdict() | own
                same_field = self._list_first_kept(_CLEAREST_SO_FAR, parameters, MAX_SAME_FIELD_EXPOSURES)
        configuration, epoch = features.setup.configuration, features.clock_epoch
        return ExposureHistory(
            tonight=self.tonight(summary, configuration, with_hindsight=with_hindsight),
            nights=self.earlier_baselines(summary, configuration, epoch),
            later_nights=self.later_baselines(summary, configuration, epoch) if with_hindsight else [],
            same_field=self._read_ids(summary, same_field),
            # An observer's grade declares the defocus of a target for all later nights too.
            accepted=self.accepted(summary) if is_out_of_focus(features) else [],
        )

    def accepted(self, summary: ExposureSummary) -> list[Features]:
        """Return the newest exposures that observers have overridden to Good."""
        return self._read_ids(summary, sorted(self.observer_input(summary.camera).accepted)[-MAX_ACCEPTED:])

    def clearest_of_field(self, summary: ExposureSummary, system: int) -> list[Features]:
        """Return the exposures of any night with which hindsight compares those of a photometric system."""
        return self._read_ids(summary, self._list_clearest(summary, system))

    def _list_clearest(self, summary: ExposureSummary, system: int) -> list[int]:
        if (key := (BaselineSeries.of(summary), summary.day_obs, system)) not in self._clearest:
            self._clearest[key] = self._choose_clearest(summary, system)
        return self._clearest[key]

    def _choose_clearest(self, summary: ExposureSummary, system: int) -> list[int]:
        """Return the clearest exposures of a field. A long night's newest ones count only if they say something new."""
        parameters, limit = (
            BaselineSeries.of(summary)._asdict() | {"system": system, "exposure": 0},
            MAX_SAME_FIELD_EXPOSURES + 1,
        )
        clearest, newest = self._list_first_kept(_CLEAREST, parameters, limit), self._sample_whole(summary).newest
        if newest.isdisjoint(clearest):
            return clearest

        older = self._list_first_kept(_CLEAREST, parameters, limit, without=newest)
        best_mag, best_older_mag = (
            min(
                (one.photometry.dimming_mag.value for one in self._read_ids(summary, ids) if one.photometry),
                default=0.0,
            )
            for ids in (clearest, older)
        )
        return older if len(older) == limit and best_older_mag - best_mag < CLEAR_WIDTH_MAG / 2 else clearest

    def deepest_of_field(self, summary: ExposureSummary, setup: ExposureSetup) -> list[Features]:
        """Return the deepest earlier exposures of the same field and filter, of any night."""
        epoch = self.find_clock_epoch(summary)
        deepest = DeepestExposures(self.engine).find(summary, setup, epoch=epoch, ignored=self._list_unfit(summary))
        return self._read_ids(summary, deepest)

    def learn(self, summary: ExposureSummary, configuration: tuple[str, str]) -> NightBaselines:
        """Return the baselines that the last exposure of a configuration has left in the summary's night."""
        listing, ignored = self._list_night(summary), self._list_ignored(summary.camera, summary.day_obs)
        if kept := listing.list_positions(without=ignored, configuration=configuration_key(configuration)):
            ids = [kept[index] % IDS_PER_EPOCH for index in (*sample_earlier(len(kept) - 1), -1)]
            if records := self._read_ids(summary, ids):
                night = summarise_night(records, configuration)
                return night.model_copy(update={"day_obs": summary.day_obs, "ignored": ignored})
        return NightBaselines(day_obs=summary.day_obs, configuration=configuration, units=Units(), ignored=ignored)

    def _list_ignored(self, camera: str, day_obs: int) -> tuple[int, ...]:
        return self.observer_input(camera).ignored_by_night.get(day_obs, ())

    def _list_night(self, summary: ExposureSummary) -> NightListing:
        if (key := (BaselineSeries.of(summary), summary.day_obs)) not in self._listings:
            self._listings[key] = FeatureListing(self.engine).read(*key)
        return self._listings[key]

    def _list_first_kept(
        self, query: sa.Select[Any], parameters: dict[str, Any], limit: int, *, without: Collection[int] = ()
    ) -> list[int]:
        """Return the first ids of a query with the parameter ``limit``, without those that observers have taken out."""
        ignored, n_rows = self.observer_input(parameters["camera"]).ignored, limit
        while True:
            rows = self._fetch(query, parameters | {"limit": n_rows})
            kept = [row[0] for row in rows if row[0] not in ignored and row[0] not in without]
            if len(kept) >= limit or len(rows) < n_rows:
                return kept[:limit]
            n_rows *= 4

    def _read_ids(self, summary: ExposureSummary, ids: Collection[int]) -> list[Features]:
        return sorted(self._read_in_order(summary, ids), key=attrgetter("position"))

    def _read_in_order(self, summary: ExposureSummary, ids: Collection[int]) -> list[Features]:
        series = BaselineSeries.of(summary)
        known = self._records.setdefault(series, {})
        if unknown := [exposure for exposure in ids if exposure not in known]:
            known |= self._parse(summary.camera, self._fetch_documents(series, unknown))
        return [known[exposure] for exposure in ids if exposure in known]

    def _fetch_documents(self, series: BaselineSeries, ids: list[int]) -> Sequence[Any]:
        try:
            return self._fetch(_BY_IDS, series._asdict() | {"ids": ids})
        except DamagedPageError:
            if len(ids) > 1:
                return [row for exposure in ids for row in self._fetch_documents(series, [exposure])]
            log.error("The stored features of an exposure are damaged and are ignored", exposure_id=ids[0])
            return []

    def _parse(self, camera: str, rows: Iterable[tuple[int, str]]) -> dict[int, Features]:
        records, dark_skies = {}, self._dark_skies.get(camera, ())
        for exposure, document in rows:
            try:
                records[exposure] = _parse_features(document, dark_skies)
            except ValidationError:
                log.error("The stored features of an exposure are damaged and are ignored", exposure_id=exposure)
        return records

    def _renew(self, summary: ExposureSummary, night: NightBaselines) -> NightBaselines:
        """Learn the baselines of a night again if the observers' input has changed, or if their units are unknown."""
        ignored = self._list_ignored(summary.camera, night.day_obs)
        has_dark_sky = night.dark_sky_e_s is not None or _SKY_EXCESS not in night.quantities
        if night.units is not None and has_dark_sky and night.ignored == ignored:
            return night
        pipeline = IMPORTED_PIPELINE if night.is_imported else summary.pipeline
        renewed = self.learn(
            summary.model_copy(update={"pipeline": pipeline, "day_obs": night.day_obs}), night.configuration
        )
        self._renewed.append(renewed.model_copy(update={"is_imported": night.is_imported}))
        return self._renewed[-1]

    def earlier_baselines(
        self, summary: ExposureSummary, configuration: tuple[str, str], epoch: int
    ) -> list[NightBaselines]:
        """Return the baselines of many earlier nights in this configuration, and of the last few in others."""
        queries = (_EARLIER_BASELINES, _OVERTAKEN_BASELINES) if epoch else (_EARLIER_BASELINES,)
        return self._read_baselines(queries, summary, configuration, epoch)

    def later_baselines(
        self, summary: ExposureSummary, configuration: tuple[str, str], epoch: int
    ) -> list[NightBaselines]:
        """Return the baselines of as many later nights as the earlier ones fall short of `N_RECENT_NIGHTS`."""
        earlier_days = {night.day_obs for night in self.earlier_baselines(summary, configuration, epoch)}
        if len(earlier_days) >= N_RECENT_NIGHTS:
            return []
        nights = self._read_baselines((_LATER_BASELINES,), summary, configuration, epoch)
        days = sorted({night.day_obs for night in nights} - earlier_days)[: N_RECENT_NIGHTS - len(earlier_days)]
        return [night for night in nights if night.day_obs in days]

    def _read_baselines(
        self, queries: tuple[Any, ...], summary: ExposureSummary, configuration: tuple[str, str], epoch: int
    ) -> list[NightBaselines]:
        if (key := (queries, BaselineSeries.of(summary), summary.day_obs, configuration, epoch)) in self._baselines:
            return self._baselines[key]
        parameters = BaselineSeries.of(summary)._asdict() | {
            "day_obs": summary.day_obs,
            "configuration": configuration_key(configuration),
            "epoch": epoch,
        }
        nights, dark_skies = [], self._dark_skies.get(summary.camera, ())
        for day_obs, document in (row for query in queries for row in self._fetch(query, parameters)):
            try:
                nights.append(self._renew(summary, _parse_baselines(document, dark_skies)))
            except ValidationError:
                log.error("The stored baselines of a night are damaged and are ignored", day_obs=day_obs)
        # A night of which everything is ignored is no earlier night.
        learned = (night for night in nights if night.quantities or not night.ignored)
        self._baselines[key] = sorted(learned, key=attrgetter("clock_epoch", "day_obs"))
        return self._baselines[key]

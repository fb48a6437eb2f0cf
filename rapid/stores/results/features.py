"""Store the features of exposures and the baselines of nights, and read the history that a verdict needs.

A *feature* is a measured quantity with its uncertainty, such as the FWHM. A *baseline* is its usual value and scatter.

Exposures that observers have excluded, overridden or forgotten are left out of every history. The amount that is read does
not grow with the length of a night or with the age of the installation.
"""

import math
from bisect import bisect
from collections.abc import Collection, Iterable, Sequence
from typing import Any

import sqlalchemy as sa
import structlog
from pydantic import ValidationError
from sqlalchemy import JSON, BigInteger, Column, Float, Index, Integer, String, Table

from payloads.verdict.baselines import ExposureHistory, NightBaselines, summarise_night
from payloads.verdict.expected_background import N_END_EXPOSURES
from payloads.verdict.features.models import CATALOGUE_SYSTEM, ExposureSetup, Features, Units
from rapid.stores.results.models import ExposureSummary
from rapid.stores.results.nights import without_index
from rapid.stores.results.observer_input import ObserverInput, read_observer_input
from rapid.stores.results.schema import metadata
from rapid.stores.results.sql import JsonText, SqlStore, cast_to_text, upsert

log = structlog.get_logger()

SERIES_KEY_COLUMNS = ("camera", "run", "pipeline")
"""The columns that identify one series of exposures. Baselines are not shared between series."""
N_NEWEST, N_SAMPLED = 40, 80
"""A verdict reads the `N_NEWEST` nearest exposures of its night, and a sample of at most `N_SAMPLED` others."""
MAX_BASELINE_NIGHTS, MAX_SAME_FIELD_EXPOSURES = 200, 40
"""Maximum number of nights that are read for one filter, and of the clearest exposures of one field."""
MAX_OTHER_BASELINES = 20
"""Maximum number of baselines that are read from other configurations (filter and readout mode)."""


def _series_columns() -> list[Column[Any]]:
    return [Column(name, String(64), primary_key=True) for name in SERIES_KEY_COLUMNS]


exposure_features = Table(
    "exposure_features",
    metadata,
    *_series_columns(),
    Column("exposure", BigInteger, primary_key=True, autoincrement=False),
    Column("day_obs", Integer, nullable=False),
    Column("configuration", String(160), nullable=False),
    Column("ra_deg", Float),
    Column("dec_deg", Float),
    Column("n_stars", Integer, nullable=False),
    Column("system", BigInteger),  # the photometric reference: the star catalogue, or a reference exposure's id
    Column("dimming_mag", Float),
    Column("document", JSON, nullable=False),
    Index("ix_exposure_features_night", *SERIES_KEY_COLUMNS, "day_obs", "exposure"),
    Index("ix_exposure_features_pointing", "camera", "configuration", "dec_deg"),
    Index("ix_exposure_features_system", "camera", "system", "dimming_mag"),
)

night_baselines = Table(
    "night_baselines",
    metadata,
    *_series_columns(),
    Column("configuration", String(160), primary_key=True),
    Column("day_obs", Integer, primary_key=True, autoincrement=False),
    Column("document", JSON, nullable=False),
    Index("ix_night_baselines_night", *SERIES_KEY_COLUMNS, "day_obs"),
)


def _configuration_key(configuration: tuple[str, str]) -> str:
    return "|".join(configuration)[:160]


def _sample(ids: Sequence[int], exposure: int) -> set[int]:
    """Return the sorted ids that are nearest to an exposure, those at both ends, and an even sample of the others."""
    start = max(min(bisect(ids, exposure) - N_NEWEST // 2, len(ids) - N_NEWEST), 0)
    # The step is a power of two, so that the same exposures stay in the sample as the night grows.
    step = 2 ** math.ceil(math.log2(max((len(ids) - N_NEWEST) / N_SAMPLED, 1.0)))
    last = ids[-N_END_EXPOSURES:] if start + N_NEWEST < len(ids) else ()
    return {*ids[:N_END_EXPOSURES], *ids[::step], *ids[start : start + N_NEWEST], *last}


def _select_night(exposures: Iterable[int], day_obs: int) -> tuple[int, ...]:
    return tuple(sorted(exposure for exposure in exposures if exposure // 100_000 == day_obs))


def _in_series(table: Table, summary: ExposureSummary) -> list[sa.ColumnElement[bool]]:
    return [table.c[name] == getattr(summary, name) for name in SERIES_KEY_COLUMNS]


class FeatureStore(SqlStore):
    """The stored features. Methods take a ``summary``, whose camera, run and pipeline select the series of exposures.

    An instance remembers the observers' input and the records that it has read, so it serves one verdict or one night.
    """

    def __init__(self, engine: sa.Engine) -> None:
        super().__init__(engine)
        self._observer_input: dict[str, ObserverInput] = {}
        self._records: dict[tuple[str, str, str], dict[int, Features]] = {}
        self._baselines: dict[tuple[object, ...], list[NightBaselines]] = {}
        self._renewed: list[NightBaselines] = []

    def observer_input(self, camera: str) -> ObserverInput:
        """Return the exposures that observers have taken out of the baselines, or accepted."""
        if camera not in self._observer_input:
            self._observer_input[camera] = read_observer_input(self.engine, camera)
        return self._observer_input[camera]

    def put(self, summary: ExposureSummary, features: Features, tonight: Sequence[Features]) -> None:
        """Store the features of an exposure, and update the baselines of its night. ``tonight`` has the earlier ones."""
        series, configuration = (
            {name: getattr(summary, name) for name in SERIES_KEY_COLUMNS},
            features.setup.configuration,
        )
        shared_columns = series | {"day_obs": summary.day_obs, "configuration": _configuration_key(configuration)}
        photometry = features.photometry
        row = shared_columns | {
            "exposure": summary.exposure,
            "ra_deg": features.setup.ra_deg,
            "dec_deg": features.setup.dec_deg,
            "n_stars": features.sources.n_star_like if features.sources else 0,
            "system": None if photometry is None else photometry.system,
            "dimming_mag": None if photometry is None else photometry.dimming_mag.value,
            "document": JsonText(features.model_dump_json(exclude_defaults=True)),
        }
        baselines = self._summarise(summary, summary.day_obs, configuration, [*tonight, features])
        columns = exposure_features.c
        later = sa.select(columns.exposure).where(
            *_in_series(exposure_features, summary),
            columns.day_obs == summary.day_obs,
            columns.exposure > summary.exposure,
            columns.configuration == shared_columns["configuration"],
        )
        with self._begin("cannot write exposure_features") as connection:
            upsert(connection, exposure_features, [row], (*SERIES_KEY_COLUMNS, "exposure"))
            is_last = connection.execute(later.limit(1)).first() is None
            for night in (*self._renewed, *[baselines] * is_last):
                key = {"day_obs": night.day_obs, "configuration": _configuration_key(night.configuration)}
                upsert(connection, night_baselines, [series | key | {"document": JsonText.of(night)}], (*series, *key))
        self._records, self._baselines, self._renewed = {}, {}, []

    def night(self, camera: str, day_obs: int, *, run: str = "prompt") -> list[Features]:
        """Return the features of all exposures of a night, oldest first."""
        columns = exposure_features.c
        return list(self._read(columns.camera == camera, columns.run == run, columns.day_obs == day_obs).values())

    def tonight(self, summary: ExposureSummary, *, with_hindsight: bool = False) -> list[Features]:
        """Return a sample of the night's earlier exposures, and ``with_hindsight`` of the later ones, oldest first."""
        columns = exposure_features.c
        is_other = columns.exposure != summary.exposure if with_hindsight else columns.exposure < summary.exposure
        ids = self._list_ids(summary, columns.day_obs == summary.day_obs, is_other)
        return self._read_ids(summary, _sample(ids, summary.exposure))

    def list_later_exposures(self, summary: ExposureSummary, *, limit: int) -> list[int]:
        """Return the ids of the next exposures that have stored features, in this night or in later ones."""
        columns = exposure_features.c
        later = sa.select(columns.exposure).where(
            *_in_series(exposure_features, summary), columns.exposure > summary.exposure
        )
        return [row.exposure for row in self._fetch(later.order_by(columns.exposure).limit(limit))]

    def get(self, summary: ExposureSummary) -> Features | None:
        """Return the features of the summary's own exposure; None if there are none."""
        return next(iter(self._read_ids(summary, [summary.exposure])), None)

    def history(
        self, summary: ExposureSummary, features: Features, tonight: Sequence[Features], *, with_hindsight: bool = False
    ) -> ExposureHistory:
        """Return the history of an exposure, given the result of `tonight`."""
        columns, photometry, same_field = exposure_features.c, features.photometry, []
        if photometry is not None and photometry.system != CATALOGUE_SYSTEM:
            is_known = (
                columns.day_obs <= summary.day_obs
                if with_hindsight
                else without_index(columns.exposure) < summary.exposure
            )
            same_field = self._list_ids(
                summary,
                columns.system == photometry.system,
                without_index(columns.exposure) != summary.exposure,
                is_known,
                order=(columns.dimming_mag, columns.exposure),
                limit=MAX_SAME_FIELD_EXPOSURES,
            )
        accepted = _select_night(self.observer_input(summary.camera).accepted, summary.day_obs)
        return ExposureHistory(
            tonight=tonight,
            nights=self._read_baselines(summary, features.setup),
            same_field=self._read_ids(summary, same_field),
            accepted=self._read_ids(summary, accepted),
        )

    def deepest_of_field(self, summary: ExposureSummary, setup: ExposureSetup, *, limit: int = 8) -> list[Features]:
        """Return the earlier exposures with the most stars at the same coordinates and in the same filter, of any night."""
        if setup.ra_deg is None or setup.dec_deg is None:
            return []
        columns, tolerance_deg = exposure_features.c, setup.pointing_tolerance_deg
        ra_tolerance_deg = min(tolerance_deg / max(math.cos(math.radians(setup.dec_deg)), 1e-3), 180.0)
        ra_distance_deg = sa.func.abs(columns.ra_deg - setup.ra_deg)
        deepest = self._list_ids(
            summary,
            columns.configuration == _configuration_key(setup.configuration),
            columns.dec_deg.between(setup.dec_deg - tolerance_deg, setup.dec_deg + tolerance_deg),
            sa.or_(ra_distance_deg <= ra_tolerance_deg, ra_distance_deg >= 360.0 - ra_tolerance_deg),
            without_index(columns.exposure) < summary.exposure,
            order=(columns.n_stars.desc(), columns.exposure.desc()),
            limit=limit,
        )
        return self._read_ids(summary, deepest)

    def _list_ids(
        self,
        summary: ExposureSummary,
        *conditions: sa.ColumnElement[bool],
        order: Sequence[sa.ColumnElement[Any]] = (exposure_features.c.exposure,),
        limit: int | None = None,
    ) -> list[int]:
        """Return the ids of the exposures that meet some conditions, without those that observers have taken out."""
        ignored = self.observer_input(summary.camera).ignored
        query = sa.select(exposure_features.c.exposure).where(*_in_series(exposure_features, summary), *conditions)
        rows = self._fetch(query.order_by(*order).limit(limit and limit + len(ignored)))
        return [row.exposure for row in rows if row.exposure not in ignored][:limit]

    def _read_ids(self, summary: ExposureSummary, ids: Collection[int]) -> list[Features]:
        known = self._records.setdefault((summary.camera, summary.run, summary.pipeline), {})
        if unknown := [exposure for exposure in ids if exposure not in known]:
            known |= self._read(*_in_series(exposure_features, summary), exposure_features.c.exposure.in_(unknown))
        return [known[exposure] for exposure in sorted(ids) if exposure in known]

    def _summarise(
        self, summary: ExposureSummary, day_obs: int, configuration: tuple[str, str], records: Sequence[Features]
    ) -> NightBaselines:
        ignored = _select_night(self.observer_input(summary.camera).ignored, day_obs)
        baselines = NightBaselines(day_obs=day_obs, configuration=configuration, units=Units())
        if kept := [record for record in records if record.exposure_id not in ignored]:
            baselines = summarise_night(kept, configuration)
        return baselines.model_copy(update={"day_obs": day_obs, "ignored": ignored})

    def _renew(self, summary: ExposureSummary, night: NightBaselines) -> NightBaselines:
        """Learn the baselines of a night again if the observers' input has changed, or if their units are unknown."""
        ignored = _select_night(self.observer_input(summary.camera).ignored, night.day_obs)
        if night.units is not None and night.ignored == ignored:
            return night
        ids = self._list_ids(summary, exposure_features.c.day_obs == night.day_obs)
        records = self._read_ids(summary, _sample(ids, max(ids, default=0)))
        self._renewed.append(self._summarise(summary, night.day_obs, night.configuration, records))
        return self._renewed[-1]

    def _read_baselines(self, summary: ExposureSummary, setup: ExposureSetup) -> list[NightBaselines]:
        """Return the baselines of many earlier nights in this configuration, and of the last few in others."""
        key = (summary.camera, summary.run, summary.pipeline, summary.day_obs, setup.configuration)
        if key in self._baselines:
            return self._baselines[key]
        columns = night_baselines.c
        earlier = (
            sa.select(cast_to_text(columns.document), columns.day_obs)
            .where(*_in_series(night_baselines, summary), columns.day_obs < summary.day_obs)
            .order_by(columns.day_obs.desc())
        )
        is_same_configuration = columns.configuration == _configuration_key(setup.configuration)
        rows = [
            *self._fetch(earlier.where(is_same_configuration).limit(MAX_BASELINE_NIGHTS)),
            *self._fetch(earlier.where(~is_same_configuration).limit(MAX_OTHER_BASELINES)),
        ]
        nights = []
        for row in rows:
            try:
                nights.append(self._renew(summary, NightBaselines.model_validate_json(row.document)))
            except ValidationError:
                log.exception("The stored baselines of a night are damaged and are ignored", day_obs=row.day_obs)
        # A night of which everything is ignored is no earlier night.
        learned = (night for night in nights if night.quantities or not night.ignored)
        self._baselines[key] = sorted(learned, key=lambda night: night.day_obs)
        return self._baselines[key]

    def _read(self, *conditions: sa.ColumnElement[bool]) -> dict[int, Features]:
        columns = exposure_features.c
        records = {}
        for row in self._fetch(
            sa.select(cast_to_text(columns.document), columns.exposure).where(*conditions).order_by(columns.exposure)
        ):
            try:
                records[row.exposure] = Features.model_validate_json(row.document)
            except ValidationError:
                log.exception(
                    "The stored features of an exposure are damaged and are ignored", exposure_id=row.exposure
                )
        return records

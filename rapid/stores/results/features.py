"""Store the features of exposures and the baselines of nights, and read the history that a verdict needs.

A *feature* is a measured quantity with its uncertainty, such as the FWHM. A *baseline* is its usual value and scatter.

The amount that is read does not grow with the length of a night or with the age of the installation.
"""

import math
from collections.abc import Sequence
from typing import Any

import sqlalchemy as sa
import structlog
from pydantic import ValidationError
from sqlalchemy import JSON, BigInteger, Column, Float, Index, Integer, String, Table

from payloads.verdict.baselines import ExposureHistory, NightBaselines, summarise_night
from payloads.verdict.features.models import CATALOGUE_SYSTEM, ExposureSetup, Features
from rapid.stores.results.models import ExposureSummary
from rapid.stores.results.nights import without_index
from rapid.stores.results.schema import metadata
from rapid.stores.results.sql import JsonText, SqlStore, cast_to_text, upsert

log = structlog.get_logger()

SERIES_KEY_COLUMNS = ("camera", "run", "pipeline")
"""The columns that identify one series of exposures. Baselines are not shared between series."""
N_NEWEST, N_SAMPLED = 40, 80
"""A verdict reads the `N_NEWEST` newest exposures of its night, and a sample of at most `N_SAMPLED` older ones."""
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


def _configuration_key(setup: ExposureSetup) -> str:
    return "|".join(setup.configuration)[:160]


def _in_series(table: Table, summary: ExposureSummary) -> list[sa.ColumnElement[bool]]:
    return [table.c[name] == getattr(summary, name) for name in SERIES_KEY_COLUMNS]


class FeatureStore(SqlStore):
    """The stored features. Methods take a ``summary``, whose camera, run and pipeline select the series of exposures."""

    def put(self, summary: ExposureSummary, features: Features, tonight: Sequence[Features]) -> None:
        """Store the features of an exposure, and update the baselines of its night. ``tonight`` has the earlier ones."""
        series = {name: getattr(summary, name) for name in SERIES_KEY_COLUMNS}
        shared_columns = series | {"day_obs": summary.day_obs, "configuration": _configuration_key(features.setup)}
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
        baselines = summarise_night([*tonight, features], features.setup.configuration)
        columns = exposure_features.c
        later = sa.select(columns.exposure).where(
            *_in_series(exposure_features, summary),
            columns.day_obs == summary.day_obs,
            columns.exposure > summary.exposure,
            columns.configuration == shared_columns["configuration"],
        )
        with self._begin("cannot write exposure_features") as connection:
            upsert(connection, exposure_features, [row], (*SERIES_KEY_COLUMNS, "exposure"))
            if connection.execute(later.limit(1)).first() is None:
                night = shared_columns | {"document": JsonText.of(baselines)}
                upsert(connection, night_baselines, [night], (*SERIES_KEY_COLUMNS, "configuration", "day_obs"))

    def night(self, camera: str, day_obs: int, *, run: str = "prompt") -> list[Features]:
        """Return the features of all exposures of a night, oldest first."""
        columns = exposure_features.c
        return self._read(columns.camera == camera, columns.run == run, columns.day_obs == day_obs)

    def tonight(self, summary: ExposureSummary) -> list[Features]:
        """Return the earlier exposures of the night, oldest first: the newest ones and an even sample of the others."""
        columns, series = exposure_features.c, _in_series(exposure_features, summary)
        night = sa.select(columns.exposure).where(
            *series, columns.day_obs == summary.day_obs, columns.exposure < summary.exposure
        )
        ids = [row.exposure for row in self._fetch(night.order_by(columns.exposure))]
        older = ids[:-N_NEWEST]
        # The step is a power of two, so that the same exposures stay in the sample as the night grows.
        step = 2 ** math.ceil(math.log2(len(older) / N_SAMPLED)) if len(older) > N_SAMPLED else 1
        sampled_ids = {*older[:5], *older[::step], *ids[-N_NEWEST:]}
        return self._read(*series, columns.exposure.in_(sampled_ids)) if ids else []

    def list_later_exposures(self, summary: ExposureSummary, *, limit: int) -> list[int]:
        """Return the ids of the next exposures that have stored features, in this night or in later ones."""
        columns = exposure_features.c
        later = sa.select(columns.exposure).where(
            *_in_series(exposure_features, summary), columns.exposure > summary.exposure
        )
        return [row.exposure for row in self._fetch(later.order_by(columns.exposure).limit(limit))]

    def get(self, summary: ExposureSummary) -> Features | None:
        """Return the features of the summary's own exposure; None if there are none."""
        records = self._read(*_in_series(exposure_features, summary), exposure_features.c.exposure == summary.exposure)
        return records[0] if records else None

    def history(self, summary: ExposureSummary, features: Features, tonight: Sequence[Features]) -> ExposureHistory:
        """Return the history of an exposure, given the result of `tonight`."""
        same_field: Sequence[Features] = ()
        if features.photometry is not None and features.photometry.system not in {CATALOGUE_SYSTEM, summary.exposure}:
            columns = exposure_features.c
            clearest = (
                sa.select(columns.exposure)
                .where(
                    *_in_series(exposure_features, summary),
                    columns.system == features.photometry.system,
                    without_index(columns.exposure) < summary.exposure,
                )
                .order_by(columns.dimming_mag)
                .limit(MAX_SAME_FIELD_EXPOSURES)
            )
            same_field = self._read(*_in_series(exposure_features, summary), columns.exposure.in_(clearest))
        return ExposureHistory(
            tonight=tonight, nights=self._read_baselines(summary, features.setup), same_field=same_field
        )

    def deepest_of_field(self, summary: ExposureSummary, setup: ExposureSetup, *, limit: int = 8) -> list[Features]:
        """Return the earlier exposures with the most stars at the same coordinates and in the same filter, of any night."""
        if setup.ra_deg is None or setup.dec_deg is None:
            return []
        columns, tolerance_deg = exposure_features.c, setup.pointing_tolerance_deg
        ra_tolerance_deg = min(tolerance_deg / max(math.cos(math.radians(setup.dec_deg)), 1e-3), 180.0)
        ra_distance_deg = sa.func.abs(columns.ra_deg - setup.ra_deg)
        deepest = (
            sa.select(columns.exposure)
            .where(
                *_in_series(exposure_features, summary),
                columns.configuration == _configuration_key(setup),
                columns.dec_deg.between(setup.dec_deg - tolerance_deg, setup.dec_deg + tolerance_deg),
                sa.or_(ra_distance_deg <= ra_tolerance_deg, ra_distance_deg >= 360.0 - ra_tolerance_deg),
                without_index(columns.exposure) < summary.exposure,
            )
            .order_by(columns.n_stars.desc(), columns.exposure.desc())
            .limit(limit)
        )
        return self._read(*_in_series(exposure_features, summary), columns.exposure.in_(deepest))

    def _read_baselines(self, summary: ExposureSummary, setup: ExposureSetup) -> list[NightBaselines]:
        """Return the baselines of many earlier nights in this configuration, and of the last few in others."""
        columns = night_baselines.c
        earlier = sa.select(cast_to_text(columns.document), columns.day_obs).where(
            *_in_series(night_baselines, summary), columns.day_obs < summary.day_obs
        )
        earlier, is_same_configuration = (
            earlier.order_by(columns.day_obs.desc()),
            columns.configuration == _configuration_key(setup),
        )
        rows = [
            *self._fetch(earlier.where(is_same_configuration).limit(MAX_BASELINE_NIGHTS)),
            *self._fetch(earlier.where(~is_same_configuration).limit(MAX_OTHER_BASELINES)),
        ]
        nights = []
        for row in rows:
            try:
                nights.append(NightBaselines.model_validate_json(row.document))
            except ValidationError:
                log.exception("The stored baselines of a night are damaged and are ignored", day_obs=row.day_obs)
        return sorted(nights, key=lambda night: night.day_obs)

    def _read(self, *conditions: sa.ColumnElement[bool]) -> list[Features]:
        columns = exposure_features.c
        records = []
        for row in self._fetch(
            sa.select(cast_to_text(columns.document), columns.exposure).where(*conditions).order_by(columns.exposure)
        ):
            try:
                records.append(Features.model_validate_json(row.document))
            except ValidationError:
                log.exception(
                    "The stored features of an exposure are damaged and are ignored", exposure_id=row.exposure
                )
        return records

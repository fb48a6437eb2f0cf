"""The tables of the exposures' features and of the nights' baselines, and their rows."""

from typing import TYPE_CHECKING, Any, NamedTuple

import sqlalchemy as sa
from sqlalchemy import JSON, BigInteger, Column, Float, Index, Integer, String, Table

from rapid.definitions.exposure.target_names import normalise_target
from rapid.stores.results.models import ExposureSummary
from rapid.stores.results.nights import without_index
from rapid.stores.results.schema import metadata
from rapid.stores.results.sql import JsonText

if TYPE_CHECKING:  # every role defines these tables, but only some need the verdict and numpy
    from payloads.verdict.baselines import NightBaselines
    from payloads.verdict.features.models import Features


class BaselineSeries(NamedTuple):
    """What identifies one series of exposures. Baselines are not shared between series."""

    camera: str
    run: str
    pipeline: str

    @classmethod
    def of(cls, summary: ExposureSummary) -> "BaselineSeries":
        """Return the series of a summary."""
        return cls(summary.camera, summary.run, summary.pipeline)


SERIES_KEY_COLUMNS = BaselineSeries._fields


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
    Column("target", String(160)),
    Column("depth_mmag", Integer, nullable=False),
    Column("system", BigInteger),  # the photometric reference: the star catalogue, or a reference exposure's id
    Column("dimming_mag", Float),
    Column("summary_version", Integer),  # of the summary that the features were extracted from
    Column("document", JSON, nullable=False),
    Index("ix_exposure_features_night", *SERIES_KEY_COLUMNS, "day_obs", "exposure"),
    Index("ix_exposure_features_pointing", "camera", "configuration", "dec_deg"),
    Index("ix_exposure_features_target", *SERIES_KEY_COLUMNS, "configuration", "target", "depth_mmag", "exposure"),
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


CLOCK_EPOCH = sa.func.coalesce(exposure_features.c.document["clock_epoch"].as_integer(), 0)
"""`Features.clock_epoch` in SQL."""

_EPOCH = sa.bindparam("epoch", type_=Integer)
HAS_ARRIVED_EARLIER = sa.or_(
    without_index(exposure_features.c.exposure) < sa.bindparam("exposure"), sa.and_(_EPOCH > 0, CLOCK_EPOCH < _EPOCH)
)
"""Whether a row is from before the exposure with the parameters ``exposure`` and ``epoch``."""


def in_series(table: Table) -> sa.ColumnElement[bool]:
    """Return the condition that a row is of the series in the parameters that `BaselineSeries` names."""
    return sa.and_(*(table.c[name] == sa.bindparam(name) for name in SERIES_KEY_COLUMNS))


def configuration_key(configuration: tuple[str, str]) -> str:
    """Return a filter and a readout mode as they are stored in the column ``configuration``."""
    return "|".join(configuration)[:160]


def target_key(target: str | None) -> str:
    """Return the name of a target as it is stored in the column ``target``."""
    return normalise_target(target)[:160]


def make_features_row(series: BaselineSeries, features: "Features") -> dict[str, Any]:
    """Return the row of ``exposure_features``."""
    from payloads.verdict.features.depth import measure_depth_mmag  # as above

    photometry = features.photometry
    return series._asdict() | {
        "day_obs": features.day_obs,
        "configuration": configuration_key(features.setup.configuration),
        "exposure": features.exposure_id,
        "ra_deg": features.setup.ra_deg,
        "dec_deg": features.setup.dec_deg,
        "target": target_key(features.setup.target),
        "depth_mmag": measure_depth_mmag(features),
        "system": None if photometry is None else photometry.system,
        "dimming_mag": None if photometry is None else photometry.dimming_mag.value,
        "document": JsonText(features.model_dump_json(exclude_defaults=True)),
    }


def make_baselines_row(series: BaselineSeries, night: "NightBaselines") -> dict[str, Any]:
    """Return the row of ``night_baselines``."""
    key = {"day_obs": night.day_obs, "configuration": configuration_key(night.configuration)}
    return series._asdict() | key | {"document": JsonText.of(night)}

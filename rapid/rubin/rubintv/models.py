"""Models of RubinTV's channels (series of images) and table columns for each camera."""

from typing import Literal

from pydantic import Field, model_validator

from rapid.documents import FrozenModel
from rapid.rubin.rubintv.sky_columns import SKY_SOURCES

CELL_INDICATORS = frozenset(
    {"bad", "warning", "ok", "measured", "white_color", "rainbow_color", "r_stripes", "b_stripes"}
    | {f"{band}_color" for band in "ugrizy"}
)
"""The CSS classes of table cells for which RubinTV has colours (``_filter_colours.scss``, ``_colours.sass``)."""


class ColourThresholds(FrozenModel):
    """Thresholds that choose the colour of a numeric cell (a range of values, not a photometric band)."""

    ok_below: float | None = None
    ok_above: float | None = None
    bad_below: float | None = None
    bad_above: float | None = None
    colour_ok: bool = Field(default=False, description="Colour good cells too, not only those that need attention.")


MOVIES = frozenset({"movie", "last_movie"})
"""The values of `ChannelSpec.make` that are movies, which belong to a whole night rather than to one exposure."""


class ColumnSpec(FrozenModel):
    """One column of RubinTV's table.

    ``sources`` are tried in order: ``info.NAME`` (header values), ``metrics.NAME`` (focal-plane numbers),
    ``summary.NAME``, ``control.NAME`` or ``sky.NAME`` (see `SKY_SOURCES`); the first that has a value is shown.
    """

    name: str = Field(min_length=1, max_length=60)
    sources: tuple[str, ...] = ()
    kind: Literal[
        "value", "filter", "detectors", "missing", "all_metrics", "image_type", "time", "state", "verdict", "gap"
    ] = "value"
    part: int | None = Field(
        default=None,
        ge=0,
        description="For a filter named FILTER~DISPERSER: the index of the part to show.",
    )
    scale: float = Field(default=1.0, description="Factor for the shown number.")
    digits: int = Field(default=6, ge=1, description="Significant digits.")
    band: ColourThresholds | None = None
    colours: dict[str, str] = Field(default_factory=dict, description="Colour of the cell by its text.")
    image_types: tuple[str, ...] = Field(default=(), description="Image types with this column; all if empty.")

    @model_validator(mode="after")
    def _check_name_and_sources(self) -> "ColumnSpec":
        if self.name[0] in "_@":
            raise ValueError("RubinTV reserves column names that start with _ or @ for colours and channel texts")
        if self.kind == "value" and not self.sources:
            raise ValueError(f"column {self.name!r} has no sources")
        for source in self.sources:
            section, dot, name = source.partition(".")
            if section not in {"info", "metrics", "summary", "control", "sky"} or not dot:
                raise ValueError(f"{source!r} is not info.NAME, metrics.NAME, summary.NAME, control.NAME or sky.NAME")
            if section == "sky" and name not in SKY_SOURCES:
                raise ValueError(f"{source!r} is unknown: after sky, use one of {', '.join(sorted(SKY_SOURCES))}")
        return self


class ChannelSpec(FrozenModel):
    """One channel and the products that it shows."""

    products: tuple[str, ...] = Field(
        default=(),
        description="Products as KIND or PIPELINE/KIND; the first available one is shown. If empty, the role makes the picture.",
    )
    image_types: tuple[str, ...] | None = Field(
        default=None,
        description="Image types for which it is expected, so that an empty cell gets a sign; all if null.",
    )
    pipelines: tuple[str, ...] = Field(default=(), description="Pipelines whose products are shown; any if empty.")
    make: Literal["witness", "stars", "timeline", "movie", "last_movie", ""] = Field(
        default="", description="The picture or movie that the role makes. last_movie has only the latest exposures."
    )


class CameraSpec(FrozenModel):
    """One camera in RubinTV."""

    name: str = Field(pattern=r"^\w+$")
    channels: dict[str, ChannelSpec] = Field(default_factory=dict)
    columns: tuple[str, ...] = Field(default=(), description="Names of column groups, in order.")
    rows: Literal["all", "with_products"] = Field(
        default="all", description="Exposures with a row: all, or only those with a product for one of the channels."
    )
    pictures: Literal["all", "science"] = Field(
        default="all", description="Summaries whose pictures are shown: all, or only those of the science detectors."
    )
    night_report: bool = False


class RubinTVConfig(FrozenModel):
    """The RubinTV cameras and the ConsDB instrument for one of our cameras."""

    cameras: tuple[CameraSpec, ...]
    columns: dict[str, tuple[ColumnSpec, ...]]
    consdb: str = Field(
        default="", description="Name of the instrument in ConsDB's paths; if empty, nothing is written to ConsDB."
    )

    @model_validator(mode="after")
    def _check_column_groups(self) -> "RubinTVConfig":
        for camera in self.cameras:
            unknown = set(camera.columns) - self.columns.keys()
            if unknown:
                raise ValueError(f"camera {camera.name}: no group of columns named {min(unknown)!r}")
        return self

    def get_columns(self, camera: CameraSpec) -> list[ColumnSpec]:
        """Return the columns of a camera, in order."""
        return [column for group in camera.columns for column in self.columns[group]]

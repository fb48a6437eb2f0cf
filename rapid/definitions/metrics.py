"""The title, unit, decimals and description of each metric, for all pages, tables, reports and databases.

``metrics.yaml`` comes with the package. A site names folders of YAML files of the same form in ``RAPID_METRICS_PATH``
(separated as in PATH), and a package in `rapid.base.runtime.plugins.DEFINITIONS` has a folder ``metrics``. Their entries
add metrics, or override single fields of the packaged ones. The pages apply the same rules, in
``display/static/js/shared/quantities.js``.
"""

import os
import re
from collections.abc import Iterable, Mapping
from fnmatch import fnmatchcase
from functools import lru_cache
from pathlib import Path
from types import MappingProxyType
from typing import Literal

from pydantic import Field

from rapid.base.runtime.plugins import definition_folders
from rapid.base.text.known_names import find_misspelled
from rapid.base.text.site_files import list_yaml_files
from rapid.base.text.validation_errors import read_model
from rapid.documents import FrozenModel
from rapid.errors import ConfigurationError

PACKAGED = Path(__file__).with_name("metrics.yaml")
PATH_VARIABLE = "RAPID_METRICS_PATH"

_STATISTIC_NAME = re.compile(r"(.+)_(median|mean|scatter|total|min|max|stdev|rms|spread|p10|p90)")
_UNCERTAINTY_NAME = re.compile(r"(.+)_error(_.+)?")
_DETECTOR_COUNT_PREFIX = "n_detectors_"
_TEXT_SUFFIXES = ("_note", "_system", "_source", "_mode", "_unit")
_TEXT_METRICS = {
    "verify_outcome",
    "verify_failures",
    "verify_warnings",
    "verify_finding",
    "verify_cause",
    "verify_action",
    "calib_change",
    "focus_tilt_effect",
}
_UNIT_SYMBOLS = {
    "arcsec": "″", "electron": "e⁻", "adu": "ADU", "um": "µm", "pix": "px", "deg_C": "°C", "Mbyte": "MB", "byte": "B", " / ": "/"
}  # fmt: skip


class DisplayTile(FrozenModel):
    """How a metric appears in a tile of the web display: a box that shows one large number."""

    id: str = Field(description="Metrics with the same id are alternatives: the first measured one is shown.")
    page: Literal["sky", "calibration"] = "sky"
    title: str = ""
    is_secondary: bool = Field(
        default=False,
        description="Show the metric in small type below the main number of the tile.",
    )
    is_optional: bool = Field(default=False, description="Show the tile only in nights with a measured value.")
    needs: str = Field(default="", description="What the measurement requires; shown if there is no value.")


class NightReportUsage(FrozenModel):
    """The use of a metric in the reports of a night."""

    title: str = ""
    plot: str = Field(
        default="",
        pattern=r"^([\w-]+/\w+)?$",
        description="Tab and name of its plot in RubinTV's report; metrics with the same plot are alternatives.",
    )
    is_plotted: bool = Field(default=False, description="Plot it through the night in our own report.")
    better: Literal["smaller", "larger"] = "smaller"  # the direction in which values are better


class RubinTVColumn(FrozenModel):
    """A column of the table in RubinTV, the observatory's web display. The fields are those in ``rubintv.yaml``."""

    name: str
    digits: int = Field(default=4, ge=1)
    image_types: tuple[str, ...] = ()
    band: dict[str, float] | None = None


class ConsDBColumn(FrozenModel):
    """The names of a metric's columns in the quick-look tables of ConsDB, the observatory's consolidated database."""

    detector: str = ""  # column with the value of each detector
    visit: str = Field(default="", description="Column with the minimum, median and maximum over the detectors.")
    visit_total: str = ""  # column with the sum over the detectors
    exposure: str = Field(default="", description="Column with the median, mean and maximum over the detectors.")
    whole: str = Field(default="", description="Column of a visit for a metric of the whole exposure.")
    whole_exposure: str = Field(default="", description="Column of an exposure for a metric of the whole exposure.")


class MetricDescription(FrozenModel):
    """The description of a metric, and where it appears on pages and in reports."""

    title: str = Field(default="", description="Its name on pages and in reports.")
    unit: str | None = Field(default=None, description="In astropy's spelling; empty for a ratio or a count.")
    decimals: int | None = Field(default=None, ge=0, le=12)
    description: str = ""
    around: float | None = Field(default=None, description="Reference value; colours show the distance from it.")
    range: tuple[float, float] | None = Field(default=None, description="Values of the first and the last colour.")
    of_exposure: bool = Field(default=False, description="Measured on a whole exposure, not on each detector.")
    column: bool = Field(default=False, description="Show it among the first columns of a night's table.")
    map: str = Field(default="", pattern=r"^\w*$", description="Product with its map of the focal plane, if any.")
    tile: DisplayTile | None = None
    report: NightReportUsage | None = None
    rubintv: dict[str, RubinTVColumn] = Field(default_factory=dict, description="By group of columns.")
    consdb: ConsDBColumn = ConsDBColumn()

    @property
    def symbol(self) -> str:
        """The symbol of the unit."""
        return unit_to_symbol(self.unit or "")

    def updated_with(self, other: "MetricDescription") -> "MetricDescription":
        """Return this description, updated with the fields that another entry sets."""
        return self.model_copy(update={field: getattr(other, field) for field in other.model_fields_set})


class MetricTable(FrozenModel):
    """The table of metrics."""

    units: dict[str, str] = Field(default_factory=dict, description="Units by the suffix of a metric's name.")
    metrics: dict[str, MetricDescription] = Field(
        default_factory=dict, description="By name; * in it stands for any text."
    )

    def updated_with(self, other: "MetricTable") -> "MetricTable":
        """Return this table updated by the entries of another."""
        metrics = dict(self.metrics)
        for name, metric in other.metrics.items():
            metrics[name] = metrics[name].updated_with(metric) if name in metrics else metric
        return MetricTable(units=self.units | other.units, metrics=metrics)

    def describe(self, name: str) -> MetricDescription:
        """Return the description of a metric, from its entry and from its name."""
        base, statistic = split_metric_name(name)
        description = (
            _describe_statistic(self.describe(base), statistic)
            if statistic
            else self._describe_by_name(name).updated_with(self._match_wildcard(name))
        )
        return description.updated_with(self.metrics.get(name, MetricDescription()))

    def _describe_by_name(self, name: str) -> MetricDescription:
        suffix = next((candidate for candidate in _iter_suffixes(name) if candidate in self.units), "")
        is_count = "n" in name.split("_")
        unit = "" if is_count else self.units.get(suffix, "")
        title = (name.removesuffix(f"_{suffix}") if unit else name).removeprefix("n_").replace("_", " ")
        return MetricDescription(title=title[:1].upper() + title[1:], unit=unit, decimals=0 if is_count else 3)

    def _match_wildcard(self, name: str) -> MetricDescription:
        """Return the first entry with a ``*`` that matches a name; an empty one if there is none."""
        for pattern, metric in self.metrics.items():
            prefix, star, suffix = pattern.partition("*")
            if star and len(name) >= len(pattern) and name.startswith(prefix) and name.endswith(suffix):
                matched_text = name[len(prefix) : len(name) - len(suffix)].replace("_", " ")
                return metric.model_copy(update={"title": metric.title.replace("*", matched_text)})
        return MetricDescription()


def is_text_metric(name: str) -> bool:
    """Return whether a metric's values are text. This gives the type of a metric that has no value.

    Examples
    --------
    >>> is_text_metric("quality_note"), is_text_metric("transparency")
    (True, False)
    """
    return name.endswith(_TEXT_SUFFIXES) or name in _TEXT_METRICS


def split_metric_name(name: str) -> tuple[str, str]:
    """Split a name into the metric and its statistic; the latter is empty for the metric itself.

    Examples
    --------
    >>> split_metric_name("psf_fwhm_arcsec_median"), split_metric_name("best_focus_error_mm")
    (('psf_fwhm_arcsec', 'median'), ('best_focus_mm', 'error'))
    >>> split_metric_name("n_detectors_psf_e"), split_metric_name("psf_e")
    (('psf_e', 'detectors'), ('psf_e', ''))
    """
    if name.startswith(_DETECTOR_COUNT_PREFIX):
        return name.removeprefix(_DETECTOR_COUNT_PREFIX), "detectors"
    if match := _STATISTIC_NAME.fullmatch(name):
        return match[1], match[2]
    if match := _UNCERTAINTY_NAME.fullmatch(name):
        return f"{match[1]}{match[2] or ''}", "error"
    return name, ""


def metric_name_in_summary(name: str) -> str:
    """Return a metric's name in an exposure's summary. Per-detector metrics appear there as their median.

    Examples
    --------
    >>> metric_name_in_summary("psf_e"), metric_name_in_summary("best_focus_mm"), metric_name_in_summary("n_stars_total")
    ('psf_e_median', 'best_focus_mm', 'n_stars_total')
    """
    return name if split_metric_name(name)[1] or describe(name).of_exposure else f"{name}_median"


def _describe_statistic(metric: MetricDescription, statistic: str) -> MetricDescription:
    """Return the description of a statistic of a metric. It does not inherit the metric's tiles, columns or plots."""
    title, decimals = f"{metric.title}, {statistic}", metric.decimals or 0
    if statistic == "detectors":
        return MetricDescription(title=title, unit="", decimals=0, description="Number of detectors with a value.")
    description = MetricDescription(title=title, unit=metric.unit, decimals=decimals, description=metric.description)
    if statistic in {"median", "mean"}:
        return description.model_copy(update={"title": metric.title, "around": metric.around, "range": metric.range})
    return (
        description
        if statistic in {"total", "min", "max"}
        else description.model_copy(update={"decimals": decimals + 1})
    )


def _iter_suffixes(name: str) -> Iterable[str]:
    """Yield possible units at the end of a name, the longest first; never the whole name."""
    words = name.lower().split("_")
    return ("_".join(words[first:]) for first in range(1, len(words)))


def unit_to_symbol(unit: str) -> str:
    """Return the symbol of a unit.

    Examples
    --------
    >>> unit_to_symbol("electron / s"), unit_to_symbol("mag / arcsec2"), unit_to_symbol("deg"), unit_to_symbol("arcsec / deg")
    ('e⁻/s', 'mag/″²', '°', '″/deg')
    """
    if unit == "deg":
        return "°"
    for name, symbol in _UNIT_SYMBOLS.items():
        unit = unit.replace(name, symbol)
    return unit.replace("2", "²")


@lru_cache(maxsize=1)
def _read_packaged_table() -> MetricTable:
    return read_model(PACKAGED, MetricTable, field=PATH_VARIABLE)


def load_metrics(*folders: Path) -> MetricTable:
    """Return the package's table with the entries of the YAML files in some folders.

    Raises
    ------
    ConfigurationError
        Raised if a file cannot be read or is not valid; the error names file and field.
    """
    table = _read_packaged_table()
    for folder in folders:
        if not folder.is_dir():
            raise ConfigurationError(PATH_VARIABLE, f"{folder} is not a folder")
        for file in list_yaml_files(folder):
            site_table = read_model(file, MetricTable, kind="metrics", field=PATH_VARIABLE)
            _check_units(file, site_table)
            for name in site_table.metrics:
                if suggestion := find_misspelled(name, table.metrics):
                    raise ConfigurationError(PATH_VARIABLE, f"{file}: metrics.{name}: did you mean {suggestion}?")
            table = table.updated_with(site_table)
    return table


def _check_units(file: Path, table: MetricTable) -> None:
    # Astropy takes a second to import, and the packaged table needs no check.
    from astropy.units import Unit

    units = {f"units.{suffix}": unit for suffix, unit in table.units.items()}
    units |= {f"metrics.{name}.unit": metric.unit for name, metric in table.metrics.items() if metric.unit}
    for field, unit in units.items():
        try:
            Unit(unit)
        except ValueError as error:
            raise ConfigurationError(
                PATH_VARIABLE, f"{file}: {field}: astropy does not recognise the unit {unit!r}"
            ) from error


@lru_cache(maxsize=4)
def _load_table(search_path: str) -> MetricTable:
    return load_metrics(
        *definition_folders("metrics"), *(Path(folder) for folder in search_path.split(os.pathsep) if folder)
    )


def check_site_metrics() -> None:
    """Read the files of a site or an installed package, if there are any; raises as `load_metrics`."""
    if os.environ.get(PATH_VARIABLE) or definition_folders("metrics"):
        metric_table()


def metric_table() -> MetricTable:
    """Return the metric table of this installation: the packaged one, updated by installed packages and the site."""
    return _load_table(os.environ.get(PATH_VARIABLE, ""))


@lru_cache(maxsize=4)
def _load_catalogue(search_path: str) -> Mapping[str, MetricDescription]:
    table = _load_table(search_path)
    return MappingProxyType({name: table.describe(name) for name in table.metrics})


def metric_catalogue() -> Mapping[str, MetricDescription]:
    """Return the listed metrics, by name, in the table's order; ``*`` in a name stands for any text."""
    return _load_catalogue(os.environ.get(PATH_VARIABLE, ""))


def is_described(name: str) -> bool:
    """Return whether a metric, or the one of which it is a statistic, is in the table of this installation.

    Examples
    --------
    >>> is_described("psf_e_median"), is_described("z11_um"), is_described("hfr")
    (True, True, False)
    """
    variants = (name, split_metric_name(name)[0])
    return any(fnmatchcase(variant, listed_name) for listed_name in metric_catalogue() for variant in variants)


def check_metric(name: str) -> str:
    """Return a metric name, which may have the wildcards * and ?, unless it is a misspelling of a listed metric.

    Other unknown names are accepted, because a site's payloads may have metrics that are not listed.

    Raises
    ------
    ValueError
        Raised for a misspelt name, with the right one.

    Examples
    --------
    >>> check_metric("sky_level_e"), check_metric("psf_*"), check_metric("cloud_flux_adu")
    ('sky_level_e', 'psf_*', 'cloud_flux_adu')
    >>> check_metric("sky_levle_e")
    Traceback (most recent call last):
    ValueError: no metric sky_levle_e; did you mean sky_level_e?
    """
    prefix = re.split(r"[*?\[]", name)[0]
    catalogue, suggestion = metric_catalogue(), None
    if prefix == name:
        for variant in () if is_described(name) else (name, split_metric_name(name)[0]):
            if correct_name := find_misspelled(variant, catalogue):
                suggestion = name.replace(variant, correct_name) if variant in name else correct_name
                break
    elif not any(listed_name.startswith(prefix) for listed_name in catalogue):
        prefixes = {
            listed_name[: len(prefix) + extra]: listed_name for extra in (-1, 1, 0) for listed_name in catalogue
        }
        suggestion = prefixes.get(find_misspelled(prefix, prefixes) or "")
    if suggestion is not None:
        raise ValueError(f"no metric {name}; did you mean {suggestion}?")
    return name


@lru_cache(maxsize=4096)
def _describe(search_path: str, name: str) -> MetricDescription:
    return _load_table(search_path).describe(name)


def describe(name: str) -> MetricDescription:
    """Return the description of a metric.

    Examples
    --------
    >>> seeing = describe("psf_fwhm_arcsec_median")
    >>> seeing.title, seeing.unit, seeing.symbol, seeing.decimals
    ('FWHM', 'arcsec', '″', 2)
    >>> describe("n_detectors_psf_fwhm_arcsec").unit, describe("cloud_flux_adu").title
    ('', 'Cloud flux')
    """
    return _describe(os.environ.get(PATH_VARIABLE, ""), name)


def find_unit(name: str) -> str:
    """Return the unit of a metric in astropy's spelling; empty for a ratio, a count, or an unknown unit.

    Examples
    --------
    >>> find_unit("psf_fwhm_arcsec_median"), find_unit("psf_e"), find_unit("n_hot_px"), find_unit("sky_level_e")
    ('arcsec', '', '', 'electron')
    """
    return describe(name).unit or ""

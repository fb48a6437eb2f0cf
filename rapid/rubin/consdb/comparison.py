"""Compare our results of a night with those that another system has written to ConsDB. Nothing is written.

ConsDB does not record when a row was written. So the other system's delay is known only for rows that are seen to appear.
"""

import re
import statistics
from collections.abc import Collection, Iterable, Mapping
from datetime import datetime
from pathlib import Path

from pydantic import Field

from payloads.focus.joint_documents import DETECTORS_PRODUCT
from payloads.gaussian import MAD_TO_SIGMA
from rapid.definitions.consdb_columns import load_columns
from rapid.definitions.exposure.times import as_utc, tai_to_utc
from rapid.definitions.pipeline_kinds import PipelineKind
from rapid.documents import FrozenModel
from rapid.errors import StoreError
from rapid.rubin.consdb.conventions import spell_column
from rapid.rubin.consdb.queries import ConsDBQueries, finite_or_null
from rapid.rubin.consdb.rows import make_tables, read_zernikes
from rapid.rubin.consdb.steering_comparison import Measurements, SteeringComparison, compare_measurements
from rapid.rubin.pointing.offsets import compute_pointing_offsets, read_pointing_offsets
from rapid.rubin.science_detectors import is_science_summary
from rapid.stores.products.store import ProductsStore
from rapid.stores.results.models import ExposureSummary
from rapid.stores.results.store import ResultsStore

TABLES = ("visit1_quicklook", "exposure_quicklook")
"""The tables that are compared. They have one row for each exposure."""

CCD_TABLES = ("ccdvisit1_quicklook", "ccdexposure_quicklook")
"""The tables of which only the filled columns are compared."""

COUNT_COLUMN = "n_inputs"
"""The column that is filled once the detectors of a visit are summarised. Other writers create the row earlier."""


_IDENTITY = re.compile(r".*_id|day_obs|seq_num|detector")
_ZERNIKE = re.compile(r"z\d+")
_NOT_COMPARED = re.compile(r".*_(id|min|max|mean)")

Numbers = dict[int, dict[str, float]]
"""Values by sequence number and column."""


class ColumnComparison(FrozenModel):
    """One column, over the exposures for which both systems have a value."""

    column: str
    n_exposures: int
    our_median: float
    their_median: float
    median_difference: float = Field(description="Of ours minus theirs.")
    scatter: float = Field(description="Of the differences: their median absolute deviation, scaled to a sigma.")


class Delays(FrozenModel):
    """The times from the end of exposures to their results."""

    n_exposures: int
    median_s: float
    max_s: float


class NightComparison(FrozenModel):
    """The report of one night."""

    day_obs: int
    n_common: int
    only_ours: list[int] = Field(description="Sequence numbers.")
    only_theirs: list[int] = Field(description="Sequence numbers.")
    columns: list[ColumnComparison]
    columns_only_ours: list[str] = Field(description="Columns that only we fill, for the exposures of both systems.")
    columns_only_theirs: list[str] = Field(description="Columns that only the other system fills, for these exposures.")
    our_delay: Delays | None = Field(description="Until the summary; of the watched exposures if there are any.")
    their_delay: Delays | None = Field(description="Until the row was seen; None unless rows were seen to appear.")
    zernikes: SteeringComparison
    pointing: SteeringComparison | None = Field(description="None if the other system's offsets cannot be read.")
    pointing_note: str | None = Field(description="Why they cannot be read.")


class ConsDBReader(ConsDBQueries):
    """Reads the numbers that are compared."""

    def list_summarised(self, day_obs: int) -> set[int]:
        """Return the sequence numbers of a night's exposures that have been summarised."""
        return {seq_num for seq_num, row in self._select(TABLES[0], [COUNT_COLUMN], day_obs).items() if row}

    def list_filled_columns(self, day_obs: int, seq_nums: Collection[int]) -> set[str]:
        """Return the columns that have a value in any of these exposures, or in any of their CCDs."""
        filled: set[str] = set()
        our_names = load_columns().detector
        where = f"day_obs = {day_obs:d} AND seq_num IN ({', '.join(f'{number:d}' for number in seq_nums)})"
        for table in (*TABLES, *CCD_TABLES) if seq_nums else ():
            names = [name for name in self.read_schema(table) if not _IDENTITY.fullmatch(name)]
            (counts,) = self.select(table, [f'count("{name}") AS "{name}"' for name in names], where=where)
            filled |= {
                f"{table}.{spell_column(name, our_names)}" for name, count in zip(names, counts, strict=True) if count
            }
        return filled

    def read(self, day_obs: int, columns: set[str]) -> Numbers:
        """Return a night's values in those of the columns that exist."""
        numbers: Numbers = {}
        for table in TABLES:
            if names := sorted(columns & self.read_schema(table).keys()):
                for seq_num, row in self._select(table, names, day_obs).items():
                    if row:
                        numbers.setdefault(seq_num, {}).update(row)
        return numbers

    def read_zernikes(self, day_obs: int) -> Measurements:
        """Return the Zernikes of a night's detectors [um]."""
        terms = [name for name in self.read_schema(CCD_TABLES[0]) if _ZERNIKE.fullmatch(name)]
        if not terms:
            return {}
        has_terms = " OR ".join(f'"{term}" IS NOT NULL' for term in terms)
        where = f"day_obs = {day_obs:d} AND ({has_terms})"
        rows = self.select(CCD_TABLES[0], ["seq_num", "detector", *map(finite_or_null, terms)], where=where)

        zernikes: Measurements = {}
        for seq_num, detector, *values in rows:
            for term, value in zip(terms, values, strict=True):
                if value is not None:
                    zernikes.setdefault(seq_num, {})[term, detector] = float(value)
        return zernikes

    def _select(self, table: str, names: list[str], day_obs: int) -> Numbers:
        rows = self.select(table, ["seq_num", *map(finite_or_null, names)], where=f"day_obs = {day_obs:d}")
        return {
            seq_num: {name: float(value) for name, value in zip(names, values, strict=True) if value is not None}
            for seq_num, *values in rows
        }


def compare_night(
    results: ResultsStore,
    consdb: ConsDBReader,
    *,
    camera: str,
    day_obs: int,
    appeared_at: Mapping[int, datetime],
    products: ProductsStore | None = None,
    pointing_folder: Path | None = None,
) -> NightComparison:
    """Compare the rows that we would write with those in ConsDB.

    Parameters
    ----------
    appeared_at
        By sequence number, when the rows were seen to appear that did so while ConsDB was watched.
    products
        The store with our Zernikes.
    pointing_folder
        The folder in which the other system writes its pointing offsets.
    """
    summaries = _list_our_summaries(results, camera, day_obs)
    zernikes = compare_measurements(_read_our_zernikes(summaries, products), consdb.read_zernikes(day_obs), unit="um")
    pointing, pointing_note = _compare_pointing(summaries, pointing_folder, day_obs)

    ours, filled, ended_at, summarised_at = _read_our_night(results, products, camera, summaries)
    names = {name for row in ours.values() for name in row}
    theirs = consdb.read(day_obs, names | {COUNT_COLUMN})
    watched = {seq_num: summarised_at[seq_num] for seq_num in appeared_at.keys() & summarised_at.keys()}
    common = sorted(ours.keys() & theirs.keys())
    our_columns = {name for seq_num in common for name in filled[seq_num]}
    their_columns = consdb.list_filled_columns(day_obs, common)
    return NightComparison(
        day_obs=day_obs,
        n_common=len(common),
        only_ours=sorted(ours.keys() - theirs.keys()),
        only_theirs=sorted(theirs.keys() - ours.keys()),
        columns=list(_compare_columns(sorted(names), ours, theirs)),
        columns_only_ours=sorted(our_columns - their_columns),
        columns_only_theirs=sorted(their_columns - our_columns),
        our_delay=_summarise_delays(watched or summarised_at, ended_at),
        their_delay=_summarise_delays(appeared_at, ended_at),
        zernikes=zernikes,
        pointing=pointing,
        pointing_note=pointing_note,
    )


def _list_our_summaries(results: ResultsStore, camera: str, day_obs: int) -> list[ExposureSummary]:
    """Return a night's summaries. Those of the observatory's tasks come last, because their values replace ours."""
    summaries = [
        summary
        for summary in results.summaries(camera, day_obs=day_obs, limit=None)
        if summary.n_finished and not summary.is_build and summary.imported_from is None
    ]
    return sorted(summaries, key=lambda summary: _is_supplement(summary) or DETECTORS_PRODUCT in summary.products)


def _is_supplement(summary: ExposureSummary) -> bool:
    return summary.pipeline_kind is PipelineKind.SUPPLEMENT


def _read_our_zernikes(summaries: Iterable[ExposureSummary], products: ProductsStore | None) -> Measurements:
    zernikes: Measurements = {}
    for summary in summaries:
        for detector, terms in read_zernikes(summary, products).items():
            zernikes.setdefault(summary.seq_num, {}).update({(term, detector): value for term, value in terms.items()})
    return zernikes


def _compare_pointing(
    summaries: Iterable[ExposureSummary], folder: Path | None, day_obs: int
) -> tuple[SteeringComparison | None, str | None]:
    """Return the comparison of the pointing offsets, or else the reason why there is none."""
    if folder is None:
        return None, "give --pointing, or set RAPID_PUBLISH_POINTING"
    try:
        theirs = read_pointing_offsets(folder, day_obs)
    except StoreError as error:
        return None, error.message

    def to_measurements(offsets: Iterable[tuple[int, Mapping[str, float]]]) -> Measurements:
        return {seq_num: {(name, None): value for name, value in row.items()} for seq_num, row in offsets if row}

    ours = [(summary.seq_num, compute_pointing_offsets(summary)) for summary in filter(is_science_summary, summaries)]
    return compare_measurements(to_measurements(ours), to_measurements(theirs.items()), unit="arcsec"), None


def _read_our_night(
    results: ResultsStore, products: ProductsStore | None, camera: str, summaries: Iterable[ExposureSummary]
) -> tuple[Numbers, dict[int, set[str]], dict[int, datetime], dict[int, datetime]]:
    """Return by sequence number our values, the filled columns, the exposure's end, and its first whole summary's time."""
    filled: dict[int, set[str]] = {}
    columns, numbers, ended_at, summarised_at = load_columns(), Numbers(), {}, {}
    for summary in summaries:
        detector_results = results.results(summary.exposure, camera=camera, run=summary.run, pipeline=summary.pipeline)
        tables = make_tables(summary, detector_results, columns, products)
        filled.setdefault(summary.seq_num, set()).update(
            f"{table}.{name}"
            for table in (*TABLES, *CCD_TABLES)
            for row in tables.get(table, {}).values()
            for name, value in row.items()
            if value is not None and not _IDENTITY.fullmatch(name)
        )
        numbers.setdefault(summary.seq_num, {}).update(
            (name, float(value))
            for table in TABLES
            for name, value in tables.get(table, {}).get("", {}).items()
            if isinstance(value, int | float) and not _NOT_COMPARED.fullmatch(name)
        )
        has_verdict = is_science_summary(summary) and not _is_supplement(summary)
        if not has_verdict or (end := tai_to_utc(summary.metadata.end)) is None:
            continue
        ended_at[summary.seq_num] = end
        times = [
            as_utc(version.gathered_at)
            for version in results.summary_versions(camera, summary.exposure)
            if (version.run, version.pipeline) == (summary.run, summary.pipeline)
            and version.gathered_at
            and version.has_ended
        ]
        if times:
            summarised_at[summary.seq_num] = min(times)
    return numbers, filled, ended_at, summarised_at


def _compare_columns(names: list[str], ours: Numbers, theirs: Numbers) -> Iterable[ColumnComparison]:
    for name in names:
        pairs = [
            (row[name], theirs[key][name]) for key, row in ours.items() if name in row.keys() & theirs.get(key, {})
        ]
        if not pairs:
            continue
        differences = [our_value - their_value for our_value, their_value in pairs]
        median = statistics.median(differences)
        yield ColumnComparison(
            column=name,
            n_exposures=len(pairs),
            our_median=statistics.median(pair[0] for pair in pairs),
            their_median=statistics.median(pair[1] for pair in pairs),
            median_difference=median,
            scatter=MAD_TO_SIGMA * statistics.median(abs(difference - median) for difference in differences),
        )


def _summarise_delays(ready_at: Mapping[int, datetime], ended_at: Mapping[int, datetime]) -> Delays | None:
    delays_s = [(ready_at[key] - as_utc(ended_at[key])).total_seconds() for key in ready_at.keys() & ended_at.keys()]
    if not delays_s:
        return None
    return Delays(n_exposures=len(delays_s), median_s=statistics.median(delays_s), max_s=max(delays_s))

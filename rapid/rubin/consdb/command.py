"""`rapid sinks compare`: compare a night's results with those that another system has written to ConsDB."""

import textwrap
import threading
import time
from datetime import UTC, datetime
from itertools import groupby
from pathlib import Path
from typing import TYPE_CHECKING, Annotated

import typer

from rapid.base.text.name_lists import join_first
from rapid.base.text.tables import format_table
from rapid.cli.options import AsJson, read_day
from rapid.cli.output import print_note, print_result
from rapid.cli.stores import DataStores
from rapid.errors import ConfigurationError, NotFoundError, StoreError
from rapid.rubin.consdb.adapter import ConsDBAdapter
from rapid.rubin.pointing.adapter import PointingAdapter

if TYPE_CHECKING:
    from rapid.rubin.consdb.comparison import ConsDBReader, Delays, NightComparison
    from rapid.rubin.consdb.steering_comparison import SteeringComparison

WATCH_INTERVAL_S = 1.0
"""Time between two queries while ConsDB is watched, which limits the precision of the delays [s]."""

MAX_LISTED = 20
"""Maximum number of sequence numbers in a line of the text."""


def compare(
    stores: DataStores,
    night: Annotated[int, typer.Argument(parser=read_day, metavar="DAY", help="The night, such as 20261120.")],
    consdb: Annotated[str | None, typer.Option(help="ConsDB's REST server [RAPID_PUBLISH_CONSDB].")] = None,
    pointing: Annotated[
        Path | None,
        typer.Option(metavar="FOLDER", help="Folder of the other system's pointing offsets [RAPID_PUBLISH_POINTING]."),
    ] = None,
    watch_s: Annotated[
        float, typer.Option("--watch", min=0, help="First watch ConsDB for this time, to measure its delays [s].")
    ] = 0.0,
    as_json: AsJson = False,
) -> None:
    """Compare a night's numbers, Zernikes, pointing offsets and delays with those of another system. It writes nothing.

    Example: rapid sinks compare 20261120 --consdb http://consdb-pq.consdb:8080/consdb --watch 600
    """
    from rapid.rubin.consdb.comparison import ConsDBReader, compare_night
    from rapid.stores.products.store import open_products

    settings, name, results = stores.settings, stores.camera.name, stores.results
    database, offsets = ConsDBAdapter(settings), PointingAdapter(settings)
    url = consdb or database.config.publish_consdb
    if not url:
        raise ConfigurationError("consdb", "give --consdb, or set RAPID_PUBLISH_CONSDB")
    reader = ConsDBReader(url, database.find_instrument(name, field="camera"), token=database.token)
    appeared_at = watch(reader, night, duration_s=watch_s) if watch_s else {}
    report = compare_night(
        results,
        reader,
        camera=name,
        day_obs=night,
        appeared_at=appeared_at,
        products=open_products(settings.products),
        pointing_folder=pointing or offsets.config.publish_pointing,
    )
    if not (report.n_common or report.only_ours or report.only_theirs):
        raise NotFoundError(f"night of {name} on", night)
    if any(adapter.is_configured and adapter.is_on_duty for adapter in (database, offsets)):
        print_note("This installation writes to ConsDB or the pointing file itself, so 'their' values may be its own.")
    print_result(report, format_comparison(report), as_json=as_json)


def watch(reader: "ConsDBReader", day_obs: int, *, duration_s: float) -> dict[int, datetime]:
    """Return when the rows of exposures appear, by sequence number. Rows that appear during an outage are left out."""
    known: set[int] | None = reader.list_summarised(day_obs)
    appeared_at: dict[int, datetime] = {}
    end_s, never = time.monotonic() + duration_s, threading.Event()
    while (remaining_s := end_s - time.monotonic()) > 0:
        never.wait(min(WATCH_INTERVAL_S, remaining_s))
        try:
            current = reader.list_summarised(day_obs)
        except StoreError as error:
            if known is not None:
                print_note(error.message)
            known = None
            continue
        appeared_at |= dict.fromkeys(() if known is None else current - known, datetime.now(UTC))
        known = current
    return appeared_at


def format_comparison(report: "NightComparison") -> str:
    """Return a report as text."""
    lines = [
        f"Night {report.day_obs}. Exposures in both systems: {report.n_common}",
        f"Only ours:   {_format_numbers(report.only_ours)}",
        f"Only theirs: {_format_numbers(report.only_theirs)}",
        f"Our delay:   {_format_delays(report.our_delay, 'unknown')}",
        f"Their delay: {_format_delays(report.their_delay, 'unknown; use --watch while the telescope observes')}",
        "",
    ]
    rows = []
    for entry in report.columns:
        values = (entry.our_median, entry.their_median, entry.median_difference, entry.scatter)
        rows.append((entry.column, entry.n_exposures, *(f"{value:.4g}" for value in values)))
    lines += format_table(("column", "n", "ours", "theirs", "difference", "scatter"), rows, align="<>>>>>")
    for owner, names in (("they", report.columns_only_theirs), ("we", report.columns_only_ours)):
        lines += ["", f"Columns that only {owner} fill:{'' if names else ' none'}"]
        for table, group in groupby((name.split(".") for name in names), key=lambda parts: parts[0]):
            text = f"{table}: {', '.join(column for _, column in group)}"
            lines += textwrap.wrap(text, 100, initial_indent="  ", subsequent_indent="    ")

    lines += _format_steering("Zernikes", report.zernikes)
    if report.pointing is None:
        lines += ["", f"Pointing offsets are not compared: {report.pointing_note}"]
    else:
        lines += _format_steering("Pointing offsets", report.pointing)
    return "\n".join(lines)


def _format_steering(title: str, comparison: "SteeringComparison") -> list[str]:
    """Return the differences of each exposure, then those of each term, and their total."""
    lines = [
        "",
        f"{title}, ours minus theirs [{comparison.unit}]. Exposures in both systems: {len(comparison.exposures)}",
        f"Only ours:   {_format_numbers(comparison.only_ours)}",
        f"Only theirs: {_format_numbers(comparison.only_theirs)}",
    ]
    if not comparison.exposures:
        return lines

    exposure_rows = []
    for exposure in comparison.exposures:
        largest = max(exposure.values, key=lambda value: abs(value.difference))
        place = largest.term if largest.detector is None else f"{largest.term} of detector {largest.detector}"
        differences = f"{exposure.rms_difference:.3f}", f"{largest.difference:+.3f}"
        exposure_rows.append((exposure.seq_num, len(exposure.values), exposure.n_unmatched, *differences, place))
    lines += ["", *format_table(("exposure", "n", "unmatched", "rms", "largest", "in"), exposure_rows, align=">>>>><")]

    term_rows = [
        (
            one.term,
            one.n_values,
            f"{one.median_difference:+.3f}",
            f"{one.rms_difference:.3f}",
            f"{one.largest_difference:+.3f}",
        )
        for one in comparison.terms
    ]
    lines += ["", *format_table(("term", "n", "median", "rms", "largest"), term_rows, align="<>>>>")]
    return [*lines, f"In total, the rms is {comparison.rms_difference:.3f} {comparison.unit}."]


def _format_numbers(seq_nums: list[int]) -> str:
    return join_first(seq_nums, MAX_LISTED) or "none"


def _format_delays(delays: "Delays | None", if_unknown: str) -> str:
    if delays is None:
        return if_unknown
    return f"median {delays.median_s:.1f} s, at most {delays.max_s:.1f} s (n = {delays.n_exposures})"

"""Import tables into a results store: read them, judge their nights, try the alert rules, and report."""

import tempfile
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from datetime import date, timedelta
from pathlib import Path

from payloads.verdict.requirements import Requirements
from rapid.alerts.past import try_rules
from rapid.alerts.rules import AlertRule
from rapid.base.runtime.mappings import drop_keys
from rapid.definitions.camera.models import Camera
from rapid.definitions.exposure.common_keys import has_rubin_headers
from rapid.definitions.exposure.times import date_to_day_obs
from rapid.errors import ConfigurationError, StoreError
from rapid.stores.results.imported import ImportedStore
from rapid.stores.results.store import ResultsStore
from rapid.system.importing.account import RowAccount, RowOutcome
from rapid.system.importing.cameras import CameraChooser
from rapid.system.importing.files import TableService, open_table
from rapid.system.importing.known_exposures import ExposureSpan, find_known
from rapid.system.importing.nights import NightImporter
from rapid.system.importing.quantities import ID_QUANTITIES, ColumnFinder
from rapid.system.importing.report import ImportReport, NightImport, ReportBuilder
from rapid.system.importing.visits import Visit, VisitCollector, find_begin, is_whole_minute

ALL_NIGHTS = (0, 99_999_999)
_PROCESSED, _IMPORTED = "its exposure was processed here", "its exposure was imported before, under another id"
_LOCAL_TIME = "its time is in a zone that the table does not declare"


@dataclass(frozen=True)
class ImportPlan:
    """What to import, and how to judge it.

    Attributes
    ----------
    only_camera, nights
        As for `VisitCollector`.
    account
        It may already have messages on the inputs.
    columns
        The user's choices of columns, as ``QUANTITY=COLUMN``.
    rejected
        The comments on the rejected visits by id; None without such a list.
    with_ccds
        Whether single CCDs are stored and judged. If not, only their medians are.
    teaches
        The pipeline whose live verdicts learn from the imported nights; None for none.
    is_stored
        Whether the results store outlasts the command.
    """

    cameras: CameraChooser
    requirements: Requirements
    files: Sequence[Path] = ()
    service: TableService | None = None
    only_camera: bool = False
    nights: tuple[int, int] = ALL_NIGHTS
    columns: Sequence[str] = ()
    rules: Sequence[AlertRule] = ()
    rejected: Mapping[int, str] | None = None
    with_ccds: bool = True
    teaches: str | None = None
    is_stored: bool = True
    account: RowAccount = field(default_factory=RowAccount)


def import_visits(
    plan: ImportPlan, open_store: Callable[[], ResultsStore], *, on_night: Callable[[NightImport], None]
) -> ImportReport:
    """Carry out a plan. A file, a row or a night of the service that cannot be read is reported, and fails alone.

    Raises
    ------
    ConfigurationError
        Raised, before anything is stored, if no table has a column that the user has named.
    """
    finder, builder = ColumnFinder(plan.columns), ReportBuilder(plan.rejected, is_stored=plan.is_stored)
    rules, account = [rule for rule in plan.rules if rule.telemetry is None], plan.account
    with tempfile.TemporaryDirectory(prefix="rapid-import-") as folder:
        collector = VisitCollector(
            finder, plan.cameras.choose, account, only_camera=plan.only_camera, nights=plan.nights, folder=Path(folder)
        )
        if plan.service is not None:
            for day_obs in plan.service.list_nights(*plan.nights):
                try:
                    for table in plan.service.open_night(day_obs):
                        collector.add(table)
                except StoreError as error:  # A part of a night must not replace an earlier import of all of it.
                    collector.discard(plan.service.camera, day_obs)
                    account.problems.append(f"night {day_obs}: {error.message}")
        account.unused_columns.clear()  # the service has hundreds, which the user has not chosen
        plan.cameras.inspect(plan.files, finder.known_columns)
        for path in plan.files:
            try:
                collector.add(open_table(path, known_columns=finder.known_columns))
            except ConfigurationError as error:
                account.problems.append(error.message)
        if missing := finder.unused_columns:
            raise ConfigurationError("column", "; ".join([f"no table has {', '.join(missing)}", *account.problems[:1]]))
        for camera, day_obs, visits in collector.take_nights():
            results = open_store()
            known = _find_stored(visits, results, camera, day_obs, account)
            new_visits = drop_keys(visits, known)
            night = NightImporter(results, camera, day_obs, plan.requirements).run(
                new_visits, with_ccds=plan.with_ccds, teaches=plan.teaches
            )
            night.n_processed_here = sum(reason == _PROCESSED for reason in known.values())
            _count_rows(visits, known, {summary.exposure for summary in night.summaries}, account)
            dated = [summary for summary in night.summaries if summary.metadata.begin is not None]
            trials = try_rules(rules, results, camera, day_obs, telemetry=lambda _, __: [], summaries=dated)
            on_night(builder.add(camera.name, day_obs, night, trials))
    report = builder.finish()
    report.problems[:0] = account.problems
    report.warnings[:0] = [*plan.cameras.guesses.values(), *dict.fromkeys(account.warnings)]
    report.rows, report.unused_columns = list(account.counts.values()), account.unused_columns
    return report


def _find_stored(
    visits: Mapping[int, Visit], results: ResultsStore, camera: Camera, day_obs: int, account: RowAccount
) -> dict[int, str]:
    """Return the visits that must not be added, with the reason. An import with the same id is replaced instead."""
    store = ImportedStore(results.engine, camera.name)
    known = dict.fromkeys(store.list_processed(day_obs) & visits.keys(), _PROCESSED)
    begins = {
        exposure: begin
        for exposure, visit in visits.items()
        if not has_rubin_headers(camera) or ID_QUANTITIES.isdisjoint(visit.shared_values)
        if (begin := find_begin(visit.shared_values))
    }
    rows = {key: ExposureSpan.of(begin, visits[key].shared_values.get("exposure_s")) for key, begin in begins.items()}
    slack_s = 60.0 * all(map(is_whole_minute, begins.values()))
    may_be_local = not any(visit.has_time_scale for visit in visits.values())
    # A local time can move rows into the night before or after.
    for days in (0, -1, 1) if rows and may_be_local else (0,) * bool(rows):
        night = date_to_day_obs(date.fromisoformat(str(day_obs)) + timedelta(days))
        summaries, processed = results.summaries(camera.name, day_obs=night, limit=None), store.list_processed(night)
        replaced = ({summary.exposure for summary in summaries} & visits.keys()) - processed
        stored = {
            summary.exposure: ExposureSpan.of(summary.metadata.begin, summary.metadata.exposure_time_s)
            for summary in summaries
            if summary.metadata.begin and summary.exposure not in replaced
        }
        ids, zone_h = find_known(rows, stored, slack_s=slack_s, may_be_local=may_be_local and not replaced)
        known |= {key: _PROCESSED if ids[key] in processed else _IMPORTED for key in ids.keys() - replaced}
        if zone_h:
            zone = f"UTC{int(zone_h):+d}" + f":{abs(zone_h) % 1 * 60:.0f}" * bool(zone_h % 1)
            (account.warnings if known.keys() == visits.keys() else account.problems).append(
                f"night {day_obs}: {len(ids)} rows are stored exposures in local time; to import the other rows, add "
                f"({zone}) to the name of the column with the times, or (UTC) if all are other exposures"
            )
            return dict.fromkeys(visits, _LOCAL_TIME) | known
    return known


def _count_rows(visits: Mapping[int, Visit], known: Mapping[int, str], judged: set[int], account: RowAccount) -> None:
    for exposure, visit in visits.items():
        for index, row in (entry for rows in visit.rows.values() for entry in enumerate(rows)):
            if exposure in known:
                account.add(
                    row, RowOutcome.REFUSED if known[exposure] == _LOCAL_TIME else RowOutcome.SKIPPED, known[exposure]
                )
            elif exposure not in judged:
                account.add(row, RowOutcome.REFUSED, "its visit cannot be judged")
            elif index:
                account.add(row, RowOutcome.MERGED, "an earlier row is of the same visit")
            else:
                account.add(row, RowOutcome.USED)

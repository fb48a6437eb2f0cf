"""Import tables into a results store: read them, judge their nights, try the alert rules, and report."""

import tempfile
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path

from payloads.verdict.requirements import Requirements
from rapid.definitions.camera.models import Camera
from rapid.errors import ConfigurationError, StoreError
from rapid.stores.alerts.past import try_rules
from rapid.stores.alerts.rules import AlertRule
from rapid.stores.results.store import ResultsStore
from rapid.system.importing.files import open_table
from rapid.system.importing.nights import NightImporter
from rapid.system.importing.quantities import ColumnFinder
from rapid.system.importing.report import ImportReport, NightOutcome, ReportBuilder
from rapid.system.importing.service import ConsDBTables
from rapid.system.importing.visits import VisitCollector

ALL_NIGHTS = (0, 99_999_999)


@dataclass(frozen=True)
class ImportPlan:
    """What to import, and how to judge it.

    Attributes
    ----------
    camera, only_camera, nights
        As for `VisitCollector`.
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

    camera: Camera
    requirements: Requirements
    files: Sequence[Path] = ()
    service: ConsDBTables | None = None
    only_camera: bool = False
    nights: tuple[int, int] = ALL_NIGHTS
    columns: Sequence[str] = ()
    rules: Sequence[AlertRule] = ()
    rejected: Mapping[int, str] | None = None
    with_ccds: bool = True
    teaches: str | None = None
    is_stored: bool = True


def import_visits(
    plan: ImportPlan, open_store: Callable[[], ResultsStore], *, on_night: Callable[[NightOutcome], None]
) -> ImportReport:
    """Carry out a plan. A file, a row or a night of the service that cannot be read is reported, and fails alone.

    Raises
    ------
    ConfigurationError
        Raised, before anything is stored, if no table has a column that the user has named.
    """
    finder, builder = ColumnFinder(plan.columns), ReportBuilder(plan.rejected, is_stored=plan.is_stored)
    rules = [rule for rule in plan.rules if rule.telemetry is None]
    with tempfile.TemporaryDirectory(prefix="rapid-import-") as folder:
        collector = VisitCollector(
            finder, plan.camera, only_camera=plan.only_camera, nights=plan.nights, folder=Path(folder)
        )
        if plan.service is not None:
            for day_obs in plan.service.list_nights(*plan.nights):
                try:
                    for table in plan.service.open_night(day_obs):
                        collector.add(table)
                except StoreError as error:  # A part of a night must not replace an earlier import of all of it.
                    collector.discard(plan.camera.name, day_obs)
                    collector.problems.append(f"night {day_obs}: {error.message}")
        for path in plan.files:
            try:
                collector.add(open_table(path, known_columns=finder.known_columns))
            except ConfigurationError as error:
                collector.problems.append(error.message)
        if missing := finder.unused_columns:
            raise ConfigurationError(
                "column", "; ".join([f"no table has {', '.join(missing)}", *collector.problems[:1]])
            )
        for camera, day_obs, visits in collector.take_nights():
            results = open_store()
            night = NightImporter(results, camera, day_obs, plan.requirements).run(
                visits, with_ccds=plan.with_ccds, teaches=plan.teaches
            )
            dated = [summary for summary in night.summaries if summary.metadata.begin is not None]
            trials = try_rules(rules, results, camera, day_obs, telemetry=lambda _, __: [], summaries=dated)
            on_night(builder.add(camera.name, day_obs, night, trials))
    report = builder.finish()
    report.problems[:0] = collector.problems
    return report

"""`rapid night`: print a night's report, its log or the grades that observers set, or regrade it with other limits."""

from pathlib import Path
from typing import TYPE_CHECKING, Annotated

import typer

from rapid.base.text.plain_text import one_line
from rapid.base.text.plurals import pluralize
from rapid.cli.night.choice import (
    NightsArgument,
    OptionalDayObs,
    TargetOption,
    choose_night,
    grade_nights,
    read_nights,
)
from rapid.cli.night.grade import grade
from rapid.cli.night.keep import keep
from rapid.cli.night.state import night_state_app
from rapid.cli.options import AsJson, read_day
from rapid.cli.output import print_json, print_list, print_note
from rapid.cli.output_files import ForceOption, write_output
from rapid.cli.shared_options import CommandGroup
from rapid.cli.stores import ReadableStores, Stores
from rapid.errors import RefusedError
from rapid.system.running_system import find_requirements

if TYPE_CHECKING:
    from rapid.reports.report_models import NightReport

night_app = CommandGroup("Pause or end the night; print its report, its log, and its good or rejected raws.")
night_app.add_typer(night_state_app)
night_app.command("keep")(keep)
night_app.command("grade")(grade)


@night_app.command("report")
def report(
    stores: ReadableStores,
    day_obs: NightsArgument = None,
    target: TargetOption = None,
    html: Annotated[
        Path | None, typer.Option(help="Write the report, with its timeline and the rejects, to this HTML file.")
    ] = None,
    force: ForceOption = False,
    as_json: AsJson = False,
    link_to: Annotated[str, typer.Option(help="URL of the display that the HTML report links to.")] = "",
) -> None:
    """Print how a night went: its good time, its lost time, and its problems.

    Example: rapid night report 20261120 --camera LSSTCam --html report.html

    For several nights, it adds up the time of each target and filter.
    """
    from payloads.night.season import add_up_season
    from rapid.reports.text import describe_report, describe_season

    nights, season = read_nights(stores, day_obs, target=target), None
    if isinstance(nights, int) and target is None:
        if nights not in (known := stores.results.list_days(stores.camera.name)):
            hint = f" (known: {', '.join(map(str, known[:10]))})" if known else ""
            print_note(f"the night of {nights} has no exposures{hint}")
            if html is not None and html.exists() and not force:
                raise RefusedError(f"{html} is not replaced by an empty report, unless you add --force")
        reports = [_report_night(stores, nights)]
    else:
        counted = {day: night.counted for day, night in grade_nights(stores, nights, target=target).items()}
        season = add_up_season(counted, stores.camera, target=target)
        reports = [_report_night(stores, night.day_obs) for night in season.nights if html is not None]
    if html is not None:
        from rapid.reports.page import IllustratedReport, render_reports
        from rapid.stores.products.store import open_products

        html.parent.mkdir(parents=True, exist_ok=True)
        products = open_products(stores.settings.products)
        illustrated = [IllustratedReport.read(of_night, products) for of_night in reports]
        write_output(html, render_reports(illustrated, link_to=link_to.rstrip("/")), force=force)
    if as_json:
        print_json(season or reports[0])
    elif html is not None:
        print(f"report of {pluralize(reports, 'night') if season else nights} written to {html}")
    else:
        print(describe_season(season) if season else describe_report(reports[0]))


def _report_night(stores: Stores, day_obs: int) -> "NightReport":
    from rapid.cli.night.settling import settle_nights, warn_of_unprocessed
    from rapid.reports.report import night_report

    requirements = find_requirements(stores.settings)
    hindsight = settle_nights(stores, [day_obs]).read_hindsight(day_obs)
    warn_of_unprocessed(stores, day_obs)
    if hindsight.problem:
        print_note(f"the report has the stored verdicts, without hindsight: {hindsight.problem}")
    return night_report(stores.camera, stores.results, day_obs, hindsight=hindsight, requirements=requirements)


@night_app.command("log")
def log(
    stores: ReadableStores,
    day_obs: OptionalDayObs = None,
    as_json: Annotated[bool, typer.Option("--json", help="Print as JSON, including retracted entries.")] = False,
    as_csv: Annotated[bool, typer.Option("--csv", help="Print as CSV.")] = False,
) -> None:
    """Print the log of a night.

    Example: rapid night log 20261120 --csv > log.csv
    """
    from rapid.stores.nightlog.export import as_csv as to_csv
    from rapid.stores.nightlog.models import group_notes
    from rapid.stores.nightlog.night import name_entries
    from rapid.stores.nightlog.store import NightLog

    day_obs = choose_night(stores, day_obs)
    entries = NightLog(stores.results.engine).entries(stores.camera.name, day_obs=day_obs, history=as_json)
    entries = name_entries(stores.results, entries)
    if as_json:
        print_json(entries)
    elif as_csv:
        print(to_csv(entries), end="")
    else:
        for note in group_notes(entries):
            entry = note.first
            flag = "".join(f" [{mark.value}]" for mark in (entry.flag, entry.verdict) if mark)
            subject = entry.short_name or "night "
            if len(note.entries) > 1:
                subject = note.subject
            if note.lacks_results:
                subject += " (no results yet; check the number)"
            text = one_line(entry.text + (f" (edited by {entry.edited_by})" if entry.edited_by else ""))
            print(f"{entry.created_at:%H:%M:%S} {subject} {one_line(entry.author)}{flag}: {text}")
        if not entries:
            print(f"the log of {day_obs} is empty")


@night_app.command("judge")
def judge(
    stores: ReadableStores,
    day_obs: OptionalDayObs = None,
    requirements: Annotated[
        Path | None,
        typer.Option(help="YAML file with the limits to try; by default those in use [RAPID_REQUIREMENTS]."),
    ] = None,
    as_json: AsJson = False,
) -> None:
    """Judge a night again from its stored measurements, to try other limits. The stored verdicts do not change.

    Example: rapid night judge 20261120 --requirements limits.yaml
    """
    from rapid.cli.night.settling import settle_nights
    from rapid.definitions.exposure.names import name_exposure
    from rapid.judging.verdicts import judge_stored_night

    is_default_night = day_obs is None
    day_obs = choose_night(stores, day_obs)
    settle_nights(stores, [day_obs])
    requirements_file = requirements or find_requirements(stores.settings)
    summaries_with_new_verdicts = list(
        judge_stored_night(stores.results, stores.camera.name, day_obs, requirements=requirements_file)
    )
    rows = [
        (summary, summary.verdict.judgement if summary.verdict else None, verdict)
        for summary, verdict in summaries_with_new_verdicts
    ]
    if as_json:
        print_json(
            [
                {
                    "exposure_id": summary.exposure,
                    "file_name": summary.metadata.single_file_name,
                    "stored_judgement": stored_grade,
                    "verdict": verdict.model_dump(mode="json"),
                }
                for summary, stored_grade, verdict in rows
            ]
        )
        return
    for summary, stored_grade, verdict in rows:
        change = (
            f" [was {stored_grade.word}]" if stored_grade is not None and stored_grade is not verdict.judgement else ""
        )
        print(f"{name_exposure(summary.exposure, summary.info)} {one_line(verdict.description)}{change}")
    n_changed = sum(stored_grade is not verdict.judgement for _, stored_grade, verdict in rows)
    night_note = f" in the night of {day_obs}" if is_default_night else ""
    total = f"{n_changed} of {pluralize(rows, 'grade')} would change{night_note}."
    print(total if rows else f"{day_obs} has no stored features.")


@night_app.command("overrides")
def list_overrides(
    stores: ReadableStores,
    day_obs: Annotated[
        int | None, typer.Argument(parser=read_day, metavar="DAY_OBS", help="Observing day; all nights by default.")
    ] = None,
    accepted: Annotated[
        bool, typer.Option("--accepted", help="Also list verdicts that observers agreed with.")
    ] = False,
    as_csv: Annotated[
        bool, typer.Option("--csv", help="Print as CSV, with the measured numbers and their limits.")
    ] = False,
    as_json: AsJson = False,
) -> None:
    """Print the observer overrides with author, time and reason.

    Example: rapid night overrides --csv > overrides.csv
    """
    from rapid.cli.night.settling import settle_nights
    from rapid.reports.corrections import observer_verdicts, verdicts_as_csv
    from rapid.stores.nightlog.night import name_entries
    from rapid.stores.nightlog.store import NightLog

    day_obs = day_obs and choose_night(stores, day_obs)
    entries = NightLog(stores.results.engine).entries(stores.camera.name, day_obs=day_obs, with_verdict=True)
    names = {entry.exposure_id: entry.short_name for entry in name_entries(stores.results, entries)}

    days = {entry.day_obs for entry in entries}
    nights = settle_nights(stores, days)
    hindsights = {day: nights.read_hindsight(day) for day in days}
    overrides = observer_verdicts(stores.results, entries, hindsights, include_agreements=accepted)
    if as_csv:
        print(verdicts_as_csv(overrides), end="")
        return
    print_list(
        overrides,
        lambda override: (
            f"{override.exposure_id} {names[override.exposure_id]}: {override.judged.word if override.judged else 'Not judged'} -> {override.verdict.word}, "
            f"{one_line(override.author)} {override.created_at:%Y-%m-%d %H:%M}: {one_line(override.text) or 'no reason given'}"
        ),
        as_json=as_json,
        if_empty="no observer overrides",
    )

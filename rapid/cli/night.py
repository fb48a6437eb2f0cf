"""`rapid night`: print a night's report, its log or the grades that observers set, or regrade it with other limits."""

import sys
from pathlib import Path
from typing import Annotated

import typer

from rapid.base.text.plain_text import one_line
from rapid.base.text.plurals import pluralize
from rapid.cli.night_choice import OptionalDayObs, find_newest_night, find_requirements
from rapid.cli.night_keep import keep
from rapid.cli.night_state import night_state_app
from rapid.cli.options import AsJson, CameraName, DataFolderOption, read_day
from rapid.cli.output import print_json, print_list
from rapid.cli.stores import Stores

night_app = typer.Typer(help="Pause or end the night; print its report, log and good raws.", no_args_is_help=True)
night_app.add_typer(night_state_app)
night_app.command("keep")(keep)


@night_app.command("report")
def report(
    day_obs: OptionalDayObs = None,
    html: Annotated[Path | None, typer.Option(help="Write the report to this HTML file.")] = None,
    as_json: AsJson = False,
    link_to: Annotated[str, typer.Option(help="URL of the display that the HTML report links to.")] = "",
    camera: CameraName = None,
    data: DataFolderOption = None,
) -> None:
    """Print the report of a night: open-shutter time, seeing, missing results with reasons, calibrations and comments.

    Example: rapid night report 20261120 --camera LSSTCam --html report.html
    """
    from rapid.stores.nightlog.hindsight import HindsightCache
    from rapid.stores.nightlog.page import render_report
    from rapid.stores.nightlog.report import night_report
    from rapid.stores.nightlog.thumbnails import make_thumbnails
    from rapid.stores.products.store import open_products

    with Stores(camera, data=data) as stores:
        day_obs = day_obs or find_newest_night(stores)
        hindsight = HindsightCache(stores.results, stores.camera.name, requirements=find_requirements(stores)).get(
            day_obs
        )
        if hindsight.problem:
            print(f"rapid: the report has the stored verdicts, without hindsight: {hindsight.problem}", file=sys.stderr)
        report_data = night_report(stores.camera, stores.results, day_obs, hindsight=hindsight)
    if html is not None:
        html.parent.mkdir(parents=True, exist_ok=True)
        thumbnails = make_thumbnails(report_data.story, open_products(stores.settings.products))
        html.write_text(render_report(report_data, link_to=link_to.rstrip("/"), pictures=thumbnails), encoding="utf-8")
    if as_json:
        print_json(report_data)
        return
    if html is not None:
        print(f"report of {day_obs} written to {html}")
        return
    efficiency = report_data.efficiency
    fraction = "" if efficiency.open_fraction is None else f", {100 * efficiency.open_fraction:.1f} % of the night"
    print(
        f"{report_data.camera} {day_obs}: {pluralize(report_data.n_exposures, 'exposure')}, {efficiency.n_sky} on sky; shutter open for {efficiency.open_hours:.2f} h{fraction}"
    )
    fault_periods = report_data.story
    for period in fault_periods:
        print(f"  {period.line} ({period.first:06d} to {period.last:06d})")
    for regraded in report_data.regraded:
        reason = f" {one_line(regraded.reason)}" if regraded.reason else ""
        print(
            f"  {regraded.seq_num:06d} is {regraded.grade.word} with hindsight, and was {regraded.grade_at_the_time.word} at the time.{reason}"
        )
    for count in report_data.counts:
        print(f"  {count.n:5d} {count.image_type:10} {count.physical_filter or '-':8} {count.exposure_time_s:9.1f} s")
    for statistics in report_data.quality:
        name = f"{statistics.title}, {statistics.physical_filter or 'all filters'}"
        print(
            f"  {name:42} median {statistics.median:.{statistics.decimals}f} {statistics.unit} (best {statistics.best:.{statistics.decimals}f})"
        )
    print(
        f"{report_data.n_complete} fully processed, {report_data.n_partial} in part, {report_data.n_failed} failed; {pluralize(len(report_data.comments), 'comment')}, {len(report_data.flags)} flagged"
    )


@night_app.command("log")
def log(
    day_obs: OptionalDayObs = None,
    as_json: Annotated[bool, typer.Option("--json", help="Print as JSON, including retracted entries.")] = False,
    as_csv: Annotated[bool, typer.Option("--csv", help="Print as CSV.")] = False,
    camera: CameraName = None,
    data: DataFolderOption = None,
) -> None:
    """Print the log of a night.

    Example: rapid night log 20261120 --csv > log.csv
    """
    from rapid.stores.nightlog.export import as_csv as to_csv
    from rapid.stores.nightlog.store import NightLog

    with Stores(camera, data=data) as stores:
        day_obs = day_obs or find_newest_night(stores)
        entries = NightLog(stores.results.engine).entries(stores.camera.name, day_obs=day_obs, history=as_json)
    if as_json:
        print_json(entries)
    elif as_csv:
        print(to_csv(entries), end="")
    else:
        for entry in entries:
            seq_num_text = f"{entry.seq_num:06d}" if entry.seq_num is not None else "night "
            flag = f" [{entry.flag.value}]" if entry.flag else ""
            print(f"{entry.created_at:%H:%M:%S} {seq_num_text} {one_line(entry.author)}{flag}: {one_line(entry.text)}")
        if not entries:
            print(f"the log of {day_obs} is empty")


@night_app.command("judge")
def judge(
    day_obs: OptionalDayObs = None,
    requirements: Annotated[
        Path | None,
        typer.Option(help="YAML file with the limits to try; by default those in use [RAPID_REQUIREMENTS]."),
    ] = None,
    as_json: AsJson = False,
    camera: CameraName = None,
    data: DataFolderOption = None,
) -> None:
    """Judge a night again from its stored measurements, to try other limits. The stored verdicts do not change.

    Example: rapid night judge 20261120 --requirements limits.yaml
    """
    from rapid.stores.results.verdicts import judge_stored_night

    is_default_night = day_obs is None
    with Stores(camera, data=data) as stores:
        day_obs = day_obs or find_newest_night(stores)
        requirements_file = requirements or find_requirements(stores)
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
        file_name = summary.metadata.single_file_name
        file_label = f" {one_line(file_name)}:" if file_name else ""
        print(f"{summary.seq_num:06d}{file_label} {one_line(verdict.text)}{change}")
    n_changed = sum(stored_grade is not verdict.judgement for _, stored_grade, verdict in rows)
    night_note = f" in the night of {day_obs}" if is_default_night else ""
    total = f"{n_changed} of {pluralize(len(rows), 'grade')} would change{night_note}."
    print(total if rows else f"{day_obs} has no stored features.")


@night_app.command("overrides")
def list_overrides(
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
    camera: CameraName = None,
    data: DataFolderOption = None,
) -> None:
    """Print the observer overrides with author, time and reason.

    Example: rapid night overrides --csv > overrides.csv
    """
    from rapid.stores.nightlog.corrections import observer_verdicts, verdicts_as_csv

    with Stores(camera, data=data) as stores:
        overrides = observer_verdicts(stores.results, stores.camera.name, day_obs=day_obs, include_agreements=accepted)
    if as_csv:
        print(verdicts_as_csv(overrides), end="")
        return
    print_list(
        overrides,
        lambda override: (
            f"{override.exposure_id} {override.judged.word if override.judged else 'Not judged'} -> {override.verdict.word}, "
            f"{one_line(override.author)} {override.created_at:%Y-%m-%d %H:%M}: {one_line(override.text) or 'no reason given'}"
        ),
        as_json=as_json,
        if_empty="no observer overrides",
    )

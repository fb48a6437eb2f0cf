"""`rapid exclude exposure|exposures|include|rule`: keep exposures out of master calibs, by id or by a rule."""

from collections.abc import Sequence
from datetime import UTC, datetime
from typing import Annotated

import typer

from rapid.base.text.plain_text import one_line
from rapid.base.text.plurals import pluralize
from rapid.base.text.tables import format_table
from rapid.cli.exposure_names import resolve_exposures
from rapid.cli.options import AsJson, read_day
from rapid.cli.output import print_json, print_list, print_note, print_result
from rapid.cli.shared_options import CommandGroup
from rapid.cli.stores import LiveStores, Stores, whoami
from rapid.definitions.exposure.ids import exposure_id_to_day_obs
from rapid.errors import ConfigurationError
from rapid.stores.exclusions.bad_exposures import BadExposureStore, ExcludedExposure
from rapid.stores.exclusions.decide import parse_targets
from rapid.stores.exclusions.rule_store import ExclusionRule, RuleStore

MAX_LINES_SHOWN = 60

Reason = Annotated[str, typer.Option(help="Reason; shown with the exposure.")]
FirstDay = Annotated[
    int | None,
    typer.Option("--from", parser=read_day, metavar="DAY", help="First observing day (20261120); today's by default."),
]
LastDay = Annotated[
    int | None, typer.Option("--to", parser=read_day, metavar="DAY", help="Last observing day; no end by default.")
]

rule_app = CommandGroup("Exclude exposures from calib builds automatically, using rules on their metrics.")


def _format_table(exclusions: list[ExcludedExposure]) -> str:
    rows = []
    for exclusion in exclusions[:MAX_LINES_SHOWN]:
        reason = exclusion.reason if exclusion.rule is None else f"rule {exclusion.rule}: {exclusion.reason}"
        if exclusion.ended_at is not None:
            reason += f"; included again by {exclusion.ended_by} at {exclusion.ended_at:%Y-%m-%d %H:%M}"
            reason += f": {exclusion.end_reason}" if exclusion.end_reason else ""
        rows.append((exclusion.id, exclusion.name, f"{exclusion.created_at:%Y-%m-%d %H:%M}", exclusion.author, reason))
    lines = format_table(("id", "exposure", "since (UTC)", "by", "reason"), rows, align=">")
    if len(exclusions) > MAX_LINES_SHOWN:
        lines.append(f"  ... {len(exclusions) - MAX_LINES_SHOWN} more (--json prints all)")
    return "\n".join(lines)


def _print_exclusions(exclusions: list[ExcludedExposure], *, as_json: bool) -> None:
    print_result(exclusions, _format_table(exclusions) if exclusions else "no exposure is excluded", as_json=as_json)


def exposure(
    stores: LiveStores,
    exposures: Annotated[
        list[str], typer.Argument(help="Exposures (ids, file names, times or numbers), or ranges FIRST..LAST.")
    ],
    reason: Reason,
    detector: Annotated[list[str] | None, typer.Option(help="Only this detector or raft; may be repeated.")] = None,
    as_json: AsJson = False,
    force: Annotated[bool, typer.Option("--force", help="Also exclude an exposure that does not exist.")] = False,
) -> None:
    """Exclude exposures from calib builds.

    Example: rapid exclude exposure 2026112000012 --reason 'shutter stuck'
    """
    from rapid.coordination.campaign.listings import open_listing
    from rapid.coordination.campaign.named_exposures import ExposureLookup, read_exposures

    requested_exposures = read_exposures(resolve_exposures(exposures, stores))
    all_exposure_ids = [exposure_id for _, exposure_ids in requested_exposures for exposure_id in exposure_ids]
    settings = stores.settings
    if not force:
        known_exposures = ExposureLookup(
            stores.camera,
            stores.results,
            lambda: open_listing(
                settings.raws, stores.camera, adapter_settings=settings.adapter_settings, results=stores.results
            ),
        )
        unknown_exposure_error = known_exposures.explain_unknown(requested_exposures, now=stores.now)
        if unknown_exposure_error is not None:
            raise ConfigurationError("exposures", f"{unknown_exposure_error} (--force excludes it anyway)")
    new_exclusions = BadExposureStore(stores.results.engine).exclude(
        stores.camera.name,
        all_exposure_ids,
        targets=parse_targets(detector, stores.camera) if detector else [],
        reason=reason,
        author=whoami(),
        now=stores.now,
    )
    stores.notify(
        "exclusion_changed", what="exposures excluded", names=[exclusion.name for exclusion in new_exclusions]
    )
    _print_exclusions(new_exclusions, as_json=as_json)
    _warn_if_unknown(stores, all_exposure_ids)


def _warn_if_unknown(stores: Stores, exposures: Sequence[int]) -> None:
    """Warn if an excluded exposure has no results, and name the nearest one that has. The id may be a typo."""
    camera_name = stores.camera.name
    unknown_id = next(
        (exposure_id for exposure_id in exposures if not stores.results.finished_detectors(camera_name, exposure_id)),
        None,
    )
    if unknown_id is None:
        return
    night_summaries = stores.results.summaries(camera_name, day_obs=exposure_id_to_day_obs(unknown_id), limit=None)
    nearest_id = min(
        (summary.exposure for summary in night_summaries),
        key=lambda exposure_id: abs(exposure_id - unknown_id),
        default=None,
    )
    if nearest_id is not None:
        message = f"{unknown_id} has no results; the nearest exposure of its night is {nearest_id}"
        print_note(f"{message}. If you meant another one: rapid exclude include")


def list_exposures(
    stores: LiveStores,
    with_history: Annotated[bool, typer.Option("--all", help="Also list undone exclusions.")] = False,
    day_obs: Annotated[
        int | None, typer.Option(parser=read_day, metavar="DAY", help="Only exposures of this observing day.")
    ] = None,
    as_json: AsJson = False,
) -> None:
    """List exposures that are excluded from builds.

    Example: rapid exclude exposures --day-obs 20261120
    """
    store = BadExposureStore(stores.results.engine)
    _print_exclusions(
        store.list_exclusions(stores.camera.name, day_obs=day_obs, with_history=with_history, limit=100_000),
        as_json=as_json,
    )


def include(
    stores: LiveStores,
    numbers: Annotated[list[int], typer.Argument(help="Exclusion ids from `rapid exclude exposures`.")],
    reason: Annotated[str, typer.Option(help="Reason, which is recorded with the change.")] = "",
    as_json: AsJson = False,
) -> None:
    """Allow builds to use exposures again.

    Example: rapid exclude include 7 --reason 'it was the wrong one'
    """
    store = BadExposureStore(stores.results.engine)
    undone = store.include(stores.camera.name, numbers, by=whoami(), now=stores.now, reason=reason)
    stores.notify("exclusion_changed", what="exposures included", names=[exclusion.name for exclusion in undone])
    _print_exclusions(undone, as_json=as_json)


@rule_app.command("add")
def add_rule(
    stores: LiveStores,
    expression: Annotated[str, typer.Argument(help="Condition, such as 'bias_mean_e > 5 and detector in R22'.")],
    reason: Reason,
    first_day: FirstDay = None,
    last_day: LastDay = None,
    preview: Annotated[
        bool, typer.Option("--preview", help="Only show the exposures that the rule would exclude.")
    ] = False,
    as_json: AsJson = False,
) -> None:
    """Add a rule that excludes the exposures that meet a condition.

    Example: rapid exclude rule add 'read_noise_max_electron > 15 and image_type == bias' --reason 'noisy'
    """
    store, start_day = RuleStore(stores.results.engine), first_day or stores.camera.day_obs_at(datetime.now(UTC))
    if preview:
        matches = list(store.preview(stores.camera.name, expression, first_day=start_day, last_day=last_day))
        if as_json:
            print_json(
                [
                    {"exposure": entry.exposure, "detector": entry.detector_name, "found": str(finding)}
                    for entry, finding in matches
                ]
            )
            return
        for entry, finding in matches[:MAX_LINES_SHOWN]:
            print(f"{entry.exposure}/{entry.detector_name}  {finding}")
        print(f"the rule would exclude {pluralize(matches, 'exposure')} of single detectors")
        return
    rule, added = store.add(
        stores.camera.name,
        expression,
        reason=reason,
        author=whoami(),
        first_day=start_day,
        last_day=last_day,
        now=stores.now,
    )
    stores.notify("exclusion_changed", what="rule made", names=[entry.name for entry in added])
    if as_json:
        print_json({"rule": rule, "excluded": added})
        return
    print(f"rule {rule.id}: {rule.expression}")
    _print_exclusions(added, as_json=False)


@rule_app.command("list")
def list_rules(
    stores: LiveStores,
    with_history: Annotated[bool, typer.Option("--all", help="Also list ended rules.")] = False,
    as_json: AsJson = False,
) -> None:
    """List the exclusion rules.

    Example: rapid exclude rule list --all
    """
    rules = RuleStore(stores.results.engine).list_rules(stores.camera.name, with_history=with_history)
    print_list(rules, _format_rule, as_json=as_json, if_empty="there are no rules")


def _format_rule(rule: ExclusionRule) -> str:
    end_note = f"  ended by {one_line(rule.ended_by)}" if rule.ended_at is not None else ""
    days = f"{rule.first_day}-{rule.last_day or ''}"
    return f"{rule.id:>5}  {days:18} {rule.expression}  ({one_line(rule.reason)}; {one_line(rule.author)}){end_note}"


@rule_app.command("end")
def end_rule(
    stores: LiveStores,
    number: Annotated[int, typer.Argument(help="Rule id from `rapid exclude rule list`.")],
    undo: Annotated[bool, typer.Option("--undo", help="Also end the exclusions that the rule has made.")] = False,
    reason: Annotated[str, typer.Option(help="Reason, which is recorded with the change.")] = "",
    as_json: AsJson = False,
) -> None:
    """End an exclusion rule.

    Example: rapid exclude rule end 3 --undo --reason 'limit was too tight'
    """
    ended = RuleStore(stores.results.engine).end(
        stores.camera.name, number, by=whoami(), now=stores.now, reason=reason, undo=undo
    )
    stores.notify("exclusion_changed", what="rule ended", names=[str(number)])
    print_result(ended, _format_rule(ended), as_json=as_json)


def add_exposure_commands(group: typer.Typer) -> None:
    """Add the commands of this module to `rapid exclude`."""
    group.command("exposure")(exposure)
    group.command("exposures")(list_exposures)
    group.command("include")(include)
    group.add_typer(rule_app, name="rule")

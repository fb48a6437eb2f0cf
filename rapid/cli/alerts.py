"""`rapid alerts`: list, acknowledge and silence alerts, replay rules on past nights, and send test notifications."""

import re
from collections.abc import Sequence
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import TYPE_CHECKING, Annotated

import typer

from rapid.base.runtime.progress import Stage, StageReport
from rapid.base.text.known_names import suggest_names
from rapid.base.text.plain_text import one_line
from rapid.cli.options import AsJson, CameraName, DataFolderOption, RedisUrlOption, parse_path, read_day
from rapid.cli.output import print_json, print_list, print_result
from rapid.cli.shared_options import CommandGroup
from rapid.cli.stores import DataStores, LiveStores, Stores, open_job_queue, whoami
from rapid.coordination.health.findings import MIN_FAILING_S
from rapid.coordination.health.reports import put_reports
from rapid.definitions.camera.store import camera_name
from rapid.definitions.telemetry import describe_mixed_sensors
from rapid.errors import BadRequestError, ConfigurationError, RapidError, RefusedError
from rapid.stores.alerts.models import Alert, Silence
from rapid.stores.alerts.silences import SilenceStore
from rapid.stores.alerts.store import AlertStore, start_of_observing_day
from rapid.system.settings import RoleSettings, make_settings

if TYPE_CHECKING:
    from rapid.alerts.rules import AlertRule

MAX_FIRINGS_SHOWN = 10
"""Maximum number of alerts that `rapid alerts try` prints for each rule and night."""

FAILED_TEST_NOTICE_S = 12 * 3600
"""Time for which the display and `rapid status` show a failed test, unless a later one succeeds: about one night."""

alerts_app = CommandGroup("Show, acknowledge and silence alerts; try rules and receivers.")

RulesFile = Annotated[
    Path | None, typer.Option("--rules", parser=parse_path, help="File with rules and receivers [RAPID_ALERTS].")
]
AlertNumber = Annotated[int, typer.Argument(min=1, max=2**53, help="Number of the alert.")]


@alerts_app.command("list")
def list_alerts(
    stores: DataStores,
    day_obs: Annotated[
        int | None,
        typer.Argument(
            parser=read_day, metavar="[DAY_OBS]", help="Observing day; by default the alerts that are firing now."
        ),
    ] = None,
    as_json: AsJson = False,
) -> None:
    """List the firing alerts, or those of a night.

    Example: rapid alerts list 20261120
    """
    store = AlertStore(stores.results.engine)
    alerts = (
        store.of_night(stores.camera, day_obs)
        if day_obs
        else store.list_firing(stores.camera.name, now=datetime.now(UTC))
    )
    print_list(alerts, _describe_alert, as_json=as_json, if_empty="no alerts")


def _describe_alert(alert: Alert) -> str:
    period = f"{alert.begun_at:%m-%d %H:%M} " + (f"to {alert.resolved_at:%H:%M}" if alert.resolved_at else "firing  ")
    notes = f" (acknowledged by {alert.acknowledged_by})" if alert.acknowledged_by else ""
    notes += f" (silenced by {alert.silence.by}: {alert.silence.reason})" if alert.silence else ""
    return f"{alert.id:5}  {period}  {alert.problem.severity:8}  {one_line(alert.as_shown().problem.text + notes)}"


@alerts_app.command("acknowledge")
def acknowledge(
    stores: LiveStores,
    number: Annotated[int | None, typer.Argument(min=1, max=2**53, help="Number of the alert.")] = None,
    move: Annotated[
        bool, typer.Option("--move", help="The move that the newest verdict orders, also if it has raised no alert.")
    ] = False,
) -> None:
    """Record that you are dealing with an alert, or that you carry out a move.

    Example: rapid alerts acknowledge 12
    """
    if (number is None) != move:
        raise typer.BadParameter("give the number of an alert, or --move")
    if number is None:
        changed = _acknowledge_newest_move(stores)
    else:
        store = AlertStore(stores.results.engine)
        changed = [store.acknowledge(stores.camera.name, number, by=whoami(), now=datetime.now(UTC))]
    for alert in changed:
        stores.notify("alert_changed", **alert.to_event("seen"))  # "seen" is the event's spelling of "acknowledged"
        print(f"alert {alert.id}: acknowledged by {one_line(alert.acknowledged_by)}")
    if not changed:
        print("the move is acknowledged already")


def _acknowledge_newest_move(stores: Stores) -> Sequence[Alert]:
    from rapid.cli.night.settling import apply_hindsight
    from rapid.coordination.verdicts.currency import has_final_verdict
    from rapid.coordination.verdicts.moves import acknowledge_moves
    from rapid.stores.nightlog.night import select_last_exposures
    from rapid.stores.results.newest import read_latest_summaries

    stored = select_last_exposures(read_latest_summaries(stores.results, stores.camera.name), now=stores.now)
    for summary in apply_hindsight(
        stores.results, list(filter(has_final_verdict, stored))[:1], stores.camera, stores.settings
    ):
        return acknowledge_moves(stores.results, stores.camera, summary, by=whoami())
    raise RefusedError("no exposure has a final verdict yet")


@alerts_app.command("silence")
def silence(
    target: Annotated[str, typer.Argument(metavar="ALERT", help="Number of an alert, name of a rule, or `all`.")],
    duration: Annotated[str, typer.Option("--for", help="Duration, such as 30m, 2h or 1d.")],
    reason: Annotated[str, typer.Option(help="Reason, which is shown on the display.")],
    rules: RulesFile = None,
    camera: CameraName = None,
    data: DataFolderOption = None,
    redis: RedisUrlOption = None,
) -> None:
    """Stop notifications for a time.

    Example: rapid alerts silence 12 --for 2h --reason repair
    """
    from rapid.system.alerts import read_alerts

    silence_duration = _parse_duration(duration)
    with Stores(camera, data=data, redis_url=redis, alerts=rules) as stores:
        if re.fullmatch(r"[0-9]{1,15}", target):
            silenced_key = AlertStore(stores.results.engine).get(stores.camera.name, int(target)).problem.key
        else:
            # Rules of one group raise a common alert, so the whole group is silenced.
            group_by_name = {rule.name: rule.group or rule.name for rule in read_alerts(stores.settings).alerts}
            group_by_name |= {group: group for group in group_by_name.values()} | {"all": "*"}
            if target not in group_by_name:
                raise BadRequestError(
                    "alert", f"must be a number, a rule or `all`{suggest_names(target, group_by_name)}"
                )
            silenced_key = group_by_name[target]
        new_silence = SilenceStore(stores.results.engine).add(
            stores.camera.name, silenced_key, duration=silence_duration, by=whoami(), reason=reason, now=stores.now
        )
        stores.notify("alert_changed", **new_silence.to_event())
    print(_describe_silence(new_silence))


def _parse_duration(text: str) -> timedelta:
    match = re.fullmatch(r"\s*(\d{1,6}(?:\.\d+)?) ?(s|m|min|h|d)\s*", text.lower())
    if match is None:
        raise BadRequestError("--for", "must be a number with a unit, such as 30m, 1.5h or 1d")
    return timedelta(seconds=float(match[1]) * {"s": 1, "m": 60, "h": 3600, "d": 86_400}[match[2][0]])


def _describe_silence(silence: Silence) -> str:
    silenced_alerts = "all alerts" if silence.matches == "*" else silence.matches
    return one_line(
        f"silence {silence.id}: {silenced_alerts} until {silence.ends_at:%Y-%m-%d %H:%M} UTC ({silence.by}: {silence.reason})"
    )


@alerts_app.command("silences")
def list_silences(stores: DataStores, as_json: AsJson = False) -> None:
    """List the active silences.

    Example: rapid alerts silences
    """
    active_silences = SilenceStore(stores.results.engine).list_since(stores.camera.name, stores.now)
    print_result(active_silences, "\n".join(map(_describe_silence, active_silences)) or "no silences", as_json=as_json)


@alerts_app.command("unsilence")
def unsilence(
    stores: LiveStores, number: Annotated[int, typer.Argument(min=1, max=2**53, help="Number of the silence.")]
) -> None:
    """End a silence early.

    Example: rapid alerts unsilence 3
    """
    ended_silence = SilenceStore(stores.results.engine).expire(stores.camera.name, number, now=stores.now)
    stores.notify("alert_changed", **ended_silence.to_event())
    print(f"silence {ended_silence.id} has ended")


def _make_mixed_sensors_warning(rule: "AlertRule", settings: RoleSettings, begin: datetime, end: datetime) -> str:
    """Return a warning if a rule's telemetry query mixes the values of several sensors, or if that cannot be checked.

    The text is the end of a sentence whose subject is the rule. It is empty if there is nothing to report.
    """
    from rapid.outside.telemetry.reader import open_telemetry

    if rule.telemetry is None or not settings.telemetry:
        return ""
    try:
        return describe_mixed_sensors(
            open_telemetry(settings.telemetry, read_s=60).list_sensors(rule.telemetry, begin, end)
        )
    except RapidError as error:
        return f"could not be checked for mixed sensors: {error.message}"


@alerts_app.command("check")
def check(rules: RulesFile = None) -> None:
    """Check the alerts file, and list all rules and receivers.

    Example: rapid alerts check --rules alerts.yaml
    """
    from rapid.system.alerts import read_alerts

    settings = make_settings(alerts=rules)
    alerts_file = read_alerts(settings)
    print(f"{'Rule':24} {'Severity':8}  Quantity")
    for rule in alerts_file.alerts:
        missing_settings = [
            name for name in ("telemetry", "kafka") if getattr(rule, name) and not getattr(settings, name)
        ]
        notes = [f"needs RAPID_{name.upper()}" for name in missing_settings]
        notes += [
            f"{name} is not a listed metric: test the rule on a past night with `rapid alerts try`"
            for name in rule.unlisted_names
        ]
        now = datetime.now(UTC)
        notes += filter(None, [one_line(_make_mixed_sensors_warning(rule, settings, now - timedelta(hours=1), now))])
        print(f"{rule.name:24} {rule.severity:8}  {one_line(rule.quantity)}", *(f" ({note})" for note in notes))
    for receiver in alerts_file.receivers:
        delay = f", if not acknowledged within {receiver.escalate_after_s:g} s" if receiver.escalate_after_s else ""
        print(f"to {receiver.name}: {receiver.threshold} and worse{delay}")


@alerts_app.command("try")
def try_on_nights(
    nights: Annotated[list[int], typer.Argument(parser=read_day, metavar="DAY_OBS...", help="Past nights.")],
    rules: RulesFile = None,
    camera: CameraName = None,
    data: DataFolderOption = None,
    as_json: AsJson = False,
) -> None:
    """Show when the rules would have fired on past nights.

    Example: rapid alerts try 20261120 --rules alerts.yaml
    """
    from rapid.alerts.past import try_rules
    from rapid.outside.telemetry.reader import open_telemetry
    from rapid.system.alerts import read_alerts

    with Stores(camera, data=data, alerts=rules) as stores:
        settings, all_rules = stores.settings, read_alerts(stores.settings).alerts
        trials_by_night = {
            str(night): try_rules(
                all_rules,
                stores.results,
                stores.camera,
                night,
                telemetry=lambda series, times: open_telemetry(settings.telemetry, read_s=60).statistics(series, times),
            )
            for night in dict.fromkeys(nights)
        }
    for night, rule in ((night, rule) for night in trials_by_night for rule in all_rules):
        start = start_of_observing_day(stores.camera, int(night))
        if not trials_by_night[night][rule.name].not_tried:
            trials_by_night[night][rule.name].warning = _make_mixed_sensors_warning(
                rule, settings, start, start + timedelta(days=1)
            )
    if as_json:
        print_json(trials_by_night)
        return
    for night, trials in trials_by_night.items():
        for rule in all_rules:
            firings, skip_reason = trials[rule.name].calls, trials[rule.name].not_tried
            if not skip_reason:
                print(f"{rule.name} would have fired {len(firings)} time{'s' * (len(firings) != 1)} on {night}")
            elif rule.system is None:
                print(f"{rule.name} cannot be tried on {night}: {one_line(skip_reason)}")
            if warning := trials[rule.name].warning:
                print(f"    Warning: it {one_line(warning)}")
            for firing in firings[:MAX_FIRINGS_SHOWN]:
                print(f"    {firing.at:%H:%M:%S} UTC  {one_line(firing.text)}")
            for escalation in trials[rule.name].rises[:MAX_FIRINGS_SHOWN]:
                print(
                    f"    {escalation.at:%H:%M:%S} UTC  a firing alert becomes {rule.severity}: {one_line(escalation.text)}"
                )


@alerts_app.command("test")
def send_test(rules: RulesFile = None, camera: CameraName = None, data: DataFolderOption = None) -> None:
    """Send a test alert with a picture to each receiver.

    A failed test stays on the display and in `rapid status` until the next test.

    Example: rapid alerts test --rules alerts.yaml
    """
    from rapid.publish.alerts.trial import try_receiver
    from rapid.system.alerts import display_url, read_alerts

    settings = make_settings(camera=camera, alerts=rules, data=data)
    receivers = read_alerts(settings).receivers
    if not receivers:
        raise ConfigurationError(
            "alerts", "there is no receiver: add `receivers:` to a file, and pass that file with --rules"
        )
    failures = {}
    for number, receiver in enumerate(receivers, 1):
        is_sent, lines = try_receiver(
            receiver, camera=camera_name(settings.camera), display_url=display_url(settings), by=whoami()
        )
        if not is_sent:
            error = one_line("; ".join(lines)).removeprefix("NOT sent: ").rstrip(": ")
            reason = f"the test at {datetime.now(UTC):%H:%M} UTC failed with “{error}”; correct it and test again"
            failures[f"alert receiver {number} ({receiver.kind})"] = reason  # its address may be a secret
        print(*(one_line(f"{receiver.name}: {line}") for line in lines), sep="\n")
    _report_test(settings, failures)
    raise typer.Exit(1 if failures else 0)


def _report_test(settings: RoleSettings, failures: dict[str, str]) -> None:
    """Tell the running system, if there is one, which receivers have failed a test. This replaces the last report."""
    if "redis_url" not in settings.model_fields_set:
        return
    reports = [StageReport(Stage.DELIVERY, MIN_FAILING_S, name, reason) for name, reason in failures.items()]
    try:
        with open_job_queue(settings.camera, settings.redis_url, settings.data) as job_queue:
            job_queue.execute(put_reports, "rapid alerts test", reports, ttl_s=FAILED_TEST_NOTICE_S)
    except RapidError as error:
        print(f"The display does not know the result of this test: {one_line(error.message)}")
        return
    if failures:
        print("The display and `rapid status` show this failure until a test succeeds, for at most 12 hours.")

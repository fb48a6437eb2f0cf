"""`rapid alerts`: show alerts, check rules and try them on past nights, and send a test message."""

from datetime import UTC, datetime
from pathlib import Path
from typing import Annotated

import typer

from rapid.base.text.plain_text import one_line
from rapid.cli.options import AsJson, CameraName, Data, Redis, path, read_day
from rapid.cli.output import print_json
from rapid.cli.stores import Stores, whoami
from rapid.errors import ConfigurationError, RapidError

N_SHOWN = 10
"""Calls of a rule that `try` prints for a night."""

alerts_app = typer.Typer(help="Show alerts, try rules for them, and send a test message.", no_args_is_help=True)

RulesFile = Annotated[
    Path | None, typer.Option("--rules", parser=path, help="File with rules and addresses [RAPID_ALERTS].")
]


@alerts_app.command("list")
def list_alerts(
    day_obs: Annotated[
        int | None, typer.Argument(parser=read_day, metavar="[DAY_OBS]", help="Observing day; the present if left out.")
    ] = None,
    camera: CameraName = None,
    data: Data = None,
    as_json: AsJson = False,
) -> None:
    """List the present alerts, or those of a night. Example: rapid alerts list 20261120"""
    from rapid.stores.alerts.store import AlertStore

    with Stores(camera, data=data) as stores:
        store = AlertStore(stores.results.engine)
        alerts = (
            store.of_night(stores.camera, day_obs)
            if day_obs
            else store.shown(stores.camera.name, now=datetime.now(UTC))
        )
    if as_json:
        print_json(alerts)
        return
    for alert in alerts:
        when = f"{alert.begun_at:%m-%d %H:%M} " + (f"to {alert.over_at:%H:%M}" if alert.over_at else "open    ")
        seen_by = f" (seen by {alert.seen_by})" if alert.seen_by else ""
        print(f"{alert.id:5}  {when}  {alert.trouble.severity:8}  {one_line(alert.trouble.text + seen_by)}")
    if not alerts:
        print("no alerts")


@alerts_app.command("seen")
def seen(
    number: Annotated[int, typer.Argument(min=1, max=2**53, help="Number of the alert.")],
    camera: CameraName = None,
    data: Data = None,
    redis: Redis = None,
) -> None:
    """Say that you have seen an alert. Example: rapid alerts seen 12"""
    from rapid.stores.alerts.store import AlertStore

    with Stores(camera, data=data, redis_url=redis) as stores:
        alert = AlertStore(stores.results.engine).see(stores.camera.name, number, by=whoami(), now=datetime.now(UTC))
        stores.notify("log_changed", **alert.to_event("seen"))
    print(f"alert {alert.id}: seen by {one_line(alert.seen_by)}")


@alerts_app.command("check")
def check(rules: RulesFile = None) -> None:
    """Check the file, and list all rules and addresses. Example: rapid alerts check --rules alerts.yaml"""
    from rapid.system.alerts import read_alerts
    from rapid.system.settings import make_settings

    settings = make_settings(alerts=rules)
    file = read_alerts(settings)
    for rule in file.alerts:
        unset = [name for name in ("telemetry", "kafka") if getattr(rule, name) and not getattr(settings, name)]
        notes = [f"needs RAPID_{name.upper()}" for name in unset]
        notes += [f"{name} is not a listed metric: try the rule on a night" for name in rule.unlisted_names]
        print(f"{rule.name:24} {rule.alert:8}  {one_line(rule.quantity)}", *(f" ({note})" for note in notes))
    for receiver in file.tell:
        print(f"to {receiver.name}: {receiver.least} and worse")


@alerts_app.command("try")
def try_on_nights(
    nights: Annotated[list[int], typer.Argument(parser=read_day, metavar="DAY_OBS...", help="Past nights.")],
    rules: RulesFile = None,
    camera: CameraName = None,
    data: Data = None,
    as_json: AsJson = False,
) -> None:
    """Show when the rules would have called on past nights. Example: rapid alerts try 20261120 --rules alerts.yaml"""
    from rapid.outside.telemetry.influx import open_telemetry
    from rapid.stores.alerts.past import try_rules
    from rapid.system.alerts import read_alerts
    from rapid.system.settings import make_settings

    settings = make_settings(camera=camera, alerts=rules)
    all_rules = read_alerts(settings).alerts
    with Stores(camera, data=data) as stores:
        by_night = {
            str(night): try_rules(
                all_rules,
                stores.results,
                stores.camera,
                night,
                telemetry=lambda series, moments: open_telemetry(settings.telemetry, read_s=60).statistics(
                    series, moments
                ),
            )
            for night in dict.fromkeys(nights)
        }
    if as_json:
        print_json(
            {
                night: {name: trial.model_dump(mode="json") for name, trial in trials.items()}
                for night, trials in by_night.items()
            }
        )
        return
    for night, trials in by_night.items():
        for rule in all_rules:
            calls, not_tried = trials[rule.name].calls, trials[rule.name].not_tried
            if not not_tried:
                print(f"{rule.name} would have called {len(calls)} time{'s' * (len(calls) != 1)} on {night}")
            elif rule.system is None:
                print(f"{rule.name} cannot be tried on {night}: {one_line(not_tried)}")
            for call in calls[:N_SHOWN]:
                print(f"    {call.at:%H:%M:%S} UTC  {one_line(call.text)}")
            for rise in trials[rule.name].rises[:N_SHOWN]:
                print(f"    {rise.at:%H:%M:%S} UTC  a firing alert becomes {rule.alert}: {one_line(rise.text)}")


@alerts_app.command("test")
def send_test(rules: RulesFile = None, camera: CameraName = None) -> None:
    """Send a test alert to each address. Example: rapid alerts test --rules alerts.yaml"""
    from rapid.definitions.camera.store import camera_name
    from rapid.publish.alerts.channels import OVER, Channel
    from rapid.stores.alerts.models import Alert, Severity, Trouble
    from rapid.system.alerts import display_url, read_alerts
    from rapid.system.settings import make_settings

    settings = make_settings(camera=camera, alerts=rules)
    receivers = read_alerts(settings).tell
    if not receivers:
        raise ConfigurationError("alerts", "there is no address: write `tell:` into a file, and name it with --rules")
    trouble = Trouble(
        key="test", rule="test", severity=Severity.WARNING, text=f"This is a test by {whoami()}. Nothing is wrong."
    )
    alert = Alert(id=0, camera=camera_name(settings.camera), trouble=trouble, begun_at=datetime.now(UTC))
    n_failed = 0
    for receiver in receivers:
        try:
            # A pager would keep the alert open without its end; people need only one message.
            for state in (trouble.severity, OVER) if receiver.webhook or receiver.watcher else (trouble.severity,):
                Channel(receiver, display_url(settings)).send(alert, state)
            print(f"{receiver.name}: sent")
        except RapidError as error:
            n_failed += 1
            print(one_line(f"{receiver.name}: NOT sent: {error.message}"))
    raise typer.Exit(1 if n_failed else 0)

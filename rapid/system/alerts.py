"""Assemble the components that raise alerts in the head and send them in the publish role."""

import os
import socket
from collections.abc import Callable, Sequence
from datetime import datetime
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Any

from rapid.alerts.receivers import Receiver
from rapid.alerts.rules import tolerance_rules
from rapid.alerts.site_file import AlertFile, add_notified, load_alerts
from rapid.config import read_table
from rapid.definitions.camera.models import Camera
from rapid.definitions.camera.store import load_camera
from rapid.definitions.duties import Duty
from rapid.outside.kafka.models import parse_kafka
from rapid.outside.telemetry.models import TelemetryConfig
from rapid.stores.alerts.store import AlertStore
from rapid.stores.retention.space import DiskForecast
from rapid.system import supervisor_pipe
from rapid.system.settings import RoleSettings

if TYPE_CHECKING:
    from rapid.head.alerts.settings import AlertSettings
    from rapid.publish.alerts.compose import AlertMessageComposer
    from rapid.publish.alerts.outage import OutageAlerts
    from rapid.publish.alerts.sender import AlertSender
    from rapid.publish.destinations import RowSink
    from rapid.stores.results.store import ResultsStore

COMPILE_TIMEOUT_S = 600.0
"""Time that the first workers under `rapid up` may need to compile their Numba kernels before they register [s]."""


def read_alerts(settings: RoleSettings) -> AlertFile:
    """Return all rules and receivers. Raise `ConfigurationError` if they or their data sources are invalid."""
    if settings.telemetry:
        read_table(TelemetryConfig, settings.telemetry, field="telemetry")
    # A tolerance is the allowed range of a metric that the display shows in a tile.
    tolerance_ranges = settings.tolerances.items()
    tolerances = [
        rule
        for tile, tolerance in tolerance_ranges
        for rule in tolerance_rules(tile, low=tolerance.low, high=tolerance.high, explanation=tolerance.reason)
    ]
    alert_file = load_alerts(settings.alerts, tolerances=tolerances)
    return add_notified(alert_file, settings.notify.get_secret_value().split()) if settings.notify else alert_file


def make_alert_settings(settings: RoleSettings, camera: Camera, results: "ResultsStore") -> "AlertSettings":
    """Return the settings with which a head evaluates alert rules."""
    from rapid.head.alerts.settings import AlertSettings

    def forecast_space(now: datetime) -> list[DiskForecast]:
        from rapid.system.retention import make_forecast  # imported late, so that a head starts faster

        return make_forecast(settings, camera, results, now)

    locations = (str(settings.data), settings.products, settings.results, *settings.raw_locations)
    paths = (location.removeprefix("file://").removeprefix("sqlite:///") for location in locations if location)
    alert_config = read_alerts(settings)
    return AlertSettings(
        rules=alert_config.alerts,
        max_exposure_age_s=alert_config.max_exposure_age_s,
        folders=[Path(path) for path in paths if "://" not in path],
        forecast_space=forecast_space,
        telemetry=settings.telemetry,
        kafka=parse_kafka(settings.kafka),
        worker_start_timeout_s=COMPILE_TIMEOUT_S if supervisor_pipe.PIPE_VARIABLE in os.environ else 0.0,
    )


def display_url(settings: RoleSettings) -> str:
    """Return the display's URL for links in notifications. By default it is that of a display on this machine."""
    if settings.publish_display_url or not settings.port:
        return settings.publish_display_url
    host = socket.gethostname() if settings.host in {"0.0.0.0", "::"} else settings.host
    return f"http://[{host}]:{settings.port}" if ":" in host else f"http://{host}:{settings.port}"


def make_alert_senders(
    settings: RoleSettings, results: "ResultsStore", *, camera: str, may_send: Callable[[], bool]
) -> "list[RowSink]":
    """Return a sender of alerts for each receiver, and a sender of night reports for those that want them."""
    from rapid.base.runtime.served_metrics import get_served_metrics
    from rapid.publish.alerts.compose import AlertMessageComposer
    from rapid.publish.alerts.reports import EndedNights, ReportSender
    from rapid.publish.metrics import PublishMetrics
    from rapid.stores.alerts.sent_reports import SentReportStore
    from rapid.stores.products.store import open_products

    store, receivers = AlertStore(results.engine), read_alerts(settings).receivers
    composer = AlertMessageComposer(display_url(settings), results, partial(open_products, settings.products))
    options: dict[str, Any] = {"camera": camera, "may_send": may_send, "metrics": get_served_metrics(PublishMetrics)}
    senders: list[RowSink] = list(_make_senders(settings, receivers, store, composer, **options))
    for number, receiver in enumerate(receivers, 1):
        if receiver.report:
            products, url = partial(open_products, settings.products), display_url(settings)
            nights = EndedNights(
                load_camera(camera), results, products, requirements=settings.requirements, display_url=url
            )
            name = f"reports_{number}_{receiver.kind}"
            senders.append(
                ReportSender(
                    name,
                    receiver,
                    SentReportStore(results.engine),
                    nights,
                    may_send=may_send,
                    metrics=options["metrics"],
                )
            )
    return senders


def make_outage_alerts(settings: RoleSettings, camera: str, *, is_on_duty: Callable[[], bool]) -> "OutageAlerts":
    """Return what notifies the receivers while no alert can be stored."""
    from rapid.coordination.health.reader import HealthReader
    from rapid.publish.alerts.compose import AlertMessageComposer
    from rapid.publish.alerts.outage import OutageAlerts

    alert_file, composer = read_alerts(settings), AlertMessageComposer(display_url(settings), links_alerts=False)

    def make_senders(store: AlertStore) -> "list[AlertSender]":
        if not settings.has_duty(Duty.ALERTS):
            return []
        return _make_senders(settings, alert_file.receivers, store, composer, camera=camera, may_send=lambda: True)

    reader = HealthReader(settings.redis_url, camera)
    return OutageAlerts(camera, alert_file.alerts, reader, make_senders, is_on_duty=is_on_duty)


def _make_senders(
    settings: RoleSettings,
    receivers: Sequence[Receiver],
    store: AlertStore,
    composer: "AlertMessageComposer",
    **options: Any,
) -> "list[AlertSender]":
    from rapid.publish.alerts.sender import AlertSender
    from rapid.publish.alerts.series import SeriesSender, SeriesWebhook

    senders = [
        AlertSender(
            f"alerts_{number}_{receiver.kind}",
            receiver,
            store,
            composer,
            title=f"alert receiver {number} ({receiver.kind})",
            **options,
        )
        for number, receiver in enumerate(receivers, 1)
        if receiver.report != "only"
    ]
    if settings.publish_webhook:
        webhook = SeriesWebhook.model_construct(webhook=settings.publish_webhook, read_summary=composer.read_summary)
        senders.append(SeriesSender("webhook", webhook, store, composer, title="alert receiver (webhook)", **options))
    return senders

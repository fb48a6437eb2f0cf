"""Assemble and run the publish role, and publish past nights."""

import asyncio
from collections.abc import Collection, Iterator, Mapping, Sequence
from contextlib import suppress
from functools import partial
from typing import Any

from rapid.base.runtime.tasks import background_tasks
from rapid.definitions.duties import Duty
from rapid.errors import ConfigurationError
from rapid.job_queue.leadership import Leadership
from rapid.publish.delivery import ResultsDestination
from rapid.publish.destinations import RowSink, SendQueue
from rapid.publish.metrics import PublishMetrics
from rapid.publish.plugin_destination import PluginDestination
from rapid.publish.report import PublishReport
from rapid.publish.role import LEASE_S
from rapid.stores.alerts.silences import SilenceStore
from rapid.stores.results.store import ResultsStore, open_results
from rapid.system.adapters import Adapter, NightSender, PublishContext
from rapid.system.adapters.guarded_mirror import GuardedMirror
from rapid.system.adapters.running import collect, make_tasks
from rapid.system.adapters.selection import has_destinations, keep_working, list_plugin_destinations, make_adapters
from rapid.system.camera import load_and_register_camera
from rapid.system.publish_parts import REAL_PARTS, PublishParts
from rapid.system.settings import RoleSettings
from rapid.system.starting import StartingRole, open_results_with_retries, open_role, open_with_retries, stop_on_signals
from rapid.system.store_probes import make_results_probe


def _make_destinations(
    settings: RoleSettings, on_duty: Mapping[str, Adapter], context: PublishContext, parts: PublishParts
) -> Iterator[ResultsDestination]:
    """Yield the destinations of the adapters, and those that are registered by themselves."""
    for name, adapter in on_duty.items():
        for destination in collect(name, partial(adapter.make_destinations, context)):
            title = getattr(destination, "name", name)
            yield PluginDestination(title, destination) if adapter.is_guarded else destination
    for name in list_plugin_destinations(settings):
        with suppress(ConfigurationError):  # It is among the findings, and the other destinations go on.
            yield parts.make_plugin(name)


def _make_max_age_options(settings: RoleSettings) -> dict[str, Any]:
    """Return the maximum age of undelivered results, if the user has set one. By default they wait indefinitely."""
    max_age_s = settings.publish_max_age_s
    return {} if max_age_s == RoleSettings.model_fields["publish_max_age_s"].default else {"max_age_s": max_age_s}


async def run_publish(
    settings: RoleSettings, stop: asyncio.Event | None = None, *, parts: PublishParts = REAL_PARTS
) -> None:
    """Run the publish role."""
    from rapid.system.alerts import make_outage_alerts

    stop = stop or stop_on_signals()
    if not (has_destinations(settings) or settings.shadow):  # in shadow mode, the role waits for its duties
        raise ConfigurationError(
            "publish", "there is no destination: set one, or give one of the options in `rapid publish --help`"
        )
    async with open_role(settings, stop, "publish") as role:
        leadership = Leadership(role.job_queue, settings.process_name("publish"), role="publish", ttl_s=LEASE_S)
        outage_alerts = make_outage_alerts(settings, role.job_queue.instrument, is_on_duty=leadership.may_be_leader)
        async with background_tasks(outage_alerts.run()):
            with await open_results_with_retries(settings, stop) as results:
                outage_alerts.silence_store = SilenceStore(results.engine)
                await _run_publisher(settings, stop, role, results, leadership, parts)


async def _run_publisher(
    settings: RoleSettings,
    stop: asyncio.Event,
    role: StartingRole,
    results: ResultsStore,
    leadership: Leadership,
    parts: PublishParts,
) -> None:
    from rapid.base.runtime.served_metrics import get_served_metrics
    from rapid.system.alerts import make_alert_senders
    from rapid.system.mount_motion import make_mount_motion

    camera, job_queue = load_and_register_camera(settings.camera), role.job_queue
    report = PublishReport(get_served_metrics(PublishMetrics))
    await open_with_retries(job_queue.wait_until_usable, stop)
    context = PublishContext(camera, results, job_queue, leadership.is_held, report)
    adapters = keep_working(parts.make_adapters(settings))
    on_duty = {name: adapter for name, adapter in adapters.items() if adapter.is_on_duty}

    deliver = partial(
        parts.make_delivery,
        results=results,
        camera=camera.name,
        n_nights=settings.publish_nights,
        metrics=report.metrics,
        may_send=leadership.is_held,
    )
    destinations = _make_destinations(settings, on_duty, context, parts)
    deliveries = [
        *(deliver(destination, **_make_max_age_options(settings)) for destination in destinations),
        *map(deliver, make_mount_motion(settings, job_queue, results, camera=camera.name)),
    ]
    for delivery in deliveries:
        delivery.on_row = report.record_row

    sinks: list[RowSink] = []
    for name, adapter in on_duty.items():
        mirrors = collect(name, partial(adapter.make_mirrors, context))
        sinks += [GuardedMirror(name, mirror) for mirror in mirrors] if adapter.is_guarded else mirrors
    sinks += deliveries
    alert_senders = make_alert_senders(settings, results, camera=camera.name, may_send=leadership.is_held)
    sinks += alert_senders if settings.has_duty(Duty.ALERTS) else []

    publisher = parts.make_publisher(
        settings.process_name("publish"),
        job_queue,
        camera=camera.name,
        sinks=sinks,
        report=report,
        drain_s=settings.publish_drain_s,
        lead=leadership,
    )
    async with background_tasks(*make_tasks(adapters, lambda adapter: adapter.run_in_publisher(context))):
        role.attach(publisher.ready, probes=[make_results_probe(results)])
        await publisher.run(stop)


async def publish_nights(
    settings: RoleSettings, days: list[int], *, timeout_s: float, given: Collection[str] = ()
) -> dict[str, object]:
    """Publish past nights, and return. This needs no Redis.

    Parameters
    ----------
    given
        The names of the settings that the command's options have set.

    Raises
    ------
    ConfigurationError
        Raised if there is no destination.
    """
    adapters = _select_night_adapters(settings, given)
    camera = load_and_register_camera(settings.camera)
    results = await asyncio.to_thread(open_results, settings.results)
    try:
        senders = [sender for adapter in adapters for sender in adapter.make_night_senders(camera, results)]
        n_exposures = await _send_nights(senders, days, timeout_s)
        return {"nights": n_exposures, **_summarise_queues([sender.queue for sender in senders])}
    finally:
        results.close()


def _select_night_adapters(settings: RoleSettings, given: Collection[str]) -> list[Adapter]:
    concerned = [one for one in make_adapters(settings).values() if one.is_configured and one.resends_nights(given)]
    if not concerned:
        raise ConfigurationError("--night", "no destination for past nights is set; see `rapid publish --help`")
    on_duty = [adapter for adapter in concerned if adapter.is_on_duty]
    for adapter in concerned:
        if adapter not in on_duty and (not on_duty or not adapter.resends_nights(())):
            advice = f"; add `{adapter.duty}` to RAPID_DUTIES" if adapter.duty else ""
            raise ConfigurationError("shadow", f"nothing is published in shadow mode{advice}")
    return on_duty


async def _send_nights(senders: Sequence[NightSender], days: Sequence[int], timeout_s: float) -> dict[str, int]:
    """Send the nights one after the other, and return the number of exposures in each."""
    stop = asyncio.Event()
    tasks = [asyncio.create_task(sender.queue.run(stop)) for sender in senders]
    n_exposures = {}
    try:
        for day_obs in days:
            for offer in filter(None, (sender.offer for sender in senders)):
                n_exposures[str(day_obs)] = len(await offer(day_obs))
            await asyncio.gather(*(sender.queue.drain(timeout_s) for sender in senders if sender.offer))
        await asyncio.gather(*(sender.queue.drain(timeout_s) for sender in senders if not sender.offer))
    finally:
        stop.set()
        await asyncio.gather(*tasks)
    return n_exposures


def _summarise_queues(queues: Sequence[SendQueue]) -> dict[str, object]:
    """Return the total numbers of sent, waiting and failed (``n_dead``) messages, and the errors."""
    statuses = [queue.status for queue in queues]
    return {
        "is_complete": not any(status.n_waiting or status.n_dead for status in statuses),
        "error": next((status.error for status in statuses if status.error), None),
        "n_waiting": sum(status.n_waiting for status in statuses),
        "n_sent": sum(status.n_sent for status in statuses),
        "n_dead": sum(status.n_dead for status in statuses),
        "dead": [message.model_dump(mode="json") for status in statuses for message in status.dead],
    }

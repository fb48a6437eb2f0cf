"""Assemble the Kafka consumers that run alongside a role. The Kafka library is imported only if it is needed."""

import asyncio
from collections.abc import Awaitable, Callable, Sequence
from functools import partial
from typing import TYPE_CHECKING, Protocol

from rapid.definitions.camera.models import Camera
from rapid.outside.kafka.models import parse_kafka
from rapid.outside.kafka.subscription import Subscription, confluent_kafka
from rapid.system.settings import RoleSettings

if TYPE_CHECKING:
    from rapid.coordination.next_visit.announcements import VisitAnnouncements
    from rapid.outside.arrival.bucket import BucketSource
    from rapid.outside.arrival.source import MergedSource
    from rapid.outside.kafka.relay import RecordRelay


def make_raws_relay(
    settings: RoleSettings, camera: Camera, source: "BucketSource | MergedSource"
) -> "RecordRelay | None":
    """Return the relay that passes bucket notifications to a head; None if no such topic is configured."""
    config = parse_kafka(settings.kafka)
    if config is None or not config.notifications:
        return None
    from rapid.outside.kafka.raws import announce_raws
    from rapid.outside.kafka.relay import RecordRelay

    confluent_kafka()  # raises `ConfigurationError` if the library is not installed
    # Each head has a group of its own, because any of them may be the leader. Its listing finds the earlier raws.
    group = f"{config.group}.{camera.name}.raws.{settings.process_name('head')}"
    return RecordRelay(
        lambda: Subscription(config, config.notifications, group=group, starts_at_end=True),
        partial(announce_raws, source),
        role="head_raws",
    )


def make_visit_relay(settings: RoleSettings, announcements: "VisitAnnouncements") -> "RecordRelay | None":
    """Return the relay that passes announcements of upcoming visits to the head; None if no such topic is configured."""
    config = parse_kafka(settings.kafka)
    if config is None or not (config.visits or config.canceled):
        return None
    from rapid.coordination.next_visit.topics import VisitTopics
    from rapid.outside.kafka.relay import RecordRelay

    confluent_kafka()  # raises `ConfigurationError` if the library is not installed
    group = f"{config.group}.{announcements.camera}.visits"
    # A new consumer group reads all stored records, because an announced visit may still come. Past visits are skipped.
    return RecordRelay(
        lambda: Subscription(config, (*config.visits, *config.canceled), group=group),
        VisitTopics(announcements, config).take,
        role="head",
    )


class MessageConsumer(Protocol):
    """A consumer of messages that runs until it is stopped."""

    async def run(self, stop: asyncio.Event) -> None:
        """Read until ``stop`` is set."""
        ...


async def run_with_readers(
    readers: Sequence[MessageConsumer], run: Callable[[], Awaitable[None]], stop: asyncio.Event
) -> None:
    """Run a role together with its message readers. An error in any of them stops all.

    Parameters
    ----------
    run
        The role's main function, which returns when ``stop`` is set.
    """
    tasks = [asyncio.create_task(reader.run(stop)) for reader in readers]
    for task in tasks:
        task.add_done_callback(lambda _: stop.set())  # a reader ends early only with an error
    try:
        await run()
    finally:
        stop.set()
        await asyncio.gather(*tasks, return_exceptions=True)
    for task in tasks:
        task.result()

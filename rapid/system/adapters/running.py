"""Call the methods of adapters within a role, so that one adapter's fault neither ends the role nor stops the others."""

import asyncio
from collections.abc import Awaitable, Callable, Coroutine, Iterable, Mapping
from functools import partial
from typing import Any, TypeVar

import structlog

from rapid.base.runtime.outage import Outage
from rapid.base.runtime.plugins import ADAPTERS, report_unusable
from rapid.errors import ConfigurationError
from rapid.system.adapters.adapter import Adapter

log = structlog.get_logger()

T = TypeVar("T")

RESTART_DELAY_S = 60.0
"""Time after which work that has failed for another reason than an outage begins again."""


def collect(name: str, make: Callable[[], Iterable[T]]) -> list[T]:
    """Return what a method of an adapter makes; nothing if it fails. Only a `ConfigurationError` is passed on."""
    try:
        return list(make())
    except ConfigurationError:
        raise
    except Exception as error:
        log.exception("an adapter cannot be used", adapter=name)
        report_unusable(ADAPTERS, name, f"{type(error).__name__}: {error}")
        return []


def make_tasks(
    adapters: Mapping[str, Adapter], work: Callable[[Adapter], Awaitable[None]]
) -> list[Coroutine[Any, Any, None]]:
    """Return a coroutine for each adapter, which repeats its work after an error."""
    return [repeat_until_done(name, partial(work, adapter)) for name, adapter in adapters.items()]


async def repeat_until_done(name: str, work: Callable[[], Awaitable[None]]) -> None:
    """Do some work of an adapter, and begin again after each error."""
    outage = Outage(f"the adapter {name} cannot reach a server")
    while True:
        try:
            async with outage:
                return await work()
        except Exception as error:
            log.exception("an adapter has failed", adapter=name)
            report_unusable(ADAPTERS, name, f"{type(error).__name__}: {error}")
            await asyncio.sleep(RESTART_DELAY_S)

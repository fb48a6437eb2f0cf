"""Send the alert that the head cannot store: Redis or the results store fails, or there is no head.

It takes the same way as all others, but through an alert store in this process's memory.
"""

import asyncio
import contextlib
from collections.abc import Callable, Sequence

import structlog

from rapid.alerts.decide import RuleEngine
from rapid.alerts.rules import AlertRule, SystemValue
from rapid.base.runtime.clock import utc_now
from rapid.base.runtime.tasks import background_tasks
from rapid.base.runtime.threads import in_thread
from rapid.coordination.health.reader import HealthReader
from rapid.coordination.health.system_values import measure_findings
from rapid.errors import StoreError
from rapid.publish.alerts.sender import AlertSender
from rapid.stores.alerts.models import Silence
from rapid.stores.alerts.silences import SilenceStore
from rapid.stores.alerts.store import AlertStore, open_alerts_in_memory

log = structlog.get_logger()

CHECK_INTERVAL_S = 5.0
SILENCE_INTERVAL_S = 30.0


class OutageAlerts:
    """Evaluates the rules on `SystemValue.N_SYSTEM_FAULTS`, and sends their alerts.

    Parameters
    ----------
    make_senders
        Returns the senders of all receivers for an alert store.
    is_on_duty
        Returns whether this process is the publisher that sends, as far as it can know.

    Attributes
    ----------
    silence_store
        The observers' silences, once the results store is open. The last ones that could be read apply.
    """

    def __init__(
        self,
        camera: str,
        rules: Sequence[AlertRule],
        reader: HealthReader,
        make_senders: Callable[[AlertStore], Sequence[AlertSender]],
        *,
        is_on_duty: Callable[[], bool],
    ) -> None:
        self.silence_store: SilenceStore | None = None
        self._camera, self._reader, self._is_on_duty = camera, reader, is_on_duty
        self._engine = RuleEngine([rule for rule in rules if rule.system is SystemValue.N_SYSTEM_FAULTS])
        self._store = open_alerts_in_memory(first_id=int(utc_now().timestamp()))  # No stored alert has such an id.
        self._senders = make_senders(self._store)
        self._silences: list[Silence] = []

    async def run(self) -> None:
        """Watch until cancelled."""
        never = asyncio.Event()
        sending = [task for sender in self._senders for task in (sender.run(never), sender.catch_up())]
        try:
            async with background_tasks(*sending, self._follow_silences()):
                while True:
                    await self._evaluate()
                    await asyncio.sleep(CHECK_INTERVAL_S)
        finally:
            await self._reader.close()

    async def _evaluate(self) -> None:
        health, now = await self._reader.read(), utc_now()
        for name, readings in measure_findings(health, now).items():
            self._engine.set_system_value(name, readings)

        conditions = self._engine.decide(now)
        firing = await in_thread(lambda: self._store.list_firing(self._camera, now=now))
        if not firing:  # An alert that has begun here also ends here.
            conditions = [
                condition
                for condition in conditions
                if self._is_on_duty() and not any(silence.covers(condition, now) for silence in self._silences)
            ]
        for changed in await in_thread(lambda: self._store.reconcile(self._camera, conditions, now=now)):
            log.warning("alert", **changed.to_event(changed.status))
            for sender in self._senders:
                sender.search_now()

    async def _follow_silences(self) -> None:
        while True:
            if (store := self.silence_store) is not None:
                with contextlib.suppress(StoreError):
                    self._silences = await in_thread(store.list_since, self._camera, utc_now())
            await asyncio.sleep(SILENCE_INTERVAL_S if store else 1.0)

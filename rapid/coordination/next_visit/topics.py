"""Read announcements of upcoming visits from the observatory's Kafka topics."""

import asyncio
from typing import Any

from pydantic import BaseModel, ValidationError

from rapid.base.runtime.clock import utc_now
from rapid.base.text.validation_errors import format_first_error
from rapid.coordination.next_visit.announcements import VisitAnnouncements
from rapid.coordination.next_visit.models import NextVisit, NextVisitCanceled, extract_messages, is_for_camera
from rapid.errors import PayloadError
from rapid.outside.kafka.models import KafkaConfig, KafkaMessage, RecordOutcome
from rapid.outside.kafka.values import ValueDecoder


class VisitTopics:
    """Records announcements and cancellations; skips those of other instruments."""

    def __init__(self, announcements: VisitAnnouncements, config: KafkaConfig) -> None:
        self._announcements = announcements
        self._cancellation_topics = frozenset(config.canceled)
        self._decoder = ValueDecoder(config.schemas)

    async def take(self, record: KafkaMessage) -> RecordOutcome:
        """Decode a record and store it in Redis.

        Raises
        ------
        PayloadError
            Raised if it is not an announcement; the message names the wrong field.
        StoreError
            Raised if Redis or the schema registry is unavailable.
        """
        messages = extract_messages(await asyncio.to_thread(self._decoder.decode, record.value or b""))
        outcome = RecordOutcome.IGNORED
        if record.topic in self._cancellation_topics:
            for canceled in _validate_all(messages, NextVisitCanceled):
                if await self._announcements.cancel(canceled, by=record.topic):
                    outcome = RecordOutcome.TAKEN
            return outcome
        now_s = utc_now().timestamp()
        for visit in _validate_all(
            [message for message in messages if is_for_camera(self._announcements.camera, message)], NextVisit
        ):
            # Skip old records from before this process started, whose exposures have arrived or never will.
            if not visit.is_over(now_s=now_s):
                await self._announcements.announce(visit, by=record.topic)
                outcome = RecordOutcome.TAKEN
        return outcome


def _validate_all(messages: list[Any], model: type[BaseModel]) -> list[Any]:
    try:
        return [model.model_validate(message) for message in messages]
    except ValidationError as error:
        raise PayloadError(format_first_error(error)) from None

"""Pass the bucket notifications of a topic to a head's source of raws."""

import asyncio

from rapid.base.text.plurals import pluralize
from rapid.errors import PayloadError
from rapid.outside.arrival.bucket import BucketSource
from rapid.outside.arrival.source import MergedSource
from rapid.outside.kafka.models import KafkaMessage, RecordOutcome


async def announce_raws(source: BucketSource | MergedSource, record: KafkaMessage) -> RecordOutcome:
    """Tell a source of the new objects in a record. Raise `PayloadError` if it is not a notification."""
    receipt = await asyncio.to_thread(source.notify, record.value or b"")
    if receipt.n_bad:
        raise PayloadError(f"{pluralize(receipt.n_bad, 'bad record')}; {receipt.n_taken} taken")
    return RecordOutcome.TAKEN if receipt.n_taken else RecordOutcome.IGNORED

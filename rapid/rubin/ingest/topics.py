"""Read bucket notifications from Kafka topics, as the S3 servers Ceph and MinIO send them."""

from rapid.base.text.plurals import pluralize
from rapid.errors import PayloadError
from rapid.outside.kafka.models import KafkaMessage, RecordOutcome
from rapid.outside.kafka.values import parse_json_value
from rapid.rubin.ingest.http import NotificationEndpoint


class NotificationTopics:
    """Passes the bucket notifications in Kafka records to the same endpoint that handles those sent by HTTP."""

    def __init__(self, endpoint: NotificationEndpoint) -> None:
        self._endpoint = endpoint

    async def take(self, record: KafkaMessage) -> RecordOutcome:
        """Accept a record. Once this returns, its files are on our list in Redis, or in a bucket that we list anyway.

        Raises
        ------
        PayloadError
            Raised if it is not a notification.
        StoreError
            Raised if Redis does not respond.
        """
        value = record.value or b""
        parse_json_value(value)
        receipt = await self._endpoint.accept(value)
        if receipt.n_bad or receipt.n_refused:
            reason = f"{pluralize(receipt.n_bad, 'bad record')}, {receipt.n_refused} without the shared secret"
            raise PayloadError(f"{reason}; {receipt.n_taken} taken")
        return RecordOutcome.TAKEN if receipt.n_taken else RecordOutcome.IGNORED

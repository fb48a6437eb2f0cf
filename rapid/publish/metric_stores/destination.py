"""Send the metrics of results to a sink: InfluxDB, Sasquatch, or a plugin."""

from collections import Counter
from dataclasses import dataclass, field

from pydantic import TypeAdapter

from rapid.base.runtime.lru_cache import LruCache
from rapid.base.text.plurals import pluralize
from rapid.errors import RefusedError, StoreError
from rapid.publish.delivery import ResultsDestination
from rapid.publish.messages import DeferredError, OutboxMessage, checksum
from rapid.publish.metric_stores.documents import make_documents
from rapid.publish.metric_stores.models import MetricDocument, Sink, WithdrawingSink
from rapid.stores.results.models import DetectorResult, ExposureSummary

MAX_DOCUMENTS_PER_REQUEST = 500
"""Maximum number of documents (sets of metrics) per request. An LSSTCam exposure has 3400, with its amplifiers."""

MAX_PARTIAL_DELIVERIES = 1000
"""Maximum number of partly accepted messages that are remembered. Others are sent again in full, which is idempotent."""

DOCUMENTS_ADAPTER = TypeAdapter(list[MetricDocument])


@dataclass
class _PartialDelivery:
    """The progress of a message whose documents the sink has accepted only in part."""

    checksum: str
    pending: list[int]
    """Indices of the documents that the sink does not have yet."""

    refused: Counter[str] = field(default_factory=Counter)


class MetricDestination(ResultsDestination):
    """Adapts a metrics sink to the interface of a destination."""

    def __init__(self, sink: Sink) -> None:
        self.name = sink.name
        self._sink = sink
        self._partial_deliveries: LruCache[str, _PartialDelivery] = LruCache(MAX_PARTIAL_DELIVERIES)

    @property
    def notes(self) -> list[str]:
        """Messages about the sink that the status shows."""
        return list(getattr(self._sink, "notes", []))

    def payload(self, summary: ExposureSummary, results: list[DetectorResult]) -> bytes:
        """Return the documents of an exposure, its detectors and amps."""
        return DOCUMENTS_ADAPTER.dump_json(make_documents(summary, results))

    def send(self, parcel: OutboxMessage, data: bytes) -> None:
        """Send the documents of a message, except those that an earlier attempt has delivered.

        Raises
        ------
        StoreError
            Raised if the sink is unavailable or busy.
        DeferredError
            Raised if the sink cannot accept some documents yet.
        RefusedError
            Raised if the sink refuses some documents. The others were delivered.
        """
        documents = DOCUMENTS_ADAPTER.validate_json(data)
        progress = self._partial_deliveries.pop(parcel.key, None)
        if progress is None or progress.checksum != checksum(data):
            progress = _PartialDelivery(checksum(data), list(range(len(documents))))
            if isinstance(self._sink, WithdrawingSink) and documents and documents[0].version > 1:
                self._sink.withdraw(documents[0])
        deferred_indices: list[int] = []
        error = ""
        for start in range(0, len(progress.pending), MAX_DOCUMENTS_PER_REQUEST):
            indices = progress.pending[start : start + MAX_DOCUMENTS_PER_REQUEST]
            send_result = self._sink.send([documents[index] for index in indices])
            progress.refused.update(send_result.rejected.values())
            deferred_indices += [indices[n] for n in send_result.deferred]
            error = send_result.error_message or error
            if send_result.retry:
                progress.pending = (
                    deferred_indices
                    + [indices[n] for n in send_result.retry]
                    + progress.pending[start + len(indices) :]
                )
                self._partial_deliveries[parcel.key] = progress
                raise StoreError(send_result.error_message, wait_s=send_result.wait_s)
        if deferred_indices:
            progress.pending = deferred_indices
            self._partial_deliveries[parcel.key] = progress
            raise DeferredError(error)
        if progress.refused:
            reason, _ = progress.refused.most_common(1)[0]
            raise RefusedError(f"{pluralize(progress.refused.total(), 'document')} refused: {reason}")

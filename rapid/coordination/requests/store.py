"""The Redis clients for processing requests: `RequestQueue` is blocking, and `AsyncRequestQueue` is for asyncio."""

from typing import Any

from rapid.coordination.requests.commands import MAX_REFUSED_BYTES, RequestCommands
from rapid.coordination.requests.models import RequestRecord
from rapid.job_queue.connection import AsyncConnection, BlockingConnection
from rapid.job_queue.operation import AsyncClient, BlockingClient

__all__ = ["MAX_REFUSED_BYTES", "AsyncRequestQueue", "RequestQueue", "record_to_json"]


class RequestQueue(RequestCommands, BlockingClient):
    """The requests of one camera over a blocking connection, for scripts.

    Parameters
    ----------
    connection
        A connection to Redis, which may be shared with a job queue client (`JobQueue`).
    """

    def __init__(self, connection: BlockingConnection, camera: str) -> None:
        RequestCommands.__init__(self, camera)
        BlockingClient.__init__(self, connection)


class AsyncRequestQueue(RequestCommands, AsyncClient):
    """The requests of one camera over an asyncio connection: the same methods as `RequestQueue`, awaited."""

    def __init__(self, connection: AsyncConnection, camera: str) -> None:
        RequestCommands.__init__(self, camera)
        AsyncClient.__init__(self, connection)


def record_to_json(record: RequestRecord) -> dict[str, Any]:
    """Return a record as a JSON document, without empty fields."""
    return record.model_dump(mode="json", exclude_none=True)

"""A folder that answers the requests for S3 objects after a delay, and the notification that announces an object.

It takes far less CPU time than moto, which would compete with the roles. Its listings are empty, so that objects are found
only by notifications. The formats are those of Amazon's documentation of GetObject, ListObjectsV2 and event messages.
"""

import contextlib
import threading
from collections.abc import Iterator
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

BUCKET = "raws"
"""Name of the bucket, and of its folder."""
EMPTY_LISTING = b"<ListBucketResult><IsTruncated>false</IsTruncated><KeyCount>0</KeyCount></ListBucketResult>"


@contextlib.contextmanager
def serve_bucket(parent: Path, latency_s: float) -> Iterator[str]:
    """Serve the folder `BUCKET` in ``parent`` on loopback, and yield the bucket's URI."""

    class Handler(BaseHTTPRequestHandler):
        protocol_version, disable_nagle_algorithm = "HTTP/1.1", True

        def do_HEAD(self) -> None:  # the head's check that the bucket exists
            self.send_response_only(200)
            self.end_headers()

        def do_GET(self) -> None:
            threading.Event().wait(latency_s)
            body = EMPTY_LISTING if "?" in self.path else (parent / self.path.lstrip("/")).read_bytes()
            if byte_range := self.headers["Range"]:
                first, last = map(int, byte_range.removeprefix("bytes=").split("-"))
                body = body[first : last + 1]
            self.send_response_only(206 if byte_range else 200)
            self.send_header("Content-Length", str(len(body)))
            self.end_headers()
            self.wfile.write(body)

    class Server(ThreadingHTTPServer):
        request_queue_size = 64

    with Server(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        try:
            yield f"s3+http://127.0.0.1:{server.server_port}/{BUCKET}"
        finally:
            server.shutdown()


def make_notification(parent: Path, paths: list[Path]) -> dict[str, object]:
    """Return the message that announces some files of the bucket."""
    objects = [
        {"key": str(path.relative_to(parent / BUCKET)), "size": path.stat().st_size, "eTag": "1"} for path in paths
    ]
    return {
        "Records": [
            {"eventName": "ObjectCreated:Put", "s3": {"bucket": {"name": BUCKET}, "object": item}} for item in objects
        ]
    }

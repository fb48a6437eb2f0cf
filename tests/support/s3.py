"""A real S3 API over HTTP: moto's server in a process of its own."""

import os
import selectors
import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass

import boto3
from botocore.config import Config

from tests.support.waiting import TIMEOUT_S

_SERVE = """
import sys
from moto.server import DomainDispatcherApplication, create_backend_app
from werkzeug.serving import make_server
server = make_server(sys.argv[1], 0, DomainDispatcherApplication(create_backend_app), threaded=True)
print(server.server_port, flush=True)
server.serve_forever()
"""

CREDENTIALS = {
    "AWS_ACCESS_KEY_ID": "testing",
    "AWS_SECRET_ACCESS_KEY": "testing",
    "AWS_DEFAULT_REGION": "us-east-1",
    "AWS_EC2_METADATA_DISABLED": "true",
}


@dataclass(frozen=True)
class S3Server:
    """A running server."""

    endpoint_url: str
    process: subprocess.Popen[str]

    def client(self):
        return boto3.client(
            "s3",
            endpoint_url=self.endpoint_url,
            region_name="us-east-1",
            aws_access_key_id=CREDENTIALS["AWS_ACCESS_KEY_ID"],
            aws_secret_access_key=CREDENTIALS["AWS_SECRET_ACCESS_KEY"],
            config=Config(retries={"total_max_attempts": 1}, s3={"addressing_style": "path"}),
        )

    def make_bucket(self, name: str) -> str:
        """Make a bucket and return the URL of a store in it."""
        self.client().create_bucket(Bucket=name)
        return f"s3://{name}?endpoint_url={self.endpoint_url}"


@contextmanager
def serve_s3(host: str = "127.0.0.1") -> Iterator[S3Server]:
    """Run a server on a free port; our credentials are in the environment meanwhile."""
    before = {name: os.environ.get(name) for name in CREDENTIALS}
    os.environ.update(CREDENTIALS)
    process = subprocess.Popen(
        [sys.executable, "-c", _SERVE, host], stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True
    )
    try:
        with selectors.DefaultSelector() as selector:
            selector.register(process.stdout, selectors.EVENT_READ)
            if not selector.select(TIMEOUT_S):
                raise TimeoutError(f"moto's server did not start in {TIMEOUT_S} s")
        port = process.stdout.readline().strip()
        if not port:
            raise ChildProcessError("moto's server ended at its start: is moto[server] installed?")
        yield S3Server(f"http://{host}:{port}", process)
    finally:
        process.kill()
        process.wait(TIMEOUT_S)
        process.stdout.close()
        for name, value in before.items():
            if value is None:
                os.environ.pop(name, None)
            else:
                os.environ[name] = value

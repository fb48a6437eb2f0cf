"""A bucket of raws, and its notifications."""

import json
import os

from tests.support.raws import make_raw, raw_name

DAY = 20261120 * 100_000


class Bucket:
    """A bucket of raws."""

    def __init__(self, server) -> None:
        self.name = f"raws-{os.urandom(6).hex()}"
        self.url = server.make_bucket(self.name)
        self._client = server.client()

    def key(self, seq_num: int, detector_name: str = "R22_S11") -> str:
        return f"LSSTCam/20261120/MC_O_20261120_{seq_num:06d}/{raw_name(seq_num, detector_name)}"

    def put(self, key: str, data: bytes) -> str:
        return self._client.put_object(Bucket=self.name, Key=key, Body=data)["ETag"]

    def put_raw(self, seq_num: int, raft: str = "R22") -> str:
        key = self.key(seq_num, f"{raft}_S11")
        self.put(key, make_raw(seq_num, raft))
        return key

    def delete(self, key: str) -> None:
        self._client.delete_object(Bucket=self.name, Key=key)

    def record(self, key: str, **changes) -> dict:
        thing = {"key": key.replace("+", "%2B").replace(" ", "+"), "size": 1, **changes}
        return {"eventName": "ObjectCreated:Put", "s3": {"bucket": {"name": self.name}, "object": thing}}

    def record_of(self, key: str, **changes) -> dict:
        about = self._client.head_object(Bucket=self.name, Key=key)
        fields = {"size": about["ContentLength"], "eTag": about["ETag"].strip('"')}
        return self.record(key, **(fields | changes))


def make_notification(*records) -> bytes:
    return json.dumps({"Records": records}).encode()

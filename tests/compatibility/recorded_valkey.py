"""Save the keys of a Valkey as JSON, and load them into another server.

A server's own files would not do: an older server cannot read them, and they name the folder of the raws.
"""

import json
from collections.abc import Iterable
from pathlib import Path

import redis

from rapid.job_queue.keys import prefix

RECORDING = "valkey.json"


def save_valkey(url: str, folder: Path, camera: str) -> None:
    """Save the keys of an installation's server in its folder, after its roles have stopped."""
    with redis.Redis.from_url(url, decode_responses=True) as client:
        seconds, microseconds = client.time()
        commands = [command for key in sorted(client.scan_iter()) for command in _list_commands(client, key)]
    recording = {
        "camera": camera,
        "folder": str(folder),
        "now_ms": seconds * 1000 + microseconds // 1000,
        "commands": commands,
    }
    (folder / RECORDING).write_text(json.dumps(recording, indent=1))


def load_valkey(url: str, folder: Path) -> None:
    """Load the keys that are saved in a copy of an installation's folder into an empty server.

    The jobs name the raws in that copy, and no key expires. The job queue's clock stands still at the time of the
    recording, so that no timer depends on today's date. `JobQueue.advance_clock` or `JobQueue.set_clock_rate` moves it.
    """
    recording = json.loads((folder / RECORDING).read_text())
    with redis.Redis.from_url(url) as client:
        for command in recording["commands"]:
            client.execute_command(*(word.replace(recording["folder"], str(folder)) for word in command))
        client.hset(f"{prefix(recording['camera'])}control", "clock_at", recording["now_ms"])


def _list_commands(client: redis.Redis, key: str) -> list[list[str]]:
    """Return the commands that make a key again."""
    match client.type(key):
        case "string":
            return [["SET", key, client.get(key)]]
        case "hash":
            return [["HSET", key, *_flatten(client.hgetall(key).items())]]
        case "list":
            return [["RPUSH", key, *client.lrange(key, 0, -1)]]
        case "set":
            return [["SADD", key, *sorted(client.smembers(key))]]
        case "zset":
            members = client.zrange(key, 0, -1, withscores=True)
            return [["ZADD", key, *_flatten((score, member) for member, score in members)]]
        case "stream":
            return _list_stream_commands(client, key)
        case other:
            raise ValueError(f"{key} has the type {other}")


def _list_stream_commands(client: redis.Redis, key: str) -> list[list[str]]:
    commands = [["XADD", key, entry_id, *_flatten(fields.items())] for entry_id, fields in client.xrange(key)]
    for group in client.xinfo_groups(key):
        assert not group["pending"], "unacknowledged entries cannot be saved"
        commands.append(["XGROUP", "CREATE", key, group["name"], group["last-delivered-id"], "MKSTREAM"])
    return commands


def _flatten(pairs: Iterable[tuple[object, object]]) -> list[str]:
    return [str(word) for pair in pairs for word in pair]

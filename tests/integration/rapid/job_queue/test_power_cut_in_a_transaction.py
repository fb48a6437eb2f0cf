"""A transaction that a power cut left unfinished in the append-only file is never applied, at any later start."""

from pathlib import Path

import pytest
import redis

from rapid.job_queue.valkey import cut_unfinished_transaction
from replay.playing.processes import wait_for_append_only_file
from tests.support.valkey import serve_valkey
from tests.support.waiting import TIMEOUT_S


def command(*words: str) -> bytes:
    return f"*{len(words)}\r\n".encode() + b"".join(f"${len(word)}\r\n{word}\r\n".encode() for word in words)


BEFORE = command("SET", "a", "1") + command("MULTI") + command("SET", "b", "1") + command("EXEC")
TRANSACTION = command("MULTI") + command("SET", "c", "1") + command("SET", "d", "1") + command("EXEC")


@pytest.mark.parametrize("lost", range(1, len(TRANSACTION) - len(command("MULTI")) + 1, 7))
def test_an_unfinished_transaction_is_truncated(tmp_path: Path, lost: int) -> None:
    log = tmp_path / "incr.aof"
    log.write_bytes((BEFORE + TRANSACTION)[:-lost])
    cut_unfinished_transaction(log)
    assert log.read_bytes() == BEFORE


@pytest.mark.parametrize("whole", [b"", command("SET", "a", "1"), BEFORE, BEFORE + command("SET", "c", "1")])
def test_a_log_without_an_open_transaction_stays_as_it_is(tmp_path: Path, whole: bytes) -> None:
    log = tmp_path / "incr.aof"
    log.write_bytes(whole)
    cut_unfinished_transaction(log)
    assert log.read_bytes() == whole


def test_the_server_applies_none_of_it_in_two_starts(tmp_path: Path) -> None:
    with serve_valkey(tmp_path) as server:
        server.kill()
        (log,) = tmp_path.glob("appendonlydir/*.incr.aof")
        log.write_bytes((BEFORE + TRANSACTION)[:-20])
        for later in ("e", "f"):
            server.start()
            with redis.Redis.from_url(server.url) as client:
                client.set(later, 1)
            wait_for_append_only_file(server.url, TIMEOUT_S)
            server.kill()
        server.start()
        with redis.Redis.from_url(server.url) as client:
            assert sorted(client.keys()) == [b"a", b"b", b"e", b"f"]

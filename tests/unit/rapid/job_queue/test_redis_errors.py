"""The classification of Redis errors, and the parsing of Redis URLs."""

import pytest
import redis
import redis.asyncio
from redis._parsers import BaseParser

from rapid.errors import ConfigurationError, StoreError
from rapid.job_queue.address import open_client, parse_redis_url
from rapid.job_queue.redis_errors import as_rapid_error, is_transient_redis_error


@pytest.mark.parametrize(
    "reply",
    [
        "LOADING Redis is loading the dataset in memory",
        "MASTERDOWN Link with MASTER is down and replica-serve-stale-data is set to 'no'.",
        "CLUSTERDOWN The cluster is down",
        "CLUSTERDOWN Hash slot not served",
        "TRYAGAIN Multiple keys request during rehashing of slot",
        "READONLY You can't write against a read only replica.",
        "ASK 8153 127.0.0.1:7001",
        "MOVED 8153 127.0.0.1:7001",
        "UNBLOCKED force unblock from blocking operation, instance state changed (master -> replica?)",
        "OOM command not allowed when used memory > 'maxmemory'.",
        "MISCONF Errors writing to the AOF file: No space left on device",
        "NOREPLICAS Not enough good replicas to write.",
        "BUSY Redis is busy running a script. You can only call SCRIPT KILL or SHUTDOWN NOSAVE.",
    ],
    ids=lambda reply: reply.partition(" ")[0],
)
def test_transient_errors_are_retried(reply):
    assert is_transient_redis_error(BaseParser.parse_error(reply))


@pytest.mark.parametrize(
    "reply",
    [
        "WRONGPASS invalid username-password pair or user is disabled.",
        "NOAUTH Authentication required.",
        "NOPERM User worker has no permissions to run the 'flushall' command",
        "WRONGTYPE Operation against a key holding the wrong kind of value",
        "ERR unknown command 'FCALL', with args beginning with: ",
        "RAPID lease_lost prompt.1.q.001",
    ],
    ids=lambda reply: reply.partition(" ")[0],
)
def test_permanent_errors_are_raised_at_once(reply):
    assert not is_transient_redis_error(BaseParser.parse_error(reply))


def test_a_redis_error_becomes_a_store_error_that_names_it():
    error = as_rapid_error(BaseParser.parse_error("OOM command not allowed"))
    assert isinstance(error, StoreError)
    assert error.facts == {"error": "OutOfMemoryError", "store": "board"}


def test_each_node_of_a_cluster_has_a_url_of_its_own():
    url = "rediss://ann:p%23w@a:1,b:2,[::1]:3/0?health_check_interval=5"
    assert parse_redis_url(url) == tuple(url.replace("a:1,b:2,[::1]:3", host) for host in ("a:1", "b:2", "[::1]:3"))


def test_sentinels_may_have_addresses_in_brackets():
    pool = open_client(redis, "redis+sentinel://[::1]:26380,[fe80::2]/board", protocol=2).connection_pool
    sentinels = [options.connection_pool.connection_kwargs for options in pool.sentinel_manager.sentinels]
    assert [(options["host"], options["port"]) for options in sentinels] == [("::1", 26380), ("fe80::2", 26379)]


@pytest.mark.parametrize("kind", [redis, redis.asyncio])
def test_sentinel_options_are_separated_from_those_of_the_server(kind):
    url = "redis+sentinel://ann:p%23w@s1:26380,s2/board/3?sentinel_password=other"
    assert parse_redis_url(url) == (url,)
    pool = open_client(kind, url, protocol=2).connection_pool
    assert pool.service_name == "board"
    server = pool.connection_kwargs
    assert (*server["credential_provider"].get_credentials(), server["db"]) == ("ann", "p#w", 3)
    sentinels = [options.connection_pool.connection_kwargs for options in pool.sentinel_manager.sentinels]
    assert [
        (options["host"], options["port"], *options["credential_provider"].get_credentials()) for options in sentinels
    ] == [
        ("s1", 26380, "other"),
        ("s2", 26379, "other"),
    ]


@pytest.mark.parametrize(
    "url",
    [
        "redis://:correcthorse#7@127.0.0.1:6379/0",
        "http://correcthorse@h",
        "correcthorse",
        "redis+sentinel://correcthorse",
    ],
)
def test_a_url_that_cannot_be_read_is_explained_without_its_password(url):
    with pytest.raises(ConfigurationError, match="%23") as refused:
        parse_redis_url(url)
    assert "correcthorse" not in str(refused.value)
    assert refused.value.__cause__ is None


def test_the_url_of_a_socket_is_accepted():
    assert parse_redis_url("unix:///run/valkey.sock") == ("unix:///run/valkey.sock",)

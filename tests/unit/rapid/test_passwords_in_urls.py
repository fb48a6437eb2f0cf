"""A password in a URL appears in no message, even with characters that should have been percent-encoded."""

import pytest

from rapid.errors import ConfigurationError
from rapid.job_queue.address import parse_redis_url
from rapid.outside.arrival.source import open_source
from rapid.rubin.consdb.client import ConsDBClient
from rapid.stores.products.store import open_products
from rapid.stores.results.store import open_results

PASSWORDS = [
    "Se#cret",
    "Se/cret",
    "Se@cret",
    "Se?cret",
    "Se%zzcret",
    "Se:cret",
    "Se cret",
    "[Secret]",
    "Se\\cret",
    "Se&cret=",
]


@pytest.mark.parametrize("password", PASSWORDS)
@pytest.mark.parametrize(
    ("url", "open_store"),
    [
        ("s3+http://me:{}@127.0.0.1:9/bucket", open_products),
        ("s3://bucket/x?endpoint_url=http://me:{}@127.0.0.1:9", open_source),
        ("s3://bucket/x?endpoint_url=me:{}@127.0.0.1", open_products),
        ("http://me:{}@127.0.0.1/x", open_products),
        ("file://me:{}@127.0.0.1/x", open_source),
        ("redis//me:{}@127.0.0.1", parse_redis_url),
        ("me:{}@127.0.0.1/consdb", ConsDBClient),
    ],
)
def test_a_refused_url(url, open_store, password):
    with pytest.raises(ConfigurationError) as refusal:
        open_store(url.format(password))
    assert not any(part in refusal.value.message for part in ("Se", "cret@", "cret="))


def test_a_password_that_looks_like_a_part_of_the_host():
    with pytest.raises(ConfigurationError, match="@ as %40") as refusal:
        open_results("postgresql://me:Se@cret@127.0.0.1/rapid")
    assert "cret@" not in refusal.value.message

"""The table of keys, and the Lua that uses them."""

import re
from importlib import resources

import pytest

from rapid.errors import ConfigurationError
from rapid.job_queue import keys
from rapid.job_queue.library import QUEUE_FORMAT, function_name, is_loaded, library_source
from rapid.job_queue.rebuild import KEPT_KEYS


def lua_key_names() -> set[str]:
    """Return the Redis key names in the Lua functions: the constant part that follows the prefix."""
    source = library_source()
    names = set(re.findall(r'\bP \.\. "([a-z_]+:?)"', source))
    names |= set(re.findall(r'wake\(c, "([a-z_]+)"\)', source))
    return names


def test_every_key_in_the_functions_is_in_the_table() -> None:
    table = {spec.name.partition(":")[0] for spec in keys.KEYS}
    used = {name.rstrip(":") for name in lua_key_names()}
    assert used - table == set()
    # No server-side function uses these keys. Clients read and write them directly.
    plain = {
        "camera",
        "raws",
        "metrics",
        "publish_status",
        "publish_sent",
        "ingested",
        "silent_stores",
        "situation",
        "answered",
        "data_id",
        "data_lost",
        "notifications",
        "visit",
        "visit_detectors",
        "visits",
        "visits_recent",
    }
    assert {name for name in table - used if not name.startswith(("ingest_", "file_"))} - plain == set()


@pytest.mark.parametrize(
    ("name", "expected"),
    [
        ("batch:prompt.2026112000001.quicklook", "batch:BATCH"),
        ("own:science:worker-3.host_a", "own:POOL:WORKER"),
        ("pinned:wavefront:191", "pinned:POOL:DETECTOR"),
        ("dead:prompt.2026112000001.quicklook.gather", "dead:LETTER"),
        ("dead", "dead"),
        ("timers", "timers"),
        ("nonsense", None),
        ("batch:", None),
    ],
)
def test_a_key_is_found_in_the_table(name: str, expected: str | None) -> None:
    spec = keys.find_key(name)
    assert (spec.name if spec else None) == expected


def test_the_keys_that_outlast_a_rebuild_are_in_the_table() -> None:
    assert {spec.name.partition(":")[0] for spec in keys.KEYS} >= KEPT_KEYS


def test_all_keys_of_an_instrument_share_a_hash_tag() -> None:
    assert keys.prefix("LSST-TS8") == "rapid:{LSST-TS8}:"


@pytest.mark.parametrize("name", ["", "a b", "a}b", "{x}", "é"])
def test_an_instrument_that_cannot_be_a_key_is_refused(name: str) -> None:
    with pytest.raises(ConfigurationError):
        keys.prefix(name)


def test_the_table_renders_as_markdown() -> None:
    lines = keys.render_keys().splitlines()
    assert len(lines) == len(keys.KEYS) + 2
    assert all(len(re.findall(r"(?<!\\)\|", line)) == 3 for line in lines)


def test_no_function_scans_the_keys_or_trusts_another_clock() -> None:
    source = library_source()
    assert "'KEYS'" not in source
    assert "'SCAN'" not in source
    assert "os.time" not in source
    assert "math.random" not in source


def test_the_library_is_known_by_its_checksum() -> None:
    source = library_source()
    (name,) = re.findall(r"register_function\('(rapid_v\d+_is_[0-9a-f]+)'", source)
    assert is_loaded([[b"library_name", b"rapid_v1", b"functions", [[b"name", name.encode()]]]])
    assert not is_loaded([[b"library_name", b"rapid_v1", b"functions", [[b"name", b"rapid_v1_is_0"]]]])
    assert function_name("claim") == f"rapid_v{QUEUE_FORMAT}_claim"


def test_every_source_file_is_part_of_the_library() -> None:
    files = [item for item in (resources.files("rapid.job_queue") / "lua").iterdir() if item.name.endswith(".lua")]
    assert len(files) >= 8
    assert all(item.read_text().strip() in library_source() for item in files)

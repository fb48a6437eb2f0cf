"""Raws that arrive in several buckets and folders, which also hold old nights."""

from datetime import UTC, datetime, timedelta

import pytest

from rapid.errors import ConfigurationError
from rapid.outside.arrival.listing import RawListing
from rapid.outside.arrival.recent_nights import follow_current_night
from rapid.outside.arrival.source import list_buckets, open_source
from rapid.system.settings import RoleSettings, make_settings
from tests.support.outside.bucket import DAY, Bucket, make_notification
from tests.support.raws import make_raw, raw_name


async def test_an_exposure_arrives_from_two_buckets_and_a_folder(s3_server, tmp_path, watch, lsstcam):
    first, second, folder = Bucket(s3_server), Bucket(s3_server), tmp_path / "M31, M33"
    folder.mkdir()
    first.put_raw(1, "R22")
    second.put_raw(1, "R23")
    (folder / raw_name(1, "R24_S11")).write_bytes(make_raw(1, "R24"))
    url = RoleSettings(raws=[first.url, second.url, str(folder)]).raws
    watched = watch(open_source(url, camera=lsstcam))
    uris = {raw.detector: raw.uri for raw in await watched.count(3)}
    assert {watched.source.read_header(uri).info.detector for uri in uris.values()} == {94, 103, 112}
    assert RawListing(url, lsstcam).exposure(DAY + 1).raws == uris


async def test_only_notifications_of_watched_raws_count_as_taken(s3_server, watch, lsstcam):
    first, second, unwatched = Bucket(s3_server), Bucket(s3_server), Bucket(s3_server)
    first.put_raw(1)
    second.put_raw(2)
    watched = watch(open_source(f"{first.url},{second.url}", camera=lsstcam, full_listing_interval_s=600.0))
    for bucket in list_buckets(watched.source):
        bucket.has_notifications = True
    await watched.count(2)
    records = [
        bucket.record_of(bucket.put_raw(seq_num)) for seq_num, bucket in enumerate((first, second, unwatched), 3)
    ]
    receipt = watched.source.notify(make_notification(*records, first.record("notes.txt")))
    assert (receipt.n_taken, receipt.n_ignored) == (2, 2)
    assert {raw.exposure_id - DAY for raw in await watched.count(4)} == {1, 2, 3, 4}


def test_the_folders_of_older_nights_are_not_listed(s3_server, lsstcam):
    bucket = Bucket(s3_server)
    tonight = bucket.put_raw(1)
    bucket.put(tonight.replace("20261120", "20261119"), b"")
    source = open_source(bucket.url, camera=lsstcam, get_oldest_night=lambda: 20261120)
    assert {entry.key for entry in source.list_all()} == {tonight}


@pytest.mark.parametrize(
    ("processed", "oldest"),
    [((), 20261201), ((20261001,), 20261201), ((20261130,), 20261130), ((20261128, 20261129), 20261129)],
    ids=["first start", "start after months", "outage over noon", "outage of two nights"],
)
def test_the_oldest_night_follows_the_current_one(lsstcam, processed, oldest):
    now = datetime(2026, 12, 2, 3, tzinfo=UTC)
    get_oldest_night = follow_current_night(lsstcam, lambda night: night in processed, now=lambda: now)
    assert get_oldest_night() == oldest
    now += timedelta(days=30)
    assert get_oldest_night() == 20261229


def test_a_butler_repository_cannot_be_one_of_several_locations():
    with pytest.raises(ConfigurationError, match="must be the only location"):
        make_settings(raws="s3://raws, butler:/repo", inherit_from_running_system=False)

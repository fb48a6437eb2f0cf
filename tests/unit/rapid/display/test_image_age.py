"""When pages show the age of the newest image instead of its verdict."""

from datetime import UTC, datetime, timedelta

import pytest

from rapid.coordination.verdicts.last_image import describe_last_image
from rapid.definitions.camera.store import load_camera
from rapid.definitions.exposure.arrival_stamp import ArrivalStamp

SEEN = datetime(2026, 12, 1, 9, 0, tzinfo=UTC)
AGE_CASES = [
    # Cerro Pachon on 2026-11-20: the sun is below -12 degrees from 00:20 to 08:37 UTC.
    ("2026-11-21T03:00:37", 30.0, 5.5, 65.5),
    ("2026-11-21T03:00:37", 900.0, 20, 80),  # The next exposure may be equally long.
    ("2026-11-21T08:20:37", 30.0, 5.5, 17),  # the night ends
    ("2026-11-21T00:05:37", 30.0, 5.5, 65.5),  # a first field in twilight
    ("2026-11-20T20:00:37", 15.0, 5.25, 5.25),  # No image is expected after a daytime flat.
    (None, 30.0, 5.5, 65.5),
]


def describe(info, *, has_site=True):
    camera = load_camera("LSSTCam") if has_site else None  # Without a site, the end of the night is unknown.
    is_sky = info["exposure_time_s"] != 15.0
    return describe_last_image(2026112000412, "Good", camera, arrived_at=SEEN, info=info, is_sky=is_sky)


@pytest.mark.parametrize(("end", "exposure_time_s", "late", "quiet"), AGE_CASES)
def test_a_missing_image_raises_a_warning_only_while_images_are_expected(end, exposure_time_s, late, quiet):
    actual = describe({"end": end, "exposure_time_s": exposure_time_s}, has_site=bool(end))
    assert actual.late_at - SEEN == timedelta(minutes=late)
    assert (actual.quiet_at - SEEN) / timedelta(minutes=1) == pytest.approx(quiet, abs=1.0)


@pytest.mark.parametrize("is_archival", [False, True])
def test_the_stamp_and_not_the_header_says_whether_images_are_expected(is_archival):
    stamp = ArrivalStamp(SEEN, datetime(2026, 11, 21, 3, tzinfo=UTC), is_archival=is_archival)
    actual = describe({"end": "2026-11-21T11:00:37", "exposure_time_s": 30.0, **stamp.to_info()})
    assert (actual.is_archival, actual.quiet_at == actual.late_at) == (is_archival, is_archival)

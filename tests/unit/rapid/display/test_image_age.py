"""When pages show the age of the newest image instead of its verdict."""

from datetime import UTC, datetime, timedelta

import pytest

from rapid.definitions.camera.store import load_camera
from rapid.display.live.image_age import describe_last_image

SEEN = datetime(2026, 12, 1, 9, 0, tzinfo=UTC)
AGE_CASES = [
    # Cerro Pachon on 2026-11-20: the sun is below -12 degrees from 00:20 to 08:37 UTC.
    ("2026-11-21T03:00:37", 40.0, 30.0, 3, 63),
    ("2026-11-21T03:00:37", 150.0, 30.0, 5, 65),
    ("2026-11-21T03:00:37", 40.0, 900.0, 30, 90),  # The next exposure may be equally long.
    ("2026-11-21T08:20:37", 40.0, 30.0, 3, 17),  # the night ends
    ("2026-11-21T00:05:37", 40.0, 30.0, 3, 63),  # a first field in twilight
    ("2026-11-20T20:00:37", 40.0, 15.0, 3, 3),  # No image is expected after a daytime flat.
    (None, 40.0, 30.0, 3, 63),
]


@pytest.mark.parametrize(("end", "cadence_s", "exposure_time_s", "late", "quiet"), AGE_CASES)
def test_a_missing_image_raises_a_warning_only_while_images_are_expected(end, cadence_s, exposure_time_s, late, quiet):
    camera = load_camera("LSSTCam") if end else None  # Without a site, the end of the night is unknown.
    info = {"end": end, "exposure_time_s": exposure_time_s}
    actual = describe_last_image(
        2026112000412, "Good", camera, arrived_at=SEEN, info=info, is_sky=exposure_time_s != 15.0, cadence_s=cadence_s
    )
    assert actual is not None
    assert actual.late_at - SEEN == timedelta(minutes=late)
    assert (actual.quiet_at - SEEN) / timedelta(minutes=1) == pytest.approx(quiet, abs=1.0)

"""The values of excluded exposures, detectors and amplifiers are masked before a trend search."""

import numpy as np

from payloads.trend.channels import Channel, Channels
from payloads.trend.find_alarms import mask_excluded_values
from payloads.trend.models import SeriesArrays, SeriesKey


def test_excluded_values_become_nan():
    positions = [(1, ""), (1, "C00"), (2, ""), (2, "C00"), (3, "C00")]
    channels = Channels(
        [Channel(position, number, f"R22_S0{number}", amp) for position, (number, amp) in enumerate(positions)]
    )
    key = SeriesKey(camera="LSSTCam", metric="mean_e", image_type="bias", pipeline="bias")
    actual = SeriesArrays(1, key, np.array([11, 12, 13]), np.full(3, 20261120), np.ones((3, 5), np.float32))
    left = mask_excluded_values(actual, channels, [(11, -1), (12, 2)], [(1, "C00"), (1, "C99"), (3, "")])
    assert np.isfinite(left).astype(int).tolist() == [[0, 0, 0, 0, 0], [1, 0, 0, 0, 0], [1, 0, 1, 1, 0]]
    assert np.isfinite(actual.values).all()

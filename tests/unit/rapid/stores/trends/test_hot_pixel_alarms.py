"""More hot pixels raise an alarm. Fewer do not, because a better mask or threshold is no fault."""

from datetime import UTC, datetime

import numpy as np
import pytest

from payloads.trend.channels import Channel, Channels
from payloads.trend.find_alarms import find_alarms
from payloads.trend.models import SeriesArrays, SeriesKey
from payloads.trend.policy import load_policy


@pytest.mark.parametrize(("before", "after", "is_alarm"), [(20, 2000, True), (300_000, 20, False)])
def test_only_a_rise_is_an_alarm(before, after, is_alarm):
    channels = Channels([Channel(n, 0, "RXX_S00", f"C0{n}") for n in range(8)])
    days = 20261101 + np.arange(30)
    counts = np.random.default_rng(0).poisson(np.where(days < 20261122, before, after)[:, None], (30, 8))
    key = SeriesKey(camera="LATISS", metric="n_hot_px", image_type="dark", pipeline="dark")
    series = SeriesArrays(1, key, days * 100_000 + 1, days, counts.astype(np.float32))
    policy = load_policy().find_entry("n_hot_px", "dark")
    assert bool(find_alarms(series, channels, policy, 20261101, datetime.now(UTC))) is is_alarm

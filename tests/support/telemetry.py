"""Telemetry with a known truth, for a real InfluxDB."""

from datetime import datetime

import numpy as np
import urllib3

from tests.support.influx import Influx
from tests.support.waiting import TIMEOUT_S

WIND = "lsst.sal.ESS.airFlow"


def write_series(influx: Influx, measurement: str, begin: datetime, time_s, **fields) -> None:
    """Write samples into the database ``efd``; tags may follow the measurement's name."""
    columns = {name: np.broadcast_to(values, len(time_s)) for name, values in fields.items()}
    lines = [
        f"{measurement} {','.join(f'{name}={float(values[n])}' for name, values in columns.items())} "
        f"{round((begin.timestamp() + seconds) * 1000)}"
        for n, seconds in enumerate(time_s)
    ]
    answer = urllib3.request(
        "POST", f"{influx.url}/write?db=efd&precision=ms", body="\n".join(lines), timeout=TIMEOUT_S
    )
    assert answer.status == 204, answer.data


def write_mount(influx: Influx, begin: datetime) -> None:
    """Write five minutes at 10 Hz. Azimuth passes north, slews at 70 s, and shakes by 0.8″ at 1.2 Hz from 180 to 240 s."""
    time_s = np.arange(0.0, 300.0, 0.1)
    demand = 359.9 + 0.004 * time_s + 3.0 * np.clip(time_s - 70.0, 0.0, 4.0)
    shake = np.where((time_s >= 180) & (time_s < 240), 0.8 / 3600 * np.sin(2 * np.pi * 1.2 * time_s), 0.0)
    lag = np.where((time_s > 70) & (time_s < 74), 0.1, 0.0)
    azimuth = {"actualPosition": (demand + shake - lag) % 360, "demandPosition": demand % 360}
    write_series(influx, "lsst.sal.MTMount.azimuth", begin, time_s, **azimuth)
    write_series(influx, "lsst.sal.MTMount.elevation", begin, time_s, actualPosition=60.0, demandPosition=60.0)

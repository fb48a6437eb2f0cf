"""The history of one detector's metrics, for pages and tables."""

from collections.abc import Sequence
from datetime import datetime

import numpy as np

from payloads.trend.channels import Channel
from payloads.trend.models import SeriesArrays, SeriesHistory
from rapid.definitions.metrics import find_unit


def make_detector_history(
    series: SeriesArrays, channels: Sequence[Channel], *, first_column: int, times: Sequence[datetime | None]
) -> SeriesHistory | None:
    """Return the history of a detector, or None if nothing was measured.

    Parameters
    ----------
    channels
        The channels of the detector and its amplifiers.
    first_column
        The channel position (column index in the camera's arrays) to which the first column of ``series.values`` belongs.
    times
        Start of each exposure, TAI.
    """
    columns = {channel.amp: series.values[:, channel.position - first_column] for channel in channels}
    columns = {name: column for name, column in columns.items() if np.isfinite(column).any()}
    if not columns:
        return None
    measured_rows = np.flatnonzero(np.any([np.isfinite(column) for column in columns.values()], axis=0))
    return SeriesHistory(
        key=series.key,
        unit=find_unit(series.key.metric),
        detector=channels[0].detector,
        detector_name=channels[0].detector_name,
        exposures=series.exposures[measured_rows].tolist(),
        days=series.days[measured_rows].tolist(),
        times=[times[int(row)] for row in measured_rows],
        # Use the shortest decimal that round-trips as float32, so that documents have no spurious digits.
        amps={
            name: [float(str(value)) if np.isfinite(value) else None for value in column[measured_rows]]
            for name, column in columns.items()
        },
    )

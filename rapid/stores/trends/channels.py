"""Load and save the position of each channel (an amplifier or a whole detector) in the stored arrays."""

from dataclasses import asdict

import sqlalchemy as sa

from payloads.trend.channels import Channel, Channels
from rapid.stores.results.trend_schema import trend_channel

_COLUMNS = trend_channel.c


def load_channels(connection: sa.Connection, camera: str) -> Channels:
    """Read the channels of a camera."""
    rows = connection.execute(sa.select(trend_channel).where(_COLUMNS.camera == camera).order_by(_COLUMNS.position))
    return Channels([Channel(row.position, row.detector, row.detector_name, row.amp) for row in rows])


def save_channels(connection: sa.Connection, camera: str, channels: Channels, *, n_saved: int) -> None:
    """Write the new channels; ``n_saved`` is the number of channels that are in the table already."""
    new_rows = [{"camera": camera, **asdict(row)} for row in channels.rows[n_saved:]]
    if new_rows:
        connection.execute(trend_channel.insert(), new_rows)

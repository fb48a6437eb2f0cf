"""Read the summaries of a night: from memory for the current night, otherwise from the results store."""

from rapid.display.live.reader import EventReader
from rapid.stores.results.models import ExposureSummary


async def read_night_summaries(reader: EventReader, day_obs: int) -> list[ExposureSummary]:
    """Return the newest summary of every exposure and pipeline of a night; none for an unknown night.

    Raises
    ------
    StoreError
        Raised if the results store is unavailable for a past night.
    """
    live_night = reader.night
    if day_obs == live_night.day_obs:
        batches = (batch for live_exposure in live_night.exposures.values() for batch in live_exposure.batches.values())
        return [batch.summary for batch in batches if batch.summary is not None]
    return await reader.read_summaries(day_obs)

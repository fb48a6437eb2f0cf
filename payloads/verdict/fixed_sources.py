"""Recognise sources that belong to the sensor, because they stay on the same pixels when the telescope moves."""

from collections.abc import Sequence

from payloads.verdict.features.groups.photometry import CATALOGUE_SYSTEM
from payloads.verdict.features.models import Features
from rapid.base.runtime.iterables import group_by


def find_fixed_systems(records: Sequence[Features]) -> set[int]:
    """Return the photometric systems whose "stars" are on the same pixels in two different fields."""
    narrow = [record for record in records if record.sources and record.sources.brightest_px]
    systems = set()
    for group in group_by(narrow, lambda record: record.sources and record.sources.brightest_px).values():
        setups = [record.setup for record in group if record.setup.ra_deg is not None]
        if not all(setups[0].has_same_pointing(setup) for setup in setups):
            systems |= {record.photometry.system for record in group if record.photometry}
    return systems - {CATALOGUE_SYSTEM}

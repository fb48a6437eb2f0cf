"""The sample that all exposures of a long night share changes rarely, and still has the night's sharpest stars."""

from itertools import pairwise

import pytest

from rapid.stores.results.night_sample import N_NEWEST, WholeNightSample
from tests.support.features import make_features


def list_samples(records):
    """Return the exposures with which hindsight compares each of some records."""
    by_id = {record.exposure_id: record for record in records}
    sample = WholeNightSample(list(by_id), (), lambda ids: [by_id[one] for one in ids])
    return {one: sample.list_others(one) for one in by_id}


@pytest.mark.parametrize("length", [130, 210])
def test_a_new_exposure_changes_on_average_no_more_samples_than_it_has_neighbours(length):
    records = [make_features(index) for index in range(length + 32)]
    samples = [list_samples(records[:end]) for end in range(length, length + 33)]
    pairs = pairwise(samples)
    n_changed = sum(others != before.get(one) for before, after in pairs for one, others in after.items())
    assert n_changed / 32 <= N_NEWEST


def test_a_sharp_stretch_among_the_newest_exposures_concerns_the_whole_night():
    records = [make_features(index, fwhm=2.0 if 130 <= index < 135 else 5.0) for index in range(142)]
    assert {record.exposure_id for record in records[130:135]} <= set(list_samples(records)[records[0].exposure_id])

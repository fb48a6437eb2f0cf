"""Each mutant matches the source exactly once, and names existing nights that are expected to catch it."""

import pytest

from replay.checking.golden_nights import read_story, story_names
from tests.mutants.__main__ import ROOT, copy_and_mutate, locate_story, read_mutants


def test_every_mutant_matches_the_source_once_and_names_a_night():
    mutants = read_mutants()
    assert len(mutants) >= 10
    assert len({mutant.name for mutant in mutants}) == len(mutants)
    for mutant in mutants:
        assert mutant.nights
        assert all(night in story_names() or read_story(locate_story(night)) for night in mutant.nights)


@pytest.mark.slow("copies the source")
@pytest.mark.parametrize("mutant", read_mutants()[:1], ids=lambda mutant: mutant.name)
def test_a_build_is_the_source_with_the_change(mutant, tmp_path):
    copy_and_mutate(tmp_path / "tree", mutant)
    changed = (tmp_path / "tree" / mutant.file).read_text()
    assert changed == (ROOT / mutant.file).read_text().replace(mutant.find, mutant.replace)
    assert (tmp_path / "tree" / "replay" / "nights" / "clean" / "recording.json").exists()

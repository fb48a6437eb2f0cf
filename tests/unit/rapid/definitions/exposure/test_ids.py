"""Exposure ids of every controller give back their night, and one module knows how."""

import re
from pathlib import Path

import pytest

from rapid.definitions.exposure import ids
from rapid.stores.results.observer_input import ObserverInput

ROOT = Path(ids.__file__).parents[3]
ARITHMETIC = re.compile(r"(?:[*/%]|divmod\(.*,) (?:100_?000|10\*\*12)\b|// N_SEQ_NUMS|\* N_SEQ_NUMS")


@pytest.mark.parametrize("controller", ids.CONTROLLERS)
@pytest.mark.parametrize("day_obs", [19970401, 20190319, 20261120])
def test_an_id_gives_back_its_night_and_number(controller, day_obs):
    exposure_id = ids.exposure_id_for(controller, day_obs, 720)
    assert (ids.exposure_id_to_day_obs(exposure_id), ids.exposure_id_to_seq_num(exposure_id)) == (day_obs, 720)
    assert sum(first <= exposure_id <= last for first, last in ids.list_id_ranges(day_obs)) == 1


def test_ignored_exposures_are_grouped_by_their_night_whatever_the_controller():
    ignored = ObserverInput(ignored=frozenset({2026112000001, 2026112100001, 4026112000002}))
    assert ignored.ignored_by_night == {20261120: (2026112000001, 4026112000002), 20261121: (2026112100001,)}


def test_no_other_module_takes_ids_apart():
    sources = [path for top in ("rapid", "payloads", "replay") for path in (ROOT / top).rglob("*.[pj][ys]")]
    exempt = {"vendor", "migrations"}  # A revision is frozen, and so imports nothing that may change.
    with_arithmetic = {
        path.name for path in sources if exempt.isdisjoint(path.parts) and ARITHMETIC.search(_code(path))
    }
    assert with_arithmetic == {"ids.py", "exposure_ids.js"}


def _code(path: Path) -> str:
    """Return a file without the formula that descriptions and messages quote."""
    return path.read_text().replace("day_obs * 100000 + seq_num", "")

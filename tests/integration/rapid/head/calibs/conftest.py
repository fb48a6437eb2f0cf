"""Fixtures: simulated laboratories, whose exposures and builds the tests of a file share, and nights of a small camera."""

from collections.abc import Callable, Iterator
from pathlib import Path

import pytest

from tests.support.head.lab import Lab, make_lab
from tests.support.head.small_night import SmallNight
from tests.support.judged_folder import JudgedFolder, judge_folder


@pytest.fixture(scope="module")
def make(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Callable[..., Lab]]:
    """Return a factory of laboratories."""
    labs: list[Lab] = []
    with pytest.MonkeyPatch.context() as monkeypatch:

        def made(**settings: Path | int | None) -> Lab:
            lab = make_lab(tmp_path_factory.mktemp("lab"), monkeypatch, **settings)
            labs.append(lab)
            return lab

        yield made
    for lab in labs:
        lab.results.close()
        lab.worker.results.close()


@pytest.fixture
def small_night(tmp_path: Path) -> SmallNight:
    """Return the writer of the raws that `judge` reads."""
    return SmallNight(tmp_path / "raws")


@pytest.fixture
def judge(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Callable[[], JudgedFolder]:
    """Return a function that judges the test's raws."""
    monkeypatch.setenv("RAPID_CAMERA_PATH", "")  # so that the inferred camera is forgotten afterwards
    return lambda: judge_folder(tmp_path / "raws", tmp_path / "data")

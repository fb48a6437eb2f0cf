"""`rapid judge` judges an exposure of the sky only once, with hindsight."""

from unittest.mock import Mock

import numpy as np
import pytest
from astropy.io import fits

from payloads.verdict.grades import Judgement
from rapid.judging import series
from rapid.system.standalone import reporting
from tests.support.judged_folder import judge_folder
from tests.support.small_cameras import make_sky

HEADER = {"INSTRUME": "Kite", "IMAGETYP": "LIGHT", "EXPTIME": 60.0, "XPIXSZ": 9.0, "FOCALLEN": 3600.0, "EGAIN": 1.0}
STARTS = ("2026-11-20T22:00:00", "2026-11-20T22:02:00", "2026-11-21T22:00:00")


@pytest.fixture
def raws(tmp_path, monkeypatch):
    monkeypatch.setenv("RAPID_CAMERA_PATH", "")  # so that the inferred camera is forgotten afterwards
    folder, rng = tmp_path / "raws", np.random.default_rng(1)
    folder.mkdir()
    for number, start in enumerate(STARTS):
        counts = rng.normal(make_sky((400, 400)), 5.0).astype(np.uint16)
        fits.writeto(folder / f"{number}.fits", counts, fits.Header(HEADER | {"DATE-OBS": start}))
    return folder


def test_each_exposure_is_judged_once_and_a_night_has_the_baselines_of_the_one_before(raws, tmp_path, monkeypatch):
    assess_features = Mock(wraps=series.assess_features)
    monkeypatch.setattr(series, "assess_features", assess_features)
    judge_folder(raws, tmp_path / "data")

    histories = [call.args[1] for call in assess_features.call_args_list]
    assert [len(history.nights) for history in histories] == [0, 0, 1]


def test_if_hindsight_fails_an_exposure_is_compared_with_the_earlier_ones(raws, tmp_path, monkeypatch):
    monkeypatch.setattr(
        reporting, "judge_with_hindsight", lambda summaries, *_, **__: ((one, None) for one in summaries)
    )
    exposures = judge_folder(raws, tmp_path / "data").exposures
    assert [exposure.verdict.judgement for exposure in exposures.values()] == [Judgement.GOOD] * len(STARTS)

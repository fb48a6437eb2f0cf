"""Real CCDs of LSSTCam that people have labelled, each judged alone, and real stars with a tail."""

import numpy as np
import pytest
from scipy.signal import fftconvolve

from tests.support.features import reported
from tests.support.real_stars import needs_real_stars, paste_stars, read_ccds
from tests.support.verdict.real_stars import judge_alone

pytestmark = [needs_real_stars, pytest.mark.slow("measures many images")]
TIME = np.linspace(0.0, 1.0, 2000)


def test_no_rejected_ccd_is_good_and_most_are_out_of_focus():
    verdicts = [judge_alone(paste_stars(ccd.stamps), ccd.detector) for ccd in read_ccds("bad")]
    assert len(verdicts) == 20
    assert not any(verdict.judgement == "good" for verdict in verdicts)
    assert sum(verdict.main_cause == "focus" for verdict in verdicts) >= 15


def test_no_accepted_ccd_is_out_of_focus_or_bad():
    verdicts = [judge_alone(paste_stars(ccd.stamps), ccd.detector) for ccd in read_ccds("good")]
    assert len(verdicts) == 10
    assert not any("focus" in reported(verdict) or verdict.judgement == "bad" for verdict in verdicts)


@pytest.mark.parametrize(
    "path_arcsec",
    [np.clip(4 * TIME - 3, 0, 1) * 10, np.clip(2.5 * TIME - 1.5, 0, 1) * 60, (TIME > 0.75) * 1.6],
    ids=["a quarter in 10 arcsec", "two fifths in 60 arcsec", "a quarter at 1.6 arcsec"],
)
def test_a_trail_with_a_sharp_core_is_not_good(path_arcsec):
    ccd = next(ccd for ccd in read_ccds("good") if ccd.name.startswith("2025042800358_81"))
    path_px, edges = path_arcsec / 0.2 * np.exp(0.5j), np.arange(-300.5, 301)
    kernel = np.histogram2d(path_px.imag, path_px.real, bins=(edges, edges))[0] / len(path_px)
    stars = np.pad(paste_stars([ccd.stamps[0]] * 9, side_px=1000, peak_e=30_000.0, noise_e=300.0), (0, 200))
    verdict = judge_alone(fftconvolve(stars, kernel, mode="same").clip(0), ccd.detector)
    assert verdict.judgement != "good"
    assert verdict.main_cause in {"tracking", "double_stars", "motion"}, verdict.text

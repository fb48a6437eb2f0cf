"""A night to review, and the grades that observers have given in it."""

import pytest
from pydantic import SecretStr

from rapid.judging.verdicts import judge_summary
from rapid.stores.nightlog.models import collect_grades
from rapid.stores.nightlog.store import NightLog
from tests.support.display.sample_night import write_summary
from tests.support.display.stage import DAY_OBS, TOKEN
from tests.support.features import make_features

FIRST = DAY_OBS * 100_000
FWHMS = (1.0, 1.02, 1.04, 1.01, 1.03, 1.05, 1.0, 1.02, 1.2, 1.22, 1.24, 1.26)
"""The last four are soft, but within the packaged limit."""


def expose(stage, seq_num, fwhm, dimming=0.0, **setup):
    summary = write_summary(stage, seq_num, metrics={"psf_fwhm_arcsec_median": fwhm})
    features = make_features(
        seq_num, fwhm=fwhm, dimming=dimming, setup={"camera": "LATISS", "pixel_arcsec": 0.1} | setup
    )
    features = features.model_copy(update={"exposure_id": summary.exposure, "day_obs": DAY_OBS})
    verdict = judge_summary(summary, stage.results, features=features)
    stage.results.add_to_summary(summary, verdict=verdict)
    return verdict


@pytest.fixture
def stage(make_stage):
    stage = make_stage("LATISS")
    for seq_num, fwhm in enumerate(FWHMS, 1):
        expose(stage, seq_num, fwhm)
    return stage


@pytest.fixture
def url(stage, serve):
    return serve(stage.settings.model_copy(update={"token": SecretStr(TOKEN)}))


def read_grades(stage):
    overrides = collect_grades(NightLog(stage.results.engine).entries("LATISS"))
    return {exposure_id - FIRST: grade.value for exposure_id, grade in overrides.items()}

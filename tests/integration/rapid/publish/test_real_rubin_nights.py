"""The observatory's rubin_nights (0.18.2), unmodified, derives seeing and depth from our rows of ConsDB.

The test is skipped unless ``RUBIN_NIGHTS_PYTHON`` names a Python with that package (see tests/README.md).
"""

import json
import math
import os
import subprocess

import galsim
import pytest

from rapid.definitions.consdb_columns import load_columns
from rapid.rubin.consdb.rows import make_tables
from tests.support.quality.quality_images import make_field, make_sky
from tests.support.quality.truth import compute_effective_area, run_quality
from tests.support.records import make_result, make_summary

pytestmark = pytest.mark.skipif("RUBIN_NIGHTS_PYTHON" not in os.environ, reason="RUBIN_NIGHTS_PYTHON is not set")

READER = """
import collections, json, sys
import numpy as np, pandas as pd
from astropy.utils import iers
from rubin_nights import augment_visits, rubin_scheduler_addons, rubin_sim_addons

class Almanac:  # the real one needs a download, and gives only the sun and the moon
    def get_sun_moon_positions(self, mjd):
        return collections.defaultdict(lambda: np.zeros(len(mjd)))

rubin_scheduler_addons.Almanac, iers.conf.auto_download = Almanac, False
visits = augment_visits.augment_visits(pd.DataFrame([json.load(sys.stdin)]))
print(rubin_sim_addons.consdb_to_opsim(visits).iloc[0][["seeingFwhmEff", "fiveSigmaDepth"]].to_json())
"""

VISIT = {
    "s_ra": 30.0, "s_dec": -30.0, "sky_rotation": 0.0, "band": "r", "airmass": 1.1, "exp_time": 30.0, "shut_time": 30.0,
    "obs_start_mjd": 60500.1, "exp_midpt_mjd": 60500.1002, "obs_end_mjd": 60500.1004, "scheduler_note": "",
}  # fmt: skip
"""Columns of the table ``visit1``, which the observatory fills from the headers."""


def test_rubin_nights_derives_the_effective_seeing_and_the_depth():
    psf = galsim.Moffat(beta=3.0, fwhm=4.5)
    light, *_ = make_field(psf)
    metrics = run_quality(make_sky(stars=light)).metrics | {"zero_point_mag": 28.3}
    summary = make_summary(1, info={"band": "r", "exposure_time_s": 30.0})
    row = make_tables(summary, [make_result(1, metrics=metrics)], load_columns(), None)["visit1_quicklook"][""]

    command = [os.environ["RUBIN_NIGHTS_PYTHON"], "-c", READER]
    output = subprocess.run(command, input=json.dumps(VISIT | row), stdout=subprocess.PIPE, text=True, check=True)
    derived = json.loads(output.stdout)

    area_px2 = compute_effective_area(psf)
    limiting_flux_e = 5.0 * math.sqrt(area_px2 * metrics["sky_level_e"])
    assert derived["seeingFwhmEff"] == pytest.approx(0.2 * math.sqrt(area_px2 / 2.266), rel=0.02)
    assert derived["fiveSigmaDepth"] == pytest.approx(28.3 - 2.5 * math.log10(limiting_flux_e / 30.0), abs=0.04)

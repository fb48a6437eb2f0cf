"""With the summit's values, each CCD's row in ConsDB is calibrated by the reference catalogue in a real Butler."""

from contextlib import closing

import numpy as np
import pytest
import yaml
from astropy.time import Time

from payloads.astrometry.butler_catalogue import ButlerCatalogue
from payloads.astrometry.catalogue import ReferenceCatalogue
from payloads.quality.payload import ImageQuality, QualityConfig
from rapid.definitions.consdb_columns import load_columns
from rapid.errors import StoreError
from rapid.rubin.consdb.rows import make_tables
from replay.simulated.night import NightSimulator
from replay.simulated.plan import make_plan
from tests.cluster.chart import CHART
from tests.support.publish.aos_repository import AosRepository
from tests.support.records import make_result, make_summary
from tests.support.small_field import SmallField

DETECTORS = (94, 0, 188)
COLUMNS = ("zero_point", "stats_mag_lim", "eff_time", "astrom_offset_mean", "astrom_offset_std", "psf_area")


def read_summit_config(root: str) -> QualityConfig:
    """Return the configuration of the summit's quick look, for another repository."""
    files = yaml.safe_load((CHART / "values-summit.yaml").read_text())["files"]["pipelines"]
    config = yaml.safe_load(files["quicklook.yaml"])["pipelines"][0]["steps"][0]["config"]
    config["reference_catalogue"]["repository"] = root
    return QualityConfig.model_validate(config)


@pytest.fixture(scope="module")
def night(tmp_path_factory):
    """An exposure whose header is off by two arcminutes, and its stars in a Butler, as they were ten years ago."""
    folder = tmp_path_factory.mktemp("night")
    field, repository = SmallField(folder), AosRepository(folder)
    block = {"kind": "science", "n": 1, "physical_filter": "r_57", "exposure_time_s": 30.0}
    plan = {"camera": "LSSTCam", "day_obs": 20261120, "seed": 5, "detectors": DETECTORS, "stars_per_detector": 40}
    with closing(NightSimulator(make_plan(plan | {"blocks": [block]}), lambda _key, _data: None)) as simulator:
        (exposure,) = simulator.exposures
    stars = ReferenceCatalogue(field.quality_of(exposure).config.reference_catalogue).stars_around(
        exposure.ra_deg, exposure.dec_deg, 3.0, "r"
    )
    motion_deg = np.random.default_rng(1).normal(0.0, 0.05 / 3600, len(stars))
    columns = {
        "monster_ComCam_r_flux": 10 ** (-0.4 * (stars.mag - 31.4)),
        "pm_ra": np.full(len(stars), np.nan),
        "pm_dec": np.radians(motion_deg),
        "epoch": np.full(len(stars), Time.now().mjd - 3652.5),
    }
    repository.put_reference_catalogue(stars.ra_deg, stars.dec_deg - 10 * motion_deg, columns)
    return field, exposure, repository


def test_each_ccd_gets_a_zero_point_a_depth_an_effective_time_and_astrometry(night, monkeypatch):
    field, exposure, repository = night
    from_folder = field.measure(exposure)
    monkeypatch.setattr(field, "quality_of", lambda _: ImageQuality(read_summit_config(repository.root)))
    from_butler = field.measure(exposure, header=exposure.model_copy(update={"dec_deg": exposure.dec_deg + 2 / 60}))
    for ours, expected in zip(from_butler, from_folder, strict=True):
        assert ours.metrics["zero_point_mag"] == pytest.approx(expected.metrics["zero_point_mag"], abs=0.005)
    results = [make_result(1, ccd.detector, metrics=ccd.metrics) for ccd in from_butler]
    summary = make_summary(1, info={"band": "r", "exposure_time_s": 30.0})
    rows = make_tables(summary, results, load_columns(), None)["ccdvisit1_quicklook"]
    for detector in DETECTORS:
        assert all(rows[str(detector)][column] > 0 for column in COLUMNS)
        assert rows[str(detector)]["astrom_offset_mean"] < 0.05


@pytest.mark.parametrize(
    ("changes", "band", "reason"),
    [
        ({"repository": "/nowhere"}, "r", "nowhere"),
        ({"dataset_type": "gaia"}, "r", "gaia"),
        ({}, "u", "monster_ComCam_u"),
    ],
)
def test_a_catalogue_that_cannot_be_read_names_the_reason(night, changes, band, reason):
    _, exposure, repository = night
    catalogue = ButlerCatalogue(read_summit_config(repository.root).reference_catalogue.model_copy(update=changes))
    with pytest.raises(StoreError, match=f"cannot be read: .*{reason}"):
        catalogue.stars_around(exposure.ra_deg, exposure.dec_deg, 0.2, band)

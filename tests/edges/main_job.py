"""An end-to-end test from raws to the verdict on the display, with the commands that a user types. `make edges` runs it."""

import shutil

import httpx
import pytest

from rapid.client import RapidClient
from tests.compatibility.archives import unpack
from tests.support.installation import CAMERA, Installation

EXPOSURE = 2026112000011
WAIT_S = 1500.0
"""New versions of Python and numba compile every kernel again."""


def test_raws_become_a_verdict_and_a_mosaic(tmp_path, cold_start):
    night = unpack("2e0fdabf")
    shutil.copytree(night / "cameras", tmp_path / "cameras")
    shutil.copytree(next(night.glob("raws/*/*_000011")), tmp_path / "raws")
    (tmp_path / "pipelines").mkdir()
    system = Installation(tmp_path)
    assert "--workers" in system.rapid("up", "--help")
    with system.running() as display, httpx.Client(base_url=display, timeout=WAIT_S) as web:
        with RapidClient(system.environment["RAPID_REDIS_URL"], CAMERA) as client:
            client.request(exposures=EXPOSURE, accept_s=WAIT_S).wait(WAIT_S)
        summary = web.get(f"api/exposures/{EXPOSURE}/versions").json()[0]
        assert summary["n_finished"] == 2
        # Gaussian fits to the stars of these raws give 1.4 pixels of 6.4 arcsec.
        assert summary["metrics"]["psf_fwhm_arcsec_median"] == pytest.approx(8.9, rel=0.05)
        assert summary["verdict"]["judgement"] in {"good", "usable"}, summary["verdict"]
        for path in ("", "openapi.json", f"exposure/{EXPOSURE}", f"products/{summary['products']['mosaic']}"):
            assert web.get(path, follow_redirects=True).status_code == 200, path
        assert "finished 2" in system.rapid("status", "--verbose")

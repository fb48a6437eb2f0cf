"""Sharp stars and bleeds, from the raws to the verdict."""

import json

import numpy as np
import pytest
from astropy.io import fits

from tests.support.fork_server import run_rapid
from tests.support.quality.star_evidence import draw_spot, scatter


def judge(folder, *arguments):
    done = run_rapid("judge", folder, "--json", "--workers", 1, *arguments)
    return sorted(json.loads(done.stdout), key=lambda row: row["exposure_id"])


def test_sharp_sources_are_stars_if_they_recur(tmp_path):
    # A frame's seed places its sources. Those of the first two fields cannot be told from each other in one image.
    fields = {10.0: [1, 1, 1, 2], 20.0: [3, 4], 30.0: [5]}
    frames = [(ra_deg, seed) for ra_deg, seeds in fields.items() for seed in seeds]
    for minute, (ra_deg, seed) in enumerate(frames):
        rng = np.random.default_rng(seed)
        light = scatter(rng, [flux * draw_spot(rng, 1.4) for flux in np.geomspace(5000, 2500, 14)])
        pixels = np.random.default_rng(minute).poisson(light + 300).astype(np.uint16)
        cards = {"INSTRUME": "Short", "IMAGETYP": "LIGHT", "EXPTIME": 50.0, "EGAIN": 1.0, "SECPIX": 2.5}
        cards |= {"DATE-OBS": f"2026-11-20T22:0{minute}:00", "RA": ra_deg, "DEC": 30.0}
        fits.writeto(tmp_path / f"{minute}.fits", pixels, fits.Header(cards))

    rows = judge(tmp_path)
    assert [row["grade"] for row in rows] == ["good", "good", "good", "bad", "usable", "bad", "usable"]
    assert rows[3]["cause_kind"] == "no_stars"
    assert "may be cosmic rays" in rows[-1]["cause"]


@pytest.mark.parametrize("full_well", [1.0, 0.7], ids=["flagged", "below the nominal saturation"])
def test_bleeds_and_an_edge_bleed_need_no_action_and_hide_no_unstable_bias(tmp_path, full_well):
    camera = tmp_path / "LSSTCam.yaml"
    camera.write_text(json.dumps({"base": "LSSTCam", "only": ["R22_S11"], "scale_down": 2}))
    visit = {"kind": "science", "n": 1, "physical_filter": "r_57", "bright_stars_per_deg2": 4000}
    visit["bleeds"] = {"full_well": full_well, "edge_amps": ["C03"]}
    blocks = [visit, visit | {"causes": {"jumping_amps": {"R22_S11": ["C14"]}}}]
    (tmp_path / "plan.yaml").write_text(json.dumps({"camera": str(camera), "day_obs": 20261120, "blocks": blocks}))
    assert run_rapid("replay", "simulate", tmp_path / "plan.yaml", "--out", tmp_path).returncode == 0

    healthy, jumping = judge(tmp_path / "raws", "--camera", camera)
    assert healthy["grade"] == "good", healthy["cause"]
    assert not healthy["action"]
    assert "report R22_S11 C14 to camera support" in jumping["action"]

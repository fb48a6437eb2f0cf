"""Guider files are measured, gathered and stored exactly once, even with killed roles and duplicate files."""

import json

import numpy as np
import pytest

from rapid.job_queue.client import JobQueue
from rapid.job_queue.models import EventKind
from rapid.stores.products.store import open_products
from rapid.stores.results.models import DetectorResult
from tests.support.guider import make_guider_raw, make_stamps
from tests.support.system.roles import Roles
from tests.support.waiting import TIMEOUT_S

CAMERA = "LSSTCam"
N_STAMPS = 12
AMPLITUDE_PX = 1.0
ARCSEC_PER_PX = 0.2
SETTINGS = {"camera": CAMERA, "gather_timeout_s": 600, "regather_timeout_s": 900, "deadline_s": 900}
"""Long timeouts, so that a slow machine produces no additional, partial version of a summary."""


@pytest.fixture
def guiders(roles: Roles) -> Roles:
    """Roles of a camera that has guiders."""
    roles.job_queue.close()
    roles.job_queue = JobQueue(roles.valkey.url, CAMERA)
    roles.job_queue.load_lua_functions()
    return roles


def take(roles: Roles, seq_num: int, folder: str = "first") -> int:
    """Let a guider file arrive, whose star swings along x; return the exposure's id."""
    x = 25 + AMPLITUDE_PX * np.sin(2 * np.pi * np.arange(N_STAMPS) / N_STAMPS)
    path = roles.raws / folder / f"MC_O_20261120_{seq_num:06d}_R00_SG0_guider.fits"
    path.parent.mkdir(exist_ok=True)
    temporary = path.with_suffix(".part")
    temporary.write_bytes(make_guider_raw(make_stamps(x, 50 + 0 * x), seq_num=seq_num))
    temporary.rename(path)
    return 20261120 * 100_000 + seq_num


def wait_for_gathered(roles: Roles, exposure: int) -> None:
    roles.wait_for(
        lambda event: event.kind is EventKind.SUMMARY_READY and event.batch_id == f"prompt.{exposure}.guider",
        timeout_s=TIMEOUT_S,
    )


def read_result(roles: Roles, exposure: int) -> DetectorResult:
    (result,) = roles.results.results(exposure, camera=CAMERA)
    return result


@pytest.mark.usefixtures("with_plots")
def test_a_guider_file_is_measured_and_gathered_once_though_all_roles_are_killed_and_it_comes_twice(guiders: Roles):
    kinds = ("head", "gather", "worker")
    for kind in kinds:
        guiders.start(kind, f"{kind}-0", **SETTINGS)
    first = take(guiders, 1)
    wait_for_gathered(guiders, first)
    before = read_result(guiders, first)
    assert (before.pipeline, before.metrics["guider_n_with_star"]) == ("guider", N_STAMPS)
    swing = 2.3548 * np.sqrt(0.5 * 0.5 * AMPLITUDE_PX**2) * ARCSEC_PER_PX  # of one axis; the other stands still
    assert before.metrics["guider_motion_fwhm_arcsec"] == pytest.approx(swing, rel=0.05)
    products = open_products(str(guiders.folder / "data/products"))
    assert products.get(before.products["guider_movie"])[4:8] == b"ftyp"
    star = json.loads(products.get(before.products["guider_star"]))
    assert len(star["x_px"]) == N_STAMPS
    assert star["time_s"][1] == pytest.approx(0.5, abs=1e-4)
    summaries = guiders.results.summary_versions(CAMERA, first)

    for kind in kinds:
        guiders.kill(f"{kind}-0")
    take(guiders, 1, "again")
    second = take(guiders, 2)
    for kind in kinds:
        guiders.start(kind, f"{kind}-1", **SETTINGS)
    wait_for_gathered(guiders, second)
    assert read_result(guiders, second).metrics["guider_n_with_star"] == N_STAMPS
    assert read_result(guiders, first) == before
    plot_fields = {"products", "timings"}  # the new gather draws those that the killed one had not
    (summary,) = guiders.results.summary_versions(CAMERA, first)
    assert [summary.model_dump(exclude=plot_fields)] == [
        earlier.model_dump(exclude=plot_fields) for earlier in summaries
    ]
    assert guiders.stop("worker-1") == 0

"""One night at the summit: shadow mode first, then all duties. Each test continues the night of the one before.

`make rehearsal` runs this file once for each stage, which it names in ``REHEARSAL_STAGE``.
"""

import asyncio
import contextlib
import io
import json
import os
import re
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import AbstractContextManager
from functools import partial

import httpx
import numpy as np
import pytest
import redis
from astropy.io import fits

from rapid.client import RapidClient
from rapid.coordination.control.store import ControlStore
from rapid.definitions.camera.store import load_camera
from rapid.definitions.pipeline.store import default_pipeline_registry
from rapid.job_queue.client import JobQueue
from rapid.rubin.consdb.comparison import ConsDBReader
from tests.cluster.nodes import GATEWAY, two_nodes
from tests.rehearsal.active_optics import ActiveOpticsLoop
from tests.rehearsal.cluster import NODE_LOST_AFTER_S, Cluster
from tests.rehearsal.deployment import WAIT_S, Deployment
from tests.rehearsal.observatory import CAMERA, CORNERS, RUBINTV_PROFILE, SCIENCE, SCIENCE_BUCKET, run_observatory
from tests.rehearsal.processes import HOST, Processes
from tests.rehearsal.settings_change import measure_settings_change
from tests.rehearsal.times import report_time
from tests.support import waiting
from tests.support.head.real_ocps import SalIndex, start_ocps
from tests.support.publish.real_mtaos import import_observatory
from tests.support.publish.real_rubintv import serving

pytestmark = [pytest.mark.timeout(3600), pytest.mark.filterwarnings("ignore")]  # those of the observatory's code

OFFSET_UM = (2000.0, -1500.0)
PIPELINES = {"quicklook", "donut", "wavefront"}
STANDBYS = (*(f"roles.{role}.replicas=2" for role in ("head", "gather", "publish")), "workers.wavefront.replicas=2")
wait_until = partial(waiting.wait_until, timeout_s=WAIT_S, interval_s=3.0)


@pytest.fixture(scope="module")
def summit(request, tmp_path_factory) -> Iterator[Deployment]:
    """The chart beside the observatory. It begins in shadow mode, unless that test is left out."""
    begins_in_shadow = any("shadow_mode" in test.name for test in request.session.items)
    folder, neighbours = tmp_path_factory.mktemp("pods"), tmp_path_factory.mktemp("observatory")
    with contextlib.ExitStack() as running:
        if os.environ["REHEARSAL_STAGE"] == "cluster":
            machines = running.enter_context(
                two_nodes(tmp_path_factory.getbasetemp() / "cluster", lost_after_s=NODE_LOST_AFTER_S)
            )
            deployment = Cluster(running.enter_context(run_observatory(neighbours, GATEWAY)), folder, *machines)
        else:
            deployment = Processes(running.enter_context(run_observatory(neighbours, HOST)), folder)
            running.callback(deployment.close)
        deployment.install(*(["shadow=true"] if begins_in_shadow else STANDBYS))
        yield deployment


@pytest.fixture(scope="module")
def loop(summit) -> Iterator[ActiveOpticsLoop]:
    """OCPS with the summit's login, and MTAOS."""
    host, port = summit.address("redis-service")
    login = {"REDIS_HOST": host, "REDIS_PORT": str(port), "REDIS_PASSWORD": summit.observatory.vault["redis-password"]}
    with pytest.MonkeyPatch.context() as patch:
        for name, value in login.items():
            patch.setenv(name, value)
        ocps = asyncio.run(start_ocps(SalIndex.RA, "", patch))
    with ocps.redis, import_observatory() as (mtaos, ofc):
        yield ActiveOpticsLoop(summit.observatory, ocps, mtaos, ofc, OFFSET_UM)


@pytest.fixture(scope="module")
def rubintv(summit) -> Iterator[httpx.Client]:
    """The API of the summit's RubinTV, which logs in to Redis as OCPS does."""
    observatory, (host, port) = summit.observatory, summit.address("redis-service")
    redis_url = f"redis://:{observatory.vault['redis-password']}@{host}:{port}"
    with (
        serving(
            observatory.folder, observatory.s3.endpoint_url, redis_url, site="SUMMIT", profile=RUBINTV_PROFILE
        ) as url,
        httpx.Client(base_url=f"{url}/api", timeout=WAIT_S, trust_env=False) as web,
    ):
        yield web


def get(summit: Deployment, service: str, path: str) -> str:
    """Return a page of a Service, with the headers that Gafaelfawr's ingress sets; empty if it is not available."""
    url, headers = "http://{}:{}".format(*summit.address(service)), {"Host": "localhost", "X-Auth-Request-User": "ann"}
    with contextlib.suppress(httpx.TransportError):
        response = httpx.get(f"{url}{path}", headers=headers, timeout=60, trust_env=False, verify=False)  # noqa: S501 - plain HTTP
        return response.text if response.is_success else ""
    return ""


def list_summaries(summit: Deployment, exposure: int) -> list[dict]:
    return json.loads(get(summit, "rapid-display", f"/rapid/api/exposures/{exposure}/versions") or "[]")


def wait_for_verdict(summit: Deployment, exposure: int, *, interval_s: float = 3.0) -> None:
    def is_judged() -> bool:
        versions = list_summaries(summit, exposure)
        return any(item["pipeline"] == "quicklook" and item["is_complete"] and item["verdict"] for item in versions)

    wait_until(is_judged, f"the verdict of {exposure}", interval_s=interval_s)


def read_answer(summit: Deployment, visit: int) -> dict | None:
    """Return the answer to the request for a wavefront. OCPS itself may not read it."""
    with redis.Redis.from_url(summit.script_url()) as client:
        return json.loads(client.lindex(f"{CAMERA}-FROM-OCS_CWFS:{visit}", 0) or "null")


def close_loop(loop: ActiveOpticsLoop, visit: int, physical_filter: str, *, n_corners: int = len(CORNERS)) -> None:
    """Ask for a wavefront and correct it. On a busy machine, tables without values come first; so poll again."""
    start_s = time.monotonic()
    loop.ask(visit)
    wavefronts_um = wait_until(lambda: len(read := loop.read(visit)) >= n_corners and read, f"wavefronts of {visit}")
    assert len(wavefronts_um) == n_corners
    loop.correct(wavefronts_um, physical_filter)
    print(f"{visit}: corrected after {time.monotonic() - start_s:.0f} s; the offset is {loop.offset_um.round()} um")


def test_a_changed_setting_reaches_all_workers_of_the_summit(tmp_path):
    if os.environ["REHEARSAL_STAGE"] == "cluster":
        pytest.skip("it has a control plane of its own")
    n_workers, seconds = measure_settings_change(tmp_path)
    report_time(f"a setting reaches {n_workers} workers", seconds)


def test_shadow_mode_judges_an_exposure_and_leaves_the_stores_of_the_neighbours_alone(summit, loop):
    before = summit.observatory.read_stores()
    visit = loop.expose("r_57")
    loop.ask(visit)
    wait_for_verdict(summit, visit)
    wait_until(lambda: get(summit, "rapid-display", f"/rapid/api/exposures/{visit}/wavefront"), "a wavefront")
    assert summit.observatory.read_stores() == before
    assert read_answer(summit, visit) is None


@pytest.mark.usefixtures("rubintv")
def test_an_upgrade_takes_over_all_duties(summit, loop):
    summit.install()
    close_loop(loop, summit.observatory.exposures[0], "r_57")
    wait_until(lambda: all(summit.observatory.read_stores().values()), "results in each store")


def test_a_corner_without_donuts_does_not_stall_the_active_optics(loop):
    close_loop(loop, loop.expose("r_57", dark_corner="R04"), "r_57", n_corners=3)


def test_the_raws_have_the_header_conventions_of_the_real_camera(summit):
    bucket = summit.observatory.bucket
    keys = (item["Key"] for item in bucket.list_objects_v2(Bucket=SCIENCE_BUCKET)["Contents"])
    raw = bucket.get_object(Bucket=SCIENCE_BUCKET, Key=max(key for key in keys if key.endswith(".fits")))
    header = fits.getheader(io.BytesIO(raw["Body"].read()))
    assert header["FOCUSZ"] < -1.0, "the hexapod's position in focus is not zero"
    assert header["SHUTTIME"] != header["EXPTIME"]
    assert (header["VIGNETTE"], header["TRACKSYS"]) == ("NO", "RADEC")


def test_raws_are_announced_through_kafka(summit):
    taken = re.compile(r'rapid_kafka_records_total\{outcome="taken",topic="lsst.s3.(raw|wf).lsstcam"\} [1-9]')
    wait_until(lambda: len(taken.findall(get(summit, "rapid-head", "/metrics"))) == 2, "announcements of both buckets")


@pytest.mark.parametrize("roles", [("head", "publish"), ("wavefront",)], ids=" and ".join)
def test_mtaos_is_answered_while_pods_are_lost_and_the_filter_is_changed(summit, loop, roles):
    with summit.without(*roles), ThreadPoolExecutor() as mtaos:
        visit = loop.expose("i_39")
        start_s = time.monotonic()
        loop.ask(visit)
        reading = mtaos.submit(loop.read, visit)
        wait_until(partial(summit.observatory.list_tables, visit), "the placeholders", interval_s=1.0)
        print(f"{visit}: placeholders after {time.monotonic() - start_s:.0f} s")
        assert reading.result() == {}
        print(f"{visit}: refused after {time.monotonic() - start_s:.0f} s")
    close_loop(loop, visit, "i_39")


def test_an_exposure_survives_an_upgrade_of_all_roles(summit, loop):
    visit = loop.expose("i_39")
    summit.install("roles.head.replicas=2", "settings.RAPID_DRAIN_S=30")
    close_loop(loop, visit, "i_39")


def test_the_active_optics_has_converged(loop):
    assert np.hypot(*loop.offset_um) < 0.2 * np.hypot(*OFFSET_UM)


def test_every_exposure_has_its_verdict_its_answer_and_its_row_in_consdb(summit):
    observatory = summit.observatory

    def is_complete(visit: int) -> bool:
        return {item["pipeline"] for item in list_summaries(summit, visit) if item["is_complete"]} >= PIPELINES

    for visit in observatory.exposures:
        wait_for_verdict(summit, visit)
        assert wait_until(partial(read_answer, summit, visit), f"the answer for {visit}")["state"] == "done"
        wait_until(partial(is_complete, visit), f"all pipelines of {visit}")

    def list_visits() -> list[int]:
        return sorted(row["visit_id"] for row in observatory.consdb.rows(CAMERA, "visit1_quicklook"))

    wait_until(lambda: list_visits() == observatory.exposures, "all rows")
    for row in observatory.consdb.rows(CAMERA, "ccdvisit1_quicklook"):
        if row["detector"] in SCIENCE:
            assert row.keys() >= {"zero_point", "stats_mag_lim", "eff_time", "astrom_offset_mean"}


def test_the_old_nights_in_the_buckets_are_left_alone(summit):
    assert list_summaries(summit, summit.observatory.exposures[0])
    assert not any(list_summaries(summit, exposure) for exposure in summit.observatory.old_exposures)


def test_the_comparison_reads_the_filled_columns_of_the_real_server(summit):
    reader = ConsDBReader(summit.observatory.consdb.url, CAMERA.lower())
    filled = reader.list_filled_columns(summit.observatory.day_obs, [1, 2])
    assert filled >= {"ccdvisit1_quicklook.zero_point", "ccdvisit1_quicklook.psf_area"}
    assert "ccdvisit1_quicklook.max_dist_to_nearest_psf" not in filled


def test_rubintv_shows_the_newest_exposure_and_steers(summit, rubintv):
    def read_seq_num() -> int | None:
        response = rubintv.get("summit/lsstcam/focal_plane_mosaic/current")
        return (response.json() or {}).get("seq_num") if response.is_success else None

    wait_until(lambda: read_seq_num() == len(summit.observatory.exposures), "the newest mosaic")
    key = "RUBINTV_CONTROL_VISIT_PROCESSING_MODE"
    rubintv.post("redis", json={"key": key, "value": "ALTERNATING"}).raise_for_status()
    readback = {"key": f"{key}_READBACK", "value": "ALTERNATING"}
    wait_until(lambda: readback in rubintv.get("redis/controlvalues").json(), "the readback")


def test_a_full_array_pair_needs_no_wavefront_worker_and_mtaos_refuses_too_few_ccds(summit, loop):
    with summit.without("wavefront"):
        intra, extra = summit.observatory.expose_pair()
        loop.ask(intra, extra)
        wait_until(lambda: summit.observatory.list_tables(extra) == list(SCIENCE), "the tables of the pair")
    assert loop.read(intra, extra, timeout_s=75.0) == {}
    assert summit.observatory.list_tables(extra) == list(SCIENCE)


def time_exposure(summit: Deployment, loop: ActiveOpticsLoop, loss: AbstractContextManager, what: str) -> int:
    """Report the time from a loss until an exposure that arrives with it has its complete verdict and its wavefronts."""
    with contextlib.ExitStack() as lasting, ThreadPoolExecutor() as mtaos:
        with summit.observatory.holding_raws():
            visit = loop.expose("i_39")
            start_s = time.monotonic()
            lasting.enter_context(loss)

        def time_wavefronts() -> None:
            wait_until(lambda: len(loop.read(visit)) == len(CORNERS), f"wavefronts of {visit}", interval_s=0.5)
            report_time(f"{what}, wavefronts", time.monotonic() - start_s)

        reading = mtaos.submit(time_wavefronts)
        wait_for_verdict(summit, visit, interval_s=0.5)
        report_time(f"{what}, verdict", time.monotonic() - start_s)
        reading.result()
    return visit


@contextlib.contextmanager
def open_control(summit: Deployment) -> Iterator[ControlStore]:
    with JobQueue(summit.redis_url("operator"), CAMERA) as job_queue:
        yield ControlStore(job_queue.connection, load_camera(CAMERA), default_pipeline_registry())


@pytest.mark.parametrize("with_valkey", [False, True], ids=["without Valkey", "with Valkey"])
def test_verdicts_wavefronts_settings_and_requests_outlast_a_loss(summit, loop, with_valkey):
    """As processes, pods are killed. In the cluster, their node is switched off."""
    summit.install(*STANDBYS)
    summit.prepare_loss(with_valkey=with_valkey)
    loop.reconnect()
    close_loop(loop, loop.expose("i_39"), "i_39")  # the first exposure of new pods is slow
    time_exposure(summit, loop, contextlib.nullcontext(), "nothing lost")

    patterns = {f"before_{len(summit.observatory.exposures)}": "R22"}
    with open_control(summit) as control, RapidClient(summit.script_url(), CAMERA) as client:
        state = control.change({"patterns": patterns}, by="ann", door="cli").state
        request = client.request(exposures=[summit.observatory.exposures[-1] + 1], detectors="science")
        assert request.wait_accepted(WAIT_S)

    answered = [earlier for earlier in summit.observatory.exposures if read_answer(summit, earlier)]
    visit = time_exposure(summit, loop, summit.losing(), f"loss {'with' if with_valkey else 'without'} Valkey")

    with open_control(summit) as control, RapidClient(summit.script_url(), CAMERA) as client:
        assert control.read().state == state
        assert client.find(request.ticket).wait(WAIT_S).exposures
    if with_valkey:
        wait_until(lambda: "board_lost_data" in get(summit, "rapid-display", "/rapid/api/alerts"), "the alert")
        for earlier in answered:
            wait_until(partial(read_answer, summit, earlier), f"the restored answer for {earlier}")
    loop.reconnect()
    close_loop(loop, visit, "i_39")


def test_the_pods_of_the_observatory_survive_the_night_and_a_full_cluster(summit, loop):
    summit.crowd_the_nodes()
    close_loop(loop, loop.expose("i_39"), "i_39")
    phases = summit.read_phases()
    assert {phase for name, phase in phases.items() if not name.startswith("rapid-")} == {"Running"}
    assert "mount" in phases

"""A site with long names, a failing CCD, and one of everything that a page can change."""

from collections.abc import Iterator
from contextlib import contextmanager
from datetime import UTC, date, datetime

import httpx
import numpy as np
from pydantic import SecretStr

from payloads.verdict.verdict import Cause, CauseKind, Check, Evidence, Judgement, Verdict
from rapid.job_queue.models import EventKind
from rapid.stores.alerts.models import AlertCondition, Severity
from rapid.stores.alerts.store import AlertStore
from rapid.stores.results.cluster_commands.models import SupervisorRecord
from rapid.stores.results.cluster_commands.store import ClusterCommandStore
from rapid.stores.results.models import CalibRecord, CalibState, QuarantineRecord
from rapid.stores.trends.search import TrendSearch
from replay.simulated.trends import METRICS, list_channels, load_arrays, simulate
from tests.support.display.request_server_thread import RequestServerThread
from tests.support.display.sample_night import write_sample_night, write_summary
from tests.support.display.stage import DAY_OBS, TOKEN, Stage, make_jpeg, serve_display
from tests.support.stored_features import store_two_nights
from tests.support.waiting import TIMEOUT_S, wait_until

FIRST = DAY_OBS * 100_000
FAULTY = FIRST + 40
LONG_TARGET = "NGC 6960 Western Veil, mosaic panel 12 of 16"
LONG_REASON = "The readout board of this raft has been noisy since the power cut, and so are both of its neighbours."
LONG_AUTHOR = "Maximiliane Featherstonehaugh-Cholmondeley"
LONG_RUN = "new_flats_after_the_filter_wheel_was_cleaned_in_november"


def name_calib(kind: str, detector: int) -> str:
    return f"LSSTComCam-{detector:03d}-{kind}-20261120T200000-v1"


def _write_exposures(stage: Stage) -> None:
    write_sample_night(stage)
    stage.products.put("mosaic.jpg", make_jpeg(1), content_type="image/jpeg")
    amplifiers = tuple(f"R22_S11 C0{number}" for number in range(8))
    cause = Cause(
        kind=CauseKind.DEAD_AMPS, text=LONG_REASON, evidence=(Evidence(what="size", value=1.0),), components=amplifiers
    )
    check = Check(
        requirement="image_quality", title="FWHM", value=0.8, limit=1.2, is_upper=True, judgement=Judgement.GOOD
    )
    fault = Verdict(
        judgement=Judgement.BAD,
        reason=f"Dead amplifiers: {', '.join(amplifiers)} show no signal. {LONG_REASON}",
        advice="Tell the camera's engineer, and exclude these amplifiers until they are repaired.",
        causes=(cause,),
        checks=(check,),
    )
    for seq_num in range(33, 41):
        write_summary(
            stage,
            seq_num,
            metrics={"psf_fwhm_arcsec_median": 0.8, "psf_e_median": 0.02},
            info={"object_name": LONG_TARGET, "file_name": f"{LONG_TARGET}_r_300s_gain100_{seq_num:04d}.fits"},
            verdict=fault if FIRST + seq_num == FAULTY else Verdict(judgement=Judgement.GOOD, checks=(check,)),
            products={"mosaic": "mosaic.jpg"},
        )


def _write_calibs(stage: Stage) -> None:
    for kind, state in (("bias", CalibState.CERTIFIED), ("dark", CalibState.CERTIFIED), ("flat", CalibState.REJECTED)):
        for detector in (4, 5):
            record = CalibRecord(
                calib_id=name_calib(kind, detector),
                camera=stage.camera.name,
                detector=detector,
                kind=kind,
                valid_from=datetime.fromisoformat("2026-11-20T20:00"),
                version=1,
                path=f"{kind}{detector}.fits",
                sha256=f"{kind}{detector}",
                created_at=datetime.now(UTC),
                outcome="fail" if state is CalibState.REJECTED else "pass",
                failures=[f"C0{number} NOISE" for number in range(8)] if state is CalibState.REJECTED else [],
                state=state,
            )
            stage.results.add_calib(lambda _, record=record: record)
    (result,) = (one for one in stage.results.results(FIRST + 1, camera=stage.camera.name) if one.detector == 4)
    result.provenance.calibs["bias"] = name_calib("bias", 4)
    stage.results.put_result(result)

    metric, channels = next(one for one in METRICS if one.name == "mean_e"), list_channels(stage.camera)
    values = simulate(metric, 60, len(channels), np.random.default_rng(1))
    values[40:, 5] += 1.0
    load_arrays(stage.results.engine, stage.camera.name, channels, [metric], lambda _: values, date(2026, 9, 1))
    TrendSearch(stage.results.engine).run(stage.camera.name)


def _write_trouble(stage: Stage) -> None:
    name = stage.camera.name
    for seq_num, detector in ((31, 4), (32, 5)):
        stage.post(seq_num, [detector])
        stage.fail(detector, LONG_REASON)
        stage.gather(with_mosaic=False)
    uri = f"/data/raws/2026-11-20/{LONG_TARGET.replace(' ', '_')}/light_r_300s_gain100_0007.fits"
    stage.results.put_quarantine(
        QuarantineRecord(camera=name, uri=uri, code="raw_truncated", reason=LONG_REASON, quarantined_at=stage.now)
    )
    host = "summit-worker-12.observatory.example"
    supervisor = SupervisorRecord(name=f"{host}:/data", host=host, n_workers=2, max_workers=4, seen_at=stage.now)
    ClusterCommandStore(stage.results.engine).put_supervisor(name, supervisor)

    troubles = [
        AlertCondition(key=key, rule=key, severity=Severity.SERIOUS, text=LONG_REASON)
        for key in ("disk_space", "failed_jobs", "slow_verdicts")
    ]
    for alert in AlertStore(stage.results.engine).reconcile(name, troubles, now=stage.now, day_obs=DAY_OBS):
        stage.job_queue.publish(EventKind.ALERT_CHANGED, data=alert.to_event(alert.status))


def _make_changes(client: httpx.Client) -> None:
    def post(path: str, **body: object) -> dict:
        response = client.post(f"/api/{path}", json=body)
        assert response.is_success, response.text
        return response.json() if response.content else {}

    for text in ("to edit", "to retract", "to restore"):
        entry = post("log", exposure_id=FIRST + 2, text=f"{text}: {LONG_REASON}")
    client.delete(f"/api/log/{entry['id']}").raise_for_status()
    for target in ("R22_S01/C03", "R22_S02"):
        post("exclusions", targets=[target], reason=LONG_REASON)
    post("control/patterns/the_corners_of_the_focal_plane", expression="R22_S00,R22_S22")
    post("control/patterns/spare", expression="R22_S00")
    client.patch("/api/control", json={"timeouts": {"gather_s": 8}}).raise_for_status()
    post("exposure-exclusions", exposures=[FIRST + 1], reason=LONG_REASON)
    post("exclusion-rules", expression="bias_mean_adu > 5", first_day=DAY_OBS, reason=LONG_REASON)
    post("alerts/3/silence", duration_s=7200, reason=LONG_REASON)
    post("baselines/forgotten", field="Vega", reason=LONG_REASON)
    post(f"nights/{DAY_OBS}/limits", requirement="ellipticity", limit=0.3)
    post("requests", select={"next": {"n": 3}}, label=LONG_REASON)
    post("campaigns", run=LONG_RUN, nights=[DAY_OBS], label=LONG_REASON)
    post("campaigns", run="ended", nights=[DAY_OBS])
    client.delete("/api/campaigns/ended")
    wait_until(lambda: client.get("/api/campaigns/ended").json()["finished_ms"], "the campaign has ended")


@contextmanager
def serve_troubled_site(stage: Stage) -> Iterator[str]:
    """Fill an empty stage, and yield the URL of its display."""
    store_two_nights(stage.results, stage.camera.name)
    _write_exposures(stage)
    _write_calibs(stage)
    _write_trouble(stage)
    stage.pretend_to_run()
    headers = {"Authorization": f"Bearer {TOKEN}", "X-Rapid-User": LONG_AUTHOR}
    with (
        RequestServerThread(stage),
        serve_display(stage.settings.model_copy(update={"token": SecretStr(TOKEN)})) as url,
        httpx.Client(base_url=url, headers=headers, timeout=TIMEOUT_S) as client,
    ):
        _make_changes(client)
        yield url

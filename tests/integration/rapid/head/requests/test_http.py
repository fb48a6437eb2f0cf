"""Requests over HTTP, and the OCPS job interface, as a client written from its description drives it."""

import asyncio
import json

import httpx
import pytest
from pydantic import SecretStr

from rapid.display.app import create_app
from rapid.display.settings import DisplaySettings
from tests.support.head.request_world import exposure
from tests.support.waiting import BEYOND_TIMEOUT_S, TIMEOUT_S, async_wait_until

TOKEN = "correct-horse-battery"
AUTH = {"Authorization": f"Bearer {TOKEN}"}


@pytest.fixture
async def web(stage, tmp_path, monkeypatch):
    monkeypatch.setattr("rapid.display.api.requests.ACCEPT_S", TIMEOUT_S)  # the head is on the same busy machine
    monkeypatch.setattr("rapid.base.http.fair_queue.MAX_WAIT_S", TIMEOUT_S)
    settings = DisplaySettings(
        camera="SmallCam9",
        redis_url=stage.url,
        results_url=str(tmp_path / "results.sqlite"),
        products_url=str(tmp_path / "products"),
        token=SecretStr(TOKEN),
    )
    app = create_app(settings)
    transport = httpx.ASGITransport(app=app, raise_app_exceptions=False)
    async with (
        app.router.lifespan_context(app),
        httpx.AsyncClient(transport=transport, base_url="http://rapid") as client,
    ):
        yield client


async def woken(call):
    """Return the result of a long poll, and fail before the poll would end by itself."""
    async with asyncio.timeout(TIMEOUT_S):
        return await call


async def test_a_post_returns_its_location_and_the_answer_when_it_is_done(stage, web):
    await stage.take(1)
    posted = await web.post("/api/requests", json={"select": {"exposures": [exposure(1)]}}, headers=AUTH)
    assert posted.status_code == 202
    document = posted.json()
    assert posted.headers["Location"] == document["self_url"]
    assert document["request"]["state"] in {"accepted", "running", "waiting"}
    assert document["request"]["asked_by"] == "token"
    waiting = asyncio.create_task(web.get(document["self_url"], params={"wait_s": BEYOND_TIMEOUT_S}))
    await stage.work()
    answer = (await woken(waiting)).json()["request"]
    assert answer["state"] == "done"
    assert answer["answer"]["exposures"][0]["metrics"]["psf_fwhm_arcsec_median"] == 0.8
    listed = (await web.get("/api/requests", params={"state": "done"})).json()["requests"]
    assert [item["self_url"] for item in listed] == [document["self_url"]]


async def test_a_wait_that_times_out_returns_the_current_state(stage, web):
    posted = await web.post("/api/requests", json={"select": {"exposures": [exposure(1)]}}, headers=AUTH)
    url = posted.json()["self_url"]

    async def is_waiting() -> bool:
        return (await web.get(url)).json()["request"]["state"] == "waiting"

    await async_wait_until(is_waiting, "the request waits for its exposure")
    answer = await web.get(url, params={"wait_s": 0.1})
    assert answer.status_code == 200
    assert answer.json()["request"]["state"] == "waiting"


async def test_the_changes_of_a_request_can_be_followed(stage, web):
    await stage.take(1)
    await stage.work()
    posted = await web.post("/api/requests", json={"select": {"exposures": [exposure(1)]}}, headers=AUTH)
    async with web.stream("GET", posted.json()["self_url"] + "/events") as stream:
        events = [line.removeprefix("event: ") async for line in stream.aiter_lines() if line.startswith("event: ")]
    assert events[0] == "accepted"
    assert events[-1] == "done"


async def test_a_request_is_cancelled_by_delete(stage, web):
    posted = await web.post("/api/requests", json={"select": {"exposures": [exposure(1)]}}, headers=AUTH)
    answer = await web.delete(posted.json()["self_url"], headers=AUTH)
    assert answer.status_code == 202
    assert answer.json()["request"]["state"] == "cancelled"
    again = await web.delete(posted.json()["self_url"], headers=AUTH)
    assert again.json()["request"]["state"] == "cancelled"


async def test_an_idempotency_key_makes_two_posts_one(stage, web):
    body = {"select": {"exposures": [exposure(1)]}}
    first = await web.post("/api/requests", json=body, headers=AUTH | {"Idempotency-Key": "k-1"})
    second = await web.post("/api/requests", json=body, headers=AUTH | {"Idempotency-Key": "k-1"})
    assert second.status_code == 202
    assert first.headers["Location"] == second.headers["Location"]


async def test_changes_need_the_token(stage, web):
    for method, path in (
        ("POST", "/api/requests"),
        ("DELETE", "/api/requests/1-0"),
        ("PUT", "/job"),
        ("DELETE", "/job/1-0"),
    ):
        answer = await web.request(method, path, json={})
        assert answer.status_code == 401, path
        assert answer.json()["error"]["code"] == "unauthorized"
        wrong = await web.request(method, path, json={}, headers={"Authorization": "Bearer not-the-token"})
        assert wrong.status_code == 401, path


INVALID = [
    (b"", 422, "request"),
    (b"{", 422, "request"),
    (b"[]", 422, "request"),
    (b"\xff\xfe", 422, "request"),
    (b"[" * 100_000, 422, "request"),
    (b'{"select": {"exposures": [1e999]}}', 422, "select.exposures.0"),
    (b'{"select": {"exposures": [NaN]}}', 422, "request"),
    (b'{"select": {}}', 422, "select"),
    (b'{"select": {"exposures": [2026112000001]}, "pipeline": "nope"}', 422, "pipeline"),
    (b'{"select": {"exposures": [2026112000001]}, "pipeline": "../../etc/passwd"}', 422, "pipeline"),
    (b'{"select": {"exposures": [2026112000001]}, "run": "../up"}', 422, "run"),
    (b'{"select": {"exposures": [2026112000001]}, "client_key": "../up"}', 422, "client_key"),
    (b'{"select": {"exposures": [2026112000001]}, "detectors": [400]}', 422, "detectors.0"),
    (b'{"select": {"exposures": [2026112000001]}, "detectors": "R22 &&"}', 422, "detectors"),
    (b'{"select": {"exposures": [2026112000001]}, "pipeline": "quicklook", "config": {"isr": {"x": 1}}}', 422, "config.isr.x"),
    (b'{"select": {"exposures": [2026112000001]}, "pipeline": "quicklook", "config": {"x": {}}}', 422, "config.x"),
    (b'{"select": {"exposures": [2026112000001]}, "surprise": 1}', 422, "surprise"),
    (b'{"select": {"exposures": [2026112000001]}, "version": 2}', 422, "version"),
    (b'{"select": {"exposures": ["2026112000001-2026112010000"]}}', 422, "select.exposures.0"),
    (json.dumps({"select": {"exposures": list(range(1, 10_001))}}).encode(), 422, "select.exposures"),
    (b'{"label": "' + b"x" * 2_000_000 + b'"}', 413, None),
    (b'{"label": "' + b"x" * 300_000 + b'"}', 422, "request"),
    (b'{"select": {"exposures": [2026112000001]}, "label": "\\ud800"}', 422, "request"),
    (b'{"select": {"exposures": [2026112000001]}, "combine": "focus_sweep"}', 422, "select.exposures"),
    (b'{"select": {"exposures": [2026112000001]}, "deadline_s": -1}', 422, "deadline_s"),
]  # fmt: skip


async def test_what_is_not_valid_is_refused_with_the_field(stage, web):
    for body, status, field in INVALID:
        answer = await web.post("/api/requests", content=body, headers=AUTH)
        assert answer.status_code == status, (body[:100], answer.text)
        error = answer.json()["error"]
        assert error["field"] == field, (body[:100], error)
        assert error["message"]
        assert len(answer.content) < 3000
    assert await stage.client.recent() == []


async def test_a_request_that_the_route_refuses_is_counted_and_listed(stage, web):
    for body in (
        b"{",
        b'{"select": {"exposures": [2026112000001]}, "pipeline": "nope"}',
        b'{"select": {"exposures": ["../x"]}}',
    ):
        assert (await web.post("/api/requests", content=body, headers=AUTH)).status_code in {400, 422}
    async with asyncio.timeout(TIMEOUT_S):
        while len(refused := (await web.get("/api/requests", params={"state": "refused"})).json()["requests"]) < 3:
            await stage.job_queue.now_ms()
    assert {item["request"]["source"] for item in refused} == {"http"}
    assert (await stage.job_queue.status()).counters["requests_refused"] == 3


async def test_an_unknown_exposure_is_refused_by_the_head_with_the_field(stage, web):
    await stage.take(5)
    await stage.skip_grace_period()
    answer = await web.post("/api/requests", json={"select": {"exposures": [2024010100001]}}, headers=AUTH)
    assert answer.status_code == 422
    assert answer.json()["error"]["field"] == "select.exposures.0"
    assert answer.json()["error"]["code"] == "unknown_exposure"
    refused = (await web.get("/api/requests", params={"state": "refused"})).json()["requests"]
    assert [item["request"]["error"]["code"] for item in refused] == ["unknown_exposure"]


async def test_an_unknown_request_is_not_found(stage, web):
    for path in ("/api/requests/17-0", "/api/requests/17-0/events", "/job/17-0"):
        assert (await web.get(path)).status_code == 404
    assert (await web.get("/api/requests/x")).status_code == 422


async def test_openapi_describes_every_route(stage, web):
    paths = (await web.get("/openapi.json")).json()["paths"]
    assert set(paths["/api/requests"]) == {"get", "post"}
    assert paths["/api/requests"]["post"]["requestBody"]["content"]["application/json"]["schema"]["properties"][
        "select"
    ]
    assert set(paths["/api/requests/{request_id}"]) == {"get", "delete"}
    assert set(paths["/job/{request_id}"]) == {"get", "delete"}
    assert "put" in paths["/job"]


# The OCPS job interface


class OcpsClient:
    """What OCPS does with a worker: PUT, check the echo, GET until the phase is one of its final ones."""

    DONE = ("completed", "error", "aborted", "unknown")
    ENVIRONMENT = ("IMAGE_TAG", "PIPELINE_URL", "BUTLER_REPO", "RUN_OPTIONS", "OUTPUT_GLOB", "DATA_QUERY")

    def __init__(self, web: httpx.AsyncClient) -> None:
        # Its URL is all that is configured: http://ocps:TOKEN@host/
        self.web = web
        self.auth = ("ocps", TOKEN)

    async def execute(self, run_id: str, **variables: str) -> dict:
        environment = [{"name": name, "value": variables.get(name, "")} for name in self.ENVIRONMENT]
        body = {"run_id": run_id, "command": "cd $JOB_SOURCE_DIR && bash bin/pipetask.sh", "url": "https://example.org/ocps.git",
                "commit_ref": "main", "environment": environment}  # fmt: skip
        answer = await self.web.put("/job", json=body, auth=self.auth)
        answer.raise_for_status()
        job = answer.json()
        assert job["runId"] == run_id
        assert job["jobId"]
        return job

    async def get(self, job_id: str, **parameters: float) -> dict:
        answer = await self.web.get(f"/job/{job_id}", params=parameters)
        answer.raise_for_status()
        return answer.json()

    async def abort(self, job_id: str) -> dict:
        answer = await self.web.delete(f"/job/{job_id}", auth=self.auth)
        answer.raise_for_status()
        return answer.json()


KEYS = {
    "jobId", "runId", "ownerId", "phase", "creationTime", "startTime", "endTime", "executionDuration", "destruction", "parameters",
    "results", "errorSummary", "jobInfo",
}  # fmt: skip


async def test_ocps_follows_a_job_to_its_end(stage, web):
    ocps = OcpsClient(web)
    await stage.take(1)
    await stage.work()
    job = await ocps.execute(
        "LSSTCam.2026-11-20.17_quick-look",
        IMAGE_TAG="w_2026_47",
        PIPELINE_URL="${RAPID_DIR}/pipelines/LSSTCam/quicklook.yaml#isr",
        BUTLER_REPO="/repo/LSSTCam",
        RUN_OPTIONS="-j 8 -i LSSTCam/raw/all -c isr:flat=False --register-dataset-types",
        DATA_QUERY=f"instrument='smallcam9' AND detector IN (90..92) AND exposure={exposure(1)}",
    )
    assert set(job) == KEYS
    assert job["phase"] in {"queued", "executing"}
    assert job["ownerId"] == "ocps (token)"
    assert {one["name"]: one["value"] for one in job["parameters"]["environment"]}["IMAGE_TAG"] == "w_2026_47"
    assert job["errorSummary"] is None
    waiting = asyncio.create_task(ocps.get(job["jobId"], WAIT=BEYOND_TIMEOUT_S))
    await stage.wait_for_state(stage.client.find(job["jobId"]), "running")
    done = await stage.work()
    assert sorted(int(item.rpartition(".")[2]) for item in done) == [90, 91, 92]
    ended = await woken(waiting)
    assert ended["phase"] in ocps.DONE
    assert ended["phase"] == "completed"
    assert ended["results"][0]["id"] == "answer"
    answer = await web.get(ended["results"][0]["uri"])
    assert answer.json()["request"]["answer"]["exposures"][0]["n_finished"] == 3
    assert "No Butler collection u/ocps/" in ended["jobInfo"]["butlerNote"]
    assert ended["endTime"] >= ended["startTime"] >= ended["creationTime"]
    assert "--register-dataset-types" in ended["jobInfo"]["ignoredOptions"]


async def test_a_job_that_no_head_has_read_yet_echoes_its_own_values(stage, web, monkeypatch):
    await stage.kill()
    monkeypatch.setattr("rapid.display.api.requests.ACCEPT_S", 0.01)
    ocps = OcpsClient(web)
    job = await ocps.execute("r5", PIPELINE_URL="quicklook", DATA_QUERY=f"exposure={exposure(1)}")
    for reply in (job, await ocps.get(job["jobId"])):
        assert (reply["runId"], reply["ownerId"], reply["phase"]) == ("r5", "ocps (token)", "pending")
        assert {"name": "PIPELINE_URL", "value": "quicklook"} in reply["parameters"]["environment"]


async def test_ocps_has_gains_measured_by_a_part_of_a_pipeline(stage, web):
    ocps = OcpsClient(web)
    for seq_num in (1, 2):
        await stage.take(seq_num, "flat", physical_filter="r_57")
    await stage.work()
    ids = ", ".join(str(exposure(seq_num)) for seq_num in (1, 2))
    job = await ocps.execute(
        "r5", PIPELINE_URL="${CP_PIPE_DIR}/pipelines/cpPtc.yaml#cpPtcGainFromFlatPairs",
        DATA_QUERY=f"exposure IN ({ids}) AND detector=90",
    )  # fmt: skip
    waiting = asyncio.create_task(ocps.get(job["jobId"], WAIT=BEYOND_TIMEOUT_S))
    (built,) = await stage.work_until("build_gains", amps={"C00": {"gain_pair_electron_per_adu": 1.5}, "C01": {}})
    assert built.endswith("build_gains.090")
    ended = await woken(waiting)
    assert ended["phase"] == "completed", ended["errorSummary"]
    answer = (await web.get(ended["results"][0]["uri"])).json()["request"]["answer"]
    assert answer["gains"] == {"R22_S00": {"C00": 1.5}}
    assert answer["calib"] is None


async def test_ocps_aborts_a_job(stage, web):
    ocps = OcpsClient(web)
    job = await ocps.execute("r1", PIPELINE_URL="quicklook", DATA_QUERY=f"visit IN ({exposure(1)}, {exposure(2)})")
    assert (await ocps.abort(job["jobId"]))["phase"] == "aborted"
    assert (await ocps.get(job["jobId"]))["phase"] == "aborted"


async def test_ocps_receives_the_reason_why_a_job_failed(stage, web):
    ocps = OcpsClient(web)
    job = await ocps.execute("r2", PIPELINE_URL="nope.yaml", DATA_QUERY=f"exposure={exposure(1)}")
    assert job["phase"] == "error"
    assert "no pipeline named nope" in job["errorSummary"]["message"]


INVALID_JOBS = [
    ({"run_id": "a b"}, "run_id"),
    ({"run_id": "x" * 64}, "run_id"),
    ({"environment": []}, "environment.PIPELINE_URL"),
    ({"environment": [{"name": "PIPELINE_URL", "value": "quicklook"}]}, "environment.DATA_QUERY"),
    ({"environment": [{"name": "PIPELINE_URL", "value": "quicklook"}, {"name": "DATA_QUERY", "value": "exposure > 1"}]}, "environment.DATA_QUERY"),
    ({"environment": [{"name": "PIPELINE_URL", "value": "../../x y"}, {"name": "DATA_QUERY", "value": "exposure=1"}]}, "environment.PIPELINE_URL"),
    ({"environment": [{"name": "PIPELINE_URL", "value": "quicklook"}, {"name": "DATA_QUERY", "value": "exposure=1"}, {"name": "RUN_OPTIONS", "value": "-c nonsense"}]}, "environment.RUN_OPTIONS"),
    ({"environment": [{"name": "PIPELINE_URL", "value": "cpPtc.yaml#cpPtcExtract"}, {"name": "DATA_QUERY", "value": "exposure=1"}]}, "environment.PIPELINE_URL"),
    ({"environment": [{"name": "PIPELINE_URL", "value": "quicklook.yaml#isr,nope"}, {"name": "DATA_QUERY", "value": "exposure=1"}]}, "environment.PIPELINE_URL"),
    ({"environment": [{"nome": "x"}]}, "environment.0.name"),
]  # fmt: skip


async def test_a_job_that_is_refused_is_a_job_that_ended_in_error_with_the_reason(stage, web):
    for change, field in INVALID_JOBS:
        body = {"run_id": "r", "command": "", "url": "", "commit_ref": "", "environment": []} | change
        answer = await web.put("/job", json=body, auth=("ocps", TOKEN))
        assert answer.status_code == 200, change
        for job in (answer.json(), (await web.get(f"/job/{answer.json()['jobId']}")).json()):
            assert set(job) == KEYS
            assert job["phase"] == "error", change
            assert f": {field}: " in job["errorSummary"]["message"], change
            assert job["runId"] == body["run_id"]
    for text in (b"", b"{", b"[]", b"\xff"):
        assert (await web.put("/job", content=text, auth=("ocps", TOKEN))).json()["phase"] == "error", text
    refused = (await web.get("/api/requests", params={"state": "refused"})).json()["requests"]
    assert {item["request"]["source"] for item in refused} == {"uws"}


async def test_a_refused_job_gives_its_reason_without_a_head_and_with_a_full_inbox(stage, web, monkeypatch):
    await stage.kill()
    ocps = OcpsClient(web)
    job = await ocps.execute("r3", PIPELINE_URL="quicklook")
    assert (await ocps.get(job["jobId"]))["errorSummary"]["message"].endswith("environment.DATA_QUERY: is missing")
    monkeypatch.setattr("rapid.coordination.requests.commands.MAX_INBOX", 1)
    job = await ocps.execute("r4", PIPELINE_URL="quicklook", DATA_QUERY=f"exposure={exposure(1)}")
    for reply in (job, await ocps.get(job["jobId"])):
        assert reply["phase"] == "error"
        assert "no head is reading it" in reply["errorSummary"]["message"]


async def test_a_url_that_ends_in_a_slash_leads_to_the_same_job(stage, web):
    answer = await web.put(httpx.URL("http://rapid//job"), json={}, auth=("ocps", TOKEN))
    assert (await web.get(httpx.URL(f"http://rapid//job/{answer.json()['jobId']}"))).json()["phase"] == "error"


async def test_jobs_of_other_workers_are_not_found(stage, web):
    for job_id in ("17-0", "x", "7d3c1f0a-5a5b-4a5e-9d3e-0e8b4e1c2f11", "y" * 500):
        assert (await web.get(f"/job/{job_id}")).status_code == 404, job_id
        assert (await web.delete(f"/job/{job_id}", headers=AUTH)).status_code == 404, job_id


async def test_hundreds_of_waiting_clients_do_not_delay_others_and_are_woken_at_the_end(stage, web):
    posted = await web.post("/api/requests", json={"select": {"exposures": [exposure(1)]}}, headers=AUTH)
    url = posted.json()["self_url"]
    calls = [asyncio.create_task(web.get(url, params={"wait_s": BEYOND_TIMEOUT_S})) for _ in range(300)]
    changed = await web.patch("/api/control", json={"pattern": "all"}, headers=AUTH)
    assert changed.status_code == 200
    assert (await web.get("/api/status")).status_code == 200
    await web.delete(url, headers=AUTH)
    answers = await woken(asyncio.gather(*calls))
    assert {answer.json()["request"]["state"] for answer in answers} == {"cancelled"}


async def test_frames_are_named_as_in_the_commands(stage, web):
    for number in (1, 2, 3):
        await stage.take(number)
    await stage.work()

    posted = await web.post("/api/requests", json={"select": {"exposures": ["2..3"]}}, headers=AUTH)
    assert posted.json()["request"]["spec"]["select"]["exposures"] == [exposure(2), exposure(3)]

    refused = await web.post("/api/requests", json={"select": {"exposures": ["other.fits"]}}, headers=AUTH)
    assert refused.status_code == 422
    assert "no processed exposure is called 'other.fits'" in refused.json()["error"]["message"]

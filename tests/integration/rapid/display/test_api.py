"""The display's API: JSON routes, product files, the event stream and health checks."""

import json
import re
import socket
import threading

import httpx
import pytest
import sqlalchemy as sa

from rapid.display import expired_products
from rapid.display.live.reader import EVENT_ID_EMPTY_STREAM
from rapid.errors import ConfigurationError
from rapid.stores.results.models import QuarantineRecord
from tests.support.display.api import listen
from tests.support.display.stage import DAY_OBS, serve_display, wait_until_caught_up
from tests.support.waiting import TIMEOUT_S, wait_until

EXPOSURE = DAY_OBS * 100_000 + 1


def get(url: str, path: str, **options) -> httpx.Response:
    return httpx.get(url + path, timeout=TIMEOUT_S, **options)


def test_the_camera_route_lists_every_detector_with_its_position(stage, url):
    camera = get(url, "/api/camera").json()
    assert [position["id"] for position in camera["detectors"]] == [d.id for d in stage.camera.detectors]
    assert camera["detectors"][4]["name"] == "R22_S11"
    assert {tile["id"] for tile in camera["tiles"]["sky"]} >= {"seeing", "ellipticity", "focus"}


def test_an_exposure_says_which_detectors_are_missing_and_why(stage, url):
    stage.post(1, gather_timeout_ms=1)
    stage.finish(range(8))
    stage.fail(8, "no overscan")
    stage.gather()
    with listen(url, query=f"?after={EVENT_ID_EMPTY_STREAM}") as stream:
        while stream.next("exposures")[1]["exposures"][0]["row"]["version"] == 0:
            pass
    view = get(url, f"/api/exposures/{EXPOSURE}").json()
    assert view["row"]["state"] == "partial"
    assert (view["row"]["n_finished"], view["row"]["n_expected"], view["row"]["n_failed"]) == (8, 9, 1)
    [missing] = view["row"]["missing"]
    assert (missing["detector"], missing["state"]) == (8, "failed")
    assert "no overscan" in missing["reason"]
    assert [failure["detector"] for failure in get(url, f"/api/exposures/{EXPOSURE}/failures").json()["failures"]] == [
        8
    ]


def test_a_restarted_display_restores_the_night(stage):
    stage.post(1)
    stage.finish(range(9))
    stage.gather()
    stage.post(2)
    stage.finish([3])
    with serve_display(stage.settings) as url:
        before = get(url, f"/api/nights/{DAY_OBS}").json()
    with serve_display(stage.settings) as url:
        after = get(url, f"/api/nights/{DAY_OBS}").json()
    fields = ("exposure_id", "state", "n_finished", "n_expected", "metrics", "version")
    assert [[row[fact] for fact in fields] for row in before["exposures"]] == [
        [row[fact] for fact in fields] for row in after["exposures"]
    ]
    assert [row["n_finished"] for row in after["exposures"]] == [1, 9]


def test_a_past_night_lists_exposures_without_any_readable_file(stage, url):
    (summary,) = stage.put_night(1, day_obs=20261101)
    fields = {"camera": stage.camera.name, "code": "raw_truncated", "reason": "short", "quarantined_at": stage.now}
    for exposure in (summary.exposure, summary.exposure + 1):
        stage.results.put_quarantine(QuarantineRecord(uri=f"/{exposure}.fits", exposure=exposure, detector=3, **fields))
    rows = get(url, "/api/nights/20261101").json()["exposures"]
    assert (rows[0]["seq_num"], rows[0]["headline"]["word"]) == (2, "Not processed")
    assert [row["n_expected"] for row in rows] == [1, 9]


def test_a_night_without_exposures_is_empty_not_an_error(empty_display):
    night = get(empty_display, "/api/nights/20200101").json()
    assert night["exposures"] == []


@pytest.mark.parametrize(
    ("path", "status", "code"),
    [
        ("/api/exposures/2026112099999", 404, "not_found"),
        ("/api/exposures/none", 422, "bad_request"),
        ("/api/nights/20261399999", 422, "bad_request"),
        ("/api/calibs?detectr=94", 422, "bad_request"),
        ("/api/nothing", 404, "not_found"),
        ("/products/LSSTComCam/none.jpg", 404, "not_found"),
    ],
)
def test_an_error_response_is_json_with_a_code(empty_display, path, status, code):
    response = get(empty_display, path)
    assert response.status_code == status
    assert response.json()["error"]["code"] == code
    assert response.json()["error"]["message"]


@pytest.mark.parametrize("path", ["/", "/api/now", "/api/exposures/1", "/products/a.jpg", "/api/status"])
@pytest.mark.parametrize("method", ["POST", "PUT", "DELETE", "PATCH"])
def test_read_only_routes_reject_other_methods(empty_display, path, method):
    assert httpx.request(method, empty_display + path, timeout=TIMEOUT_S).status_code == 405


@pytest.mark.parametrize(
    "key",
    [
        "..%2f..%2fetc%2fpasswd",
        "%2e%2e/results.sqlite",
        "a/..%2f..%2fresults.sqlite",
        "%2fetc%2fpasswd",
        ".hidden",
        "a%00b",
        "a//b",
    ],
)
def test_a_product_key_cannot_escape_the_products_store(empty_display, key):
    with socket.create_connection(("127.0.0.1", int(empty_display.rsplit(":", 1)[1])), timeout=TIMEOUT_S) as connection:
        # Send the request directly, because an HTTP client would normalize the path.
        connection.sendall(f"GET /products/{key} HTTP/1.0\r\nHost: x\r\n\r\n".encode())
        response = connection.makefile("rb").read()
    assert response.split(b"\r\n", 1)[0].endswith(b"404 Not Found"), response[:200]


def test_a_versioned_mosaic_is_cached_permanently_and_named_until_it_expires(stage, url, monkeypatch):
    stage.post(1)
    stage.finish(range(9))
    key = stage.gather().products["mosaic"]
    first = get(url, f"/products/{key}")
    assert first.headers["content-type"] == "image/jpeg"
    assert "immutable" in first.headers["cache-control"]
    assert first.content == stage.products.get(key)
    again = get(url, f"/products/{key}", headers={"If-None-Match": first.headers["etag"]})
    assert (again.status_code, again.content) == (304, b"")

    monkeypatch.setattr(expired_products, "day_obs_at", lambda _: DAY_OBS + 1)
    paths = ("/api/now", "/api/cameras", f"/api/exposures/{EXPOSURE}", f"/api/exposures/{EXPOSURE}/versions")
    wait_until(lambda: all(key in get(url, path).text for path in paths))
    stage.products.delete(key)
    assert [path for path in (*paths, "/now", f"/exposure/{EXPOSURE}") if key in get(url, path).text] == []
    assert get(url, f"/api/exposures/{EXPOSURE}").json()["expired_products"] == ["mosaic"]


def test_a_product_never_runs_as_a_page(stage, url):
    stage.products.put("LSSTComCam/evil.html", b"<script>alert(1)</script>")
    response = get(url, "/products/LSSTComCam/evil.html")
    assert response.headers["content-type"] == "application/octet-stream"
    assert response.headers["content-disposition"].startswith("attachment")
    assert response.headers["x-content-type-options"] == "nosniff"


def test_a_viewer_resumes_after_the_last_message_it_saw(stage, url):
    with listen(url, query="?after=0-0") as stream:
        stage.post(1)
        seen, data = stream.next("exposures")
        assert data["exposures"][0]["row"]["exposure_id"] == EXPOSURE
    stage.finish([0])
    stage.post(2)
    actual: set[int] = set()
    with listen(url, **{"Last-Event-ID": seen}) as stream:
        while EXPOSURE + 1 not in actual:
            _, data = stream.next("exposures")
            actual |= {update["row"]["exposure_id"] for update in data["exposures"]}
    assert actual == {EXPOSURE, EXPOSURE + 1}


def test_a_viewer_whose_events_have_expired_is_told_to_reload(stage):
    settings = stage.settings.model_copy(update={"history": 2})
    with serve_display(settings) as url:
        with listen(url, query="?after=0-0") as stream:
            for seq_num in (1, 2, 3, 4):
                stage.post(seq_num)
                stream.next("exposures")
        with listen(url, query="?after=1-0") as stream:
            assert stream.next("reset")[1]["reason"]


def test_an_idle_stream_sends_heartbeats_with_the_server_time(url):
    with listen(url) as stream:
        assert stream.next("heartbeat")[1]["server_time"].endswith("+00:00")


def test_fifty_viewers_receive_the_same_events(stage, url):
    heard: list[str] = []
    connected = threading.Barrier(51)

    def view() -> None:
        with listen(url) as stream:
            stream.next("sources")
            connected.wait(TIMEOUT_S)
            _, data = stream.next("exposures")
            heard.append(json.dumps(data["exposures"][0]["row"]["exposure_id"]))

    viewers = [threading.Thread(target=view) for _ in range(50)]
    for viewer in viewers:
        viewer.start()
    connected.wait(TIMEOUT_S)
    assert get(url, "/api/status").json()["viewers"] == 50
    stage.post(1)
    for viewer in viewers:
        viewer.join(TIMEOUT_S)
    assert heard == [str(EXPOSURE)] * 50


def test_the_display_is_alive_but_not_ready_without_redis(make_stage):
    stage = make_stage("LSSTComCam")
    away = stage.settings.model_copy(update={"redis_url": "redis://127.0.0.1:9/0"})
    with serve_display(away) as url:
        assert get(url, "/healthz").status_code == 200
        response = get(url, "/readyz")
        assert response.status_code == 503
        assert {source["name"]: source["is_up"] for source in response.json()["sources"]}["board"] is False
        assert get(url, "/api/status").json()["error"]["code"] == "store_failed"
        assert get(url, "/").status_code == 200


def test_a_night_can_be_downloaded_as_csv(stage):
    stage.put_night(3)
    with serve_display(stage.settings) as url:
        lines = get(url, f"/api/nights/{DAY_OBS}/csv").text.splitlines()
    assert len(lines) == 4
    assert lines[1].startswith(f"{EXPOSURE},{DAY_OBS},1,science,r_57,DEEP_F12")


def test_every_route_is_documented(empty_display):
    paths = get(empty_display, "/openapi.json").json()["paths"]
    for path in ("/api/now", "/api/nights/{day_obs}", "/api/exposures/{exposure_id}", "/api/events", "/products/{key}"):
        assert list(paths[path]) == ["get"]
        assert paths[path]["get"]["summary"]


def test_a_port_in_use_is_an_error_not_a_hang(stage, url):
    with (
        pytest.raises(ConfigurationError, match="in use"),
        serve_display(stage.settings, port=int(url.rsplit(":", 1)[1])),
    ):
        pass


def test_a_summary_that_cannot_be_read_shows_as_failed_and_hides_no_other(stage):
    stage.put_night(3)

    def write(sql: str) -> None:
        with stage.results.engine.begin() as connection:
            connection.execute(sa.text(sql))

    write("CREATE TABLE kept AS SELECT id, document FROM exposure_summary")
    write('UPDATE exposure_summary SET document = \'{"version": "none"}\' WHERE seq_num = 2')
    with serve_display(stage.settings) as url:
        newest, damaged, oldest = get(url, f"/api/nights/{DAY_OBS}").json()["exposures"]
        assert (newest["state"], oldest["state"]) == ("complete", "complete")
        assert (damaged["seq_num"], damaged["state"]) == (2, "failed")
        assert "stored summary cannot be read: camera: is missing" in damaged["metrics"]["summary_note"]
        page = get(url, f"/api/exposures/{damaged['exposure_id']}").json()
        assert page["row"]["state"] == "failed"
        assert get(url, "/readyz").status_code == 200
    write("UPDATE exposure_summary SET document = (SELECT document FROM kept WHERE kept.id = exposure_summary.id)")
    with serve_display(stage.settings) as url:
        assert {row["state"] for row in get(url, f"/api/nights/{DAY_OBS}").json()["exposures"]} == {"complete"}


def test_prometheus_metrics_report_viewers_and_source_availability(url):
    with listen(url) as stream:
        stream.next("heartbeat")
        text = get(url, "/metrics").text
    assert "rapid_display_viewers 1.0" in text
    assert 'rapid_display_source_up{source="board"} 1.0' in text


def test_urls_accept_days_and_detectors_in_every_spelling(stage, url):
    stage.post(1)
    stage.finish([4])
    wait_until_caught_up(url, stage)
    numbers = get(url, f"/api/exposures/{EXPOSURE}/detectors/4").json()
    assert numbers["detector"] == 4
    for spelling in ("004", "R22_S11", "r22s11"):
        assert get(url, f"/api/exposures/{EXPOSURE}/detectors/{spelling}").json() == numbers
    assert get(url, "/api/nights/2026-11-20").json()["day_obs"] == 20261120  # its rows are still changing
    response = get(url, f"/api/exposures/{EXPOSURE}/detectors/R22_S33")
    assert (response.status_code, response.json()["error"]["field"]) == (422, "detector")
    assert "did you mean R22_S" in response.json()["error"]["message"]


def test_a_large_body_needs_a_login(empty_display):
    document = {f"field{n}": 0 for n in range(10_000)}
    response = httpx.post(
        f"{empty_display.rstrip('/')}/api/exclusion-rules/preview", json=document, trust_env=False, timeout=TIMEOUT_S
    )
    assert (response.status_code, response.json()["error"]["message"]) == (413, "the body is larger than 65536 bytes")


@pytest.mark.parametrize("asked", ["", "/rapid"], ids=["the proxy removes the prefix", "the proxy keeps it"])
def test_below_a_path_prefix_all_links_and_redirects_have_it(stage, serve, asked):
    stage.put_night(1, day_obs=20261101)
    url = serve(stage.settings.model_copy(update={"base_path": "/rapid"})) + asked
    addresses = re.findall(r'(?:href|src)="(/[^"]*)"', get(url, "/").text)
    assert addresses
    assert [address for address in addresses if not address.startswith("/rapid/")] == []
    assert get(url, "/night").headers["location"] == "/rapid/night/20261101"
    assert get(url, "/api/camera").json()["name"] == stage.camera.name
    assert get(url, "/static/icon.svg").status_code == 200


def test_files_of_another_camera_are_listed_apart_from_unreadable_ones(stage, url):
    for uri, code in (("/guider.fits", "raw_wrong_camera"), ("/short.fits", "raw_truncated")):
        record = QuarantineRecord(camera=stage.camera.name, uri=uri, code=code, reason="why", quarantined_at=stage.now)
        stage.results.put_quarantine(record)
    listed = {name: [row["uri"] for row in rows] for name, rows in get(url, "/api/quarantine").json().items()}
    assert listed == {"records": ["/short.fits"], "other_files": ["/guider.fits"]}
    assert "/guider.fits" in get(url, "/cluster").text

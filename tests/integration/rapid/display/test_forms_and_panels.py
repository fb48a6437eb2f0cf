"""Forms name exposures as the commands do, changes can be undone, and panels stay usable while they follow events."""

import re

import httpx
import pytest
from playwright.sync_api import expect
from pydantic import SecretStr
from typer.testing import CliRunner

from rapid.cli import app
from rapid.coordination.control.store import ControlStore
from rapid.definitions.pipeline.store import default_pipeline_registry
from rapid.job_queue.models import WorkerMode
from rapid.stores.exclusions.store import ExclusionStore
from rapid.stores.nightlog.models import Flag
from rapid.stores.nightlog.store import NightLog
from rapid.stores.trends.search import TrendSearch
from tests.support.browser import HeldRequest
from tests.support.display.request_server_thread import RequestServerThread
from tests.support.display.sample_night import write_summary, write_wavefront
from tests.support.display.stage import DAY_OBS, TOKEN, serve_display
from tests.support.records import make_result
from tests.support.stored_features import store_two_nights
from tests.support.waiting import TIMEOUT_S

pytestmark = pytest.mark.browser

FIRST = DAY_OBS * 100_000
FIVE = dict.fromkeys(FIRST + 40_000 + 60 * index for index in range(5))
SIGNED_IN = {"Authorization": f"Bearer {TOKEN}"}


def with_token(stage):
    return stage.settings.model_copy(update={"token": SecretStr(TOKEN)})


@pytest.fixture
def url(stage, serve):
    stage.put_night(8)
    return serve(with_token(stage))


@pytest.fixture
def ordinary(make_stage, tmp_path, monkeypatch):
    """A camera without a counter, whose exposures light_010 to light_014 have the seconds of the day as numbers."""
    (tmp_path / "Ordinary.yaml").write_text("name: Ordinary\nbase: LATISS\nheaders: {preset: maxim}\n")
    monkeypatch.setenv("RAPID_CAMERA_PATH", str(tmp_path))
    stage = make_stage("Ordinary")
    for index in range(5):
        info = {
            "camera": "Ordinary",
            "file_name": f"light_{10 + index:03d}.fits",
            "begin": f"2026-11-21T03:0{index}:37",
        }
        write_summary(stage, 40_000 + 60 * index, info=info)
    return stage


@pytest.mark.parametrize(
    ("text", "indices"),
    [
        ("light_012.fits", [2]),
        ("LIGHT_012", [2]),
        ("03:01", [1]),
        ("light_011..light_013", [1, 2, 3]),
        ("03:03:00 - 03:04:00; light_010", [3, 4, 0]),
        (f"light_014 {FIRST + 40_000}", [4, 0]),
        ("2026-11-20/light_010", [0]),
        ("12-14", None),
        ("light_099", None),
    ],
)
def test_the_names_of_an_ordinary_camera_are_those_of_the_commands(ordinary, serve, text, indices):
    url = serve(ordinary.settings)
    found = httpx.get(f"{url}/api/exposure-names/find", params={"text": text, "day_obs": DAY_OBS}, timeout=TIMEOUT_S)
    assert found.json()["exposure_ids"] == [FIRST + 40_000 + 60 * index for index in indices or ()]
    assert (found.json()["problem"] is None) == bool(indices)


@pytest.mark.parametrize(
    ("text", "problem"),
    [("light_013..light_011", "the earlier one first"), ("light_011..light_099", "No exposure is called light_099.")],
)
def test_a_wrong_range_is_refused_with_its_cause(ordinary, serve, text, problem):
    url = serve(ordinary.settings)
    found = httpx.get(f"{url}/api/exposure-names/find", params={"text": text, "day_obs": DAY_OBS}, timeout=TIMEOUT_S)
    assert problem in found.json()["problem"]


def test_a_note_names_a_range_of_files_and_is_refused_for_an_unknown_one(open_page, ordinary, serve):
    page = open_page(f"{serve(with_token(ordinary))}/log/{DAY_OBS}#token={TOKEN}")
    page.locator("#comment-text").fill("dew")
    page.locator("#comment-seq").fill("12-14")
    page.get_by_role("button", name="Save").click()
    expect(page.locator("[data-field=exposure_id] .error")).to_contain_text("No exposure is called 12-14")

    page.locator("#comment-seq").fill("light_012..light_013")
    page.get_by_role("button", name="Save").click()
    expect(page.locator("article header a")).to_have_text(["light_012", "light_013"])


def test_a_note_on_a_range_is_shown_edited_retracted_and_restored_as_one(open_page, ordinary, serve):
    log, camera = NightLog(ordinary.results.engine), ordinary.camera.name
    page = open_page(f"{serve(with_token(ordinary))}/log/{DAY_OBS}#token={TOKEN}")
    log.write_note(camera, FIVE, author="bob", now=ordinary.now, text="due", flag=Flag.JUNK)
    page.reload()
    expect(page.locator("article summary")).to_have_text(["5 exposures from light_010 to light_014"])
    expect(page.locator("#n-entries")).to_have_text("1 entry, 5 flagged")

    page.get_by_role("button", name="Edit the entry").click()
    expect(page.get_by_role("dialog")).to_contain_text("all 5 exposures")
    page.locator("#edit-text").fill("dew")
    page.locator("dialog .primary").click()
    expect(page.locator("article p")).to_have_text(["dew"])

    page.get_by_role("button", name="Retract the entry").click()
    expect(page.locator("#n-entries")).to_have_text("0 entries")
    page.get_by_role("button", name="Restore the entry").click()
    expect(page.locator("#n-entries")).to_have_text("1 entry, 5 flagged")
    expect(page.locator("article")).to_have_count(1)
    assert [(entry.text, entry.flag) for entry in log.entries(camera)] == [("dew", Flag.JUNK)] * 5


def test_one_exposure_can_be_taken_out_of_a_note_and_stays_out(stage, url):
    log, camera, now = NightLog(stage.results.engine), stage.camera.name, stage.now
    exposures = dict.fromkeys(FIRST + seq_num for seq_num in (1, 2, 3))
    first, second, third = log.write_note(camera, exposures, author="bob", now=now, text="dew")
    with httpx.Client(base_url=f"{url}/api", headers=SIGNED_IN, timeout=TIMEOUT_S) as client:
        client.delete(f"/log/{second}")
        assert client.get(f"/log/{DAY_OBS}").json()["notes"] == [[first, third]]
        assert [client.delete(f"/log/{third}?whole_note=true").status_code for _ in range(2)] == [200, 409]
        assert client.post(f"/log/{third}/restoration?whole_note=true").json()["retracted_at"] is None

    assert sorted(entry.seq_num for entry in log.entries(camera)) == [1, 3]


def test_the_command_the_handover_and_the_report_give_a_note_on_a_range_once(ordinary, serve):
    log, now = NightLog(ordinary.results.engine), ordinary.now
    log.write_note("Ordinary", FIVE, author="bob", now=now, text="dewy")
    url = serve(ordinary.settings)
    settings = {"RAPID_CAMERA": "Ordinary", "RAPID_RESULTS_URL": ordinary.settings.results_url}
    paths = (f"night/{DAY_OBS}/report", f"handover/{DAY_OBS + 1}")
    texts = [re.sub("<.*?>", "", httpx.get(f"{url}/{path}", timeout=TIMEOUT_S).text) for path in paths]

    for text in (*texts, CliRunner().invoke(app, ["night", "log", str(DAY_OBS)], env=settings).output):
        assert "5 exposures from light_010 to light_014" in text
        assert text.count("dewy") == text.count("5 exposures from")


def test_the_tooltip_of_a_trend_names_the_exposure(open_page, ordinary, serve):
    result = make_result(40_120, 0, pipeline="bias", image_type="bias", amps={"C00": {"mean_e": 0.5}}, metrics={})
    ordinary.results.put_result(result.model_copy(update={"camera": "Ordinary"}))
    TrendSearch(ordinary.results.engine).run("Ordinary")
    page = open_page(f"{serve(ordinary.settings)}/calibrations")
    expect(page.locator("#trend")).to_have_attribute("data-points", "1")
    page.locator("#trend").press("ArrowRight")
    expect(page.get_by_role("tooltip")).to_contain_text("2026-11-20/light_012")


def test_the_labels_of_wavefronts_name_their_exposures(open_page, ordinary, serve):
    for index in (5, 6):
        info = {"camera": "Ordinary", "file_name": f"donut_{index}.fits"}
        write_wavefront(ordinary, 40_000 + 60 * index, info=info, metrics={"wavefront_partner": FIRST + 40_060})
    page = open_page(f"{serve(ordinary.settings)}/focus/{DAY_OBS}")
    expect(page.locator("#front-choice option")).to_have_text([re.compile("^donut_6 "), re.compile("^donut_5 ")])
    expect(page.locator("#front-facts")).to_contain_text("with exposure light_011")
    for chart in ("#history", "#aberrations"):
        page.locator(chart).press("ArrowRight")
        expect(page.get_by_role("tooltip")).to_contain_text("donut_")


def test_a_note_is_edited_retracted_and_restored(open_page, stage, url):
    log = NightLog(stage.results.engine)
    log.write(stage.camera.name, DAY_OBS, author="bob", now=stage.now, text="cirus")
    page = open_page(f"{url}/log/{DAY_OBS}#token={TOKEN}")
    page.get_by_role("button", name="Edit the entry").click()
    page.locator("#edit-text").fill("cirrus")
    page.locator("dialog .primary").click()
    expect(page.locator("article p")).to_have_text("cirrus")

    page.get_by_role("button", name="Retract the entry").click()
    page.get_by_role("button", name="Restore the entry").click()
    expect(page.get_by_role("button", name="Retract the entry")).to_be_visible()
    expect(page.locator("article")).to_have_count(1)
    assert [entry.text for entry in log.entries(stage.camera.name)] == ["cirrus"]
    assert len(log.entries(stage.camera.name, history=True)) == 2


def test_editing_or_restoring_an_entry_does_not_revive_an_overruled_grade(url):
    with httpx.Client(base_url=f"{url}/api", headers=SIGNED_IN, timeout=TIMEOUT_S) as client:
        bad = client.post("/log", json={"exposure_id": FIRST + 1, "verdict": "bad", "text": "trail"}).json()
        client.post("/log", json={"exposure_id": FIRST + 1, "verdict": "good"})
        edited = client.patch(f"/log/{bad['id']}", json={"text": "a trail"}).json()
        assert client.post(f"/log/{bad['id']}/restoration").status_code == 409
        client.delete(f"/log/{edited['id']}")
        assert [client.post(f"/log/{edited['id']}/restoration").status_code for _ in range(2)] == [201, 409]

        assert client.get(f"/log/{DAY_OBS}").json()["verdicts"] == {str(FIRST + 1): "good"}


def test_another_display_repeats_the_reply_instead_of_the_change(stage, url):
    def write(address: str, key: str, text: str = "once") -> httpx.Response:
        headers = SIGNED_IN | {"Idempotency-Key": key}
        return httpx.post(
            f"{address}/api/log", json={"day_obs": DAY_OBS, "text": text}, headers=headers, timeout=TIMEOUT_S
        )

    assert write(url, "a", text="").status_code == 422
    first = write(url, "a")
    with serve_display(with_token(stage)) as other_url:
        repeated = write(other_url, "a")
    write(url, "b")

    assert (repeated.status_code, repeated.json()) == (201, first.json())
    assert len(NightLog(stage.results.engine).entries(stage.camera.name)) == 2
    anonymous = httpx.post(f"{url}/api/log", json={}, headers={"Idempotency-Key": "a"}, timeout=TIMEOUT_S)
    assert anonymous.status_code == 401


def test_the_audit_log_undoes_a_pattern_and_an_exclusion(open_page, stage, url):
    control = ControlStore(stage.job_queue.connection, stage.camera, default_pipeline_registry())
    control.change({"patterns": {"mine": "R22_S00"}, "pattern": "mine"}, by="bob", door="cli")
    httpx.post(f"{url}/api/exclusions", json={"targets": [4], "reason": "hot"}, headers=SIGNED_IN, timeout=TIMEOUT_S)
    page = open_page(f"{url}/control#token={TOKEN}")

    for n_lines, label in enumerate(("version 1", "exclusion 1"), 3):
        page.get_by_role("button", name=f"Undo {label}").click()
        page.locator("#order-go").click()
        expect(page.locator("#log tbody tr")).to_have_count(n_lines)

    assert (control.read().state.pattern, control.read().state.patterns) == ("all", {})
    assert [one.is_undone for one in ExclusionStore(stage.results.engine).history(stage.camera.name)] == [True]


def test_a_pattern_that_another_one_uses_is_replaced_only_after_a_warning(open_page, stage, url):
    control = ControlStore(stage.job_queue.connection, stage.camera, default_pipeline_registry())
    control.change({"patterns": {"inner": "R22_S00", "outer": "inner"}, "pattern": "outer"}, by="bob", door="cli")
    page = open_page(f"{url}/control#token={TOKEN}")
    expect(page.locator("#f-pattern")).to_have_value("outer")
    page.locator("button[data-mode=draw]").click()
    page.locator("#draw-all").click()
    page.locator("#save-name").fill("inner")
    page.locator("#save").click()
    expect(page.get_by_role("dialog")).to_contain_text("It is in use")


def test_errors_are_sentences_about_their_fields(open_page, url):
    page = open_page(f"{url}/campaigns#token={TOKEN}", may_complain=True)
    page.locator("#c-run").fill("new")
    page.locator("#begin").click()
    expect(page.locator("[data-field=nights] .error")).to_have_text("The field “nights” must not be empty.")

    page.locator("#c-run").fill("new flats")
    page.locator("#c-nights").fill(str(DAY_OBS))
    page.locator("#begin").click()
    expect(page.locator("[data-field=run] .error")).to_contain_text("write only letters")


def test_a_wrong_token_in_a_link_and_an_unknown_exposure_are_named(open_page, url):
    page = open_page(f"{url}/now?exposure={FIRST + 99}#token=wrong-token", may_complain=True)
    expect(page.locator("#token-error")).to_contain_text("The token in this link")
    expect(page.locator("#address")).to_contain_text(f"there is no exposure {FIRST + 99}")


def test_a_table_that_is_drawn_again_keeps_the_focus_and_the_selection(open_page, stage, url):
    stage.post(20, [4])
    stage.fail(4, "bad column")
    page = open_page(f"{url}/cluster")
    page.get_by_role("button", name="Retry").focus()
    page.evaluate("getSelection().selectAllChildren(document.querySelector('#letters td.wrap'))")

    stage.post(21, [5])
    stage.fail(5, "hot corner")
    expect(page.locator("#letters tbody tr")).to_have_count(2)
    expect(page.get_by_role("button", name=re.compile(r"Retry .*\.004"))).to_be_focused()
    assert page.evaluate("getSelection().toString()").startswith("bad column")


def test_a_slow_panel_says_what_it_waits_for(open_page, url):
    page = open_page("about:blank")
    masters = HeldRequest(page, "**/api/calibrations/masters")
    page.goto(f"{url}/calibrations")
    expect(page.locator("#waiting")).to_contain_text("Waiting for the server")
    masters.release()
    expect(page.locator("#waiting")).to_be_hidden()


def test_quick_keys_go_back_as_many_exposures_as_were_pressed(open_page, url):
    page = open_page(f"{url}/now")
    expect(page.locator("#night-note")).to_have_text("8 exposures")
    first_step = HeldRequest(page, f"**/api/exposures/{FIRST + 7}")
    for _ in range(5):
        page.keyboard.press("ArrowLeft")
    expect(page.locator("#seq")).to_have_text("000003")
    first_step.release()


def test_the_table_filters_by_a_period_and_forgets_the_filter_of_a_hidden_column(open_page, url):
    page = open_page(f"{url}/night/{DAY_OBS}")
    page.get_by_label("Filter UTC").fill("23:50..3:01")
    expect(page.locator("#count")).to_have_text("3 of 8")

    page.locator("#columns").click()
    page.get_by_label("Search the columns").fill("utc")
    page.locator("#chooser").get_by_role("checkbox").uncheck()
    expect(page.locator("#count")).to_have_text("8")
    page.locator("#chooser").get_by_role("button", name="Close").click()
    expect(page.locator("#columns")).to_be_focused()


def test_a_request_says_that_the_worker_mode_keeps_it_waiting(open_page, stage, url):
    stage.pretend_to_run()
    stage.post(20, [4])
    stage.finish([4])
    stage.gather()
    stage.job_queue.set_mode(WorkerMode.WAITING)
    with RequestServerThread(stage):
        request = {"select": {"exposures": [FIRST + 20]}, "priority": "backlog", "reuse": False}
        httpx.post(f"{url}/api/requests", json=request, headers=SIGNED_IN, timeout=TIMEOUT_S).raise_for_status()
        page = open_page(f"{url}/requests")
        expect(page.locator("#requests")).to_contain_text("in mode waiting, workers take no backlog")


def test_a_second_browser_sees_a_forgotten_field(open_page, stage, url):
    store_two_nights(stage.results, stage.camera.name)
    page = open_page(f"{url}/baselines")
    expect(page.locator("#fields")).to_contain_text("Vega")
    httpx.post(f"{url}/api/baselines/forgotten", json={"field": "Vega"}, headers=SIGNED_IN, timeout=TIMEOUT_S)
    expect(page.locator("#forgotten")).to_contain_text("Vega")


@pytest.mark.parametrize("dead_fraction", [0.0, 0.1, 0.6, 0.9])
def test_the_automatic_stretch_shows_the_sky_beside_dead_amplifiers(open_page, url, dead_fraction):
    low, high = open_page(f"{url}/alerts").evaluate(
        """async (deadFraction) => {
          const { statisticsOf } = await import("/static/js/viewer/statistics.js");
          const { automaticLevels } = await import("/static/js/viewer/stretch.js");
          const value = (_, n) => (n < 10_000 * deadFraction ? 0.01 * Math.sin(n) : 400 + 3 * Math.sin(n));
          return automaticLevels(statisticsOf(Float32Array.from({ length: 10_000 }, value)), "asinh");
        }""",
        dead_fraction,
    )
    assert 350 < low < 400 < high

"""Every route gives the same grade and transparency for a past exposure: those with hindsight."""

import csv
import io

import httpx
import pytest

from rapid.display.live.reader import EventReader
from rapid.stores.exclusions.bad_exposures import BadExposureStore
from tests.support.stores.hindsight import CAMERA, DAY_OBS, expose
from tests.support.waiting import TIMEOUT_S, wait_until


@pytest.mark.parametrize("is_newest_night", [True, False])
def test_all_routes_agree_on_a_night_that_began_under_cloud(make_stage, serve, is_newest_night):
    stage = make_stage(CAMERA)
    first, *_, last = (expose(stage.results, n, loss_mag=loss) for n, loss in enumerate((1.0, 0.0, 0.0, 0.0), start=1))
    if not is_newest_night:
        stage.results.put_summary(last.model_copy(update={"exposure": last.exposure + 100_000, "day_obs": DAY_OBS + 1}))
    with httpx.Client(base_url=f"{serve(stage.settings)}/api", timeout=TIMEOUT_S) as client:
        wait_until(lambda: client.get("/now").json()["exposure"], "the night to be loaded")
        report = client.get(f"/nights/{DAY_OBS}/report").json()
        row = client.get(f"/nights/{DAY_OBS}").json()["exposures"][-1]
        details = client.get(f"/exposures/{first.exposure}/verdict").json()
        handover = client.get(f"/nights/{DAY_OBS}/handover").json()
        table = list(csv.DictReader(io.StringIO(client.get(f"/nights/{DAY_OBS}/csv").text)))
    assert {report["exposures"][0]["grade"], row["headline"]["mark"], details["verdict"]["judgement"]} == {"bad"}
    assert details["verdict_at_the_time"]["judgement"] == "good"
    assert "At the time, it was Good." in row["headline"]["also"][-1]
    transparency = report["exposures"][0]["transparency"]
    assert transparency == pytest.approx(0.4, abs=0.03)
    assert row["metrics"]["transparency_median"] == handover["min_transparency"]["value"] == transparency
    assert table[0]["verdict"].lower() == "bad"


def test_a_report_reads_the_night_again_only_if_the_store_has_more_than_the_display(make_stage, serve, monkeypatch):
    stage = make_stage(CAMERA)
    expose(stage.results, 1)
    with httpx.Client(base_url=f"{serve(stage.settings)}/api", timeout=TIMEOUT_S) as client:
        wait_until(lambda: client.get("/now").json()["exposure"], "the night to be loaded")
        with monkeypatch.context() as patch:
            patch.delattr(EventReader, "read_summaries")
            assert client.get(f"/nights/{DAY_OBS}/report").json()["n_exposures"] == 1

        expose(stage.results, 2)  # It sends no event.
        assert client.get(f"/nights/{DAY_OBS}/report").json()["n_exposures"] == 2


def test_an_excluded_exposure_is_bad_for_the_pages_and_the_csv(make_stage, serve):
    stage = make_stage(CAMERA)
    exposure_id = expose(stage.results, 1).exposure
    BadExposureStore(stage.results.engine).exclude(
        CAMERA, [exposure_id], targets=[], reason="Torch.", author="observer", now=stage.now
    )
    url = serve(stage.settings)
    (row,) = csv.DictReader(io.StringIO(httpx.get(f"{url}/api/nights/{DAY_OBS}/csv", timeout=TIMEOUT_S).text))
    assert (row["verdict"], row["grade"], row["override"]) == ("good", "bad", "Excluded by observer: Torch.")
    for route in (f"log/{DAY_OBS}", f"exposures/{exposure_id}/log"):
        assert httpx.get(f"{url}/api/{route}", timeout=TIMEOUT_S).json()["verdicts"] == {str(exposure_id): "bad"}

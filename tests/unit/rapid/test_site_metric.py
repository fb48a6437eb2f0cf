"""A metric that is defined only in a site's own table appears wherever metrics are shown."""

import json
from contextlib import closing
from datetime import UTC, datetime

import pytest
from astropy.table import Table

from payloads.focal_plane.visit_summary import make_visit_summary
from rapid.client.tables import make_table
from rapid.definitions.camera.store import load_camera
from rapid.definitions.consdb_columns import load_columns
from rapid.display.live.camera_view import camera_view
from rapid.display.settings import DisplaySettings
from rapid.gather.plot_messages import PlotTask
from rapid.gather.plot_process import PlotMaker
from rapid.publish.metric_stores.documents import make_documents
from rapid.reports.page import IllustratedReport, render_reports
from rapid.reports.report import night_report
from rapid.reports.rollup import roll_up
from rapid.rubin.consdb.rows import detector_values
from rapid.rubin.rubintv.channels import load_catalogue
from rapid.rubin.rubintv.decide import make_row
from rapid.rubin.rubintv.night_report import draw_figure, list_figures, report_texts
from rapid.stores.nightlog.night import Night
from rapid.stores.products.store import open_products
from rapid.stores.results.store import open_results
from tests.support.records import make_result, make_summary

NAME, TITLE = "cloud_light_jy", "Light of clouds"
CAMERA = load_camera("LSSTCam")
DAY = 20261120


@pytest.fixture(autouse=True)
def table(tmp_path, monkeypatch):
    folder = tmp_path / "metrics"
    folder.mkdir()
    entry = {
        "title": TITLE,
        "decimals": 1,
        "description": "Light that clouds reflect.",
        "range": [0, 10],
        "column": True,
        "map": "cloud_map",
        "tile": {"id": "clouds"},
        "report": {"plot": "Sky/clouds", "is_plotted": True},
        "rubintv": {"image_quality": {"name": "Clouds"}},
        "consdb": {"detector": "cloud_light"},
    }
    (folder / "site.yaml").write_text(json.dumps({"units": {"jy": "Jy"}, "metrics": {NAME: entry}}))
    monkeypatch.setenv("RAPID_METRICS_PATH", str(folder))


@pytest.fixture
def summaries():
    return [
        make_summary(seq_num, metrics={f"{NAME}_median": 2.5 * seq_num}, info={"begin": f"2026-11-21T02:0{seq_num}:00"})
        for seq_num in (1, 2)
    ]


def test_the_display_shows_it():
    settings = DisplaySettings(camera="LSSTCam", redis_url="", results_url="", products_url="")
    view = camera_view(CAMERA, settings)
    (quantity,) = [quantity for quantity in view.quantities if quantity.key == NAME]
    assert (quantity.title, quantity.unit, quantity.decimals, quantity.range) == (TITLE, "Jy", 1, (0.0, 10.0))
    assert [tile.keys[0] for tile in view.tiles["sky"] if tile.id == "clouds"] == [f"{NAME}_median"]
    assert f"{NAME}_median" in view.columns


def test_night_reports_show_it(summaries, tmp_path):
    assert roll_up("LSSTCam", DAY, summaries).metrics[f"{NAME}_median"].median == 3.75
    with closing(open_results(str(tmp_path / "results.sqlite"))) as results:
        for summary in summaries:
            results.put_summary(summary)
        report = night_report(CAMERA, results, DAY, now=datetime(2026, 11, 21, 12, tzinfo=UTC))
    assert [(statistics.title, statistics.unit, statistics.median) for statistics in report.quality] == [
        (TITLE, "Jy", 3.75)
    ]
    assert f"{TITLE} through the night, 2 exposures" in render_reports([IllustratedReport(report)])


def test_rubintv_and_consdb_receive_it(summaries):
    catalogue = load_catalogue("LSSTCam")
    assert make_row(catalogue, catalogue.cameras[0], summaries[0])["Clouds"] == 2.5
    night = Night.of(summaries)
    assert f"{TITLE}: median 3.8 Jy" in report_texts(night, camera=CAMERA, day_obs=DAY, links={})["text_020_quality"]
    (figure,) = [figure for figure in list_figures() if figure.has_enough_points(night)]
    assert (figure.group, figure.name) == ("Sky", "clouds")
    assert draw_figure(figure, night, camera="LSSTCam", day_obs=DAY).startswith(b"\x89PNG")
    assert detector_values(make_result(metrics={NAME: 2.5}), load_columns())["cloud_light"] == 2.5


def test_tables_have_its_unit(summaries):
    result = make_result(metrics={NAME: 2.5})
    text = make_visit_summary(CAMERA, summaries[0], [result]).decode()
    assert str(Table.read(text, format="ascii.ecsv")[NAME].unit) == "Jy"
    assert str(make_table([{NAME: 2.5}], first=(), units={})[NAME].unit) == "Jy"
    assert {
        document.units.get(NAME) for document in make_documents(summaries[0], [result]) if NAME in document.values
    } == {"Jy"}


def test_its_map_is_drawn(summaries, tmp_path):
    with closing(open_results(str(tmp_path / "results.sqlite"))) as results:
        results.put_summary(summaries[0])
        results.put_result(make_result(metrics={NAME: 2.5}))
        task = PlotTask(camera="LSSTCam", exposure=summaries[0].exposure, pipeline="quicklook", run="prompt", version=1)
        products = PlotMaker(results, open_products(str(tmp_path / "products"))).run(task)
    assert products.keys() == {"visit_summary", "cloud_map"}

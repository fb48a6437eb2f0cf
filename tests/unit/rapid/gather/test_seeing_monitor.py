"""Reading a site's seeing monitor from a file or a web service."""

import http.server
import threading
from datetime import UTC, datetime

import pytest

from rapid.errors import ConfigurationError
from rapid.gather.seeing_monitor import SeeingMonitor
from rapid.gather.seeing_table import parse_seeing_values
from tests.support.records import make_summary

MONITOR_CSV = "time, seeing\n2026-11-21T03:10:00Z, 0.91\n2026-11-21T03:12:00Z, 0.83\nbroken\n"


def make_summary_with_info(**info):
    return make_summary(1).model_copy(update={"info": {"begin": "2026-11-21T03:12:40", **info}})  # TAI


def test_an_exposure_gets_the_seeing_of_its_time_from_a_growing_file(tmp_path):
    file = tmp_path / "dimm.csv"
    monitor = SeeingMonitor(str(file))
    monitor.read()  # the monitor has not written anything yet
    early, summary, own = make_summary_with_info(), make_summary_with_info(), make_summary_with_info(seeing_arcsec=1.4)
    monitor(early, None, None)
    file.write_text(MONITOR_CSV, encoding="utf-8")
    monitor.read()
    for item in (summary, own):
        monitor(item, None, None)
    assert [item.info.get("seeing_arcsec") for item in (early, summary, own)] == [None, 0.83, 1.4]
    assert monitor.at(datetime(2026, 11, 21, 4, 0, tzinfo=UTC)) is None


def test_a_web_service_is_read_and_its_last_values_are_kept_while_it_is_down():
    class Service(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            self.send_response(200)
            self.end_headers()
            self.wfile.write(b'{"time": "2026-11-21T03:12:00.5+00:00", "seeing": 0.77}')

        def log_message(self, *_):
            pass

    server = http.server.HTTPServer(("127.0.0.1", 0), Service)
    monitor = SeeingMonitor(f"http://127.0.0.1:{server.server_port}/seeing")
    threading.Thread(target=server.handle_request, daemon=True).start()
    monitor.read()
    server.server_close()
    monitor.read()
    assert monitor.at(datetime(2026, 11, 21, 3, 13, tzinfo=UTC)) == 0.77


@pytest.mark.parametrize(
    ("line", "seeing"),
    [
        ("2026-11-21 03:12:05 0.83", 0.83),
        ("dimm,,1795230725000000000,0.83", 0.83),
        ("1795230725000\t0.83\t22", 0.83),
        ("2026-11-21T03:12:05;nan", None),
        ("2026-11-21T03:12:05,-1,5", None),
        ('{"time": "2026-11-21T03:12:05", "seeing": null, "wind": 5}', None),
        ("2026-11-21T03:12:05Z;1,25", 1.25),
        ('"2026-11-21T03:12:05Z";"0,83";"4,5"', 0.83),
        ("2026-11-21T03:12:05Z,1,25", 1.0),
        ("2026-11-21T03:12:05Z, 8.3e-1", 0.83),
        ("2026-11-21T03:12:05+0000 0.83", 0.83),
    ],
)
def test_lines_are_read_as_monitors_write_them(line, seeing):
    assert [value for _, value in parse_seeing_values(line)] == ([] if seeing is None else [seeing])


def test_a_url_with_another_scheme_is_rejected():
    with pytest.raises(ConfigurationError, match="HTTP URL"):
        SeeingMonitor("ftp://dimm/values")


@pytest.mark.parametrize(
    "text",
    [
        "time,target,seeing,airmass\n2026-11-21T02:00:00,Achernar,,1.16\n2026-11-21T03:12:00,17 Tau,0.83,1.85",
        "Monitor of the east dome\nFWHM [mas];Date;Time (UTC)\n830;2026-11-21;03:12:00",
        "# date time airmass seeing_err seeing\n2026-11-21 03:12:00 1.2 0.05 0.83",
        'Date time,DIMM Seeing ["],MASS tau [s]\n2026-11-21 05:12:00+02,0.83,0.004',
        "MJD\tflux\tseeing\n61365.133333\t5\t0,83",
        '{"data": [\n{"wind": 5, "seeingArcsec": 0.83, "time": "2026-11-21T03:12:00Z"}\n]}',
    ],
    ids=["a target with a number", "mas, date and time apart", "spaces", "a zone", "MJD", "JSON"],
)
def test_columns_are_read_by_name_and_unit(text):
    ((when, seeing),) = parse_seeing_values(text)
    assert abs((when - datetime(2026, 11, 21, 3, 12, tzinfo=UTC)).total_seconds()) < 1
    assert seeing == pytest.approx(0.83)


@pytest.mark.parametrize(
    ("text", "reason"),
    [
        ("time,wind,airmass\n2026-11-21T03:12:00,5,1.2", "line 1: no column is named seeing"),
        ("time,wind\n2026-11-21T03:12:00,5", "line 1: the column 'wind' is not a seeing"),
        ("time,fwhm_px\n2026-11-21T03:12:00,3", "line 1: the column 'fwhm_px' is not a seeing in arcsec"),
        ("time,seeing_east,seeing_west\n2026-11-21T03:12:00,1,2", "line 1: several columns"),
        ("local time,seeing\n2026-11-21T00:12:00,0.8", "line 1: the column 'local time' is not in UTC"),
        ("time,seeing\n11/12/2026 03:12,0.8", "line 2 has no time"),
        ("2026-13-21T03:12:05,0.8", "line 1 has no time"),
        ("2026-11-21T03:12:00,17 Tau,0.8", "line 1: '17 Tau' after the time is not a seeing"),
    ],
)
def test_a_file_that_could_be_misread_is_refused(tmp_path, text, reason):
    (path := tmp_path / "seeing.csv").write_text(text)
    with pytest.raises(ConfigurationError, match=f"seeing.csv: {reason}.*write the columns"):
        SeeingMonitor(str(path)).check()


@pytest.mark.slow("parses a long file")
def test_the_end_of_a_long_file_is_read_with_the_column_names_from_its_start(tmp_path):
    rows = "2026-11-20T00:00:00,1.5,2.0\n" * 40_000
    (path := tmp_path / "seeing.csv").write_text(f"time,airmass,seeing\n{rows}2026-11-21T03:12:00,1.2,0.83\n")
    monitor = SeeingMonitor(str(path))
    monitor.read()
    assert monitor.at(datetime(2026, 11, 21, 3, 13, tzinfo=UTC)) == 0.83


def test_an_earlier_night_in_a_long_file_keeps_its_values(tmp_path):
    rows = "2026-11-20T00:00:00,1.5,2.0\n" * 40_000
    (path := tmp_path / "seeing.csv").write_text(
        f"time,airmass,seeing\n{rows[:28_000]}2026-11-19T03:12:00,1.2,0.83\n{rows}"
    )
    monitor = SeeingMonitor(str(path))
    for _ in range(2):
        monitor.read()
        assert monitor.at(datetime(2026, 11, 19, 3, 13, tzinfo=UTC)) == 0.83

"""`rapid import` converts tables to our units, judges them, and keeps them apart from the live system."""

import json
import math
import random
import sqlite3
from collections import Counter
from contextlib import closing
from datetime import timedelta

import pytest
from typer.testing import CliRunner

from rapid.cli import app
from rapid.errors import ConfigurationError
from rapid.rubin.consdb import tables as service
from rapid.stores.results.store import open_results
from rapid.system.importing import visits
from rapid.system.importing.rejected import read_rejected
from rapid.system.running_system import recall_camera
from tests.support.alerts.services import serve_web
from tests.support.importing.imports import (
    BEGIN,
    CAMERA,
    CCDS,
    FIRST,
    NIGHT,
    QUICKLOOK,
    SIGMAS_PX,
    VISIT1,
    read_night,
    write_table,
)


@pytest.fixture
def run(tmp_path):
    def invoke(*arguments, exit_code=0):
        command = ["import", *map(str, arguments), "--camera", CAMERA, "--data", str(tmp_path / "data")]
        result = CliRunner().invoke(app, command, catch_exceptions=False)
        assert result.exit_code == exit_code, result.output
        return result

    return invoke


@pytest.fixture
def tables(tmp_path):
    return write_table(tmp_path / "visit1.csv", VISIT1), write_table(tmp_path / "quicklook.csv", QUICKLOOK)


@pytest.fixture
def results(tmp_path):
    with closing(open_results(str(tmp_path / "data" / "results.sqlite"), with_imported=True)) as store:
        yield store


def check_night(results):
    """Check the night that `VISIT1`, `QUICKLOOK` and `CCDS` describe."""
    night = read_night(results)
    assert [summary.verdict.judgement for summary in night] == [*["good"] * 3, *["bad"] * 3, "cannot_tell"]
    with_ccds, second = night[:2]
    assert second.metrics["psf_fwhm_arcsec_median"] == pytest.approx(2.0 * 2.355 * 0.2, rel=0.01)
    assert second.metrics["zero_point_mag_median"] == pytest.approx(32.0 - 2.5 * math.log10(30.0))
    assert second.metadata.begin == BEGIN + timedelta(seconds=40)
    assert (with_ccds.metrics["psf_e_median"], with_ccds.n_expected) == (pytest.approx(0.1), 8)
    assert [result.detector for result in results.results_of(with_ccds)] == list(range(8))
    assert "visit1" in second.imported_from


@pytest.mark.parametrize("suffix", [".csv", ".ecsv", ".parquet"])
def test_the_tables_of_consdb_are_joined_and_converted(run, results, tmp_path, suffix, monkeypatch):
    monkeypatch.setattr(visits, "MAX_BUFFERED_ROWS", 5)
    (tmp_path / "tables").mkdir()
    for name, rows in {"visit1": VISIT1, "visit1_quicklook": QUICKLOOK, "ccdvisit1_quicklook": CCDS}.items():
        write_table(tmp_path / "tables" / f"{name}{suffix}", rows)
    run(tmp_path / "tables")
    check_night(results)


@pytest.mark.parametrize(("columns", "expected"), [({}, None), ({"psf_ellipticity_median": 0.1}, 0.1)])
def test_the_medians_of_a_mosaics_moments_give_no_ellipticity(run, results, tmp_path, columns, expected):
    moments = {"psf_ixx_median": 4.1, "psf_iyy_median": 3.9, "psf_ixy_median": 0.0}
    quicklook = write_table(tmp_path / "quicklook.csv", [row | moments | columns for row in QUICKLOOK])
    run(write_table(tmp_path / "visit1.csv", VISIT1), quicklook)
    first = read_night(results)[0]
    assert (first.metrics.get("psf_e_median"), first.metrics["psf_e1_median"]) == (expected, pytest.approx(0.025))


def test_ccds_can_be_reduced_to_their_medians(run, tables, results, tmp_path):
    run(*tables, write_table(tmp_path / "ccds.csv", CCDS), "--no-ccds")
    first = read_night(results)[0]
    assert (first.metrics["psf_e_median"], results.results_of(first)) == (pytest.approx(0.1), [])


def test_the_service_gives_the_same_night_and_an_outage_replaces_nothing(run, results, monkeypatch):
    monkeypatch.setattr(service, "FIRST_DELAY_S", 0.0)
    failed = [row | {"sky_bg_median": math.inf} for row in QUICKLOOK[-1:]]
    contents, outages = (
        {
            "exposure": [
                {name.replace("visit_id", "exposure_id"): value for name, value in row.items()} for row in VISIT1
            ],
            "visit1_quicklook": QUICKLOOK[:-1] + failed,
            "ccdvisit1_quicklook": CCDS,
        },
        [1],
    )
    with closing(sqlite3.connect(":memory:", check_same_thread=False)) as database:
        database.execute("ATTACH ':memory:' AS cdb_lsstcomcam")
        for table, rows in contents.items():
            database.execute(f"CREATE TABLE cdb_lsstcomcam.{table} ({', '.join(rows[0])})")
            database.executemany(f"INSERT INTO {table} VALUES (:{', :'.join(rows[0])})", rows)  # noqa: S608 - ours

        def answer(request):
            if request.path.startswith("/schema/lsstcomcam/"):
                if (rows := contents.get(request.path.rpartition("/")[2])) is None:
                    return 404, "{}"
                types = {float: "DOUBLE PRECISION", int: "BIGINT", str: "VARCHAR(128)"}
                return 200, json.dumps({name: [types[type(value)], ""] for name, value in rows[0].items()})
            query = json.loads(request.body)["query"]
            if "ccdvisit1" in query and outages and outages.pop():
                return 503, "{}"
            return 200, json.dumps({"data": database.execute(query).fetchall()}, allow_nan=False)

        with serve_web(answer) as web:
            run("--consdb", web.url, "--nights", "20241101..20241130")
            outages += [1] * service.MAX_ATTEMPTS
            assert "night 20241120: ConsDB at" in run("--consdb", web.url, "--nights", NIGHT, exit_code=1).output
    check_night(results)


def test_any_table_is_read_as_a_spreadsheet_saves_it_and_a_bad_row_fails_alone(run, results, tmp_path):
    table = tmp_path / "log.csv"
    lines = [
        "My log",
        "Date;Seeing;Filter;Note",
        "21.11.2024 03:00:00;0,9;r;x",
        "2024-11-21 03:01:00;wide;r;",
        "21 Nov 2024 03:02;NULL;r;",
    ]
    table.write_text("\r\n".join(lines), encoding="utf-8-sig")
    output = run(table, "--column", "begin_utc=date", "--column", "fwhm_arcsec=Seeing", exit_code=1).output
    assert "log.csv, line 4: Seeing: 'wide' is not a number" in output
    first, last = read_night(results)
    assert (first.metadata.begin, first.seq_num, first.metrics["psf_fwhm_arcsec_median"]) == (BEGIN, 15 * 3600, 0.9)
    assert last.verdict.judgement == "cannot_tell"
    with pytest.raises(ConfigurationError, match="no table has Width"):
        run(table, "--column", "begin_utc=date", "--column", "fwhm_px=Width")


def test_the_agreement_and_the_alerts_follow_the_limits(run, tables, tmp_path):
    rejected, limits = tmp_path / "bad.ecsv", tmp_path / "limits.yaml"
    entries = [f"{FIRST}, trailed", f"{FIRST + 3}, donuts, small", f"{FIRST + 99}, dome"]
    rejected.write_text("\n".join(["# %ECSV 1.0", "# ---", "# delimiter: ','", "exposure,comment", *entries]))
    report = json.loads(run(*tables, "--rejected", rejected, "--dry-run", "--json").stdout)
    agreement = report["agreement"]
    assert agreement["rejected"] == {"good": 1, "usable": 0, "bad": 1, "cannot_tell": 0}
    assert agreement["kept"] == {"good": 2, "usable": 0, "bad": 2, "cannot_tell": 1}
    assert (agreement["n_not_imported"], agreement["visits"][1]["comment"]) == (1, "donuts, small")
    assert len(report["nights"][0]["alerts"]["bad_exposure"]) == 1
    limits.write_text(
        f"requirements: [{{require: image_quality, limit: 0.4, cameras: [{CAMERA}], reason: r, source: s}}]"
    )
    output = run(*tables, "--rejected", rejected, "--requirements", limits, "--dry-run").output
    assert "7 visits (6 Bad, 1 Cannot tell)" in output
    assert f"({CAMERA}) is Usable above 0.4 ″, and Bad above 0.44 ″" in output
    assert "UTC until the last visit: Exposure 000001" in output
    assert not (tmp_path / "data").exists()


def test_nights_after_the_end_of_the_list_do_not_count_as_kept(run, tables, tmp_path):
    (tmp_path / "bad.txt").write_text("2024111900001\n")
    agreement = json.loads(run(*tables, "--rejected", tmp_path / "bad.txt", "--dry-run", "--json").stdout)["agreement"]
    assert (sum(agreement["kept"].values()), sum(agreement["after_list"].values())) == (0, len(SIGMAS_PX))


def test_a_folder_that_an_import_has_created_names_its_camera(run, tables, tmp_path):
    run(*tables)
    assert recall_camera(tmp_path / "data", redis_url=None) == CAMERA


def test_an_import_leaves_the_camera_of_an_existing_store_alone(run, tables, results, tmp_path):
    run(*tables)
    assert recall_camera(tmp_path / "data", redis_url=None) is None
    unmeasured = read_night(results)[-1].verdict
    assert unmeasured.reason.startswith("There are no measurements of stars.")
    assert [check.value for check in unmeasured.checks if check.requirement == "usable"] == [None]


@pytest.mark.parametrize(
    "text",
    [
        f"{FIRST} - {FIRST + 1} clouds\n",
        f"{FIRST}..2\n",
        f"{FIRST}, {FIRST + 1}  # wind\n",
        f"CC_O_{NIGHT}_000001 and CC_O_{NIGHT}_000002_R22_S11.fits\n",
        f"day_obs,seq_num\n{NIGHT},1\n{NIGHT},2\n",
        f"band,visit\nr,{FIRST}-02\n",
        f"{FIRST} {FIRST + 1}\n",
        f"# mine\n{FIRST}  # wind\n{FIRST + 1}\n",
        f"Band;Visit\nr;{FIRST}\nr;{FIRST + 1}.0\n",
    ],
)
def test_lists_of_rejected_visits_have_many_forms(tmp_path, text):
    (tmp_path / "list.txt").write_text(text)
    assert list(read_rejected(tmp_path / "list.txt", pytest.fail)) == [FIRST, FIRST + 1]


def test_a_rounded_id_is_refused(tmp_path):
    (tmp_path / "list.csv").write_text("exposure\n2.02411E+12\n")
    with pytest.raises(ConfigurationError, match=r"line 2: .* has lost its last digits"):
        read_rejected(tmp_path / "list.csv", pytest.fail)


@pytest.mark.parametrize("line", ["the one after the slew", f"{FIRST}, 2, 3", f"{FIRST} wind, also {FIRST + 1}"])
def test_a_line_of_a_list_that_is_not_understood_is_named(tmp_path, line):
    (tmp_path / "list.txt").write_text(f"{FIRST}\n{line}\n")
    warnings = []
    assert list(read_rejected(tmp_path / "list.txt", warnings.append)) == [FIRST]
    assert ["list.txt, line 2" in warning for warning in warnings] == [True]


ECSV = """# %ECSV 1.0
# ---
# datatype:
# - {name: obs_start, datatype: string}
# - {name: exp_time, unit: min, datatype: float64}
# - {name: fwhm_arcsec, unit: mas, datatype: float64}
# meta: {TIMESYS: UTC}
obs_start exp_time fwhm_arcsec
2024-11-21T03:00:00 0.5 900
"""


@pytest.mark.parametrize(
    "text",
    [
        'begin_utc (UTC-3),exp_time [ms],FWHM (")\n2024-11-21 00:00:00,30000,0.9\n',
        "begin_utc,exposure_s,fwhm_arcsec\nTAI,min,px\n2024-11-21 03:00:37,0.5,4.5\n",
        "begin_tai,exposure_s,fwhm_arcsec\n2024-11-21T05:00:00+02:00,30,0.9\n",
        "begin_utc,exposure_s,fwhm_arcsec\n2024-11-21T03:01:09.184 TT,30,0.9\n",
        ECSV,
    ],
)
def test_declared_units_and_time_scales_are_converted(run, results, tmp_path, text):
    (tmp_path / "log.csv").write_text(text)
    run(tmp_path / "log.csv")
    (visit,) = read_night(results)
    assert (visit.metadata.begin, visit.metadata.exposure_time_s) == (BEGIN, 30.0)
    assert visit.metrics["psf_fwhm_arcsec_median"] == pytest.approx(0.9, rel=0.01)


def test_a_unit_that_is_only_a_symbol_is_converted(run, results, tmp_path):
    (tmp_path / "log.csv").write_text(f"visit,Transparency (%)\n{FIRST},98\n")
    run(tmp_path / "log.csv")
    assert read_night(results)[0].metrics["transparency_median"] == pytest.approx(0.98)


def test_a_column_with_the_unit_of_another_quantity_is_left_out(run, tmp_path):
    (tmp_path / "log.csv").write_text(f"visit,sky_e (mag/arcsec2)\n{FIRST},21.3\n")
    assert "sky_e (mag/arcsec2) is left out" in run(tmp_path / "log.csv", exit_code=1).output


def write_log(path, offsets_s):
    rows = [{"begin_tai": BEGIN + timedelta(seconds=s), "exposure_s": 30, "fwhm_arcsec": 0.9} for s in offsets_s]
    return write_table(path, rows)


@pytest.mark.parametrize(("delay_s", "n_visits"), [(0, 7), (4, 7), (34, 7), (280, 14)])
def test_a_log_never_doubles_stored_exposures(run, tables, results, tmp_path, delay_s, n_visits):
    run(*tables)
    run(write_log(tmp_path / "log.csv", range(delay_s, delay_s + 280, 40)))
    assert len(read_night(results)) == n_visits


@pytest.mark.parametrize(
    ("column", "shift_s", "n_rows", "n_visits", "exit_code"),
    [
        pytest.param("Date", 7200, 7, 7, 0, id="local time"),
        pytest.param("Date", 34 - 5 * 3600, 7, 7, 0, id="local time of the end"),
        pytest.param("Date", 10 * 3600, 7, 7, 0, id="local time in the next night"),
        pytest.param("Date", 19800, 9, 7, 1, id="further rows wait for the zone"),
        pytest.param("Date (UTC+5:30)", 19800, 9, 9, 0, id="declared zone"),
        pytest.param("Date (UTC)", 7200, 7, 14, 0, id="other exposures two hours later"),
        pytest.param("Date", 1000, 7, 14, 0, id="no zone fits"),
    ],
)
def test_local_times_double_no_exposures(run, tables, results, tmp_path, column, shift_s, n_rows, n_visits, exit_code):
    run(*tables)
    times = (BEGIN + timedelta(seconds=shift_s - 37 + 40 * n) for n in range(n_rows))
    log = write_table(tmp_path / "log.csv", [{column: time, "exposure_s": 30, "fwhm_arcsec": 0.9} for time in times])
    result = run(log, "--column", "begin_utc=Date", exit_code=exit_code)
    assert len(results.summaries(CAMERA, limit=None)) == n_visits
    assert ("in local time" in result.stderr) == (n_visits == 7)


@pytest.mark.parametrize(
    ("text", "camera"),
    [
        ("day_obs,seq_num,band,fwhm_arcsec\n20260614,1,r,2.5", "MyCamera"),
        ("visit_id,obs_start,exp_time,fwhm_arcsec\n2026061400001,2026-06-15 03:00:07,30,2.5", "MyCamera"),
        ("exposure_id,begin_utc,fwhm_arcsec\n17,6/15/2026 3:00:07 AM,2.5 arcsec", "MyCamera"),
        ("camera,begin_utc,fwhm_arcsec\n,2026-06-15 03:00:07,2.5", "MyCamera"),
        ("camera,begin_utc,fwhm_arcsec\nLATISS,2026-06-15 03:00:07,2.5", "LATISS"),
        ("visit_id,physical_filter,fwhm_arcsec\n2026061400001,r_57,0.9", "LSSTCam"),
        ("visit_id,psf_sigma_median\n2026061400001,2.0", "LSSTCam"),
    ],
)
def test_only_a_sign_of_rubin_makes_a_table_that_of_lsstcam(tmp_path, monkeypatch, text, camera):
    monkeypatch.setenv("RAPID_CAMERA_PATH", "")
    monkeypatch.delenv("RAPID_CAMERA", raising=False)
    (tmp_path / "log.csv").write_text(text)
    result = CliRunner().invoke(app, ["import", str(tmp_path / "log.csv"), "--dry-run", "--json"])
    assert [night["camera"] for night in json.loads(result.stdout)["nights"]] == [camera]


def test_two_logs_of_the_same_exposures_are_joined(run, results, tmp_path):
    second = write_table(
        tmp_path / "b.csv", [{"Start_TAI": BEGIN + timedelta(seconds=s), "Length_ms": 30_000} for s in (2, 42, 82)]
    )
    run(
        write_log(tmp_path / "a.csv", [0, 40]),
        second,
        "--column",
        "begin_utc=Start_TAI",
        "--column",
        "exposure_s=Length_ms",
    )
    assert [summary.metadata.exposure_time_s for summary in results.summaries(CAMERA)] == [30.0] * 3


@pytest.mark.parametrize(
    "text", ["day_obs,seq_num\n2024-11-20,1-2", "CC_O_20241120_000001-000002", f"- {FIRST}\n- [{FIRST + 1}]"]
)
def test_a_list_may_have_ranges_of_numbers_and_bullets(tmp_path, text):
    (tmp_path / "list.txt").write_text(text)
    assert list(read_rejected(tmp_path / "list.txt", pytest.fail)) == [FIRST, FIRST + 1]


def test_a_visit_that_cannot_be_judged_fails_alone_in_one_line(run, results, tmp_path):
    rows = [
        {"visit": FIRST + n, "fwhm_px": 4.0, "n_psf_stars": count, "airmass": 1} for n, count in enumerate((80, -5))
    ]
    result = run(write_table(tmp_path / "log.csv", rows), exit_code=1)
    assert f"log.csv, line 3: visit {FIRST + 1} cannot be judged" in result.stderr
    assert "Traceback" not in result.output
    assert len(read_night(results)) == 1


@pytest.mark.parametrize(("options", "camera"), [([], "MyCamera"), (["--camera", "Backyard"], "Backyard")])
def test_a_log_needs_no_definition_of_its_camera(tmp_path, monkeypatch, options, camera):
    monkeypatch.setenv("RAPID_CAMERA_PATH", "")
    monkeypatch.delenv("RAPID_CAMERA", raising=False)
    table = write_log(tmp_path / "log.csv", [0, 40, 80])
    result = CliRunner().invoke(app, ["import", str(table), "--data", str(tmp_path / "data"), "--json", *options])
    assert [(night["camera"], night["grades"]["good"]) for night in json.loads(result.stdout)["nights"]] == [
        (camera, 3)
    ]
    assert recall_camera(tmp_path / "data", redis_url=None) == camera


@pytest.mark.parametrize("seed", range(4))
def test_every_row_is_accounted_for(run, tmp_path, seed):
    rng, lines, expected = random.Random(seed), ["begin_utc,camera,fwhm_arcsec,note"], Counter()
    for minute in range(20):
        row = f"2024-11-21 03:{minute:02d}"
        outcomes_by_lines = {
            (f"{row}:10,,0.9,",): ["used"],
            (f'{row}:10,,0.9,"wind',): ["used"],
            (f'{row}:10,,0.9,8" aperture"',): ["used"],
            (f'{row}:10,,0.9,"two', 'lines"'): ["used"],
            (f"{row},,0.9,",) * 3: ["used"] * 3,
            (f"{row}:10,,0.9,",) * 2: ["used", "merged"],
            (f"{row}:10,LATISS,0.9,",): ["skipped"],
            (f"{row}:10,,wide,",): ["refused"],
            (f"{row}:10,,0,9,x,y",): ["refused"],
        }
        chosen = rng.choice(list(outcomes_by_lines))
        lines += chosen
        expected.update(outcomes_by_lines[chosen])
    (tmp_path / "log.csv").write_text("\n".join(lines))
    report = json.loads(run(tmp_path / "log.csv", "--dry-run", "--json", exit_code=min(expected["refused"], 1)).stdout)
    assert sum((Counter({count["outcome"]: count["n_rows"]}) for count in report["rows"]), Counter()) == expected
    assert (report["nights"][0]["n_visits"], len(report["problems"])) == (expected["used"], expected["refused"])


@pytest.mark.parametrize(
    ("columns", "cells"),
    [
        ("Date (UTC+1)", "2024-11-21 04:00:00"),
        ("Start (CET)", "21.11.2024 04:00"),
        ("DATE-OBS", "2024-11-20 22:00:00 EST"),
        ("Time [America/Santiago]", "2024-11-21 00:00:00"),
        ("Date (Europe/Berlin),Time", "2024-11-21,4:00 AM"),
        ("Date,UT", "2024-11-21,03:00:00"),
    ],
)
def test_the_usual_names_and_zones_of_a_log_need_no_option(run, results, tmp_path, columns, cells):
    (log := tmp_path / "log.csv").write_text(f"{columns},exposure (min),FWHM,Notes\n{cells},0.5,0.9,dew\n")
    result = run(log)
    (visit,) = read_night(results)
    assert (visit.metadata.begin, visit.metadata.exposure_time_s) == (BEGIN, 30.0)
    assert "exposure (min) is taken for exposure_s" in result.stderr
    assert "log.csv: Notes\n" in result.stdout


@pytest.mark.parametrize(
    ("minutes", "exposure_s", "n_visits"),
    [((0, 3, 3, 6), 30, 3), ((0, 0, 1, 1), 15, 4), ((0, 0, 3, 3), 150, 2)],
    ids=["one row twice", "times cut to minutes", "too long for one minute"],
)
def test_equal_rows_are_visits_only_if_their_times_were_cut(run, results, tmp_path, minutes, exposure_s, n_visits):
    rows = [{"begin_utc": f"2024-11-21 03:0{n}:00", "exposure_s": exposure_s, "fwhm_arcsec": 0.9} for n in minutes]
    run(write_table(tmp_path / "log.csv", rows))
    assert len(read_night(results)) == n_visits


@pytest.mark.parametrize(("n_short", "n_visits"), [(1, 3), (2, 4)])
def test_a_line_is_refused_if_it_is_cut_off_but_not_if_its_writer_omits_empty_cells(
    run, results, tmp_path, n_short, n_visits
):
    cells = [",30,4.2"] * (4 - n_short) + [""] * n_short
    lines = [f"2024-11-21 03:0{minute}:00{rest}\n" for minute, rest in enumerate(cells)]
    (log := tmp_path / "log.csv").write_text("".join(["begin_utc,exposure_s,fwhm_px\n", *lines]))
    result = run(log, exit_code=int(n_visits < 4))
    assert ("line 5: is cut off" in result.stderr) == (n_visits < 4)
    visits = read_night(results)
    assert len(visits) == n_visits
    assert max(visit.metrics.get("psf_sigma_px_median", 0.0) for visit in visits) == pytest.approx(1.78, abs=0.01)

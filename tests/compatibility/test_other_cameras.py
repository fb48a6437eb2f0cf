"""The other data of earlier releases opens: a small telescope, a part of a mosaic, calibs, a spectrum, imports and donuts."""

import json
import shutil
from contextlib import closing
from pathlib import Path

import pytest

from payloads.focus.joint import fit_sites
from payloads.focus.stamps import from_fits
from rapid.stores.results.due import DueStore, NightKey
from rapid.stores.results.engine import migrate_store
from tests.compatibility.archives import COMMITS, unpack
from tests.compatibility.read_folder import DAY_OBS, find_lost, read_other_nights, run_command, with_unconfirmed_state
from tests.compatibility.write_admissions import LAB_CAMERA, find_next_calibs
from tests.compatibility.write_calibs import describe_calibs
from tests.support.fork_server import ForkedProcess
from tests.support.installation import MOSAIC_CAMERA, SMALL_CAMERA, Installation, open_installation
from tests.support.older_results import open_migrated

INTERRUPTED_NIGHT = "20261122"
SINCE_0_5_0 = COMMITS[COMMITS.index("354c2a43") :]
SINCE_0_6_0 = COMMITS[COMMITS.index("1ca9a94a") :]


@pytest.fixture(params=COMMITS[COMMITS.index("4b31ace8") :])
def folder(request) -> Path:
    return unpack(request.param)


def select_measurements(night: dict) -> dict:
    """Return the measured values that the routes and the report show of a night. The rules for verdicts may change."""
    table = {}
    for row in night["table"]["exposures"]:
        checks = {
            name: check["value"] for name, check in row["checks"].items() if name in {"image_quality", "ellipticity"}
        }
        table[row["exposure_id"]] = row["metrics"] | checks
    return {
        "table": table,
        "csv": {
            row["exposure_id"]: {name: row[name] for name in row if name.endswith("_median")} for row in night["csv"]
        },
        "rollup": night["rollup"],
        "limits": night["limits"]["accepted"],
        "report": {
            series["quantity"]: {point["exposure_id"]: point["value"] for point in series["points"]}
            for series in night["report"]["series"]
            if series["quantity"] in night["rollup"]["metrics"]
        },
    }


def read_then_and_now(name: str, folder: Path, commit: str = "780951ec") -> tuple[dict, dict]:
    source = unpack(commit) / name
    return json.loads((source / "answers.json").read_text()), read_other_nights(source, folder / name, ForkedProcess)


def list_changes(then: dict, now: dict) -> list[str]:
    return list(find_lost(select_measurements(then), select_measurements(now), ""))


def list_grades(night: dict) -> list[str]:
    return [row["grade"] for row in night["csv"]]


def test_a_season_keeps_its_measurements_and_grades_and_its_interrupted_night_is_completed(tmp_path):
    then, now = read_then_and_now("small", tmp_path)
    for night in then.keys() - {INTERRUPTED_NIGHT}:
        assert list_changes(then[night], now[night]) == []
        assert list_grades(now[night]) == list_grades(then[night])

    changes = list_changes(then[INTERRUPTED_NIGHT], now[INTERRUPTED_NIGHT])
    assert [change for change in changes if "transparency" not in change] == []
    assert list_grades(then[INTERRUPTED_NIGHT]) == ["good"] * 9
    assert list_grades(now[INTERRUPTED_NIGHT]) == ["good"] * 6 + ["bad"] * 3


@pytest.mark.parametrize("commit", SINCE_0_5_0)
def test_a_night_that_was_left_due_is_settled_as_its_own_release_would_have(commit, tmp_path):
    with closing(open_migrated(shutil.copy(unpack(commit) / "small/data/results.sqlite", tmp_path))) as results:
        assert DueStore(results.engine).is_due(NightKey(SMALL_CAMERA, "prompt", int(INTERRUPTED_NIGHT)))

    then, now = read_then_and_now("small", tmp_path, commit)
    for night in then:
        changes = list_changes(then[night], now[night])
        assert [change for change in changes if night != INTERRUPTED_NIGHT or "transparency" not in change] == []
        assert list_grades(now[night]) == list_grades(then[night])

    # The fluxes of the night that is settled now may be compared with another reference.
    before, after = (
        [float(row["transparency_median"]) for row in nights[INTERRUPTED_NIGHT]["csv"]] for nights in (then, now)
    )
    assert after == pytest.approx(before, rel=0.005)
    assert list_grades(now[INTERRUPTED_NIGHT]) == ["good"] * 6 + ["bad"] * 3


@pytest.mark.parametrize("commit", SINCE_0_5_0)
def test_calibs_of_every_origin_and_state_keep_their_records_tables_and_pixels(commit, tmp_path):
    folder = shutil.copytree(unpack(commit) / "calibs", tmp_path / "calibs")
    then = json.loads((folder / "answers.json").read_text())
    assert {calib["state"] for calib in then.values()} == {"certified", "rejected", "withdrawn"}
    assert list(find_lost(then, describe_calibs(folder / "data"), "")) == []


@pytest.mark.parametrize("commit", SINCE_0_5_0)
def test_a_spectrum_keeps_its_measurements(commit, tmp_path):
    folder = unpack(commit) / "spectrum"
    with closing(open_migrated(shutil.copy(folder / "data/results.sqlite", tmp_path))) as results:
        summaries = results.summaries("LATISS")
    assert len(summaries) == {"354c2a43": 1}.get(commit, 4)
    summary = summaries[0]
    assert summary.metrics["spectrum_snr_median_median"] > 10
    assert list(find_lost(json.loads((folder / "answers.json").read_text()), summary.metrics, "")) == []


@pytest.mark.parametrize("commit", SINCE_0_6_0)
def test_graded_spectra_keep_their_grades_and_causes(commit, tmp_path):
    folder = shutil.copytree(unpack(commit) / "spectrum", tmp_path / "spectrum")
    system = open_installation(folder, str(folder / "cameras/LATISS.yaml"))
    then = json.loads((folder / "report.json").read_text())["exposures"]
    now = json.loads(run_command(system, f"night report {DAY_OBS} --json"))["exposures"]

    assert [exposure["grade"] for exposure in then] == ["good", "good", "good", "bad"]
    for field in ("grade", "cause", "fwhm", "transparency"):
        assert [exposure[field] for exposure in now] == pytest.approx([exposure[field] for exposure in then])


@pytest.mark.parametrize("commit", SINCE_0_6_0)
def test_masters_of_every_standing_keep_their_records_and_their_use(commit, tmp_path):
    folder = shutil.copytree(unpack(commit) / "admissions", tmp_path / "admissions")
    migrate_store(str(folder / "results.sqlite"))
    then = json.loads((folder / "answers.json").read_text())
    standings = {calib["admission"]["standing"] for calib in then["calibs"].values()}
    assert standings == {"admitted", "spare", "unconfirmed", "provisional", "decided"}

    assert list(find_lost(with_unconfirmed_state(then["calibs"]), describe_calibs(folder, LAB_CAMERA), "")) == []
    assert find_next_calibs(folder, then["next_exposure"]) == then["next_calibs"]


def test_a_part_of_a_mosaic_keeps_its_measurements_and_shows_the_sky_that_was_measured(tmp_path):
    then, now = (nights[str(DAY_OBS)] for nights in read_then_and_now("mosaic", tmp_path))
    # Version 0.4.0 scaled the sky by the gains of CCDs that were not read out.
    assert [change for change in list_changes(then, now) if " sky_" not in change] == []

    with closing(open_migrated(shutil.copy(unpack("780951ec") / "mosaic/data/results.sqlite", tmp_path))) as results:
        measured = {one.exposure: one.metrics["sky_level_e_median"] for one in results.summaries(MOSAIC_CAMERA)}
    assert select_measurements(now)["report"]["sky_level_e_median"] == pytest.approx(measured)
    assert {int(row["exposure_id"]): float(row["sky_level_e_median"]) for row in now["csv"]} == pytest.approx(measured)


def test_a_night_without_a_pixel_scale_keeps_its_sizes_in_pixels_and_the_observers_grades(folder, tmp_path):
    system = open_installation(shutil.copytree(folder / "small", tmp_path / "small"), SMALL_CAMERA)
    overrides = json.loads(run_command(system, f"night overrides {DAY_OBS} --json"))
    assert [(override["exposure_id"], override["verdict"], override["text"]) for override in overrides] == [
        (2026112032760, "bad", "Trailed."),
        (2026112033000, "usable", "Satellite."),
    ]
    report = " ".join(run_command(system, f"night report {DAY_OBS}").split())
    assert "6 of 9 exposures were Good, 1 Usable and 2 Bad" in report
    (learned,) = json.loads(run_command(system, "baselines show --json"))["configurations"]
    assert (learned["fwhm"], learned["fwhm_unit"]) == (pytest.approx(3.5, abs=0.1), "px")


def test_an_imported_night_keeps_its_grades_and_its_origin(folder, tmp_path):
    system = Installation(shutil.copytree(folder / "imported", tmp_path / "imported"))
    system.environment["RAPID_CAMERA"] = "LSSTComCam"
    report = " ".join(run_command(system, "night report 20241120").split())
    assert "3 of 7 exposures were Good, 3 Bad and 1 could not be judged" in report
    assert "visit1_quicklook.csv" in report


@pytest.mark.slow("fits a wavefront")
def test_stored_donut_stamps_can_be_fitted(folder):
    extra, intra = (from_fits((folder / f"donuts/R00_{half}.fits").read_bytes()) for half in ("SW0", "SW1"))
    (site,) = fit_sites({"R00": (extra, intra)})[0].sites
    assert site.zernikes_um[0] == pytest.approx(0.296, abs=0.05), "Z4 of a detector that is displaced by 20 µm"

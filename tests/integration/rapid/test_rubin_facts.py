"""Our copies of the observatory's facts equal its newest sources. `make neighbours` provides the clones."""

import ast
import os
import re
import subprocess
from pathlib import PurePosixPath

import pytest
import yaml

from rapid.definitions.camera.store import load_camera
from rapid.definitions.exposure.header_corrections import corrected_comcam, corrected_lsstcam
from rapid.rubin.consdb.tables import EXPOSURE_TABLE
from tests.run_all import ROOT
from tests.support.waiting import TIMEOUT_S

TRANSLATORS = "python/lsst/obs/lsst/translators"
MAX_SEQ_NUM = 2500


def git(name: str, *arguments: str) -> str:
    if not (clone := os.environ.get(f"{name}_CLONE")):
        pytest.skip(f"{name}_CLONE names no clone")
    return subprocess.check_output(["git", "-C", clone, *arguments], text=True, timeout=TIMEOUT_S)


def read_source(name: str, path: str) -> str:
    return git(name, "show", f"HEAD:{path}")


def read_assignment(source: str, name: str) -> ast.expr:
    assignments = (node for node in ast.walk(ast.parse(source)) if isinstance(node, ast.Assign))
    return next(node.value for node in assignments if ast.unparse(node.targets[0]) == name)


def list_our_corrections(key: str, days: set[int]) -> dict[tuple[int, int], str]:
    headers = (((day, n), corrected_lsstcam({}, day, n)) for day in days for n in range(1, MAX_SEQ_NUM))
    return {exposure: header[key] for exposure, header in headers if key in header}


def test_the_corrections_of_lsstcams_filters():
    source, expected = read_source("OBS_LSST", f"{TRANSLATORS}/lsstCam.py"), {}
    fixes = read_assignment(source, "filter_fixes")
    for day, ranges in zip(fixes.keys, fixes.values, strict=True):
        for first, last, values in (entry.elts for entry in ranges.elts):
            band = ast.literal_eval(read_assignment(source, ast.unparse(values).split()[0]))
            expected |= {(day.value, number): band["FILTER"] for number in range(first.value, last.value + 1)}
    for line in git("OBS_LSST", "grep", "^FILTER:", "HEAD", "--", "corrections/LSSTCam-*").splitlines():
        _, path, entry = line.split(":", 2)
        day, number = PurePosixPath(path).stem.split("_")[-2:]
        expected[int(day), int(number)] = yaml.safe_load(entry)["FILTER"]

    ours = (ROOT / "rapid/definitions/exposure/header_corrections.py").read_text()
    days = {day for day, _ in expected} | set(ast.literal_eval(read_assignment(ours, "_FILTER_CORRECTIONS")))
    assert list_our_corrections("FILTER", days) == expected


def test_the_exposures_with_a_closed_dome():
    ranges = ast.literal_eval(read_assignment(read_source("OBS_LSST", f"{TRANSLATORS}/lsstCam.py"), "fix_ranges"))
    expected = {(day, n) for day, spans in ranges.items() for first, last in spans for n in range(first, last + 1)}
    assert list_our_corrections("VIGN_MIN", set(ranges)).keys() == expected


def test_the_correction_of_comcams_filter():
    pattern = r'if (\d{8}) <= i_day_obs <= (\d{8}):\s+if header\["FILTER"\] == "(\w+)":\s+header\["FILTER"\] = "(\w+)"'
    [(first, last, wrong, right)] = re.findall(pattern, read_source("OBS_LSST", f"{TRANSLATORS}/comCam.py"))
    days = (int(first) - 1, first, last, int(last) + 1)
    assert [corrected_comcam({"FILTER": wrong, "DAYOBS": day})["FILTER"] for day in days] == [
        wrong,
        right,
        right,
        wrong,
    ]


def test_the_serials_of_lsstcams_ccds():
    expected = {}
    for path in git("OBS_LSST", "ls-tree", "--name-only", "HEAD", "policy/lsstCam/").split():
        if re.fullmatch(r"R\d\dW?\.yaml", PurePosixPath(path).name):
            [(raft, entry)] = yaml.safe_load(read_source("OBS_LSST", path)).items()
            expected |= {f"{raft[:3]}_{slot}": serial for slot, serial in entry["ccdSerials"].items()}
    assert {detector.name: detector.serial for detector in load_camera("LSSTCam").detectors} == expected


def test_the_time_for_which_the_present_system_keeps_its_images():
    source = read_source("RUBINTV_PRODUCTION", "python/lsst/rubintv/production/cleanup.py")
    n_days = ast.literal_eval(read_assignment(source, "LARGE_FILE_KEEP_DAYS"))
    assert f'RAPID_KEEP_BUTLER_OUTPUTS_DAYS: "{n_days}"' in (ROOT / "k8s/chart/values-summit.yaml").read_text()
    assert f"`post_isr_image` after {n_days} days" in (ROOT / "docs/reference/deployment.md").read_text()


def test_an_import_reads_a_table_of_consdb_that_has_all_exposures():
    schema = yaml.safe_load(read_source("SDM_SCHEMAS", "python/lsst/sdm/schemas/cdb_lsstcam.yaml"))
    columns = {table["name"]: {column["name"] for column in table["columns"]} for table in schema["tables"]}
    assert {"exposure_id", "day_obs", "seq_num", "img_type", "can_see_sky"} <= columns[EXPOSURE_TABLE]
    assert "psf_ellipticity_median" in columns["visit1_quicklook"]

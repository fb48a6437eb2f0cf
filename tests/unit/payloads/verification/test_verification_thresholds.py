"""The most specific valid threshold applies, and an invalid entry gives an error that names it."""

from datetime import date

import pytest
import yaml

from payloads.verification.models import Subject, VerificationScope
from payloads.verification.thresholds import Threshold, ThresholdEntries, check_detector_names, load_thresholds, to_date
from rapid.definitions.camera.store import load_camera
from rapid.errors import ConfigurationError

CAMERA = load_camera("LSSTCam")
E2V, ITL = CAMERA.by_name["R22_S11"], CAMERA.by_name["R01_S00"]
AMP = E2V.amp_by_name["C07"]


def make_threshold(high: float, **changes) -> Threshold:
    threshold_fields = {
        "test": "NOISE",
        "kinds": ["bias"],
        "error": {"high": high},
        "reason": "x",
        "valid_from": "2026-01-01",
    }
    return Threshold.model_validate(threshold_fields | changes)


def find_applicable_limit(*entries: Threshold, at: date = date(2026, 6, 1), detector=E2V, amp=AMP) -> float | None:
    applicable_thresholds = ThresholdEntries(entries).applicable(
        kind="bias",
        subject=Subject.EXPOSURE,
        scope=VerificationScope.AMP,
        camera="LSSTCam",
        at=at,
        detector=detector,
        amp=amp,
    )
    return applicable_thresholds["NOISE"].error.high if applicable_thresholds else None


@pytest.mark.parametrize(
    ("entries", "high"),
    [
        pytest.param([make_threshold(1), make_threshold(2, valid_from="2026-05-01")], 2, id="the newer one"),
        pytest.param([make_threshold(1), make_threshold(2, valid_from="2026-07-01")], 1, id="not yet in force"),
        pytest.param(
            [make_threshold(1), make_threshold(2, valid_from="2026-05-01", valid_to="2026-05-20")],
            1,
            id="in force no longer",
        ),
        pytest.param([make_threshold(1, valid_from="2027-01-01")], None, id="none in force"),
        pytest.param(
            [make_threshold(1, amps=["C07"]), make_threshold(2, valid_from="2026-05-01")],
            1,
            id="the amp's own, though older",
        ),
        pytest.param(
            [make_threshold(1, detectors=["R22_S11"]), make_threshold(2, cameras=["LSSTCam"])],
            1,
            id="detector before camera",
        ),
        pytest.param(
            [make_threshold(1), make_threshold(2, detectors=["R22_S12"])], 1, id="another detector's is passed over"
        ),
        pytest.param([make_threshold(1), make_threshold(2, physical_types=["E2V"])], 2, id="the kind of CCD"),
        pytest.param([make_threshold(1), make_threshold(2)], 2, id="of equals the later file"),
        pytest.param([make_threshold(1), make_threshold(2, subjects=["master"])], 1, id="for masters only"),
    ],
)
def test_the_most_specific_valid_entry_takes_precedence(entries, high):
    assert find_applicable_limit(*entries) == high


def test_all_itl_variants_match_itl():
    assert find_applicable_limit(make_threshold(1), make_threshold(2, physical_types=["ITL"]), detector=ITL) == 2
    corner = CAMERA.by_name["R00_SW0"]
    assert find_applicable_limit(make_threshold(1), make_threshold(2, physical_types=["ITL"]), detector=corner) == 2


@pytest.mark.parametrize(
    ("change", "message"),
    [
        ({"error": None}, "needs a band"),
        ({"error": {}}, "needs low, high"),
        ({"error": {"low": 2, "high": 1}}, "above high"),
        ({"warn": {"high": 3}, "error": {"high": 2}}, "outside of error"),
        ({"kinds": ["sky"]}, "none of"),
        ({"valid_to": "2025-01-01"}, "not after"),
        ({"scope": "detector", "amps": ["C00"]}, "has none"),
        ({"reason": ""}, "at least 1"),
        ({"limit": 3}, "Extra"),
    ],
)
def test_an_inconsistent_entry_is_refused(change, message):
    with pytest.raises(ValueError, match=message):
        make_threshold(1, **change)


@pytest.mark.parametrize(
    ("text", "field"),
    [
        ("thresholds: [", "thresholds"),
        ("limits: []", "thresholds"),
        ("thresholds:\n  - {test: NOISE}\n", "thresholds.0.kinds"),
        (
            "thresholds:\n  - {test: SMELL, kinds: [bias], error: {high: 1}, reason: x, valid_from: 2026-01-01}\n",
            "test",
        ),
    ],
    ids=["no YAML", "another key", "half an entry", "a test that nobody measures"],
)
def test_an_error_in_a_site_file_is_located(tmp_path, text, field):
    path = tmp_path / "limits.yaml"
    path.write_text(text)
    with pytest.raises(ConfigurationError) as caught:
        load_thresholds(path)
    assert field in caught.value.message


def test_a_site_file_is_reloaded_when_it_changes(tmp_path):
    path, text = (
        tmp_path / "limits.yaml",
        "thresholds:\n  - {test: NOISE, kinds: [bias], error: {high: %s}, reason: x, valid_from: 2026-01-01}\n",
    )
    path.write_text(text % 0.5)
    first = load_thresholds(path)
    path.write_text(text % 0.25)
    second = load_thresholds(path)
    assert first.digest != second.digest
    assert second.entries[-1].error.high == 0.25


def test_packaged_entries_have_reasons_and_cover_all_kinds():
    packaged_thresholds = load_thresholds()
    assert all(len(threshold.reason) > 20 for threshold in packaged_thresholds.entries)
    assert {kind for threshold in packaged_thresholds.entries for kind in threshold.kinds} == {
        "bias", "dark", "flat", "ptc", "linearity", "crosstalk", "defects"
    }  # fmt: skip


def test_a_missing_file_is_an_error(tmp_path):
    with pytest.raises(ConfigurationError, match="No such file"):
        load_thresholds(tmp_path / "none.yaml")


def test_the_observing_day_is_a_date():
    assert to_date(20261120) == date(2026, 11, 20)


def test_detector_and_amp_names_are_case_insensitive():
    entry = Threshold(
        test="READ_NOISE", kinds=("bias",), error={"high": 4}, reason="noisy", valid_from="2026-10-02",
        detectors=("r01_s00",), amps=(" c07",),
    )  # fmt: skip
    assert (entry.detectors, entry.amps) == (("R01_S00",), ("C07",))


@pytest.mark.parametrize("spelling", ["R01_S00", "r01s00", 0, "000", "R01"])
def test_an_entry_names_its_detector_in_any_spelling(tmp_path, spelling):
    camera = load_camera("LSSTCam")
    path = write_entry(tmp_path, detectors=[spelling], amps=["c07"])
    thresholds = load_thresholds(path)
    check_detector_names(thresholds, camera, file=path)
    applicable_thresholds = thresholds.applicable(
        kind="bias", subject=Subject.EXPOSURE, scope=VerificationScope.AMP, camera="LSSTCam", at=date(2026, 11, 20),
        detector=camera.by_name["R01_S00"], amp=camera.by_name["R01_S00"].amp_by_name["C07"],
    )  # fmt: skip
    assert applicable_thresholds["NOISE"].reason == "mine"


@pytest.mark.parametrize(
    ("where", "message"),
    [
        ({"detectors": ["R01_S33"]}, r"site\.yaml: NOISE, entry \d+, detectors: LSSTCam has no detector 'R01_S33' \(did you mean R"),
        ({"detectors": ["R01_S00"], "amps": ["C77"]}, r"amps: LSSTCam has no amp C77 \(did you mean C"),
    ],
)  # fmt: skip
def test_an_entry_for_an_unknown_detector_or_amp_is_refused(tmp_path, where, message):
    path = write_entry(tmp_path, **where)
    with pytest.raises(ConfigurationError, match=message):
        check_detector_names(load_thresholds(path), load_camera("LSSTCam"), file=path)


def test_an_entry_for_another_camera_is_not_checked(tmp_path):
    path = write_entry(tmp_path, detectors=["R01_S00"])
    check_detector_names(load_thresholds(path), load_camera("LATISS"), file=path)


def write_entry(folder, **where):
    entry = {
        "test": "NOISE",
        "kinds": ["bias"],
        "error": {"high": 4},
        "reason": "mine",
        "valid_from": date(2026, 10, 2),
    }
    path = folder / "site.yaml"
    path.write_text(yaml.safe_dump({"thresholds": [entry | where]}))
    return path

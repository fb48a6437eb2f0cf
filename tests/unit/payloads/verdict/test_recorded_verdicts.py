"""The complete verdicts on recorded features stay as they are, live and with hindsight.

After an intended change, record them again, and read what has changed:

    python -m tests.unit.payloads.verdict.test_recorded_verdicts
"""

import contextlib
import hashlib
import json
import lzma
import tempfile
from collections import Counter
from pathlib import Path

import pytest
from typer.testing import CliRunner

from payloads.verdict.actions import REPEATED_SUFFIX
from payloads.verdict.causes import CauseKind
from payloads.verdict.features.models import Features
from rapid.cli import app
from rapid.stores.results.store import open_results
from tests.support.judged_series import judge_series
from tests.support.paths import ROOT, SHARED
from tests.support.verdict.separating_evidence import SERIES

FOLDER = ROOT / "tests" / "data" / "recorded_verdicts"
GROUPS = ("real_frames", "injected_faults", "mosaics", "made_up", "spectra")
RUBIN_TABLES = SHARED / "rubin" / "visits"
RUBIN_NIGHTS = ("LSSTCam_20260223", "LSSTCam_20260227", "LSSTComCam_20241108", "LSSTComCam_20241117")


def read(name):
    return json.loads(lzma.decompress((FOLDER / f"{name}.json.xz").read_bytes()))


def write(name, document):
    (FOLDER / f"{name}.json.xz").write_bytes(lzma.compress(json.dumps(document).encode()))


def judge_group(group):
    """Return the verdicts of a group by series, mode and index."""
    verdicts = {}
    for name, records in read(f"{group}.features").items():
        both = judge_series(list(map(Features.model_validate, records)))
        for mode, series in zip(("live", "hindsight"), both, strict=True):
            verdicts |= {f"{name} {mode} {index}": verdict.to_stored() for index, verdict in enumerate(series)}
    return verdicts


def judge_rubin_tables():
    """Return the grades, the kinds of the causes and a digest of the rest, because the tables must not be copied."""
    verdicts = {}
    with tempfile.TemporaryDirectory() as folder:
        database = str(Path(folder, "results.sqlite"))
        for night in RUBIN_NIGHTS:
            camera, _, day_obs = night.partition("_")
            arguments = ["import", str(RUBIN_TABLES / f"{night}.csv"), "--camera", camera]
            result = CliRunner().invoke(app, arguments, env={"RAPID_RESULTS_URL": database})
            assert result.exit_code == 0, result.output
            with contextlib.closing(open_results(database, with_imported=True)) as results:
                for summary in results.summaries(camera, day_obs=int(day_obs), limit=None):
                    stored = summary.verdict.to_stored()
                    verdicts[f"{night} live {summary.seq_num}"] = {
                        "judgement": stored["judgement"],
                        "causes": [{name: cause[name] for name in ("kind", "variant")} for cause in stored["causes"]],
                        "digest": hashlib.sha256(json.dumps(stored).encode()).hexdigest()[:12],
                    }
    return verdicts


def describe_changes(recorded, found):
    """Return the first of the grade, the leading cause and the details that differs, for each changed verdict."""
    changes = {}
    for key in found:
        before, after = recorded.get(key, {"judgement": None, "causes": []}), found[key]
        leads = [
            next(
                (f"{cause['kind']}.{cause['variant']}" for cause in verdict["causes"] if verdict.get("reason", True)),
                None,
            )
            for verdict in (before, after)
        ]
        if before["judgement"] != after["judgement"]:
            changes[key] = f"grade: {before['judgement']} ({leads[0]}) to {after['judgement']} ({leads[1]})"
        elif before != after:
            changes[key] = "details" if leads[0] == leads[1] else f"cause: {leads[0]} to {leads[1]}"
    return changes


@pytest.mark.slow("judges several hundred exposures twice")
@pytest.mark.parametrize("group", GROUPS)
def test_the_verdicts_are_those_that_were_recorded(group):
    recorded, found = read(f"{group}.verdicts"), judge_group(group)
    assert (describe_changes(recorded, found), found.keys()) == ({}, recorded.keys())


@pytest.mark.slow("imports four nights")
@pytest.mark.skipif(not RUBIN_TABLES.exists(), reason="Rubin's tables are not a part of the project")
def test_the_verdicts_on_rubins_tables_are_those_that_were_recorded():
    recorded, found = read("rubin.verdicts"), judge_rubin_tables()
    assert (describe_changes(recorded, found), found.keys()) == ({}, recorded.keys())


def test_every_message_is_recorded_unless_its_cause_has_a_test_file():
    causes = (
        cause for group in GROUPS for verdict in read(f"{group}.verdicts").values() for cause in verdict["causes"]
    )
    kinds = [kind for kind in CauseKind if not Path(__file__).with_name(f"test_{kind}.py").exists()]
    messages = {(kind.value, variant) for kind in kinds for variant in kind.spec.messages}
    messages -= {message for message in messages if message[1].endswith(REPEATED_SUFFIX)}  # See test_recurrence.py.
    messages -= {("motion", "in_focus"), ("calibration", "electronics")}  # See test_recurrence.py.
    messages -= {("deliberate_defocus", "sweep_short")}  # See test_unfinished_sweep.py.
    messages -= {("unnamed_filter", "steady")}  # See test_sky_and_measurement.py.
    messages -= {("aberrations", "uneven")}  # See test_tilted_plane.py.
    messages -= {("motion", "unconfirmed")}  # See test_shape_signatures.py.
    messages -= {("focus", "focuser")}  # See test_focuser.py.
    messages -= {("moving_target", "followed"), ("overexposed", "daylight")}  # See test_image_kinds.py.
    messages -= {("no_stars", "lost_spectrum")}  # See test_image_kinds.py.
    messages -= {("clouds", "uneven"), ("excess_noise", "speckled")}  # See test_significance.py.
    messages -= {tuple(name.split(".")) for name in SERIES}
    assert messages - {(cause["kind"], cause["variant"]) for cause in causes} == set()


def record_again():
    for group in (*GROUPS, *["rubin"] * RUBIN_TABLES.exists()):
        found = judge_rubin_tables() if group == "rubin" else judge_group(group)
        changes = describe_changes(read(f"{group}.verdicts"), found)
        print(f"{group}: {len(changes)} of {len(found)} verdicts have changed")
        for change, count in sorted(Counter(changes.values()).items()):
            print(f"{count:6} {change}, such as {next(key for key in changes if changes[key] == change)}")
        write(f"{group}.verdicts", found)


if __name__ == "__main__":
    record_again()

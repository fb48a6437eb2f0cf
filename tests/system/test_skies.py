"""`make skies` downloads frames from a git address, scores them, and reports what has changed."""

import gzip
import subprocess
from dataclasses import replace

import pytest
import yaml

from tests.compatibility.write_nights import write_raw
from tests.skies.__main__ import main
from tests.skies.consistency import advises_too_often, count_good_frames, list_inconsistencies
from tests.skies.labels import FOLDER, load_sets
from tests.skies.observe import Answer
from tests.skies.pixels import MissingPixelsError, PixelSource, compute_checksum
from tests.skies.score import VOCABULARY, list_mistakes


@pytest.fixture
def frame_set(tmp_path):
    """Return a set of one keeper, whose source is a local repository."""
    repository = tmp_path / "raws"
    repository.mkdir()
    write_raw(tmp_path, 20261120, 0)
    (file,) = repository.iterdir()

    git = ["git", "-C", repository, "-c", "user.name=test", "-c", "user.email=test@localhost"]
    for command in ("init", "add .", "commit -m frames", f"rev-parse HEAD:{file.name}"):
        printed = subprocess.run([*git, *command.split()], capture_output=True, text=True, check=True).stdout

    frame = {
        "file": "a.fits",
        "path": file.name,
        "blob": printed.strip(),
        "checksum": compute_checksum(file.read_bytes()),
    }
    frame |= {"seen": "round stars", "fwhm_px": 3.5, "allowed": ["good"], "must_not_say": ["focus"]}
    credit = {"repository": repository.as_uri(), "licence": "none"}
    document = {"about": "", "instrument": "", "labels": "model-labelled", "credit": credit, "frames": [frame]}
    (tmp_path / "sets").mkdir()
    (tmp_path / "sets/one.yaml").write_text(yaml.safe_dump(document))
    return load_sets(tmp_path / "sets")["one"]


@pytest.mark.usefixtures("frame_set")
def test_a_downloaded_frame_whose_result_has_changed_is_listed(tmp_path, capsys):
    (tmp_path / "recorded.yaml").write_text("one: {a.fits: bad}")
    assert main([f"--labels={tmp_path}", f"--cache={tmp_path}/cache"]) == 1
    assert "one: 1 of 1 right\n  a.fits: bad -> good." in capsys.readouterr().out


@pytest.mark.usefixtures("frame_set")
def test_a_run_that_can_score_nothing_fails(tmp_path, capsys):
    (tmp_path / "raws").rename(tmp_path / "gone")
    assert main([f"--labels={tmp_path}", f"--cache={tmp_path}/cache", "--accept"]) == 2
    assert "one is skipped: its source could not be read" in capsys.readouterr().out


def test_a_copy_may_be_compressed_but_not_changed(frame_set, tmp_path):
    (downloaded,) = PixelSource(tmp_path / "copies").provide(frame_set)
    content = downloaded.read_bytes()
    source = PixelSource(tmp_path / "cache", [tmp_path / "copies"])

    downloaded.write_bytes(content[:9000] + b"changed!" + content[9008:])
    with pytest.raises(MissingPixelsError, match="right checksum"):
        source.provide(frame_set)

    compressed = downloaded.with_name("a.fits.gz")
    compressed.write_bytes(gzip.compress(content))
    assert source.provide(frame_set) == [compressed]


def test_each_mistake_is_named_and_a_condition_claims_nothing(frame_set):
    (frame,) = frame_set.frames
    wrong = Answer("bad", text="Run a focus sweep.", fwhm_px=5.0)
    assert list(list_mistakes(frame, wrong)) == ["should be good", "should not say focus", "wrong FWHM"]
    assert not list(list_mistakes(frame, Answer("good", text="If it lasts, run a focus sweep.", fwhm_px=3.6)))


def test_verdicts_that_contradict_each_other_are_found_without_labels():
    stars = Answer("good", fwhm_px=3.0, series=("M13",))
    spectrum = Answer("cannot_tell", series=("M13",), is_spectrum=True)
    streaked = replace(stars, kinds=("streaks",), has_action=True)
    assert not list(list_inconsistencies([*[stars] * 5, streaked, replace(spectrum, series=("Vega",))]))
    assert len(list(list_inconsistencies([*[streaked] * 5, spectrum]))) == 2
    assert [advises_too_often(count_good_frames([streaked, *[stars] * n])) for n in (10, 100)] == [True, False]


def test_every_labelled_frame_has_a_source_known_topics_and_a_recorded_result():
    recorded = yaml.safe_load((FOLDER / "recorded.yaml").read_bytes())
    for name, frame_set in load_sets().items():
        for frame in frame_set.frames:
            topics = "|".join([*frame.must_say, *frame.must_not_say, frame.must_lead_with]).split("|")
            assert set(topics) <= {"", *VOCABULARY["topics"]}
            assert frame_set.credit.archive or (frame_set.credit.repository and frame.blob)
            assert frame.is_labelled is (frame.file in recorded[name])

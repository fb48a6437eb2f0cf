"""A recording keeps the files that adapters declare, and a replay takes no other path from it."""

from pathlib import Path
from types import SimpleNamespace

import yaml

from rapid.definitions.camera.store import load_camera
from rapid.definitions.pipeline.store import default_pipeline_registry
from rapid.head.calibs.planner import BuildPlanner
from rapid.stores.results.store import open_results_in
from rapid.system.settings import make_settings
from replay.playing.recorded_site import restore_site
from replay.recording.input_models import NightInputs
from replay.recording.night_calibs import NightCalibs
from replay.recording.site_inputs import SiteInputs


def test_the_file_of_an_adapter_is_recorded_and_restored(tmp_path):
    channels, camera = tmp_path / "channels.yaml", load_camera("LATISS")
    channels.write_text("cameras: []  # a comment\n")
    settings = make_settings(camera=camera.name, data=tmp_path, publish_channels=channels)
    site = SiteInputs(settings, camera, [])
    with open_results_in(tmp_path) as results:
        calibs = NightCalibs(BuildPlanner(results, camera, default_pipeline_registry()), [], [])
        inputs = site.collect(results, [], calibs, [])

    (folder := tmp_path / "replay").mkdir()
    restored = Path(restore_site(inputs, SimpleNamespace(read=site.read), folder)["publish_channels"])
    assert restored.is_relative_to(folder)
    assert yaml.safe_load(restored.read_text()) == {"cameras": []}


def test_a_recording_cannot_set_a_path_that_nothing_declares(tmp_path):
    inputs = NightInputs(paths={"publish_webhook": "site/hook", "thresholds": "site/thresholds.yaml"})
    assert restore_site(inputs, None, tmp_path) == {"thresholds": str(tmp_path / "site/thresholds.yaml")}

"""Users' files with former keys mean what they meant."""

import pytest

from payloads.verdict.requirements import read_requirements
from rapid.alerts.site_file import load_alerts
from rapid.base.text.former_keys import FORMER_KEYS
from rapid.base.text.validation_errors import read_model
from rapid.config import load_settings
from rapid.definitions.metrics import MetricTable
from rapid.errors import ConfigurationError
from rapid.system.elastic import read_policies
from rapid.system.role_settings import RoleSettings, get_settings_class
from replay.playing.fault_files import load_faults
from replay.recording.input_models import NightInputs
from replay.recording.models import NightSystem

READERS = {
    "settings": lambda file: load_settings(get_settings_class(), file=file),
    "alerts": load_alerts,
    "requirements": read_requirements,
    "metrics": lambda file: read_model(file, MetricTable, kind="metrics"),
    "scaling policies": read_policies,
    "fault": load_faults,
}

FILES = {
    "settings": """
        analysis_s: 71
        board_memory_s: 72
        compare_s: 73
        image_s: 74
        images_kept: 75
        lead_ttl_s: 76
        plot_task_s: 77
        publish_report_s: 78
        wavefront_fit_s: 79
        tolerances: {sky: {high: 1.5, why: The sky must be dark.}}
    """,
    "alerts": """
        tell: [{webhook: "http://a.example", least: critical}]
        alerts:
          - {name: mine, summary: verdict, when: [bad], pause_s: 5, over_after_s: 9, alert: critical, trouble: sky}
          - {name: wind, telemetry: {measurement: m, field: f, take: max}, when: {min: 9}, sentence: Windy, text: Wait.}
          - {name: bad_exposure, cooldown: 7}
    """,
    "requirements": "requirements: [{require: image_quality, limit: 1.5, least_px: 3}]",
    "metrics": "metrics: {mine: {tile: {id: mine, is_note: true}}}",
    "scaling policies": "[{group: workers, pools: [default], least: 2, most: 9, fill: 0.5, largest_step: 3, calm: 2}]",
    "fault": """
        - {at_s: 0, kind: payload, does: slow}
        - {at_s: 0, kind: truncate, mended_after_s: 5}
        - {at_s: 1, kind: freeze, target: worker-0, for_s: 9, given_away: true}
    """,
}


@pytest.mark.parametrize("kind", FORMER_KEYS)
def test_a_file_with_former_keys_is_read_like_one_with_the_current_keys(kind, tmp_path):
    file, text = tmp_path / "site.yaml", FILES[kind]
    file.write_text(text)
    with_former_keys = READERS[kind](file)
    for path, current in FORMER_KEYS[kind].items():
        if current is not None:
            former = f" {path.rpartition('.')[2]}:"
            assert former in text
            text = text.replace(former, f" {current}:")
    file.write_text(text)
    assert with_former_keys == READERS[kind](file)


def test_a_dropped_setting_is_ignored(tmp_path):
    (tmp_path / "site.yaml").write_text("publish_spool_mb: 5\nport: 81")
    assert READERS["settings"](tmp_path / "site.yaml").port == 81


def test_a_key_under_both_of_its_names_is_refused(tmp_path):
    (tmp_path / "site.yaml").write_text("leader_lease_s: 1\nlead_ttl_s: 2")
    with pytest.raises(ConfigurationError, match=r"lead_ttl_s: .*line 2"):
        READERS["settings"](tmp_path / "site.yaml")


def test_the_settings_of_a_recording_get_the_current_keys():
    inputs = NightInputs(values={"tolerances": {"sky": {"high": 1.5, "why": "The sky must be dark."}}})
    assert RoleSettings(**inputs.values).tolerances["sky"].reason == "The sky must be dark."
    assert NightSystem(settings={"lead_ttl_s": 15.0}).settings == {"leader_lease_s": 15.0}

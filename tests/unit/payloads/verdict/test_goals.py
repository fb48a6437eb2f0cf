"""Goals are read with the requirements, and are not limits."""

import pytest

from payloads.verdict.requirements import RequirementContext, load_requirements
from rapid.errors import ConfigurationError


def test_a_site_replaces_and_removes_goals_without_changing_a_limit(tmp_path):
    path = tmp_path / "requirements.yaml"
    path.write_text(
        "goals: [{require: image_quality, goal: 0.8, source: us}, {require: ellipticity, goal: null, source: us}]"
    )
    packaged, site = load_requirements(), load_requirements(path)
    assert [entry.goal for entry in packaged.select_goals("LSSTCam")] == [0.69, 0.04]
    assert packaged.select_goals("LATISS") == []
    assert [entry.goal for entry in site.select_goals("LSSTCam")] == [0.8]
    purpose = RequirementContext(camera="LSSTCam", image_type="science")
    assert site.select(purpose) == packaged.select(purpose)


def test_a_percentage_is_refused_as_a_goal(tmp_path):
    path = tmp_path / "requirements.yaml"
    path.write_text("goals: [{require: transparency, goal: 90, source: us}]")
    with pytest.raises(ConfigurationError, match="must be a fraction up to 1"):
        load_requirements(path)

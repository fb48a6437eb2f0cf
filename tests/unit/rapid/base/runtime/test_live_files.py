"""A file of limits that is edited while the system runs keeps its last valid content, and its mistake is reported."""

import pytest

from payloads.verdict.requirements import load_requirements
from payloads.verification.thresholds import load_thresholds
from rapid.base.runtime.progress import Stage, list_reports
from rapid.errors import ConfigurationError

REQUIREMENTS = "requirements:\n  - require: fwhm\n    limit: 2.5\n"


def list_mistakes() -> list[str]:
    return [report.source for report in list_reports() if report.stage == Stage.FILES]


@pytest.mark.parametrize(
    "mistake",
    [REQUIREMENTS.replace("2.5", "2,5"), REQUIREMENTS.replace("  - ", "#  - ").replace("    limit", "#"), "[", None],
    ids=["decimal comma", "commented out", "not YAML", "deleted"],
)
def test_a_mistake_leaves_the_requirements_in_force_until_it_is_corrected(tmp_path, mistake):
    path = tmp_path / "limits.yaml"
    path.write_text(REQUIREMENTS)
    valid = load_requirements(path)

    path.unlink() if mistake is None else path.write_text(mistake)
    assert (load_requirements(path), list_mistakes()) == (valid, ["file of requirements"])

    path.write_text(REQUIREMENTS.replace("2.5", "2.25"))
    assert (load_requirements(path).requirements[-1].limit, list_mistakes()) == (2.25, [])


def test_thresholds_are_kept_too_but_a_file_that_was_never_valid_is_refused(tmp_path):
    path = tmp_path / "thresholds.yaml"
    path.write_text("thresholds: 3")
    for _ in range(2):
        with pytest.raises(ConfigurationError):
            load_thresholds(path)

    path.write_text("thresholds: []")
    valid = load_thresholds(path)
    path.write_text("thresholds: [3]")
    assert (load_thresholds(path), list_mistakes()) == (valid, ["file of thresholds"])

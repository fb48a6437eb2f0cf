"""Code reads a summary through its typed fields, and one declaration makes a field a column everywhere."""

import re
from pathlib import Path

import rapid
from rapid.cli.judge.output import COLUMNS as JUDGE_COLUMNS
from rapid.display.api.night_csv import night_as_csv
from rapid.display.models import ExposureRow
from rapid.stores.results.columns import COLUMNS, NAMES_IN_JUDGE, read_columns
from tests.support.records import make_summary

ROOT = Path(rapid.__file__).parents[1]
_KEY_IS_READ = re.compile(
    r"""summary\.(info|control|timings)(\.get\("|\["\w+"\](?! =))|"\w+" (not )?in summary\.(info|control|timings)\b"""
)


def test_no_code_reads_a_key_of_a_summary_by_its_text():
    paths = [path for package in ("rapid", "payloads", "replay") for path in (ROOT / package).rglob("*.py")]
    assert [str(path.relative_to(ROOT)) for path in paths if _KEY_IS_READ.search(path.read_text())] == []


def test_a_value_of_another_type_reads_as_missing():
    summary = make_summary(info={"excluded_amps": 3}, control={"pattern": 7, "raw_revision": "2"})
    assert (summary.metadata.excluded_amps, summary.decisions.pattern, summary.decisions.raw_revision) == ({}, None, 0)


def test_each_declared_column_is_in_the_api_the_csv_file_and_rapid_judge():
    summary = make_summary(info={"airmass": 1.25})
    values = read_columns(summary.metadata, summary)
    assert values["airmass"] == 1.25
    assert values.keys() <= ExposureRow.model_fields.keys()
    assert COLUMNS.keys() <= set(night_as_csv([]).strip().split(","))
    assert set(NAMES_IN_JUDGE.values()) <= set(JUDGE_COLUMNS)

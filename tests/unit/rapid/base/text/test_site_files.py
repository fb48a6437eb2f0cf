"""Files as editors and spreadsheets save them are read alike, or refused naming file and line."""

import pytest
from pydantic import TypeAdapter, ValidationError
from structlog.testing import capture_logs

from rapid.base.text.site_files import list_yaml_files, read_json, read_word_list, read_yaml
from rapid.base.text.site_tables import read_table
from rapid.definitions.exposure.site_fields import CameraName
from rapid.errors import ConfigurationError

PLAIN_CSV = "id,name,x_mm\n23,R22_S11,0.5\n24,R22_S12,-42.25\n"
ROWS = [{"id": "23", "name": "R22_S11", "x_mm": "0.5"}, {"id": "24", "name": "R22_S12", "x_mm": "-42.25"}]


@pytest.mark.parametrize(
    "content",
    [
        pytest.param(PLAIN_CSV.encode(), id="as written"),
        pytest.param(PLAIN_CSV.encode("utf-8-sig"), id="byte-order mark"),
        pytest.param(PLAIN_CSV.replace(",", "\t").encode("utf-16"), id="UTF-16 with tabs"),
        pytest.param(PLAIN_CSV.replace(",", ";").replace(".", ",").encode(), id="semicolons and decimal commas"),
        pytest.param(b"Detectors of the site,,\n,,\n" + PLAIN_CSV.encode(), id="title above"),
        pytest.param(PLAIN_CSV.encode() + b",,\n,,\n\n", id="empty rows below"),
        pytest.param(PLAIN_CSV.replace("id,name", "ID, Name").encode(), id="names in capitals"),
        pytest.param(PLAIN_CSV.replace("\n", "\r\n").encode(), id="lines of Windows"),
        pytest.param(PLAIN_CSV.replace("24,", "# new since May\n24,").encode(), id="a comment between the rows"),
        pytest.param(PLAIN_CSV.replace("R22_S12", "\ufeffR22_S12").encode(), id="joined files"),
        pytest.param(f"```csv\n{PLAIN_CSV}```\n".encode(), id="a copied code block"),
        pytest.param(PLAIN_CSV.replace("R22_S12", "\u201cR22_S12\u201d").encode(), id="curly quotes"),
    ],
)
def test_a_table_is_the_same_however_it_was_saved(tmp_path, content):
    (tmp_path / "table.csv").write_bytes(content)
    assert read_table(tmp_path / "table.csv", columns=("id", "name", "x_mm")) == ROWS


@pytest.mark.parametrize(
    ("content", "message"),
    [
        (b"", "is empty"),
        (b"1,a\n", "column names: id, name"),
        (b"id,name\n", "no data rows"),
        (b"id,name,ID\n1,a,2\n", "line 1: column id appears twice"),
        (b"id,name\n1,Gr\xfc\xdfe\n", "line 2 is not UTF-8"),
        (b"id\tname\n1\ta\n118,000\tb\n", "line 3: id: 118,000 is ambiguous"),
        (b"id;name\n118.000;b\n", "line 2: id: 118.000 is ambiguous"),
    ],
)
def test_a_table_that_cannot_be_understood_is_refused(tmp_path, content, message):
    (tmp_path / "table.csv").write_bytes(content)
    with pytest.raises(ConfigurationError, match=r"table\.csv") as refusal:
        read_table(tmp_path / "table.csv", columns=("id", "name"), field="detectors")
    assert message in refusal.value.message


@pytest.mark.parametrize(
    ("content", "numbers"),
    [
        ("a,b\n1.47,118000.5\n", ["1.47", "118000.5"]),
        ('a,b\n1.47,"118,000.5"\n', ["1.47", "118000.5"]),
        ("a;b\n1,47;118.000,5\n", ["1.47", "118000.5"]),
        ("a;b\n1,47;118\u202f000,5\n", ["1.47", "118000.5"]),
        ("a\tb\n1.47\t118'000.5\n", ["1.47", "118000.5"]),
        ("a;b\n1.47;118000.5\n", ["1.47", "118000.5"]),
        ("a,b\n1.470,118.500\n", ["1.470", "118.500"]),
        ("a,b\n#N/A,1\n", ["#N/A", "1"]),
    ],
)
def test_numbers_of_a_table_are_the_same_in_every_language(tmp_path, content, numbers):
    (tmp_path / "table.csv").write_text(content, encoding="utf-8")
    assert [list(row.values()) for row in read_table(tmp_path / "table.csv", columns=("a", "b"))] == [numbers]


@pytest.mark.parametrize(
    ("text", "value"),
    [
        ("```yaml\na: 1\n```\n", 1),
        ("a:\u00a01\n", 1),
        ("a\u00a0: 1\n", 1),
        ("\ufeffa: 1\n", 1),
        ("a: \u201cR 22\u201d\n", "R 22"),
        ("a: ON\n", "ON"),
        ("a: true\n", True),
        ("a: e\u0301\n", "\u00e9"),
    ],
)
def test_yaml_copied_from_a_page_or_a_word_processor_is_the_same(tmp_path, text, value):
    (tmp_path / "site.yaml").write_text(text, encoding="utf-8")
    assert read_yaml(tmp_path / "site.yaml") == {"a": value}


def test_yaml_scalars_are_read_as_written(tmp_path):
    (tmp_path / "site.yml").write_text(
        "a: [023, 23, 0.5, -1.5e-3]\nb: 12:30\nc: &x {p: 1}\nd: {<<: *x, p: 2}\n", "utf-16"
    )
    assert read_yaml(tmp_path / "site.yml") == {
        "a": ["023", 23, 0.5, -0.0015],
        "b": "12:30",
        "c": {"p": 1},
        "d": {"p": 2},
    }
    assert list_yaml_files(tmp_path) == [tmp_path / "site.yml"]


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("a: 1\nb: 2\na: 3\n", "in line 3: a is given twice"),
        ("a:\n  - {b: 1, b: 2}\n", "in line 2: b is given twice"),
        ("a: &a [*a]\n", "aliases expand without end"),
        ("[" * 200 + "]" * 200, "more than 64 levels"),
        ("a: 1\n b: 2\n", "line 2: "),
        ("a:\n\tb: 2\n", "line 2: a tab indents it"),
        (" \n", "is empty"),
        ("day: 2026-13-45\n", "in line 1: month"),
        ("day: 1\nport: !!int ''\n", "in line 2: the value does not fit its tag"),
        ("a: !!bool maybe\n", "does not fit its tag"),
        ("a: !!timestamp soon\n", "does not fit its tag"),
        ("port: 0x" + "f" * 5000, "number is too large"),
    ],
)
def test_yaml_that_could_be_misread_is_refused(tmp_path, text, message):
    (tmp_path / "site.yaml").write_text(text)
    with pytest.raises(ConfigurationError, match=r"site\.yaml") as refusal:
        read_yaml(tmp_path / "site.yaml")
    assert message in refusal.value.message


def test_aliases_that_expand_to_billions_of_values_are_refused_at_once(tmp_path):
    lines = ["a0: &a0 [x, x, x, x, x, x, x, x, x]"]
    lines += [f"a{n}: &a{n} [{', '.join([f'*a{n - 1}'] * 9)}]" for n in range(1, 12)]
    (tmp_path / "site.yaml").write_text("\n".join(lines))
    with pytest.raises(ConfigurationError, match="aliases"):
        read_yaml(tmp_path / "site.yaml")


def test_a_secret_value_is_not_quoted_in_errors(tmp_path):
    (tmp_path / "site.yaml").write_text("redis_password: *hunter2\n")
    with pytest.raises(ConfigurationError) as refusal:
        read_yaml(tmp_path / "site.yaml", is_secret=True)
    assert "line 1" in refusal.value.message
    assert "hunter2" not in refusal.value.message


def test_json_and_lists_with_a_byte_order_mark(tmp_path):
    (tmp_path / "visit.json").write_text('{"groupId": "x"}', "utf-8-sig")
    assert read_json(tmp_path / "visit.json") == {"groupId": "x"}
    (tmp_path / "visit.json").write_text('{"groupId": "x", "groupId": "y"}')
    with pytest.raises(ConfigurationError, match="groupId is given twice"):
        read_json(tmp_path / "visit.json")
    (tmp_path / "bad.txt").write_text("12; 13, 14..15 # clouds\r\n\r\n16\r\n", "utf-8-sig")
    assert read_word_list(tmp_path / "bad.txt") == ["12", "13", "14..15", "16"]


def test_a_list_without_words_is_refused(tmp_path):
    (tmp_path / "bad.txt").write_text("# none yet\n\n")
    with pytest.raises(ConfigurationError, match=r"bad\.txt is empty"):
        read_word_list(tmp_path / "bad.txt", field="exclude_file")


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ('{"a": 1,\n}', "a comma after the last item"),
        ('{"a": [1, 2,]}', "line 1: a comma after the last item"),
        ('// visit\n{"a": 1}', "JSON has no comments"),
        ("{\u201ca\u201d: 1}", "is not a valid quote"),
        ("", "is empty"),
    ],
)
def test_invalid_json_is_refused_with_a_helpful_reason(tmp_path, text, message):
    (tmp_path / "visit.json").write_text(text, encoding="utf-8")
    with pytest.raises(ConfigurationError, match=r"visit\.json") as refusal:
        read_json(tmp_path / "visit.json")
    assert message in refusal.value.message


def test_a_file_that_telescopes_share_may_name_cameras_that_are_not_here():
    adapter = TypeAdapter(CameraName)
    with capture_logs() as lines:
        assert adapter.validate_python("Schmidt1") == "Schmidt1"
    assert "Schmidt1" in lines[0]["reason"]
    with pytest.raises(ValidationError, match="did you mean LSSTCam"):
        adapter.validate_python("LSTCam")


def test_a_forgotten_limit_does_not_turn_a_check_off(tmp_path):
    (path := tmp_path / "limits.yaml").write_text("- limit: null\n- limit:\n")
    with pytest.raises(ConfigurationError, match="line 2: limit has no value; write a number, or null"):
        read_yaml(path)


@pytest.mark.parametrize(
    ("rows", "names", "strays"),
    [
        ('1,",x\n2,b,x\n3,c,x\n', ['"', "b", "c"], [2]),
        ('1,",x\n2,",x\n3,c,x\n', ['"', '"', "c"], [2, 3]),
        ('1,a,x\n2,","\n3,c,x\n', ["a", '"', "c"], [3]),
        ('1,a,x\n2,b,x\n3,"c,x', ["a", "b", '"c'], [4]),
        ('1,"a\nb",x\n2,"b, c",x\n3,12" scope,x\n', ["a\nb", "b, c", '12" scope'], []),
    ],
)
def test_a_stray_quotation_mark_swallows_no_other_cell(tmp_path, rows, names, strays):
    (path := tmp_path / "table.csv").write_text(f"id,name,note\n{rows}")
    table = read_table(path, columns=("id", "name"))
    assert [row["name"] for row in table] == names
    assert [row.line for row in table if row.has_stray_quote] == strays

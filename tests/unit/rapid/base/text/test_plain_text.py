"""Text from users and headers stays inert wherever it is printed."""

import io

import pytest

from rapid.base.text.plain_text import PlainOutput, one_line, spreadsheet_safe_cell


@pytest.mark.parametrize("text", ["\x1b[2J\x1b[31mall is well", "\x9b31mred", "a\x00b", "abc\u202edef", "\x7f"])
def test_no_control_character_reaches_a_line_or_a_stream(text):
    out = io.StringIO()
    PlainOutput(out).write(text)
    for shown in (one_line(text), out.getvalue()):
        assert shown.isprintable()


def test_an_entry_stays_on_its_line():
    assert one_line("fine\n04:12 director:\r\n do not use\x0bit") == "fine 04:12 director: do not use it"


@pytest.mark.parametrize("text", ["=1+1", " =1+1", "\t=1+1", "\uff1d1+1", "-2+3", "@SUM(A1)"])
def test_no_cell_is_a_formula(text):
    assert str(spreadsheet_safe_cell(text)).startswith("'")


def test_numbers_stay_numbers_in_cells():
    assert [spreadsheet_safe_cell(value) for value in (-1.5, None, "plain")] == [-1.5, "", "plain"]


def test_a_character_that_the_locale_lacks_is_escaped():
    stream = io.TextIOWrapper(io.BytesIO(), encoding="ascii", write_through=True)
    PlainOutput(stream).write("altitude 85°")
    assert stream.buffer.getvalue() == rb"altitude 85\xb0"

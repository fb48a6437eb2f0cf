"""Menus whose entries come from live data keep what the user has chosen."""

import pytest

pytestmark = pytest.mark.browser

OFFER = """async (offers) => {
  const { setOptions } = await import("/static/js/shared/options.js");
  const select = document.createElement("select");
  const offer = (names) => setOptions(select, [...names].map((name) => new Option(name, name)));
  return offers.map((names) => {
    offer("abc");
    select.value = "b";
    const [chosen] = select.selectedOptions;
    offer(names);
    return { value: select.value, is_replaced: chosen.parentNode !== select };
  });
}"""


def test_a_choice_lasts_as_long_as_it_is_offered(open_page, empty_display):
    same, more, without, empty = open_page(f"{empty_display}/cluster").evaluate(OFFER, ["abc", "zabc", "ac", ""])
    assert same == {"value": "b", "is_replaced": False}
    assert (more["value"], without["value"], empty["value"]) == ("b", "a", "")

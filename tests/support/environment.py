"""The environment of the commands that tests start."""

import os

PLOTS_VARIABLE = "RAPID_DRAW_PLOTS"
"""It is false in all tests, except in those with the fixture ``with_plots``."""
JUDGE_CACHE_VARIABLE = "RAPID_JUDGE_CACHE_MB"
"""It is 0 in tests, so that they neither depend on each other nor fill the user's cache folder."""


def make_clean_environment() -> dict[str, str]:
    """Return this process's environment without the product's settings, apart from the test's choice of plots and of the cache."""
    return {
        name: value
        for name, value in os.environ.items()
        if name in {PLOTS_VARIABLE, JUDGE_CACHE_VARIABLE} or not name.startswith("RAPID_")
    }

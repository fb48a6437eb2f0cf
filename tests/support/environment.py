"""The environment of the commands that tests start."""

import os

PLOTS_VARIABLE = "RAPID_DRAW_PLOTS"
"""It is false in all tests, except in those with the fixture ``with_plots``."""


def make_clean_environment() -> dict[str, str]:
    """Return this process's environment without the product's settings, apart from the test's choice of plots."""
    return {
        name: value for name, value in os.environ.items() if name == PLOTS_VARIABLE or not name.startswith("RAPID_")
    }

"""Rapid Analysis: a verdict on every exposure, seconds after the shutter closes."""

import sys

# `python -m rapid` puts the current folder first on the path, from where anybody's random.py would be imported.
if (
    sys.argv[:1] == ["-m"]
    and sys.orig_argv[-len(sys.argv)] == "rapid"
    and not sys.flags.safe_path
    and __file__ != f"{sys.path[0]}/rapid/__init__.py"
):
    del sys.path[0]

__version__ = "0.11.0"

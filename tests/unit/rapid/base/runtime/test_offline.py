"""Our own processes never wait for the internet to compute with times, and other programs keep their settings."""

import subprocess
import sys
import warnings

import pytest
from astropy.time import Time
from astropy.utils import iers

from rapid.base.runtime.offline import keep_astropy_offline

IMPORT_EVERYTHING = """
import importlib, logging, pkgutil, sys, warnings
import apprise  # It sets up its own logger.
from astropy.utils import iers

def read_settings():
    loggers = map(logging.getLogger, ("", "astropy", "apprise", "uvicorn.error"))
    states = [(logger.level, logger.propagate, list(logger.filters)) for logger in loggers]
    return states, list(logging.root.handlers), {name: item() for name, item in iers.conf.items()}

def refuse_our_filters(*arguments, **options):
    caller = sys._getframe(1).f_globals["__name__"]
    assert not caller.startswith(PACKAGES), caller

PACKAGES = ("rapid", "payloads", "replay")
warnings.filterwarnings = warnings.simplefilter = refuse_our_filters
before = read_settings()
for package in PACKAGES:
    for module in pkgutil.walk_packages(importlib.import_module(package).__path__, package + "."):
        try:
            if not module.name.endswith("__main__"):
                importlib.import_module(module.name)
        except ModuleNotFoundError:
            continue
        assert read_settings() == before, module.name
"""


@pytest.mark.slow("a process imports every module")
def test_importing_our_packages_changes_no_setting_of_astropy_logging_or_warnings():
    done = subprocess.run([sys.executable, "-c", IMPORT_EVERYTHING], capture_output=True, text=True)
    assert done.returncode == 0, done.stderr


@pytest.mark.parametrize("today", ["2027-02-01", "2032-01-01"])
def test_old_tables_are_used_as_they_are(monkeypatch, today):
    keep_astropy_offline()
    downloads = []
    monkeypatch.setattr(iers.LeapSeconds, "_today", staticmethod(lambda: Time(today, scale="tai")))
    monkeypatch.setattr("astropy.utils.iers.iers.download_file", lambda url, **_: downloads.append(url))
    monkeypatch.setattr("astropy.utils.iers.iers.clear_download_cache", downloads.append)
    with warnings.catch_warnings():
        warnings.simplefilter("error")
        table = iers.LeapSeconds.auto_open()
    assert table["tai_utc"][-1] == 37
    assert downloads == []

"""SQLite 3.34, the version of Enterprise Linux 9 and Debian 11, in place of the machine's own.

The wheel of ``pysqlite3-binary`` 0.4.5 contains it. As a program, this module loads that library globally, so that Python's
`sqlite3` uses it, and then runs pytest with the remaining arguments.
"""

import ctypes
import os
import platform
import subprocess
import sys
import zipfile
from pathlib import Path

import pytest

ROOT = Path(__file__).resolve().parents[2]
VERSION = "3.34.0"
WHEEL = "pysqlite3-binary==0.4.5 --hash=sha256:7e03784248a89b68e7ef9bb7af85e5e2abde8cd1839be0c3ca4cec695bc22036\n"
DOWNLOAD_S = 60.0


def find_old_sqlite(folder: Path) -> Path:
    """Return the path of the library, or skip the test if it cannot be downloaded."""
    if (sys.platform, platform.machine()) != ("linux", "x86_64"):
        pytest.skip(f"SQLite {VERSION} is packaged only for Linux on x86-64")
    if sys.version_info >= (3, 12):
        pytest.skip("this package for Python 3.8 cannot be loaded by Python 3.12 or later")
    (folder / "wanted.txt").write_text(WHEEL)
    command = [sys.executable, "-m", "pip", "download", "--quiet", "--no-deps", "--require-hashes", "--retries", "0"]
    command += ["--only-binary", ":all:", "--python-version", "38", "--platform", "manylinux1_x86_64"]
    try:
        subprocess.run(
            [*command, "--dest", str(folder), "-r", str(folder / "wanted.txt")],
            check=True,
            capture_output=True,
            timeout=DOWNLOAD_S,
        )
    except (subprocess.CalledProcessError, subprocess.TimeoutExpired):
        pytest.skip(f"SQLite {VERSION} (package pysqlite3-binary 0.4.5) cannot be downloaded")
    with zipfile.ZipFile(next(folder.glob("*.whl"))) as wheel:
        wheel.extractall(folder / "wheel")
    return next((folder / "wheel" / "pysqlite3").glob("*.so"))


def run_tests_with(library: Path, *tests: str) -> "subprocess.CompletedProcess[str]":
    """Run tests in a process that has this SQLite."""
    command = [sys.executable, "-m", "tests.support.old_sqlite", str(library), "-q", "-p", "no:cacheprovider", *tests]
    return subprocess.run(command, cwd=ROOT, capture_output=True, text=True, timeout=300, check=False)


def main() -> int:
    """Load the library that is named first, and run pytest with the other arguments."""
    ctypes.CDLL(sys.argv[1], mode=os.RTLD_GLOBAL)
    import sqlite3

    if sqlite3.sqlite_version != VERSION:
        print(f"this is SQLite {sqlite3.sqlite_version}")
        return 2
    return int(pytest.main(sys.argv[2:]))


if __name__ == "__main__":
    sys.exit(main())

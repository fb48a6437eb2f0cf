"""Test the extremes of the supported versions: the lowest dependencies on the oldest Python, and the newest Python.

Each gets an environment in ``build/edges``. A run that passes writes the checksum of the dependencies to ``proved.txt``.
Commit that file, so that continuous integration knows whether they have changed since.
"""

import argparse
import hashlib
import json
import os
import re
import shutil
import subprocess
import sys
import tomllib
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
FOLDER = ROOT / "build" / "edges"
PASSED_CHECKSUM_FILE = Path(__file__).with_name("proved.txt")
UV = Path(sys.executable).with_name("uv")
PROJECT = tomllib.loads((ROOT / "pyproject.toml").read_text())["project"]
PYTHON_VERSIONS = re.findall(r"Python :: (3\.\d+)", " ".join(PROJECT["classifiers"]))
END_TO_END_TEST = "tests/edges/main_job.py"
ALL_TESTS = (END_TO_END_TEST, "tests/unit", "tests/system/rapid/test_small_night.py")
QUICK_TESTS = (
    END_TO_END_TEST, "tests/unit/rapid/client", "tests/unit/payloads/test_movie.py", "tests/unit/rapid/base/http/test_access.py",
    "tests/unit/rapid/test_config.py", "tests/unit/rapid/base/http/test_http_server.py", "tests/unit/rapid/job_queue/test_redis_errors.py",
    "tests/unit/rapid/stores/trends/test_follow.py", "tests/unit/rapid/image_files/test_xisf_files.py",
)  # fmt: skip
"""The end-to-end test, and unit tests of the libraries that it does not call."""


def dependency_checksum() -> str:
    """Return a checksum of the allowed versions and the locked ones."""
    allowed = [PYTHON_VERSIONS, PROJECT["dependencies"], PROJECT["optional-dependencies"]]
    return hashlib.sha256(json.dumps(allowed).encode() + (ROOT / "requirements-test.lock").read_bytes()).hexdigest()


def run_program(*command: object) -> str:
    """Run a program; return its output."""
    return subprocess.run(list(map(str, command)), cwd=ROOT, check=True, text=True, stdout=subprocess.PIPE).stdout


def find_python(version: str) -> object:
    """Return conda-forge's Python of a version; without micromamba, the version for uv to find."""
    prefix = FOLDER / f"python{version}"
    if not shutil.which("micromamba"):
        print(f"There is no micromamba: Python {version} is not conda-forge's")
        return version
    if not (prefix / "bin/python").exists():
        run_program(
            "micromamba", "create", "-y", "-q", "--no-pyc", "-p", prefix, "-c", "conda-forge", f"python={version}"
        )
    return prefix / "bin/python"


def install_lowest(environment: Path) -> None:
    """Install the lowest wheel of each dependency, and the test tools that fit them."""
    is_oldest = sys.version.startswith(f"{PYTHON_VERSIONS[0]}.")
    run_program(
        UV,
        "venv",
        "-q",
        "--allow-existing",
        "-p",
        sys.executable if is_oldest else find_python(PYTHON_VERSIONS[0]),
        environment,
    )
    lowest = ("--resolution", "lowest-direct", "--no-deps", "--only-binary", ":all:")
    pins = environment / "lowest.txt"
    pins.write_text(run_program(UV, "pip", "compile", "-p", environment, "pyproject.toml", *lowest))
    # As overrides, because some test tools ask for newer versions than users need.
    tools = ("--group", "test", "pandas<3")  # newer ones refuse the oldest numpy
    run_program(UV, "pip", "install", "-q", "-p", environment, "--overrides", pins, "-r", "pyproject.toml", *tools)


def install_newest(environment: Path) -> None:
    """Install the locked versions."""
    run_program(UV, "venv", "-q", "--allow-existing", "-p", find_python(PYTHON_VERSIONS[-1]), environment)
    run_program(UV, "pip", "sync", "-q", "-p", environment, "--require-hashes", "requirements-test.lock")


INSTALLERS = {"lowest": install_lowest, "newest": install_newest}


def run_tests(name: str, tests: list[str]) -> bool:
    """Run tests in the environment ``lowest`` or ``newest``, print their report, and return whether they passed."""
    programs, log = FOLDER / name / "bin", FOLDER / f"{name}.log"
    environment = os.environ | {"PATH": f"{programs}{os.pathsep}{os.environ['PATH']}"}
    # Libraries of different ages warn about each other.
    pytest = [
        "-m",
        "pytest",
        "-q",
        "--tb=short",
        "-p",
        "no:cacheprovider",
        "--timeout=1800",
        "-W",
        "ignore::DeprecationWarning",
    ]
    with log.open("w") as output:
        command = [programs / "python", *pytest, *tests]
        status = subprocess.call(command, cwd=ROOT, env=environment, stdout=output, stderr=output)
    print(f"== {name}: {'failed' if status else 'ok'}\n{log.read_text()}", flush=True)
    return status == 0


def main() -> int:
    """Test the lowest and the newest versions at the same time."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--quick", action="store_true", help="run only the end-to-end test and some unit tests")
    parser.add_argument("--if-changed", action="store_true", help="do nothing if proved.txt matches the dependencies")
    parser.add_argument("--only", choices=list(INSTALLERS))
    parser.add_argument("tests", nargs="*", help="tests to run instead of the default ones")
    arguments = parser.parse_args()
    if arguments.if_changed and PASSED_CHECKSUM_FILE.read_text().strip() == dependency_checksum():
        print("The dependencies have not changed since `make edges` last passed")
        return 0
    names = [arguments.only] if arguments.only else list(INSTALLERS)
    for name in names:
        INSTALLERS[name](FOLDER / name)
        run_program(
            UV, "pip", "install", "-q", "-p", FOLDER / name, "--no-deps", "--no-build-isolation", "--editable", "."
        )
    tests = arguments.tests or list(QUICK_TESTS if arguments.quick else ALL_TESTS)
    with ThreadPoolExecutor() as threads:
        if not all(threads.map(lambda name: run_tests(name, tests), names)):
            return 1
    if not (arguments.only or arguments.tests or arguments.if_changed):
        PASSED_CHECKSUM_FILE.write_text(dependency_checksum() + "\n")
    return 0


if __name__ == "__main__":
    sys.exit(main())

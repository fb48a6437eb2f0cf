"""Run the steps of `make test`, or of `make test-long` with the option ``--long``. Stop at the first one that fails.

For `make test`, the linters run first, because they take seconds. The short selection of tests then runs in parallel, with
mypy, the import contracts and the doctests beside it. `make test-long` runs all other tests. A failed test is not retried.
Missing servers and the browser are installed where that is permitted, and the packages are named beforehand.
"""

import argparse
import contextlib
import os
import shutil
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from pathlib import Path

ROOT = Path(__file__).resolve().parents[1]
BIN = ROOT / ".venv" / "bin"
CHROMIUM = ("chromium-headless-shell", "chromium", "chromium-browser", "google-chrome")
MYPY_CACHE = ROOT / ".mypy_cache"
CACHE = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache")
PROGRAMS = CACHE / "rapid-programs"
CONTROL_PLANE = {
    "etcd": "etcd",
    "kube-apiserver": "kubernetes-server=1.33",
    "kube-controller-manager": "kubernetes-server=1.33",
    "kube-scheduler": "kubernetes-server=1.33",
    "kubectl": "kubernetes-client=1.33",
}
"""The Kubernetes programs that tests need, and their conda-forge packages."""

SHARED_MYPY_CACHE = CACHE / "rapid-mypy"
"""A copy of mypy's cache from any checkout, with which a new checkout starts."""


def run(title: str, *command: str) -> None:
    """Run one step, and exit with its status if it fails."""
    print(f"\n== {title}", flush=True)
    start = time.monotonic()
    status = subprocess.run(command, cwd=ROOT, check=False).returncode
    print(f"-- {title}: {'ok' if status == 0 else f'status {status}'}, {time.monotonic() - start:.0f} s", flush=True)
    if status:
        sys.exit(status)


def run_beside(tests: "subprocess.Popen[bytes]", title: str, *command: str) -> None:
    """Run one step while the tests run. If it fails, interrupt the tests and exit."""
    start = time.monotonic()
    result = subprocess.run(command, cwd=ROOT, check=False, text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
    outcome = "ok" if result.returncode == 0 else f"status {result.returncode}"
    print(f"\n-- {title}, beside the tests: {outcome}, {time.monotonic() - start:.0f} s", flush=True)
    if result.returncode:
        tests.send_signal(signal.SIGINT)
        tests.wait()
        print(f"\n== {title}\n{result.stdout}", flush=True)
        sys.exit(result.returncode)


def has_postgres() -> bool:
    """Return whether PostgreSQL is installed. Debian does not put its programs on the PATH."""
    return bool(shutil.which("initdb")) or any(Path("/usr/lib/postgresql").glob("*/bin/initdb"))


def install_servers() -> None:
    """Install the Debian packages that the tests need and the machine lacks."""
    installed = {
        "chromium-headless-shell fonts-dejavu-core": shutil.which("chromium-headless-shell"),
        "influxdb": shutil.which("influxd"),
        "prometheus-alertmanager": shutil.which("prometheus-alertmanager"),
        "prometheus": shutil.which("promtool"),
        "faketime": shutil.which("faketime"),
        "astrometry.net astrometry-data-tycho2-10-19": shutil.which("solve-field"),
        "indi-bin iproute2 curl jq": all(map(shutil.which, ("indiserver", "ip", "curl", "jq"))),
        "source-extractor astap-cli": shutil.which("source-extractor") and shutil.which("astap_cli"),
        "lua-check": shutil.which("luacheck"),
        "bindfs": shutil.which("bindfs"),
        "siril": shutil.which("siril-cli"),
        "postgresql": has_postgres(),
        "pgbouncer": shutil.which("pgbouncer", path=f"{os.environ.get('PATH', '')}:/usr/sbin"),
    }
    missing = [
        package for packages, is_installed in installed.items() if not is_installed for package in packages.split()
    ]
    install_from_debian(missing)
    if missing and not any(shutil.which(name) for name in CHROMIUM):
        install_from_debian(["chromium"])


def install_from_debian(missing: list[str]) -> None:
    """Install packages if this is Debian and the user is root."""
    if not missing or not shutil.which("apt-get") or os.geteuid() != 0:
        return
    print(f"\n== installing {', '.join(missing)} for the tests", flush=True)
    quiet = {"stdout": subprocess.DEVNULL, "check": False, "env": {**os.environ, "DEBIAN_FRONTEND": "noninteractive"}}
    subprocess.run(["apt-get", "update", "-q"], **quiet)
    install = ["apt-get", "install", "-y", "-q", "--no-install-recommends"]
    for package in missing:  # One by one, so that an unavailable package does not block the others.
        subprocess.run([*install, package], **quiet)


def install_programs() -> None:
    """Install the servers that are still missing from conda-forge, which needs micromamba but no privileges."""
    os.environ["PATH"] += f"{os.pathsep}{PROGRAMS / 'bin'}"
    installed = {"valkey-server": shutil.which("valkey-server")}
    if os.geteuid() != 0:  # Under root, the server runs as a user who cannot enter root's folders.
        installed["postgresql"] = has_postgres()
    install_from_conda_forge([package for package, is_installed in installed.items() if not is_installed])
    install_from_conda_forge([] if shutil.which("ntfy") else ["ntfy"])
    install_from_conda_forge([] if shutil.which("helm") else ["kubernetes-helm"])
    install_from_conda_forge([package for program, package in CONTROL_PLANE.items() if not shutil.which(program)])
    if missing := [program for program in CONTROL_PLANE if not shutil.which(program)]:
        print(
            f"\n== skipped: tests with a Kubernetes control plane, because these are missing: {', '.join(missing)}",
            flush=True,
        )


def install_from_conda_forge(packages: list[str]) -> None:
    """Install packages, all of them or none."""
    packages = list(dict.fromkeys(packages))
    if packages and shutil.which("micromamba"):
        print(f"\n== installing {', '.join(packages)} from conda-forge for the tests", flush=True)
        verb = "install" if (PROGRAMS / "conda-meta").exists() else "create"
        command = ["micromamba", verb, "--yes", "--quiet", "--prefix", str(PROGRAMS), "--channel", "conda-forge"]
        subprocess.run([*command, *packages], check=False, stdout=subprocess.DEVNULL)


def put_copy(source: Path, target: Path) -> None:
    """Replace ``target`` atomically with a copy of the folder ``source``."""
    with contextlib.suppress(OSError, shutil.Error):  # There is no source yet, or another run is replacing the target.
        target.parent.mkdir(parents=True, exist_ok=True)
        with tempfile.TemporaryDirectory(dir=target.parent, prefix=".copy-") as folder:
            new = shutil.copytree(source, Path(folder) / "new")
            if target.exists():
                target.rename(Path(folder) / "old")
            new.rename(target)


@contextlib.contextmanager
def shared_mypy_cache() -> Iterator[None]:
    """Start mypy with the cache of another checkout, which saves four CPU minutes, and share the cache afterwards."""
    if not MYPY_CACHE.exists():
        put_copy(SHARED_MYPY_CACHE, MYPY_CACHE)
    yield
    put_copy(MYPY_CACHE, SHARED_MYPY_CACHE)


def count_workers(selection: str) -> int:
    """Return the number of test processes, from two to four.

    Many of the long tests wait, so they get two more processes than cores. The short ones compute, and each further
    process would only import and collect everything once more.
    """
    n_cores = len(os.sched_getaffinity(0)) if hasattr(os, "sched_getaffinity") else 2
    return max(2, min(n_cores + 2 if selection == "long" else n_cores, 4))


def make_test_command(selection: str, arguments: list[str]) -> list[str]:
    """Return the command that runs the ``short`` or the ``long`` selection in parallel, with more arguments for pytest."""
    n_processes = os.environ.get("RAPID_TEST_WORKERS") or count_workers(selection)
    command = [str(BIN / "python"), "-m", "pytest", "--dist", "loadfile", "--no-loadscope-reorder"]
    command += ["-ptests.support.slowest", "-ptests.support.order", "-ptests.support.selection", "-n", str(n_processes)]
    return [*command, f"--selection={selection}", f"--times=build/test-times/{selection}", *arguments]


def run_short(arguments: list[str]) -> None:
    """Run the static checks and the short selection."""
    run("ruff", str(BIN / "ruff"), "check", ".")
    run("format", str(BIN / "ruff"), "format", "--check", ".")
    run("JavaScript", str(BIN / "python"), "-m", "tests.javascript")
    print("\n== tests", flush=True)
    with subprocess.Popen(make_test_command("short", arguments), cwd=ROOT) as tests:
        with shared_mypy_cache():
            run_beside(tests, "mypy", str(BIN / "mypy"))
        run_beside(tests, "architecture", str(BIN / "lint-imports"))
        doctests = ("-q", "--doctest-modules", "rapid", "payloads", "replay")
        run_beside(tests, "doctests", str(BIN / "python"), "-m", "pytest", *doctests)
    if tests.returncode:
        sys.exit(tests.returncode)


def main() -> None:
    """Run all steps. Unknown command-line arguments are passed to pytest."""
    parser = argparse.ArgumentParser(description=__doc__, allow_abbrev=False)
    parser.add_argument("--long", action="store_true", help="Run the tests that are not in the short selection.")
    options, arguments = parser.parse_known_args()
    start = time.monotonic()
    install_servers()
    install_programs()
    if options.long:
        run("tests", *make_test_command("long", arguments))
    else:
        run_short(arguments)
    print(f"\nall steps passed in {time.monotonic() - start:.0f} s", flush=True)


if __name__ == "__main__":
    main()

"""A command that compiles kernels reports it: with a progress line in a terminal, and once in a log."""

import io
import subprocess
import sys

import pytest

from payloads.kernel import progress
from rapid.cli.progress import CLEAR_LINE, show_compilation_progress
from rapid.cli.warm_up import SECOND_COMPILER_CODE


class Terminal(io.StringIO):
    def isatty(self) -> bool:
        return True


@pytest.mark.parametrize(
    ("output", "expected"),
    [
        pytest.param(
            Terminal(),
            f"{CLEAR_LINE}Once on this machine: compiling first (0 of about 90 kernels done)"
            f"{CLEAR_LINE}{CLEAR_LINE}Once on this machine: compiling second (30 of about 90 kernels done, "
            f"about 10 s left){CLEAR_LINE}",
            id="a terminal",
        ),
        pytest.param(
            io.StringIO(),
            "Compiling kernels, needed only once on this machine; this takes about a minute\n",
            id="a log",
        ),
    ],
)
def test_a_command_reports_that_it_compiles(monkeypatch, output, expected):
    monkeypatch.setattr(sys, "stderr", output)
    n_kept = iter((0, 0, 30))
    monkeypatch.setattr("payloads.kernel.store.count_kernels", lambda: next(n_kept))
    with show_compilation_progress(n_expected=90):
        for name in ("first", "_second"):
            with progress.report_compiling(f"module.{name}"):
                pass
    assert output.getvalue() == expected


def test_an_upgrade_is_reported_without_an_estimate_of_a_minute(monkeypatch, capsys):
    monkeypatch.setattr("payloads.kernel.store.count_kernels", lambda: 100)
    with show_compilation_progress(), progress.report_compiling("module.changed"):
        pass
    assert capsys.readouterr().err == "Compiling new kernels, once on this machine\n"


def test_a_command_that_compiles_nothing_prints_nothing(capsys):
    with show_compilation_progress():
        pass
    assert capsys.readouterr() == ("", "")


@pytest.mark.slow("loads every kernel in a new interpreter")
def test_the_second_compiling_process_succeeds():
    # A command does not wait for it, and would only take longer if it failed.
    done = subprocess.run([sys.executable, "-c", SECOND_COMPILER_CODE], stderr=subprocess.PIPE, text=True, check=False)
    assert done.returncode == 0, done.stderr


@pytest.mark.slow("starts a process that loads every kernel")
def test_the_warm_up_includes_the_kernels_of_the_trends():
    code = (
        "from replay.simulated.all_kernels import compile_all_kernels; compile_all_kernels(print)\n"
        "from payloads.trend import kernels\n"
        "print(all(kernel.signatures for kernel in (kernels.clean_columns, kernels.scan_columns)))"
    )
    done = subprocess.run([sys.executable, "-c", code], capture_output=True, text=True, check=True)
    assert done.stdout.splitlines()[-1] == "True"

"""A command that compiles kernels reports it: with a progress line in a terminal, and once in a log."""

import io
import subprocess
import sys
from unittest.mock import Mock

import pytest

from payloads.kernel import progress
from payloads.trend import kernels as trend_kernels
from rapid.cli.progress import CLEAR_LINE, show_compilation_progress
from rapid.cli.warm_up import SECOND_COMPILER_CODE
from replay.simulated.all_kernels import compile_all_kernels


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


@pytest.mark.slow("runs every kernel")
def test_the_warm_up_runs_every_kernel_of_the_trends(monkeypatch):
    names = "_column_medians", "_group_medians", "clean_columns", "scan_columns"
    spies = {name: Mock(wraps=getattr(trend_kernels, name)) for name in names}
    for name, spy in spies.items():
        monkeypatch.setattr(trend_kernels, name, spy)

    compile_all_kernels(print)

    assert all(spy.called for spy in spies.values())

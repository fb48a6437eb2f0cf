"""`rapid warm-up`: compile all numba kernels in advance, so that workers start without delay."""

import contextlib
import os
import subprocess
import sys
from collections.abc import Iterator
from typing import Annotated

import typer

from rapid.cli.output import print_result
from rapid.cli.progress import show_compilation_progress

EXPECTED_N_KERNELS = 57
"""Approximate number of kernels that are compiled when the cache is empty."""
SECOND_COMPILER_CODE = "from replay.simulated.all_kernels import compile_in_reverse_order; compile_in_reverse_order()"
"""Python code of the second process, which compiles about half of the kernels."""


def warm_up(
    as_json: Annotated[
        bool, typer.Option("--json", help="Print the duration of each step in seconds, as JSON.")
    ] = False,
) -> None:
    """Compile all kernels that are not compiled yet, for example when you build a container image.

    Example: NUMBA_CACHE_DIR=/opt/rapid/kernels rapid warm-up

    A simulated raw of each kind goes through its pipeline. NUMBA_CACHE_DIR names the folder for the kernels.
    """
    with show_compilation_progress(n_expected=EXPECTED_N_KERNELS), _run_second_compiler():
        from replay.simulated.all_kernels import compile_all_kernels

        durations = compile_all_kernels(report=lambda text: print(text, file=sys.stderr))
    seconds = {name: round(duration_s, 3) for name, duration_s in durations.items()}
    print_result(
        seconds, "\n".join(f"{name:16} {duration_s:8.3f} s" for name, duration_s in seconds.items()), as_json=as_json
    )


@contextlib.contextmanager
def _run_second_compiler() -> Iterator[None]:
    """If most kernels are missing, start a second process that compiles them in reverse order into the same cache."""
    from payloads.kernel import store

    if store.count_kernels() >= EXPECTED_N_KERNELS // 2 or (os.cpu_count() or 1) < 2:
        yield
        return
    command = [sys.executable, "-P", "-c", SECOND_COMPILER_CODE]
    with subprocess.Popen(command, stdout=subprocess.DEVNULL) as process:  # noqa: S603 - the code is a constant
        try:
            yield
        finally:
            process.terminate()  # all kernels are compiled by now

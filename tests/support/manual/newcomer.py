"""A reader who types the commands of a page into a terminal."""

import contextlib
import os
import re
import signal
import subprocess
import sys
from collections.abc import Iterator
from functools import cached_property
from pathlib import Path

from tests.support.environment import make_clean_environment
from tests.support.fork_server import RAPID, ForkedProcess, run_rapid
from tests.support.manual.pages import ROOT, SHELL, read_blocks, split_plain_command
from tests.support.waiting import wait_until

TIMEOUT_S = 300.0


def shell_blocks(page: str) -> list[str]:
    """Return the shell blocks of a page that can be run."""
    return [block.text for block in read_blocks(ROOT / page) if block.language in SHELL and block.runs]


class RunningSystem:
    """`rapid up` in a terminal."""

    def __init__(self, process: subprocess.Popen[str] | ForkedProcess) -> None:
        self.process = process
        self.output = ""

    @cached_property
    def display(self) -> str:
        """The address of the display, as soon as the command has printed it."""
        for line in self.process.stdout:
            self.output += line
            if line.startswith("display"):
                return line.split()[1]
        raise AssertionError(f"rapid up has ended:\n{self.output}")


class Newcomer:
    """A terminal in the empty folder ``site``. Its servers listen on free ports of loopback, whatever a page says.

    Parameters
    ----------
    is_forking
        Whether calls of `rapid` start from the fork server, unless their arguments need a shell.

    Attributes
    ----------
    transcript
        Each block that was typed, with its newest output.
    """

    def __init__(self, home: Path, *, is_forking: bool = False) -> None:
        self.is_forking = is_forking
        self.home, self.folder = home, home / "site"
        self.folder.mkdir(parents=True)
        self.transcript: dict[str, str] = {}
        self.variables = make_clean_environment() | {
            "PATH": f"{Path(sys.executable).parent}:{os.environ['PATH']}",
            "PWD": str(self.folder),
            "RAPID_HOST": "127.0.0.1",
            "RAPID_PORT": "0",
        }

    def _adapt(self, text: str) -> str:
        text = text.replace(" /data/", f" {self.home}/data/").replace("--cadence 5", "--cadence 0")
        return re.sub(r"(?<!/)\.venv/bin/", "", text)

    def _split_if_forked(self, line: str) -> list[str] | None:
        """Return the words of a line if it runs in a process of the fork server, or None if it runs in a shell."""
        return split_plain_command(line, Path(self.variables["PWD"])) if self.is_forking else None

    def _start(self, text: str) -> subprocess.Popen[str] | ForkedProcess:
        options = {"env": self.variables, "cwd": self.variables["PWD"], "stdout": subprocess.PIPE, "text": True}
        if words := self._split_if_forked(text):
            return ForkedProcess([*RAPID, *words[1:]], **options)
        return subprocess.Popen(["bash", "-ec", f"exec {text}"], **options)

    def _run_in_shell(self, text: str) -> str:
        shell = ["bash", "-ec", f"{text}\nenv -0 > {self.home}/variables"]
        done = subprocess.run(
            shell, env=self.variables, cwd=self.variables["PWD"], stdout=subprocess.PIPE, text=True, timeout=TIMEOUT_S
        )
        assert done.returncode == 0, f"{text}\n{done.stdout}"
        self.variables = dict(pair.split("=", 1) for pair in (self.home / "variables").read_text().split("\0")[:-1])
        return done.stdout

    def type(self, text: str) -> str:
        """Run some lines, and return their output. Variables and the working directory carry over to the next lines."""
        output, shell_lines = "", []
        for line in self._adapt(text).splitlines():
            command, redirection = re.fullmatch(r"(.*?)( [|>] .*)?", line).groups("")
            if not self._split_if_forked(command):
                shell_lines.append(line)
                continue
            output += self._run_in_shell("\n".join(shell_lines))
            arguments = self._split_if_forked(command)[1:]  # The lines before it may have changed the folder.
            done = run_rapid(*arguments, env=self.variables, cwd=self.variables["PWD"], timeout=TIMEOUT_S)
            assert done.returncode == 0, f"{line}\n{done.stdout}{done.stderr}"
            (self.home / "output").write_text(done.stdout, encoding="utf-8")
            shell_lines = [f"cat {self.home}/output{redirection}"]
        output += self._run_in_shell("\n".join(shell_lines))
        self.transcript[text] = output
        return output

    def repeat(self, text: str, *, until: str) -> str:
        """Type some lines again and again, until their output matches a regular expression."""
        match = wait_until(
            lambda: re.search(until, self.type(text)), lambda: self.type(text), timeout_s=TIMEOUT_S, interval_s=2.0
        )
        return match.string

    @contextlib.contextmanager
    def running(self, text: str) -> Iterator[RunningSystem]:
        """Type a block whose last line starts the system, and stop the system afterwards."""
        *before, last = text.strip().splitlines()
        self.type("\n".join(before))
        system = RunningSystem(self._start(self._adapt(last)))
        try:
            yield system
        finally:
            system.process.send_signal(signal.SIGTERM)
            with system.process.stdout:
                system.process.wait(120)
            self.transcript[text] = system.output
        assert system.process.returncode == 0

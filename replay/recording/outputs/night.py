"""Get the outputs of a night from the recorded publish role. It is a process of its own, so that it can be ended."""

import tempfile
import time
from collections.abc import Callable
from pathlib import Path

from pydantic import Field

from rapid.base.runtime.atomic_files import write_atomically
from rapid.documents import FrozenModel
from rapid.stores.results.models import ExposureSummary
from rapid.system.settings import RoleSettings
from rapid.system.supervisor import Supervisor
from replay.recording.models import OutputTable
from replay.stalls import POLL_S, STALL_S, StalledError, locate_roles, note_progress

PUBLISHER_MODULE = "replay.recording.outputs"
PUBLISH_ROLE = "publish"

PLAYING = "publish has not responded since the night began"
"""The status during the night. It is shown only if the role never notices the end."""


class OutputsTask(FrozenModel):
    """The request for the outputs, which also says that the night is over."""

    summaries: list[ExposureSummary] = Field(description="The final prompt summaries, in the order of the night.")
    has_other_verdicts: bool = Field(default=False, description="Whether their verdicts replace the stored ones.")


class OutputsAnswer(FrozenModel):
    """What the recorders have received, and what the role has failed to do."""

    tables: list[OutputTable] = Field(default_factory=list)
    problems: list[str] = Field(default_factory=list)


class Exchange:
    """The files through which the two processes talk, below a system's data folder."""

    def __init__(self, data: Path) -> None:
        self.folder = data / "outputs"
        self.task = self.folder / "task.json"
        self.status = self.folder / "status.txt"
        self.answer = self.folder / "answer.json"

    def read_status(self) -> str:
        """Return what the role is waiting for."""
        return self.status.read_text(encoding="utf-8") if self.status.exists() else "publish has not started"


class RecordedPublisher:
    """The publish role of a supervisor that runs `PUBLISHER_MODULE`.

    Its waits raise `StalledError` if the role ends, or makes no progress for ``stall_s``.
    """

    def __init__(self, supervisor: Supervisor) -> None:
        self._supervisor = supervisor
        self._exchange = Exchange(supervisor.data)
        self._failure = ""

    def note_restart(self, name: str, status: int) -> None:
        """Take note of a role that has ended. A new publisher would read the whole night, and so hide the failure."""
        if name == PUBLISH_ROLE and not self._failure:
            self._failure = f"publish has ended with status {status}:\n{self._supervisor.read_log_tail(name)}"

    def wait_until_up(self, stall_s: float) -> None:
        """Wait until the role follows the events."""
        self._wait(lambda: self._exchange.read_status() == PLAYING, stall_s)

    def submit(self, task: OutputsTask) -> None:
        """Ask for the outputs."""
        write_atomically(self._exchange.task, task.model_dump_json().encode())

    def wait_for_answer(self, stall_s: float) -> OutputsAnswer:
        """Return the outputs."""
        self._wait(self._exchange.answer.exists, stall_s)
        return OutputsAnswer.model_validate_json(self._exchange.answer.read_bytes())

    def _wait(self, is_done: Callable[[], bool], stall_s: float) -> None:
        first_seen_s: dict[str, float] = {}
        while not self._failure:
            if is_done():
                return
            note_progress()

            status = self._exchange.read_status()
            first_seen_s.setdefault(status, time.monotonic())
            if time.monotonic() - max(first_seen_s.values()) > stall_s:
                raise StalledError(f"no progress for {stall_s:g} s: {status}")
            time.sleep(POLL_S)  # noqa: TID251 - the other process may hang, and then sends no event
        raise StalledError(self._failure)


def publish_stored_night(task: OutputsTask, *, settings: RoleSettings, stall_s: float = STALL_S) -> list[OutputTable]:
    """Return the outputs of a night that no recorder has seen. The role gets a job queue of its own.

    Raises
    ------
    StalledError
        Raised if the role fails or hangs.
    """
    with tempfile.TemporaryDirectory(prefix="rapid-outputs-") as folder:
        stores = {"results_url": settings.results, "products_url": settings.products}
        scratch = settings.model_copy(update={"data": Path(folder), **stores})
        supervisor = Supervisor(
            scratch,
            n_workers=0,
            n_heads=0,
            n_gathers=0,
            pool_workers={},
            with_display=False,
            publisher_module=PUBLISHER_MODULE,
        )
        publisher = RecordedPublisher(supervisor)
        supervisor.on_restart = publisher.note_restart
        publisher.submit(task)

        try:
            supervisor.start()
            return publisher.wait_for_answer(stall_s).tables
        except StalledError as error:
            raise StalledError("\n".join([error.message, *locate_roles(supervisor)])) from None
        finally:
            supervisor.kill_roles()
            supervisor.stop()

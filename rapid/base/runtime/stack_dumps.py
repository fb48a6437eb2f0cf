"""Let a process that hangs show where it is."""

import faulthandler
import signal

STACK_SIGNAL = signal.SIGUSR1
STDERR = 2


def dump_stacks_on_signal() -> None:
    """Write the stacks of all threads to the log at each `STACK_SIGNAL`, even while no Python code can run."""
    faulthandler.register(STACK_SIGNAL, file=STDERR)

"""Show that a command is working, if standard error is a terminal."""

import contextlib
import sys
from collections.abc import Callable, Iterator
from functools import partial


def show_status(text: str) -> contextlib.AbstractContextManager[object]:
    """Show a text with a spinner."""
    if not sys.stderr.isatty():
        return contextlib.nullcontext()
    from rich.console import Console

    return Console(stderr=True).status(text)


@contextlib.contextmanager
def show_progress(title: str, n_steps: int) -> Iterator[Callable[[], None]]:
    """Show a progress bar, and yield the function that advances it."""
    if not (n_steps and sys.stderr.isatty()):
        yield lambda: None
        return
    from rich.console import Console
    from rich.progress import MofNCompleteColumn, Progress

    progress = Progress(
        *Progress.get_default_columns(),
        MofNCompleteColumn(),
        console=Console(stderr=True, soft_wrap=True),
        transient=True,
        auto_refresh=False,  # with its thread, the payload processes could not be forked
        redirect_stdout=sys.stdout.isatty(),  # lines then appear above the bar
    )
    task = progress.add_task(title, total=n_steps)
    with progress:
        yield partial(progress.update, task, advance=1, refresh=True)

"""Make numba load the rest of itself, which it otherwise does at the first call of any kernel."""

from payloads.kernel import kernel


@kernel
def _do_nothing() -> None:
    pass


def initialise_numba() -> None:
    """Call the kernel that is quickest to compile."""
    _do_nothing()

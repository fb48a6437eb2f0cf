"""List the keys that the roles keep in Redis."""

from rapid.job_queue.keys import render_keys


def render() -> str:
    """Return the table of keys."""
    return render_keys()

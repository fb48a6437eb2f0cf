"""Let every test, and what it starts, compute with one thread: tests run side by side, and threads that wait for work spin."""

import os

from rapid.base.runtime.process_start import SINGLE_THREAD_ENV

os.environ.update(SINGLE_THREAD_ENV)

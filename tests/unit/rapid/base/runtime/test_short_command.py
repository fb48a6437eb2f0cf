"""A short command collects garbage rarely, but it does collect."""

import subprocess
import sys

from tests.support.waiting import TIMEOUT_S

SCRIPT = """
import gc, weakref
from rapid.base.runtime.process_start import N_OBJECTS_PER_RARE_COLLECTION, as_short_command

class Cycle:
    def __init__(self):
        self.itself = self

def make_garbage():
    for _ in range(2 * N_OBJECTS_PER_RARE_COLLECTION):
        Cycle()

before = gc.get_threshold(), list(gc.callbacks)
with as_short_command():
    make_garbage()
    cycle = weakref.ref(Cycle())
    assert cycle() is not None
    make_garbage()
    assert cycle() is None
assert gc.isenabled() and (gc.get_threshold(), gc.callbacks) == before
"""


def test_a_command_that_goes_on_frees_its_cycles():
    subprocess.run([sys.executable, "-c", SCRIPT], check=True, timeout=TIMEOUT_S)

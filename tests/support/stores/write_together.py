"""The work of one of several processes that open a results store at the same moment."""

from multiprocessing.synchronize import Barrier

from rapid.stores.results.store import open_results
from tests.support.records import make_result
from tests.support.waiting import TIMEOUT_S


def open_and_write(url: str, detector: int, start: Barrier) -> None:
    """Wait for the other processes, open the store, write fifty results, and check that they are there."""
    start.wait(TIMEOUT_S)
    store = open_results(url)
    for seq_num in range(1, 51):
        store.put_result(make_result(seq_num, detector=detector))
    assert len(store.night_results("LSSTCam", 20261120, detector=detector)) == 50
    store.close()

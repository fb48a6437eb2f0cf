"""Open a results store at the same moment as other processes, and write fifty results to it.

Usage: ``python -m tests.integration.rapid.stores.write_together URL DETECTOR``. It starts when a line arrives on standard
input, and prints the number of results that it finds afterwards.
"""

import sys

from rapid.stores.results.store import open_results
from tests.support.records import make_result


def main(url: str, detector: int) -> None:
    """Report that this process is ready, wait for a line of input, and then open the store, write and count."""
    sys.stdout.write("ready\n")
    sys.stdout.flush()
    sys.stdin.readline()
    store = open_results(url)
    for seq_num in range(1, 51):
        store.put_result(make_result(seq_num, detector=detector))
    sys.stdout.write(f"{len(store.night_results('LSSTCam', 20261120, detector=detector))}\n")
    store.close()


if __name__ == "__main__":
    main(sys.argv[1], int(sys.argv[2]))

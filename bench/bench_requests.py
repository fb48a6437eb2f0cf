"""Measure how long it takes to accept a request, and to wake the script that waits for it.

A head runs in a separate process, with SQLite and a Valkey that writes its append-only file. This process plays the
requesting script, the worker and the gather. It prints two times:

* post to accepted: from submitting the request until it is validated, stored and acknowledged;
* result to waiter: from the completion of the gather until the waiting script has the answer.

Run: python bench/bench_requests.py [N]
"""

import json
import os
import statistics
import subprocess
import sys
import tempfile
import threading
import time
from datetime import UTC, datetime
from pathlib import Path
from types import SimpleNamespace

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))

from rapid.client import RapidClient
from rapid.coordination.requests.answers import RequestAnswer
from rapid.gather.decide import summarise
from rapid.gather.role import make_event_data
from rapid.job_queue.client import JobQueue
from rapid.job_queue.models import WorkerSpec
from rapid.job_queue.valkey import EmbeddedValkey
from rapid.stores.results.store import ResultsStore, open_results
from tests.support.records import make_result, make_summary

CAMERA = "LSSTCam"
DETECTOR = 94
EXPOSURE_ID_BASE = 20261120 * 100_000


def percentiles(seconds: list[float]) -> dict[str, float]:
    cuts = statistics.quantiles(seconds, n=100, method="inclusive")
    return {
        "p50_ms": round(cuts[49] * 1e3, 2),
        "p99_ms": round(cuts[98] * 1e3, 2),
        "max_ms": round(max(seconds) * 1e3, 2),
    }


def finish_job_and_gather(job_queue: JobQueue, results: ResultsStore) -> float:
    """Run the job and the gather; return the time at which the gather was completed."""
    job = job_queue.claim(WorkerSpec(worker_id="bench"), timeout_s=30.0)
    assert job is not None
    results.put_result(make_result(job.batch.exposure_id % 100_000, DETECTOR, run=job.batch.run))
    job_queue.complete(job, {"psf_fwhm_arcsec": 0.8})
    gather = job_queue.next_gather("bench", timeout_s=30.0)
    assert gather is not None
    summary = summarise(gather, run=gather.batch.run)
    summary.gathered_at = datetime.now(UTC)
    results.put_summary(summary)
    job_queue.complete_gather(gather, make_event_data(summary))
    return time.perf_counter()


def require_answer(answer: RequestAnswer | None, exposure_id: int) -> None:
    """Exit unless a script has got the complete answer for its own exposure."""
    if answer is None or not answer.is_complete or [item.exposure_id for item in answer.exposures] != [exposure_id]:
        sys.exit(f"The times mean little, because the request for exposure {exposure_id} got this answer: {answer}")


def main() -> None:
    n = int(sys.argv[1]) if len(sys.argv) > 1 else 300
    with tempfile.TemporaryDirectory() as folder, EmbeddedValkey(Path(folder) / "valkey") as valkey:
        (Path(folder) / "raws").mkdir()
        environment = dict(os.environ) | {
            "RAPID_CAMERA": CAMERA, "RAPID_REDIS_URL": valkey.url, "RAPID_DATA": f"{folder}/data", "RAPID_RAWS": f"{folder}/raws",
        }  # fmt: skip
        results = open_results(f"{folder}/data/results.sqlite")
        for seq_num in range(1, n + 11):
            results.put_result(make_result(seq_num, DETECTOR))
            results.put_summary(make_summary(seq_num))
        head = subprocess.Popen([sys.executable, "-m", "rapid", "head"], env=environment, stderr=subprocess.DEVNULL)
        accept_delays_s, wake_delays_s = [], []
        try:
            with JobQueue(valkey.url, CAMERA) as job_queue, RapidClient(valkey.url, CAMERA) as client:
                for index in range(n + 10):
                    exposure_id = EXPOSURE_ID_BASE + index + 1
                    begin = time.perf_counter()
                    request = client.request(
                        exposures=[exposure_id],
                        detectors=[DETECTOR],
                        pipeline="quicklook",
                        reuse=False,
                        accept_s=60.0,
                    )
                    accepted_s = time.perf_counter() - begin
                    end = SimpleNamespace(at=0.0, answer=None)

                    def wait(request=request, end=end) -> None:
                        end.answer = request.wait(60.0)
                        end.at = time.perf_counter()

                    waiter = threading.Thread(target=wait)
                    waiter.start()
                    gathered_at = finish_job_and_gather(job_queue, results)
                    waiter.join()
                    require_answer(end.answer, exposure_id)
                    if index >= 10:  # the first ones warm connections and caches
                        accept_delays_s.append(accepted_s)
                        wake_delays_s.append(end.at - gathered_at)
        finally:
            head.terminate()
            head.wait(30)
            results.close()
        load = os.getloadavg()[0]
        print(
            json.dumps(
                {
                    "n": n,
                    "load": round(load, 1),
                    "post_to_accepted": percentiles(accept_delays_s),
                    "result_to_waiter": percentiles(wake_delays_s),
                }
            )
        )


if __name__ == "__main__":
    main()

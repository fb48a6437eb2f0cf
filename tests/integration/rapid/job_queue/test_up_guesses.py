"""`rapid up` reports each guess once, whenever its file arrives, and revises it."""

import threading
from contextlib import closing

from rapid.cli.stores import Stores
from rapid.cli.up.guesses import GuessReporter
from rapid.job_queue.models import BatchKey, EventKind
from rapid.stores.results.store import open_results
from tests.support.records import make_summary
from tests.support.valkey import flush

STACK = {"n_stacked": 20, "assumption": "It is a stack.", "object_name": "M31", "image_type": "science"}


def test_a_late_guess_is_reported_once_and_revised(valkey, tmp_path):
    infos = [STACK, STACK | {"object_name": "M33"}, {"object_name": "M 31", "image_type": "science"}]
    lines, stop = [], threading.Event()
    with Stores("LSSTCam", data=tmp_path, redis_url=valkey.url) as stores:
        first_id = stores.job_queue.last_event_id()
        with closing(open_results(stores.settings.results)) as results:
            for n, info in enumerate(infos):
                results.put_summary(make_summary(exposure=2026112000001 + n, info=info | {"file_name": f"{n}.fit"}))
                batch = BatchKey(run="prompt", exposure_id=2026112000001 + n, pipeline="quicklook")
                stores.job_queue.publish(EventKind.SUMMARY_READY, batch=batch)
        for uri in ("/raws/a.fits", "/raws/b.fits"):
            stores.job_queue.publish(
                EventKind.RAW_QUARANTINED, data={"uri": uri, "code": "raw_empty", "reason": "empty"}
            )
        GuessReporter(stores, lines.append).follow(stop, stop.set, after_id=first_id)
    flush(valkey)
    assert lines == [
        "guessed   0.fit and similar files: It is a stack.",
        "revised   0.fit is a stack whose sub-frames have come, so only they count",
        "refused   a.fits and similar files: empty",
    ]

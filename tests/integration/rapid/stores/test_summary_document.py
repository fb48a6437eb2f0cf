"""The document of a summary ends up equal to the stored summary, in any order of concurrent writes."""

import json

from rapid.stores.products.directory import DirectoryStore
from rapid.stores.products.naming import summary_key
from rapid.stores.products.summary_document import MAX_WRITES, put_summary
from tests.support.records import make_summary


class InterleavingStore:
    """A products store that runs a concurrent action after each of its first writes."""

    def __init__(self, store, *events):
        self.store, self.events, self.n_puts = store, list(events), 0

    def put(self, key, data, *, content_type):
        self.store.put(key, data, content_type=content_type)
        self.n_puts += 1
        if self.events:
            self.events.pop(0)()


def document(products, summary):
    return json.loads(products.get(summary_key(summary)))


def test_a_concurrent_addition_is_in_the_document(results, tmp_path):
    summary, products = make_summary(), DirectoryStore(tmp_path)
    results.put_summary(summary)

    def add_mount():
        changed = results.add_to_summary(summary, metrics={"mount_rms_arcsec": 0.05})
        put_summary(changed, products, read_stored=results.same_summary)

    overtaken = results.add_to_summary(summary, metrics={"ee80_radius_arcsec": 0.9})
    crossed = InterleavingStore(products, add_mount)
    reads = [overtaken]  # the stale summary, read before the concurrent write
    put_summary(
        overtaken,
        crossed,
        read_stored=lambda summary_given: reads.pop() if reads else results.same_summary(summary_given),
    )
    assert crossed.n_puts == 2
    assert {"mount_rms_arcsec", "ee80_radius_arcsec"} <= document(products, summary)["metrics"].keys()


def test_a_summary_that_nobody_changes_is_written_once(results, tmp_path):
    summary, products = make_summary(), DirectoryStore(tmp_path)
    results.put_summary(summary)
    crossed = InterleavingStore(products)
    put_summary(summary, crossed, read_stored=results.same_summary)
    assert crossed.n_puts == 1
    stored = results.same_summary(summary)
    assert document(products, summary) == json.loads(stored.model_dump_json())


def test_the_number_of_writes_is_bounded_for_a_summary_that_keeps_changing(results, tmp_path):
    summary = make_summary()
    results.put_summary(summary)
    changes = [lambda n=n: results.add_to_summary(summary, metrics={"changed": n}) for n in range(3 * MAX_WRITES)]
    crossed = InterleavingStore(DirectoryStore(tmp_path), *changes)
    put_summary(summary, crossed, read_stored=results.same_summary)
    assert crossed.n_puts == MAX_WRITES


def test_a_summary_that_is_not_stored_is_written_as_given(results, tmp_path):
    summary, products = make_summary(), DirectoryStore(tmp_path)
    put_summary(summary, products, read_stored=results.same_summary)
    assert document(products, summary) == json.loads(summary.model_dump_json())

"""The use of each calib is recorded with the result on both databases, and by the migration for older results."""

import sqlalchemy as sa

from rapid.stores.calibs.affected.store import ProvenanceStore
from rapid.stores.results.store import open_results
from tests.support.older_results import downgrade_to
from tests.support.records import make_result


def result_using(seq_num: int, detector: int = 94, *, calibs=None, inputs=(), pipeline: str = "quicklook"):
    result = make_result(seq_num, detector)
    provenance = result.provenance.model_copy(update={"calibs": calibs or {}, "inputs": list(inputs)})
    return result.model_copy(update={"pipeline": pipeline, "provenance": provenance})


def find_calib_uses(results, calib: str) -> set[tuple[int, str, tuple[int, ...]]]:
    camera = result_using(1).camera
    uses = ProvenanceStore(results.engine).affected(camera, calib=calib)
    return {(batch.exposure % 100_000, batch.pipeline, batch.detectors) for batch in uses.batches}


def test_a_result_that_is_stored_again_replaces_its_recorded_calibs(results):
    results.put_result(result_using(1, 94, calibs={"flat": "F1", "bias": "B1"}))
    results.put_result(result_using(1, 95, calibs={"flat": "F1_"}))
    results.put_result(result_using(2, 94, calibs={"flat": "F1"}))
    assert find_calib_uses(results, "F1") == {(1, "quicklook", (94,)), (2, "quicklook", (94,))}
    assert find_calib_uses(results, "F1*") == {(1, "quicklook", (94, 95)), (2, "quicklook", (94,))}
    assert find_calib_uses(results, "F1_") == {(1, "quicklook", (95,))}
    results.put_result(result_using(1, 94, calibs={"flat": "F2", "bias": "B1"}))
    assert find_calib_uses(results, "F1") == {(2, "quicklook", (94,))}
    assert find_calib_uses(results, "F2") == {(1, "quicklook", (94,))}
    assert find_calib_uses(results, "B1") == {(1, "quicklook", (94,))}


def test_an_older_database_is_filled_by_the_migration(results, results_url):
    results.put_result(result_using(1, 94, calibs={"flat": "F1"}))
    results.put_result(result_using(3, 94, calibs={"bias": "B1"}, inputs=[1, 2], pipeline="build_flat"))
    downgrade_to(results, "0004")
    results.close()
    again = open_results(results_url)
    try:
        assert find_calib_uses(again, "F1") == {(1, "quicklook", (94,))}
        assert find_calib_uses(again, "B1") == {(3, "build_flat", (94,))}
        # Numbers that the migration gave are not given again.
        again.put_result(result_using(4, 94, calibs={"flat": "F9"}))
        assert find_calib_uses(again, "F9") == {(4, "quicklook", (94,))}
        with again.engine.connect() as connection:
            n_rows = connection.execute(sa.text("SELECT COUNT(*) FROM result_input")).scalar_one()
        assert n_rows == 2
    finally:
        again.close()

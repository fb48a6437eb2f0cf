"""The use of each calib is recorded with the result on both databases."""

from rapid.stores.calibs.affected.store import ProvenanceStore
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

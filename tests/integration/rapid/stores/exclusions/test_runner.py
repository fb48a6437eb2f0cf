"""The memory of a worker stays bounded when the excluded amps change."""

from rapid.definitions.pipeline.store import default_pipeline_registry, load_pipeline
from rapid.worker.run import MAX_CONFIGURATIONS, PipelineRunner


def test_of_many_configurations_of_a_pipeline_only_the_newest_stay_built():
    runner = PipelineRunner()
    usual = load_pipeline("quicklook", default_pipeline_registry())
    other = runner.get_payloads(load_pipeline("bias", default_pipeline_registry()))
    built = []
    for number in range(4):
        changed = usual.with_config({"isr": {"excluded_amps": {"R22_S11": {"C00": f"reason {number}"}}}})
        built.append(runner.get_payloads(changed))
        assert runner.get_payloads(changed) is built[-1]
    assert runner.get_payloads(load_pipeline("bias", default_pipeline_registry())) is other
    assert len(runner._payloads_by_config) == MAX_CONFIGURATIONS + 1
    assert runner._payloads_by_config.keys() == runner._resolved_hash_by_config.keys()

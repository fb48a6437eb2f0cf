"""The steps that add to every summary, in the gather and in `rapid judge`."""

from pathlib import Path

from rapid.gather.guiders import add_guider_metrics
from rapid.gather.plugin_steps import load_plugin_steps
from rapid.gather.seeing_monitor import SeeingMonitor
from rapid.gather.summary_maker import SummaryStep
from rapid.gather.sweep import add_donut_pair, add_focus_sweep
from rapid.gather.verification import VerificationStep
from rapid.gather.visit_pipeline import VisitPipelineStep
from rapid.gather.wavefront import WavefrontStep


def list_summary_steps(
    *, monitor: SeeingMonitor, thresholds: Path | None, visits: VisitPipelineStep
) -> tuple[SummaryStep, ...]:
    """Return the steps in their order. The caller starts and stops those that it supplies."""
    return (
        monitor,
        add_focus_sweep,
        add_guider_metrics,
        VerificationStep(thresholds),
        visits,
        *load_plugin_steps(),
    )


def list_pairing_steps(wavefront: WavefrontStep) -> tuple[SummaryStep, ...]:
    """Return the steps that combine the two sides of focus."""
    return add_donut_pair, wavefront

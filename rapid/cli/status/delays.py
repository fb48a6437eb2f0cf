"""Say what an exposure's summary has waited for, from the times in the results store."""

from collections.abc import Iterator, Sequence
from datetime import timedelta

from rapid.definitions.exposure.arrival_stamp import ArrivalStamp
from rapid.definitions.exposure.times import as_utc
from rapid.gather.plot_messages import FILE_PLOTS_DURATION_KEY, PLOTS_DELAY_KEY, PLOTS_DURATION_KEY
from rapid.stores.results.models import DetectorResult, ExposureSummary

N_SHOWN = 3
MIN_SHOWN_S = 0.05

_LATER = frozenset({PLOTS_DURATION_KEY, PLOTS_DELAY_KEY, FILE_PLOTS_DURATION_KEY})
_TOTALS = frozenset({"total_s", "cpu_s", "worker_s"})


def describe_delays(versions: Sequence[ExposureSummary], results: Sequence[DetectorResult]) -> Iterator[str]:
    """Yield a line on the first complete summary of a batch, or else its newest, with its longest waits and steps.

    They are those of the detector that finished last, because the others were not waited for.
    """
    summary = next((version for version in versions if version.has_ended), versions[-1])
    stamp = ArrivalStamp.from_info(summary.info)
    if stamp is None or summary.gathered_at is None:
        return
    gathered_at, total_s = as_utc(summary.gathered_at), summary.durations.total_s or 0.0
    posted_after_s = summary.metadata.posted_after_s or 0.0
    parts = {"the head": posted_after_s} | _name_steps(
        summary.timings, "in the gather", summary.timings.keys() - _LATER
    )

    ends = [(as_utc(result.finished_at), result) for result in results if result.finished_at]
    if ends and max(end for end, _ in ends) <= gathered_at:  # Otherwise they have been replaced since.
        end, last = max(ends, key=lambda pair: pair[0])
        start = end - timedelta(seconds=last.timings.get("total_s", 0.0))
        later = last.provenance.afterburner.timings if last.provenance.afterburner else ()
        parts[f"the wait of {last.detector_name} for its raw or a worker"] = (
            start - stamp.arrived_at
        ).total_seconds() - posted_after_s
        parts |= _name_steps(last.timings, f"on {last.detector_name}", last.timings.keys() - later)
        parts["the wait for other CCDs or a gather"] = (gathered_at - end).total_seconds() - total_s
    else:
        parts["its jobs, which have run again since"] = (
            (gathered_at - stamp.arrived_at).total_seconds() - total_s - posted_after_s
        )

    longest = sorted(parts.items(), key=lambda part: -part[1])[:N_SHOWN]
    shown = ", ".join(f"{name} {seconds:.1f} s" for name, seconds in longest if seconds >= MIN_SHOWN_S)
    delay_s = (gathered_at - stamp.arrived_at).total_seconds()
    yield f"  Summarised {delay_s:.1f} s after its first raw." + (f" The longest parts: {shown}." if shown else "")


def _name_steps(timings: dict[str, float], place: str, names: set[str]) -> dict[str, float]:
    """Return the durations of the steps that fit into their total. One that ran afterwards need not."""
    steps = (name for name in timings if name in names - _TOTALS and timings[name] <= timings.get("total_s", 0.0))
    return {f"{name.removesuffix('_s')} {place}": timings[name] for name in steps}

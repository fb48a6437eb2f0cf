"""Merge an afterburner's measurements into the result of their detector. These functions do no I/O.

An afterburner is a slower pipeline that runs after the quick look, when workers are idle. Its metrics are stored in the
same row as those of the quick look, and `Provenance.afterburner` lists them with the software that measured them. They
stay if the same result is stored again (a job may run twice), and are removed if it is made again with other calibs.
"""

from collections.abc import Mapping
from typing import TypeVar

from rapid.base.runtime.mappings import drop_keys, select_keys
from rapid.errors import RapidError, Retry
from rapid.stores.results.models import AfterburnerProvenance, DetectorResult, Provenance, Scalar

T = TypeVar("T")

EXTENSIBLE_FIELDS = ("metrics", "products", "timings")
"""The mappings of a result to which an afterburner may add entries."""


class AfterburnerMergeError(RapidError):
    """An afterburner's measurements cannot be merged into the stored result."""

    code = "not_joined"


class OutdatedError(AfterburnerMergeError):
    """The result has changed since the afterburner started. Running the afterburner again solves this."""

    code = "not_joined_outdated"
    retry = Retry.LATER


def has_same_origin(first: Provenance, second: Provenance) -> bool:
    """Whether two results come from the same image: the same raw, settings, calibs and software."""
    names = (
        "raw_sha256",
        "config_hash",
        "calibs",
        "excluded_amps",
        "software_version",
        "payloads",
        "packages",
        "failed_steps",
    )
    return all(getattr(first, name) == getattr(second, name) for name in names)


def join_results(base: DetectorResult, after: DetectorResult) -> DetectorResult:
    """Return a result with an afterburner's numbers, in place of those of an earlier run of the afterburner.

    Parameters
    ----------
    after
        The afterburner's result, which has only the numbers that the afterburner measured.

    Raises
    ------
    AfterburnerMergeError
        Raised if it measured another raw, or uses a name that the result already has.
    OutdatedError
        Raised if it used other calibs, because the result was made again meanwhile.
    """
    base_provenance, afterburner_provenance = base.provenance, after.provenance
    if base_provenance.raw_sha256 != afterburner_provenance.raw_sha256:
        raise AfterburnerMergeError("the result was made from a different raw")
    changed_kinds = {
        kind for kind, calib_id in afterburner_provenance.calibs.items() if base_provenance.calibs.get(kind) != calib_id
    }
    if changed_kinds:
        raise OutdatedError(f"the result was recomputed with a different {', '.join(sorted(changed_kinds))}")
    if base_provenance.code and base_provenance.excluded_amps != afterburner_provenance.excluded_amps:
        raise OutdatedError("the result was recomputed with other excluded amplifiers")
    base_result = without_afterburner(base)
    amp_metrics = sorted({name for values in after.amps.values() for name in values})
    _refuse_duplicates("metric", base_result.metrics, after.metrics)
    _refuse_duplicates("product", base_result.products, after.products)
    for amp, values in after.amps.items():
        _refuse_duplicates(f"metric of amp {amp}", base_result.amps.get(amp, {}), values)
    timings = drop_keys(after.timings, base_result.timings)
    provenance = AfterburnerProvenance(
        software_version=afterburner_provenance.software_version,
        pipeline=afterburner_provenance.pipeline,
        pipeline_version=afterburner_provenance.pipeline_version,
        config_hash=afterburner_provenance.config_hash,
        payloads=afterburner_provenance.payloads,
        settings=afterburner_provenance.settings,
        packages=afterburner_provenance.packages,
        failed_steps=afterburner_provenance.failed_steps,
        read_results=afterburner_provenance.read_results,
        metrics=sorted(after.metrics),
        amp_metrics=amp_metrics,
        products=sorted(after.products),
        timings=sorted(timings),
        host=afterburner_provenance.host,
        finished_at=after.finished_at,
    )
    return base_result.model_copy(
        update={
            "metrics": {**base_result.metrics, **after.metrics},
            "amps": _merge_amps(base_result.amps, after.amps),
            "products": {**base_result.products, **after.products},
            "timings": {**base_result.timings, **timings},
            "provenance": base_provenance.model_copy(update={"afterburner": provenance}),
        }
    )


def keep_joined(result: DetectorResult, stored: DetectorResult) -> DetectorResult:
    """Return a new result with the afterburner's numbers of the old one, if both come from the same image."""
    afterburner_provenance = stored.provenance.afterburner
    if afterburner_provenance is None or result.provenance.afterburner is not None:
        return result
    if not has_same_origin(result.provenance, stored.provenance):
        return result
    amps = {amp: select_keys(values, afterburner_provenance.amp_metrics) for amp, values in stored.amps.items()}
    return result.model_copy(
        update={
            **{
                name: {
                    **select_keys(getattr(stored, name), getattr(afterburner_provenance, name)),
                    **getattr(result, name),
                }
                for name in EXTENSIBLE_FIELDS
            },
            "amps": _merge_amps({amp: values for amp, values in amps.items() if values}, result.amps),
            "provenance": result.provenance.model_copy(update={"afterburner": afterburner_provenance}),
        }
    )


def without_afterburner(result: DetectorResult) -> DetectorResult:
    """Return a result without an afterburner's numbers."""
    afterburner_provenance = result.provenance.afterburner
    if afterburner_provenance is None:
        return result
    return result.model_copy(
        update={
            **{
                name: drop_keys(getattr(result, name), getattr(afterburner_provenance, name))
                for name in EXTENSIBLE_FIELDS
            },
            "amps": {
                amp: kept
                for amp, values in result.amps.items()
                if (kept := drop_keys(values, afterburner_provenance.amp_metrics))
            },
            "provenance": result.provenance.model_copy(update={"afterburner": None}),
        }
    )


def with_step_metrics(result: DetectorResult, values: Mapping[str, Scalar]) -> DetectorResult:
    """Return a result with the values that a focal-plane step has for its detector."""
    names = sorted({*result.provenance.step_metrics, *values})
    provenance = result.provenance.model_copy(update={"step_metrics": names})
    return result.model_copy(update={"metrics": {**result.metrics, **values}, "provenance": provenance})


def without_step_metrics(result: DetectorResult) -> DetectorResult:
    """Return a result without the values of focal-plane steps."""
    names = result.provenance.step_metrics
    return result.model_copy(update={"metrics": drop_keys(result.metrics, names)}) if names else result


def _refuse_duplicates(item_kind: str, existing: Mapping[str, object], new: Mapping[str, object]) -> None:
    if duplicates := sorted(existing.keys() & new.keys()):
        raise AfterburnerMergeError(f"{item_kind} {duplicates[0]} is in the result already")


def _merge_amps(first: dict[str, dict[str, T]], second: dict[str, dict[str, T]]) -> dict[str, dict[str, T]]:
    return {amp: {**first.get(amp, {}), **second.get(amp, {})} for amp in {**first, **second}}

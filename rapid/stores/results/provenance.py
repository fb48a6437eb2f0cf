"""Combine the provenance of detector results into the provenance of their summary. These functions do no I/O."""

from collections import defaultdict
from collections.abc import Callable, Iterable, Mapping
from itertools import groupby

from rapid.base.text.checksums import sha256_hex
from rapid.definitions.pipeline.code import Code
from rapid.stores.results.models import DetectorResult, Provenance, SummaryProvenance


def compute_checksum(checksums: Mapping[int, str]) -> str:
    """Combine checksums by detector number into one: the sha256 of the sorted lines ``NUMBER CHECKSUM``.

    Examples
    --------
    >>> compute_checksum({2: "b", 1: "a"}) == compute_checksum({1: "a", 2: "b"})
    True
    """
    lines = "".join(f"{number} {checksum}\n" for number, checksum in sorted(checksums.items()))
    return sha256_hex(lines)


def format_detector_ranges(numbers: Iterable[int]) -> str:
    """Return numbers as ranges.

    Examples
    --------
    >>> format_detector_ranges([3, 1, 2, 7])
    '1-3,7'
    """
    runs = groupby(enumerate(sorted(set(numbers))), lambda pair: pair[1] - pair[0])
    ranges = [[number for _, number in run] for _, run in runs]
    return ",".join(str(run[0]) if len(run) == 1 else f"{run[0]}-{run[-1]}" for run in ranges)


def list_calib_ids(provenance: SummaryProvenance) -> list[str]:
    """Return the ids of all calibs that the results of a summary have used."""
    calib_ids = []
    for pattern, ranges in (item for of_kind in provenance.calibs.values() for item in of_kind.items()):
        for first, _, last in (part.partition("-") for part in ranges.split(",")):
            calib_ids += [pattern.replace("-*-", f"-{n:03d}-", 1) for n in range(int(first), int(last or first) + 1)]
    return calib_ids


def without_detector(calib_id: str, detector: int) -> str:
    """Return a calib id with ``*`` for the detector's number, a form that commands accept.

    Examples
    --------
    >>> without_detector("LSSTCam-094-bias-20261120T200100-v1", 94)
    'LSSTCam-*-bias-20261120T200100-v1'
    """
    return calib_id.replace(f"-{detector:03d}-", "-*-", 1)


def summarise_provenance(
    pipeline: str, results: Iterable[DetectorResult], *, software_version: str, host: str
) -> SummaryProvenance:
    """Return the provenance of a summary.

    Parameters
    ----------
    results
        The results in the summary: of one pipeline, one for each detector.
    software_version, host
        Software and host that make the summary.
    """
    sorted_results = sorted(results, key=lambda item: item.detector)
    versions: dict[str, set[str]] = defaultdict(set)
    calibs: dict[str, dict[str, list[int]]] = defaultdict(lambda: defaultdict(list))
    raw_checksums = {result.detector: result.provenance.raw_sha256 for result in sorted_results}
    for result in sorted_results:
        provenance, detector = result.provenance, result.detector
        for name, version in provenance.payloads.items():
            versions[name].add(version)
        for kind, calib_id in provenance.calibs.items():
            calibs[kind][without_detector(calib_id, detector)].append(detector)
    return SummaryProvenance(
        software_version=software_version,
        pipeline=pipeline,
        results=_group_detectors(sorted_results, lambda provenance: provenance.software_version),
        pipeline_versions=_group_detectors(sorted_results, lambda provenance: provenance.pipeline_version),
        config_hashes=_group_detectors(sorted_results, lambda provenance: provenance.config_hash),
        payloads={name: sorted(payload_versions) for name, payload_versions in sorted(versions.items())},
        calibs={
            kind: _format_ranges_by_value(detectors_by_calib) for kind, detectors_by_calib in sorted(calibs.items())
        },
        raw_sha256=raw_checksums,
        raws_sha256=compute_checksum(raw_checksums) if raw_checksums else "",
        inputs=sorted({exposure for result in sorted_results for exposure in result.provenance.inputs}),
        afterburners=collect_afterburners(sorted_results),
        code=collect_code(sorted_results),
        host=host,
    )


def collect_code(results: Iterable[DetectorResult]) -> dict[str, list[Code]]:
    """Return the distinct codes of some results and of their afterburners, by stage."""
    by_stage: dict[str, list[Code]] = {}
    for result in results:
        for provenance in filter(None, (result.provenance, result.provenance.afterburner)):
            if (code := provenance.code) and code not in by_stage.setdefault(provenance.pipeline, []):
                by_stage[provenance.pipeline].append(code)
    return by_stage


def collect_afterburners(results: Iterable[DetectorResult]) -> dict[str, str]:
    """Return the configuration hashes of the afterburners in some results, with the detectors of each."""
    return _group_detectors(
        results, lambda provenance: provenance.afterburner.config_hash if provenance.afterburner else None
    )


def _group_detectors(
    results: Iterable[DetectorResult], get_value: Callable[[Provenance], str | None]
) -> dict[str, str]:
    """Return the ranges of the detectors that have each value in their provenance."""
    detectors_by_value = defaultdict(list)
    for result in results:
        if (value := get_value(result.provenance)) is not None:
            detectors_by_value[value].append(result.detector)
    return _format_ranges_by_value(detectors_by_value)


def _format_ranges_by_value(detectors_by_value: Mapping[str, list[int]]) -> dict[str, str]:
    return {value: format_detector_ranges(detectors) for value, detectors in detectors_by_value.items()}


def describe_mixture(provenance: SummaryProvenance) -> str:
    """Return a sentence if the detectors of one software version were processed differently; otherwise empty."""
    if len(provenance.config_hashes) < 2 or len(provenance.results) > 1:
        return ""
    groups = "; ".join(provenance.config_hashes.values())
    return f"It mixes different settings or payloads, which processed these groups of detectors: {groups}."

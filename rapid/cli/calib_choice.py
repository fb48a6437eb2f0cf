"""`rapid calib show EXPOSURE`: the calibs that an exposure got, and why it did not get the others."""

from dataclasses import asdict
from itertools import groupby

from rapid.base.text.plain_text import one_line
from rapid.cli.output import print_json
from rapid.cli.stores import Stores
from rapid.definitions.pipeline.models import is_calib_build_pipeline
from rapid.errors import ConfigurationError


def show_exposure_calibs(
    stores: Stores, exposure_id: int, *, detector: int | None, show_all: bool, as_json: bool
) -> None:
    """Print the calibs of one detector of an exposure, which is its first one by default."""
    from rapid.stores.calibs.chooser import CalibChooser
    from rapid.stores.calibs.explain import EXPLAINED_KINDS, MAX_PER_KIND, explain_calibs

    camera, results = stores.camera.name, stores.results
    candidates = [
        result
        for result in results.results(exposure_id, camera=camera, run="prompt", detector=detector)
        if not is_calib_build_pipeline(result.pipeline)
    ]
    summaries = results.summary_versions(camera, exposure_id)
    if not candidates or not summaries:
        raise ConfigurationError("exposure", f"{camera} has no results of exposure {exposure_id}")
    result = min(candidates, key=lambda candidate: candidate.detector)
    uses = explain_calibs(
        CalibChooser(results), result, summaries[0].metadata, max_per_kind=None if show_all else MAX_PER_KIND
    )
    problem = result.metrics.get("calib_problem")
    if as_json:
        calibs = [asdict(use) for use in uses]
        print_json({"exposure_id": exposure_id, "detector": result.detector, "problem": problem, "calibs": calibs})
        return
    print(f"{exposure_id} {result.detector_name}" + (f": {problem}." if problem else ""))
    uses_by_kind = {kind: list(group) for kind, group in groupby(uses, key=lambda use: use.kind)}
    for kind in dict.fromkeys((*EXPLAINED_KINDS, *uses_by_kind)):
        of_kind = uses_by_kind.get(kind, [])
        if not of_kind:
            print(f"  {kind:8} there is none")
        for use in of_kind:
            outcome = "is applied" if use.is_applied else f"is not applied: {use.reason}"
            print(f"  {kind:8} {one_line(f'{use.calib_id} {outcome}')}")

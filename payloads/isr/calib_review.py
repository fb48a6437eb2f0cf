"""Let an image of the sky choose among its calibs before they are applied, and record its choice in the frame's metrics.

It decides on the calibs that await the sky (`payloads.isr.calib_difference`), and it does without those that would make it
worse (`payloads.isr.calib_check`).
"""

from collections.abc import Callable
from dataclasses import replace

import numpy as np

from payloads.isr import calib_check, calib_difference
from payloads.isr.calib_check import CalibProblem, find_calib_problems, is_less_noisy
from payloads.isr.calib_difference import CalibDifference
from payloads.isr.inputs import IsrInputs
from payloads.isr.pixel_sample import Sample, SampledCalibs, SampleGrid
from payloads.plugin import CalibsWithAlternatives, Frame
from rapid.definitions.calib_admission import COMPARED_KINDS, find_level_tolerance_e
from rapid.definitions.exposure.refused_calibs import (
    CONFIRMED_METRIC,
    CONTRADICTED_METRIC,
    REFUSED_METRIC,
    format_refused_calibs,
    read_refused_calibs,
)


class CalibReview:
    """The review of one frame's calibs.

    Parameters
    ----------
    make_inputs
        Returns the corrections for the frame's present calibs, and records these in it.
    read_counts
        Returns the frame's counts above the overscan [ADU].
    """

    def __init__(
        self, frame: Frame, make_inputs: Callable[[Frame], IsrInputs], read_counts: Callable[[SampleGrid], Sample]
    ) -> None:
        self._frame = frame
        self._make_inputs = make_inputs
        self._read_counts = read_counts
        self._faulty_amps = frozenset(frame.camera.list_faulty_amps(frame.detector.name))

    def run(self, inputs: IsrInputs) -> IsrInputs:
        """Return the corrections to apply, which are ``inputs`` unless the frame has other calibs afterwards."""
        frame, calibs = self._frame, self._frame.calibs
        has_calibs = not frame.calib_ids.keys().isdisjoint(COMPARED_KINDS)
        if not (has_calibs and frame.info.image_type.is_sky and isinstance(calibs, CalibsWithAlternatives)):
            return inputs
        grid = SampleGrid.of(inputs.layout, max_cells=calib_check.MAX_CELLS)
        if grid is None:
            return inputs

        # A lamp in the closed dome would confirm the flats that it has lit.
        if frame.info.can_see_sky is not False and not frame.info.purpose.is_experiment:
            for kind in COMPARED_KINDS:
                calibs = self._try_contender(calibs, kind, inputs)

        counts = self._read_counts(grid)
        calibs = self._try_bias_of_dark(calibs, grid, counts)
        while True:
            if calibs is not frame.calibs:
                frame.calibs = calibs
                inputs = self._make_inputs(frame)
            problem = self._find_refusal(grid, counts, inputs)
            if problem is None:
                return inputs
            calibs = self._refuse(calibs, frame.calib_ids[problem.kind], f"it {problem.effect}")

    def _sample(self, grid: SampleGrid, inputs: IsrInputs) -> SampledCalibs:
        return SampledCalibs.of(grid, inputs, faulty_amps=self._faulty_amps)

    def _sample_with(self, grid: SampleGrid, calibs: CalibsWithAlternatives) -> SampledCalibs:
        return self._sample(grid, self._make_inputs(replace(self._frame, calibs=calibs)))

    def _try_bias_of_dark(
        self, calibs: CalibsWithAlternatives, grid: SampleGrid, counts: Sample
    ) -> CalibsWithAlternatives:
        """Return the calibs with the bias that the dark was made with, if that is clearly better. Only its noise cancels."""
        if not self._frame.calib_ids.keys() >= {"bias", "dark"}:
            return calibs
        bias, dark = calibs.get("bias"), calibs.get("dark")
        if bias is None or dark is None or bias.is_trusted or dark.calib_ids.get("bias") in {None, bias.calib_id}:
            return calibs
        if (own_bias := calibs.find_by_id("bias", dark.calib_ids["bias"])) is None:
            return calibs

        paired = calibs.with_choice("bias", own_bias)
        images = (self._sample_with(grid, choice).calibrate(counts) for choice in (paired, calibs))
        if not is_less_noisy(grid, *images):
            return calibs
        return self._refuse(
            paired, bias.calib_id, f"the dark was made with {own_bias.calib_id}, whose noise it cancels"
        )

    def _try_contender(self, calibs: CalibsWithAlternatives, kind: str, inputs: IsrInputs) -> CalibsWithAlternatives:
        """Return the calibs with the better one of a calib that awaits the sky and its predecessor, if the image tells."""
        frame = self._frame
        if kind not in frame.calib_ids or (contest := calibs.find_contest(kind)) is None:
            return calibs
        grid = SampleGrid.of(inputs.layout, max_cells=calib_difference.MAX_CELLS)
        if grid is None:
            return calibs

        with_new, with_old = (calibs.with_choice(kind, calib) for calib in contest)
        new, old = self._sample_with(grid, with_new), self._sample_with(grid, with_old)
        tolerance_e = find_level_tolerance_e(
            kind, noise_e=float(np.sqrt(inputs.noise_variance.mean())), has_overscan=frame.detector.amps[0].has_overscan
        )
        difference = CalibDifference.between(grid, kind, new=new, old=old)
        is_better = difference.is_shown_by(old.calibrate(self._read_counts(grid)), level_tolerance_e=tolerance_e)
        if is_better is None:
            return calibs

        new_id, old_id = (calib.calib_id for calib in contest)
        if is_better:
            self._record(CONFIRMED_METRIC, new_id, f"it fits the sky better than {old_id}")
            return with_new
        reason = f"it fits the sky less well than {old_id}"
        self._record(CONTRADICTED_METRIC, new_id, reason)
        if frame.calib_ids[kind] == new_id:
            return self._refuse(with_old, new_id, reason)
        return calibs

    def _find_refusal(self, grid: SampleGrid, counts: Sample, inputs: IsrInputs) -> CalibProblem | None:
        """Return the first problem for which a calib is left out. Report it, or else the first harm that remains."""
        frame = self._frame
        calibs = {kind: frame.calibs.get(kind) for kind in COMPARED_KINDS if kind in frame.calib_ids}
        trusted_kinds = {kind for kind, calib in calibs.items() if calib and calib.is_trusted}
        dark = calibs.get("dark")
        includes_bias = bool(dark and dark.conditions and dark.conditions.includes_bias)

        tolerated = []
        for problem in find_calib_problems(grid, counts, self._sample(grid, inputs), dark_includes_bias=includes_bias):
            if problem.is_refused and problem.kind not in trusted_kinds:
                if problem.is_fault:
                    self._report(problem, f"A master {problem.kind} was not applied, because it {problem.effect}")
                return problem
            tolerated.append(problem)
        for problem in tolerated:
            self._report(problem, f"The master {problem.kind} {problem.effect}")
        return None

    def _report(self, problem: CalibProblem, sentence: str) -> None:
        # Later problems may only follow from the first: without its bias, an image does not fit its flat.
        self._frame.metrics.setdefault("calib_problem", sentence)
        self._frame.metrics.setdefault("calib_problem_kind", problem.kind)

    def _refuse(self, calibs: CalibsWithAlternatives, calib_id: str, reason: str) -> CalibsWithAlternatives:
        self._record(REFUSED_METRIC, calib_id, reason)
        return calibs.without(calib_id, reason)

    def _record(self, metric: str, calib_id: str, reason: str) -> None:
        metrics = self._frame.metrics
        metrics[metric] = format_refused_calibs(read_refused_calibs(metrics, metric) | {calib_id: reason})

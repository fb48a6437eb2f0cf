"""Choose the calibs of one image of the sky, or the master for a single flat. The choice holds for that image only.

The candidates come from `rapid.stores.calibs.decide`. If a kind has several, the image compares them
(`payloads.isr.calib_difference`). It then does without any calib that would make it worse (`payloads.isr.calib_check`).
"""

from collections.abc import Callable
from dataclasses import replace
from typing import NamedTuple

import numpy as np

from payloads.isr import calib_check, calib_difference
from payloads.isr.calib_check import CalibProblem, compare_errors, find_calib_problems
from payloads.isr.calib_difference import CalibDifference
from payloads.isr.inputs import IsrInputs
from payloads.isr.pixel_sample import Sample, SampledCalibs, SampleGrid, measure_median
from payloads.plugin import CalibPlane, CalibsWithAlternatives, Frame
from rapid.base.text.name_lists import join_reasons
from rapid.definitions.calib_admission import COMPARED_KINDS, find_level_tolerance_e
from rapid.definitions.exposure.calib_conditions import DARK_DOUBLING_C
from rapid.definitions.exposure.calib_trials import REFUSED_METRIC, CalibTrials
from rapid.definitions.exposure.models import ImageType


class _Preference(NamedTuple):
    """An image has shown that one calib fits it better than another. The reason is a clause on the loser."""

    kind: str
    winner: CalibPlane
    loser: CalibPlane
    reason: str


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
        grid = SampleGrid.of(inputs.layout, max_cells=calib_check.MAX_CELLS)
        if grid is None or not isinstance(calibs, CalibsWithAlternatives):
            return inputs
        if frame.info.image_type is ImageType.FLAT:
            frame.calibs, _ = self._choose(calibs, ["flat"], inputs)
        if not frame.info.image_type.is_sky or frame.calib_ids.keys().isdisjoint(COMPARED_KINDS):
            return inputs

        counts = self._read_counts(grid)
        refused: dict[str, str] = {}
        first_offers = {kind: _list_ids(calibs, kind) for kind in COMPARED_KINDS if kind in frame.calib_ids}
        while True:
            kinds = [kind for kind in COMPARED_KINDS if kind in frame.calib_ids]
            chosen, preferences = self._choose(calibs, kinds, inputs)
            if preference := self._try_bias_of_dark(chosen, grid, counts):
                preferences.append(preference)
                chosen = chosen.with_choice("bias", preference.winner)
            if chosen is not frame.calibs:
                frame.calibs = chosen
                inputs = self._make_inputs(frame)

            problem = self._find_refusal(grid, counts, inputs)
            if problem is None:
                self._record(calibs, preferences, refused, first_offers)
                return inputs

            calib_id = frame.calib_ids[problem.kind]
            refused[calib_id] = f"it {problem.effect}"
            calibs = calibs.without(calib_id, refused[calib_id])

    def _choose(
        self, calibs: CalibsWithAlternatives, kinds: list[str], inputs: IsrInputs
    ) -> tuple[CalibsWithAlternatives, list[_Preference]]:
        """Return the calibs with the best candidate of each kind, and what has decided that."""
        preferences = []
        for kind in kinds:
            for challenger in calibs.list_candidates(kind)[1:]:
                if preference := self._compare(calibs, kind, challenger, inputs):
                    preferences.append(preference)
                    calibs = calibs.with_choice(kind, preference.winner)
        return calibs, preferences

    def _sample_with(self, grid: SampleGrid, calibs: CalibsWithAlternatives) -> SampledCalibs:
        inputs = self._make_inputs(replace(self._frame, calibs=calibs))
        if self._frame.info.image_type is ImageType.FLAT and (flat := calibs.get("flat")):
            inputs = replace(inputs, flat=flat.pixels)  # Only its verification applies it.
        return SampledCalibs.of(grid, inputs, faulty_amps=self._faulty_amps)

    def _try_bias_of_dark(self, calibs: CalibsWithAlternatives, grid: SampleGrid, counts: Sample) -> _Preference | None:
        """Prefer the bias that the dark was made with, if that is clearly better. Only its noise cancels."""
        bias, dark = (calibs.get(kind) if kind in self._frame.calib_ids else None for kind in ("bias", "dark"))
        if bias is None or dark is None or bias.is_trusted or dark.calib_ids.get("bias") in {None, bias.calib_id}:
            return None
        if (own_bias := calibs.find_by_id("bias", dark.calib_ids["bias"])) is None:
            return None

        paired = calibs.with_choice("bias", own_bias)
        images = (self._sample_with(grid, choice).calibrate(counts) for choice in (paired, calibs))
        if not compare_errors(grid, *images):
            return None
        reason = f"the dark was made with {own_bias.calib_id}, whose noise it cancels"
        return _Preference("bias", own_bias, bias, reason)

    def _compare(
        self, calibs: CalibsWithAlternatives, kind: str, challenger: CalibPlane, inputs: IsrInputs
    ) -> _Preference | None:
        """Compare a candidate with the best one so far; return None if the image cannot tell."""
        grid = SampleGrid.of(inputs.layout, max_cells=calib_difference.MAX_CELLS)
        if grid is None or (holder := calibs.get(kind)) is None:
            return None
        older, newer = (holder, challenger) if _is_newer(challenger, holder) else (challenger, holder)
        old, new = (self._sample_with(grid, calibs.with_choice(kind, calib)) for calib in (older, newer))

        noise_e = float(np.sqrt(inputs.noise_variance.mean()))
        tolerance_e = find_level_tolerance_e(
            kind, noise_e=noise_e, has_overscan=self._frame.detector.amps[0].has_overscan
        )
        if kind == "dark" and newer.conditions and new.dark is not None:  # A warmer sensor explains a higher level.
            warming_c = max(newer.conditions.measure_warming_c(older.conditions), 0.0)
            tolerance_e += measure_median(new.dark) * warming_c / DARK_DOUBLING_C

        counts = self._read_counts(grid)
        with_old = old.calibrate(counts)
        difference = CalibDifference.between(grid, kind, new=new, old=old)
        is_newer_better = None
        if kind == "dark" and difference.level_rise <= tolerance_e:
            # Darks of other lengths and temperatures differ in every pixel, and a closer one may be too noisy.
            with_new = new.calibrate(counts)
            is_newer_better = compare_errors(grid, with_new + measure_median(with_old - with_new), with_old)
        if is_newer_better is None:
            is_newer_better = difference.is_shown_by(with_old, level_tolerance_e=tolerance_e)
        if is_newer_better is None:
            return None

        winner, loser = (newer, older) if is_newer_better else (older, newer)
        return _Preference(kind, winner, loser, f"it fits the sky less well than {winner.calib_id}")

    def _find_refusal(self, grid: SampleGrid, counts: Sample, inputs: IsrInputs) -> CalibProblem | None:
        """Return the first problem for which a calib is left out. Report it, or else the first harm that remains."""
        frame = self._frame
        calibs = {kind: frame.calibs.get(kind) for kind in frame.calib_ids}
        trusted_kinds = {kind for kind, calib in calibs.items() if calib and calib.is_trusted}
        dark = calibs.get("dark")
        includes_bias = bool(dark and dark.conditions and dark.conditions.includes_bias)

        sampled = SampledCalibs.of(grid, inputs, faulty_amps=self._faulty_amps)
        tolerated = []
        for problem in find_calib_problems(grid, counts, sampled, dark_includes_bias=includes_bias):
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

    def _record(
        self,
        offered: CalibsWithAlternatives,
        preferences: list[_Preference],
        refused: dict[str, str],
        first_offers: dict[str, list[str]],
    ) -> None:
        """Record the choice in the frame, and describe it in its metrics.

        ``first_offers`` has the candidates before any refusal. They are recorded for a kind of which none is applied.
        """
        frame = self._frame
        candidates = {kind: ids for kind, ids in first_offers.items() if len(ids) > 1 and kind not in frame.calib_ids}
        for kind in frame.calib_ids.keys() & COMPARED_KINDS:
            calib_ids = _list_ids(offered, kind)
            if calib_ids != [frame.calib_ids[kind]]:
                candidates[kind] = calib_ids
        outvoted = {one.loser.calib_id: one.reason for one in preferences}
        frame.calib_trials = CalibTrials(candidates=candidates, refused=refused, outvoted=outvoted)

        confirmed, contradicted, passed_over = {}, {}, {}
        for kind, winner, loser, reason in preferences:
            if loser is offered.get(kind):
                passed_over[loser.calib_id] = reason
            if winner.calib_id not in candidates.get(kind, ()):
                continue  # The bias of the dark says nothing against the other one.
            if _is_newer(winner, loser):
                confirmed[winner.calib_id] = f"it fits the sky better than {loser.calib_id}"
            else:
                contradicted[loser.calib_id] = reason

        lists = {
            "calibs_confirmed": confirmed,
            "calibs_contradicted": contradicted,
            REFUSED_METRIC: passed_over | refused,
        }
        for name, reasons in lists.items():
            if reasons:
                frame.metrics[name] = join_reasons(reasons)


def _list_ids(calibs: CalibsWithAlternatives, kind: str) -> list[str]:
    return [calib.calib_id for calib in calibs.list_candidates(kind)]


def _is_newer(calib: CalibPlane, other: CalibPlane) -> bool:
    return calib.taken_at is not None and other.taken_at is not None and calib.taken_at > other.taken_at

"""Compare a new master with another calib, and with none, by the error that each would leave in an exposure.

The error is that in an exposure which is not among the master's inputs. Leaving these out in turn gives the master's own
error, which is the variance of their mean. Any other calib leaves its difference from the master, less that variance.
"""

import math
from dataclasses import dataclass, replace

import numpy as np

from payloads.isr.calib_difference import MAX_CELLS, PATCH_WEIGHT, CalibDifference
from payloads.isr.config import IsrConfig
from payloads.isr.corrections import IsrInputsBuilder
from payloads.isr.inputs import make_amp_layout
from payloads.isr.pixel_sample import SampledCalibs, SampleGrid, measure_mean_square, measure_median
from payloads.measured import get_number
from payloads.plugin import CalibPlane, CalibsWithReplacement, Frame
from rapid.definitions.calib_admission import HARMLESS_NOISE_FRACTION, find_level_tolerance_e

BRIGHT_SKY_NOISE = 0.01
"""Relative noise of the exposure for which flats are compared: a sky of 10,000 electrons. Fainter ones depend less on them."""

EQUAL_ERROR_RATIO = 1.04
"""Ratio of an exposure's errors, including its own noise, up to which two calibs are equally good."""

MAX_USUAL_FLAT_CHANGE = 0.0075
"""Usual rms change of a flat, from the gradient of the lamp or of the twilight. It is half the noise of a sky of 4000 e⁻."""

MAX_USUAL_STRUCTURE_SIGMA = HARMLESS_NOISE_FRACTION / 2
"""The same for a bias or dark, in units of the noise. A pattern reaches about twice its rms somewhere."""

SERIES_SCATTER_FACTOR = 1.5
"""A change must also exceed the scatter between the series' own exposures by this factor."""

MAX_DARK_NOISE_RATIO = 3.0
"""Largest ratio of a dark's noise per second to its rival's. A short dark does well only in exposures as short as itself."""

SERIES_SCATTER_METRIC = "input_pattern_scatter"


@dataclass(frozen=True)
class MasterComparison:
    """How a new master compares with a rival.

    Attributes
    ----------
    is_worse
        Whether the rival leaves a clearly smaller error.
    change
        If the two disagree: a clause that says how, and what causes that.
    """

    sentence: str
    is_worse: bool = False
    change: str = ""


class MasterComparer:
    """Compares the master of a build with other calibs, as they would be applied to its newest exposure."""

    def __init__(self, frame: Frame, kind: str, master: CalibPlane, grid: SampleGrid) -> None:
        self._frame = frame
        self._kind = kind
        self._grid = grid
        self._builder = IsrInputsBuilder(IsrConfig(dark=kind == "dark", flat=kind == "flat"))
        self._master = self._sample(master)
        self._stored_noise = _measure_stored_noise(master)

        scale = (frame.info.dark_time_s or frame.info.exposure_time_s or 0.0) if kind == "dark" else 1.0
        self._series_scatter = scale * (get_number(frame.metrics, SERIES_SCATTER_METRIC) or 0.0)
        self._variance = self._estimate_variance(master, scale)
        self._noise = BRIGHT_SKY_NOISE if kind == "flat" else math.sqrt(self._variance * len(master.inputs))

    @classmethod
    def of(cls, frame: Frame, kind: str, master: CalibPlane) -> "MasterComparer | None":
        """Return the comparer; None if the master is too small, or if its noise is unknown."""
        detector = frame.detector
        layout = make_amp_layout(detector.amps, height=detector.height, width=detector.width)
        grid = SampleGrid.of(layout, max_cells=MAX_CELLS)
        if grid is None or master.variance_pixels is None:
            return None
        return cls(frame, kind, master, grid)

    def compare(self, rival: CalibPlane | None) -> MasterComparison:
        """Return the comparison with a rival, or only with no calib."""
        own = f"it leaves an error of {self._format(self._variance)} per pixel"
        without = f"{self._format(self._measure_error(self._subtract(None)))} without a {self._kind}"
        if rival is None:
            return MasterComparison(f"In an exposure like its own, {own}, against {without}.")

        difference = self._subtract(rival)
        rival_variance = self._measure_error(difference)
        weighted_variance = rival_variance + (PATCH_WEIGHT - 1.0) * difference.patch_variance
        is_worse = self._noise**2 + self._variance > EQUAL_ERROR_RATIO**2 * (self._noise**2 + weighted_variance)
        if self._kind == "dark":
            is_worse |= self._stored_noise > MAX_DARK_NOISE_RATIO * _measure_stored_noise(rival)

        errors = f"{own}, against {self._format(rival_variance)} with {rival.calib_id} and {without}"
        if change := self._describe_change(difference):
            sentence = (
                f"If the camera has changed, {errors}; if its series is spoiled, it adds that difference instead."
            )
            return MasterComparison(sentence, is_worse, change)
        return MasterComparison(f"In an exposure like its own, {errors}.", is_worse)

    def _sample(self, calib: CalibPlane | None) -> SampledCalibs:
        calibs = CalibsWithReplacement(self._frame.calibs, self._kind, calib)
        frame = replace(self._frame, calibs=calibs, applied=[], calib_ids={})
        inputs = self._builder.make_calib_inputs(frame, frame.detector.amps, ())
        faulty_amps = frame.camera.list_faulty_amps(frame.detector.name) | self._builder.find_excluded_amps(frame)
        return SampledCalibs.of(self._grid, inputs, faulty_amps=frozenset(faulty_amps))

    def _subtract(self, rival: CalibPlane | None) -> CalibDifference:
        return CalibDifference.between(self._grid, self._kind, new=self._master, old=self._sample(rival))

    def _estimate_variance(self, master: CalibPlane, scale: float) -> float:
        """Return the mean variance of the master's pixels, in the unit of a `CalibDifference`."""
        sample, n_inputs = self._master, len(master.inputs)
        variance = np.float32(0) * sample.gain
        if master.variance_pixels is not None:
            variance += np.float32(scale**2) * master.variance_pixels[self._grid.rows][:, self._grid.columns]
        if sample.flat is not None:
            variance /= sample.flat**2
        if sample.dark is not None:
            # The stored variance is a median, which lacks the shot noise of the hot pixels.
            variance += (sample.dark - np.float32(measure_median(sample.dark))) / np.float32(n_inputs)
        return measure_mean_square(np.sqrt(variance.clip(0))) + self._series_scatter**2 / n_inputs

    def _measure_error(self, difference: CalibDifference) -> float:
        """Return the mean square error that the other calib of a difference leaves."""
        # Only single pixels count as lost. An error of whole regions counts in full.
        regional = measure_mean_square(self._grid.measure_levels(difference.pixels))
        noise = math.sqrt(self._noise**2 + self._variance + regional)
        return max(measure_mean_square(difference.pixels, noise=noise) - self._variance, 0.0)

    def _describe_change(self, difference: CalibDifference) -> str:
        variance = difference.smooth_variance + difference.patch_variance
        unsteadiness = SERIES_SCATTER_FACTOR * self._series_scatter
        if self._kind == "flat":
            if variance <= MAX_USUAL_FLAT_CHANGE**2 + unsteadiness**2:
                return ""
            if difference.patch_variance > difference.smooth_variance:
                return f"its small features differ by {self._format(variance)} rms, as from new dust"
            return f"its illumination differs by {self._format(variance)} rms, as from a shadow or changed optics"

        if variance > (MAX_USUAL_STRUCTURE_SIGMA * self._noise) ** 2 + unsteadiness**2:
            return f"its pattern differs by {self._format(variance)} rms, as from a light leak or a new glow"
        has_overscan = self._frame.detector.amps[0].has_overscan
        tolerance_e = find_level_tolerance_e(self._kind, noise_e=self._noise, has_overscan=has_overscan)
        if difference.level_rise > math.hypot(tolerance_e, unsteadiness):
            return f"its level differs by {difference.level_rise:.1f} e⁻, as from a light leak or a warmer sensor"
        return ""

    def _format(self, variance: float) -> str:
        rms = math.sqrt(variance)
        return f"{100 * rms:.2f} %" if self._kind == "flat" else f"{rms:.1f} e⁻"


def _measure_stored_noise(calib: CalibPlane) -> float:
    """Return the median noise of a calib's pixels in its own unit; infinite if that is unknown."""
    if calib.variance_pixels is None:
        return math.inf
    return math.sqrt(calib.variance_pixels.measure_median(*(slice(0, side) for side in calib.pixels.shape)))

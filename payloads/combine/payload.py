"""Payloads ``build_bias``, ``build_dark`` and ``build_flat``: combine one detector's exposures into a calib.

`payloads.isr` calibrates each input with the steps for its kind, and `payloads.combine.stack` combines the pixels with
a value. The method follows the LSST package cp_pipe, for one detector. A flat is normalised by the level of its detector,
so it does not contain the relative throughput of detectors. A later step can derive that from the levels in the metrics.
The clipping removes cosmic rays. Charge-transfer inefficiency and the brighter-fatter effect are not corrected.

Known defects are combined like other pixels and only left out of the metrics, so that ``build_defects`` can find the
defects in the finished dark and flat.
"""

from abc import abstractmethod
from contextlib import ExitStack
from dataclasses import dataclass, field
from typing import ClassVar

import numpy as np
from numpy.typing import NDArray
from pydantic import Field

from payloads.combine.comparison import SERIES_SCATTER_METRIC
from payloads.combine.contamination import count_stars, measure_uneven_light
from payloads.combine.inputs import UselessInputError, ValidityConfig, check_detector, record_calibration, refuse_input
from payloads.combine.kernels import combine_clipped, prepare_input
from payloads.combine.odd_inputs import InputSignature, find_odd_inputs, measure_series_scatter
from payloads.combine.pairs import measure_pair_gains, measure_pair_scatter
from payloads.combine.stack import ImageStack
from payloads.isr.assemble import bin_image
from payloads.isr.colours import grey_sample
from payloads.isr.inputs import AmpLayout, make_amp_layout
from payloads.isr.payload import Isr, IsrConfig
from payloads.isr.statistics import clipped_statistics, measure_region
from payloads.isr.steps import INVALID_PIXEL_PLANES
from payloads.mask import BAD, NO_DATA
from payloads.measured import as_finite_float, get_number
from payloads.plugin import EXCLUDED, CalibPlane, Calibs, Frame
from payloads.quantiles import median, median_or_none
from payloads.scratch_arrays import empty_scratch_array
from rapid.base.text.plurals import pluralize
from rapid.definitions.calib_kinds import calib_kind
from rapid.definitions.exposure.calib_conditions import CalibConditions
from rapid.definitions.exposure.masters import BIAS_ALREADY_SUBTRACTED
from rapid.errors import PayloadError


class BuildConfig(ValidityConfig):
    """The number of exposures for a calib, and the corrections applied to each."""

    min_inputs: int = Field(default=2, ge=1, description="Minimum number of exposures for a calib.")
    crosstalk: bool = Field(default=True, description="Correct crosstalk if there is a calib.")
    linearity: bool = Field(default=True, description="Correct non-linearity if there is a calib.")
    parallel_overscan: bool = Field(default=True, description="Subtract each column's overscan level.")


@dataclass
class _InputStatistics:
    """Statistics collected from the inputs."""

    exposures: list[int] = field(default_factory=list)
    temperatures_c: list[float | None] = field(default_factory=list)
    levels: list[float] = field(default_factory=list)
    scales: list[float] = field(default_factory=list)
    noise: list[NDArray[np.float64]] = field(default_factory=list)
    signatures: list[InputSignature] = field(default_factory=list)
    zero_fractions: dict[int, float] = field(default_factory=dict)
    """Fraction of the pixels at zero, by the exposure ID of a bias."""
    always_bad: NDArray[np.bool_] | None = None
    """Pixels that are masked as BAD in every input so far."""

    def remove(self, index: int) -> None:
        """Leave an input out."""
        self.zero_fractions.pop(self.exposures[index], None)
        for values in (self.exposures, self.temperatures_c, self.levels, self.scales, self.noise, self.signatures):
            del values[index]


class _BuildBase:
    """The base class of the bias, dark and flat builds."""

    version: ClassVar[str] = "1"
    kind: ClassVar[str]
    unit: ClassVar[str]
    neutral_value: ClassVar[float]
    """Value of a pixel without any measurement, chosen so that it changes nothing when the calib is applied."""
    Config = BuildConfig

    def __init__(self, config: BuildConfig) -> None:
        self.config = config
        needs = calib_kind(self.kind).needs
        self._isr = Isr(
            IsrConfig(
                parallel_overscan=config.parallel_overscan,
                crosstalk=config.crosstalk,
                linearity=config.linearity,
                bias="bias" in needs,
                dark="dark" in needs,
                defects=False,
                flat="flat" in needs,
                interpolate=False,
                cosmic_rays=False,  # clipping between exposures removes them, and unlike a search it keeps hot pixels
            )
        )

    def warm_up(self) -> None:
        """Load the compiled kernels."""
        shape = (1, 1)
        prepare_input(np.zeros(shape, np.float32), np.zeros(shape, np.int32), np.float32(1), np.ones(shape, np.uint8))
        combine_clipped(
            np.zeros((2, 1), np.float32), 1.0, np.empty(1, np.float32), np.empty(1, np.float32), np.empty(1, np.int32)
        )

    @abstractmethod
    def _compute_scale(self, frame: Frame, level: float) -> float:
        """Return the divisor of an exposure's image [electron]."""

    def run(self, frame: Frame) -> None:
        """Combine ``frame.inputs`` into the frame's image, variance and metrics.

        Raises
        ------
        PayloadError
            Raised if there are too few inputs, or if they do not match.
        RawError
            Raised if an input cannot be read.
        """
        min_inputs = 1 if frame.info.is_master else self.config.min_inputs
        if len(frame.inputs) < min_inputs:
            raise PayloadError(
                f"{pluralize(frame.inputs, 'exposure')} to build a {self.kind} from; {self.config.min_inputs} are needed",
                n_inputs=len(frame.inputs),
            )
        frame.valid_from = self.config.valid_from
        inputs = _InputStatistics()
        stack: ImageStack | None = None
        layout: AmpLayout | None = None
        exposure: Frame | None = None
        frame.raw = None
        with ExitStack() as cleanup:
            for load in frame.inputs:
                exposure = None  # The next input reuses the planes of this one.
                exposure = load()
                self._check_input(frame, exposure)
                self._isr.run(exposure)
                exposure.raw = None
                frame.has_colour_filters |= exposure.has_colour_filters
                record_calibration(frame, exposure, is_first=stack is None)
                if stack is None or layout is None:
                    height, width = exposure.detector.height, exposure.detector.width
                    stack = cleanup.enter_context(ImageStack((height, width)))
                    layout = make_amp_layout(exposure.detector.amps, height=height, width=width)
                try:
                    self._add_input(stack, exposure, layout, inputs)
                except UselessInputError as error:
                    frame.skipped_inputs[exposure.info.exposure_id] = error.reason
                    if len(frame.inputs) - len(frame.skipped_inputs) < min_inputs:
                        raise
            if stack is None or layout is None or exposure is None:
                raise PayloadError(f"no exposures to build a {self.kind} from")
            self._remove_odd_inputs(frame, stack, inputs)
            self._combine(frame, stack, layout, inputs, exposure)
        if frame.image is not None:
            self._record_conditions(frame, inputs)
            if inputs.zero_fractions:
                frame.metrics["zero_px_fraction"] = max(inputs.zero_fractions.values())
            self._measure_contamination(frame, frame.image)

    def _remove_odd_inputs(self, frame: Frame, stack: ImageStack, inputs: _InputStatistics) -> None:
        odd_inputs = find_odd_inputs(self.kind, inputs.signatures)
        n_spare = stack.n_images - self.config.min_inputs
        for index in sorted(list(odd_inputs)[:n_spare], reverse=True):
            frame.skipped_inputs[inputs.exposures[index]] = odd_inputs[index]
            stack.remove(index)
            inputs.remove(index)

    def _record_conditions(self, frame: Frame, inputs: _InputStatistics) -> None:
        """Record how the inputs were taken, so that the calib is chosen only for exposures that it fits."""
        is_offset_removed = frame.detector.amps[0].has_overscan or {"bias", BIAS_ALREADY_SUBTRACTED} & set(
            frame.applied
        )
        includes_bias = self.kind == "dark" and not is_offset_removed
        temperatures_c = [temperature for temperature in inputs.temperatures_c if temperature is not None]
        changes = {
            "includes_bias": includes_bias,
            "temperature_c": median_or_none(temperatures_c),
        }
        if self.kind == "dark" and frame.camera.has_calibration_groups and not includes_bias:
            changes |= {"mixes_times": True, "dark_time_s": max(inputs.scales)}
        frame.calib_conditions = CalibConditions.of(frame.info).model_copy(update=changes)
        if includes_bias:
            frame.metrics["includes_bias"] = 1
        if frame.info.is_master:
            frame.metrics["is_imported"] = 1
            frame.variance = None  # the noise of a single image says nothing about that of the combination

    def _measure_contamination(self, frame: Frame, image: NDArray[np.float32]) -> None:
        """Add the metrics of what does not belong into a calib of this kind."""

    def _check_input(self, frame: Frame, exposure: Frame) -> None:
        check_detector(frame, exposure.info)
        if CalibConditions.of(frame.info).is_upside_down_for(exposure.info.row_order):
            raise refuse_input(exposure.info, f"has its rows {exposure.info.row_order}, unlike the newest one")

    def _add_input(self, stack: ImageStack, exposure: Frame, layout: AmpLayout, inputs: _InputStatistics) -> None:
        image, mask = exposure.image, exposure.mask
        if image is None or mask is None:
            return
        if image.shape != stack.shape:
            raise refuse_input(exposure.info, "has a different image size")
        is_colour = exposure.has_colour_filters
        if is_colour:
            sample = grey_sample(image, mask, INVALID_PIXEL_PLANES)
        else:
            sample = image[::16][(mask[::16] & INVALID_PIXEL_PLANES) == 0]
        statistics = clipped_statistics(sample)
        if statistics is None:
            raise UselessInputError(exposure.info, "has no useful pixel")
        scale = self._compute_scale(exposure, statistics[1])
        amps = [exposure.amps[name] for name in layout.names]
        # Use the measured noise, or that of the camera's definition if the overscan gave none.
        nominal_read_noise = {amp.name: amp.read_noise for amp in exposure.detector.amps}
        noise = np.array(
            [
                as_finite_float(amp["read_noise_electron"]) or nominal_read_noise[name]
                for name, amp in zip(layout.names, amps, strict=True)
            ]
        )
        levels = np.array([as_finite_float(amp["image_mean_electron"]) or 0.0 for amp in amps])
        levels = np.full_like(levels, statistics[1]) if is_colour else levels
        inputs.exposures.append(exposure.info.exposure_id)
        if (zero_fraction := get_number(exposure.metrics, "zero_px_fraction")) is not None:
            inputs.zero_fractions[exposure.info.exposure_id] = zero_fraction
        inputs.temperatures_c.append(exposure.info.sensor_temperature_c)
        inputs.levels.append(statistics[1])
        inputs.scales.append(scale)
        inputs.noise.append(np.sqrt(noise**2 + np.maximum(levels, 0.0)) / scale)
        if inputs.always_bad is None:
            inputs.always_bad = empty_scratch_array(image.shape, np.bool_)
            inputs.always_bad.fill(True)
        prepare_input(image, mask, np.float32(scale), inputs.always_bad.view(np.uint8))
        inputs.signatures.append(InputSignature.of(image, expected_noise=median(inputs.noise[-1])))
        stack.append(image)

    def _combine(
        self, frame: Frame, stack: ImageStack, layout: AmpLayout, inputs: _InputStatistics, last_input: Frame
    ) -> None:
        """Fill the frame with the combined image. The arrays of the last input are reused, to save memory."""
        noise = np.sqrt(np.mean(np.square(inputs.noise), axis=0))
        # Without overscan, or with guessed gains, the expected noise may be far from the true one.
        is_uncertain = np.array([amp.is_guess or not amp.has_overscan for amp in frame.detector.amps])
        if is_uncertain.any():
            measured = measure_pair_scatter(stack, layout)
            noise = np.where(is_uncertain & (measured > 0), measured, noise)
        if last_input.image is None or last_input.variance is None or last_input.mask is None:
            raise PayloadError(f"exposure {last_input.info.exposure_id} has no image to combine")
        mean, variance, counts = stack.combine(layout, noise, out=(last_input.image, last_input.variance))
        norm = self._normalise(frame, mean, variance)
        excluded = frame.excluded_amps
        known_bad = self._find_known_bad(frame, inputs)
        is_unexpectedly_missing = counts == 0
        missing_indices = np.flatnonzero(is_unexpectedly_missing)
        is_unexpectedly_missing[known_bad] = False
        mean.put(missing_indices, self.neutral_value)
        variance.put(missing_indices, 0.0)
        self._clear_invalid(mean, counts)
        frame.image, frame.variance = mean, variance
        frame.mask = np.multiply(known_bad, np.int32(BAD), out=last_input.mask)
        frame.mask.put(missing_indices, NO_DATA)
        frame.counts = counts
        frame.unit = self.unit
        frame.binned = bin_image(mean, 8)
        frame.applied.append("combine")
        unit = self.unit.replace("/", "_per_") or "ratio"
        imaging_box = layout.data
        scatters = []
        for index, name in enumerate(layout.names):
            x0, y0 = (int(value) for value in layout.placements[index, :2])
            region = (slice(y0, y0 + imaging_box.height), slice(x0, x0 + imaging_box.width))
            if name in excluded:
                frame.amps[name] = {EXCLUDED: excluded[name]}
                continue
            statistics = measure_region(mean, frame.mask, region)
            rows = (slice(region[0].start, region[0].stop, 16), region[1])
            kept = (counts[rows] > 1) & ~known_bad[rows]
            # Scatter of one exposure: the variance of the mean times the number of exposures.
            scatter = float(np.sqrt(np.mean((variance[rows] * counts[rows])[kept]))) if kept.any() else None
            scatters.append(scatter)
            frame.amps.setdefault(name, {}).update(
                {
                    f"calib_median_{unit}": statistics[0] if statistics else None,
                    f"calib_mean_{unit}": statistics[1] if statistics else None,
                    f"calib_stdev_{unit}": statistics[2] if statistics else None,
                    f"input_scatter_{unit}": scatter,
                    f"expected_scatter_{unit}": float(noise[index]) / norm,
                    "n_pixels_without_input": int(np.count_nonzero(is_unexpectedly_missing[region])),
                }
            )
        detector_statistics = measure_region(mean, frame.mask, (slice(0, layout.height), slice(0, layout.width)))
        valid_scatters = [scatter for scatter in scatters if scatter is not None]
        frame.metrics.update(
            {
                "n_inputs": stack.n_images,
                f"calib_mean_{unit}": detector_statistics[1] if detector_statistics else None,
                f"calib_stdev_{unit}": detector_statistics[2] if detector_statistics else None,
                f"input_scatter_{unit}": median_or_none(valid_scatters),
                "input_level_mean_electron": float(np.mean(inputs.levels)),
                "input_level_scatter_electron": float(np.std(inputs.levels)),
                SERIES_SCATTER_METRIC: measure_series_scatter(self.kind, inputs.signatures),
                "n_pixels_without_input": int(np.count_nonzero(is_unexpectedly_missing)),
                "n_clipped_fraction": _clipped_fraction(
                    counts[::16], stack.n_images, _add_faulty_amps(known_bad, frame)
                ),
            }
        )
        if excluded:
            frame.metrics["n_excluded_amps"] = len(excluded)
        frame.tables["inputs"] = {
            "exposure": list(inputs.exposures),
            "level_electron": list(inputs.levels),
            "scale": list(inputs.scales),
        }
        self._add_extra_metrics(frame, stack, layout, inputs)

    def _find_known_bad(self, frame: Frame, inputs: _InputStatistics) -> NDArray[np.bool_]:
        """Return the pixels that the metrics leave out: known defects, and those that are BAD in every input."""
        shape = (frame.detector.height, frame.detector.width)
        known_bad = np.zeros(shape, dtype=np.bool_) if inputs.always_bad is None else inputs.always_bad
        defects = frame.calibs.get("defects") if calib_kind(self.kind).needs else None
        if defects is not None and defects.pixels.shape == shape:
            for amp in frame.detector.amps:
                # The defects of an amplifier that was excluded are unknown.
                if not defects.table.get(amp.name, {}).get(EXCLUDED):
                    known_bad[amp.trimmed.slices] |= defects.pixels.stored[amp.trimmed.slices] != 0
        return known_bad

    def _clear_invalid(self, mean: NDArray[np.float32], counts: NDArray[np.int16]) -> None:
        """Treat pixels whose value cannot be applied to an image as missing."""

    def _normalise(self, frame: Frame, mean: NDArray[np.float32], variance: NDArray[np.float32]) -> float:
        """Normalise the combined image in place if its kind needs that; return the divisor."""
        del frame, mean, variance
        return 1.0

    def _add_extra_metrics(self, frame: Frame, stack: ImageStack, layout: AmpLayout, inputs: _InputStatistics) -> None:
        """Add the metrics that only this kind has."""


class BuildBias(_BuildBase):
    """Payload ``build_bias``: combined bias [electron] from zero-second exposures."""

    name: ClassVar[str] = "build_bias"
    kind = "bias"
    unit = "electron"
    neutral_value = 0.0

    def _compute_scale(self, frame: Frame, level: float) -> float:  # noqa: ARG002 - a bias is not scaled
        return 1.0


class BuildDark(_BuildBase):
    """Payload ``build_dark``: combined dark [electron/s] from exposures with the shutter closed.

    Without an overscan and a master bias, it includes the bias, divided by the dark time like the rest.
    """

    name: ClassVar[str] = "build_dark"
    kind = "dark"
    unit = "electron/s"
    neutral_value = 0.0

    def _compute_scale(self, frame: Frame, level: float) -> float:  # noqa: ARG002 - a dark is scaled by time
        time_s = frame.info.dark_time_s or frame.info.exposure_time_s
        if not time_s:
            raise refuse_input(frame.info, "has no dark time")
        return time_s

    def _add_extra_metrics(self, frame: Frame, stack: ImageStack, layout: AmpLayout, inputs: _InputStatistics) -> None:  # noqa: ARG002 - as the base class
        """Record the lengths of the inputs, on which the noise that remains in a dark depends."""
        times_s = np.array(inputs.scales)
        scales = times_s[-1] / times_s  # The newest input is the one with which the master is verified.
        for name in frame.amps.keys() - frame.excluded_amps.keys():
            frame.amps[name] |= {
                "input_harmonic_time_s": float(1.0 / np.mean(1.0 / times_s)),
                "input_scale_mean": float(np.mean(scales)),
                "input_scale_mean_square": float(np.mean(scales**2)),
            }

    def _measure_contamination(self, frame: Frame, image: NDArray[np.float32]) -> None:
        frame.metrics["uneven_light_e_per_s"] = measure_uneven_light(image)
        frame.metrics["input_time_s"] = frame.info.dark_time_s or frame.info.exposure_time_s


class FlatConfig(BuildConfig):
    """The settings of ``build_flat``."""

    gains_only: bool = Field(default=False, description="Measure each amp's gain from pairs; combine nothing.")


class _WithoutGains:
    """The certified calibs without the photon transfer curve (PTC), which holds the measured gains.

    The nominal gains are then applied, and pairs of flats measure their error.
    """

    def __init__(self, calibs: Calibs) -> None:
        self._calibs = calibs

    def get(self, kind: str) -> CalibPlane | None:
        """Return the certified calib of a kind; None for the gains."""
        return None if kind == "ptc" else self._calibs.get(kind)


class BuildFlat(_BuildBase):
    """Payload ``build_flat``: combined flat (mean 1) from bias- and dark-subtracted exposures of one filter."""

    name: ClassVar[str] = "build_flat"
    Config = FlatConfig
    kind = "flat"
    unit = ""
    neutral_value = 1.0

    def _check_input(self, frame: Frame, exposure: Frame) -> None:
        super()._check_input(frame, exposure)
        if exposure.info.physical_filter != frame.info.physical_filter:
            raise refuse_input(
                exposure.info, f"is in filter {exposure.info.physical_filter}, not {frame.info.physical_filter}"
            )
        if self._measures_gains_only:
            exposure.calibs = _WithoutGains(exposure.calibs)

    @property
    def _measures_gains_only(self) -> bool:
        return isinstance(self.config, FlatConfig) and self.config.gains_only

    def _combine(
        self, frame: Frame, stack: ImageStack, layout: AmpLayout, inputs: _InputStatistics, last_input: Frame
    ) -> None:
        if not self._measures_gains_only:
            super()._combine(frame, stack, layout, inputs, last_input)
            return
        excluded = frame.excluded_amps
        frame.amps |= {name: {EXCLUDED: excluded[name]} if name in excluded else {} for name in layout.names}
        self._add_extra_metrics(frame, stack, layout, inputs)
        gains = [gain for row in frame.amps.values() if (gain := get_number(row, "gain_pair_electron_per_adu"))]
        frame.metrics.update(
            n_inputs=stack.n_images,
            input_level_mean_electron=float(np.mean(inputs.levels)),
            gain_pair_electron_per_adu=median_or_none(gains),
        )

    def _compute_scale(self, frame: Frame, level: float) -> float:
        if level <= 0:
            raise UselessInputError(frame.info, f"has no light (level {level:.1f} electron)")
        return level

    def _normalise(self, frame: Frame, mean: NDArray[np.float32], variance: NDArray[np.float32]) -> float:
        sample = grey_sample(mean) if frame.has_colour_filters else mean[::16]
        statistics = clipped_statistics(sample[np.isfinite(sample)])
        norm = statistics[1] if statistics and statistics[1] > 0 else 1.0
        mean /= np.float32(norm)
        variance /= np.float32(norm * norm)
        return norm

    def _measure_contamination(self, frame: Frame, image: NDArray[np.float32]) -> None:
        frame.metrics["n_stars_in_flat"] = count_stars(image, is_colour=frame.has_colour_filters)

    def _clear_invalid(self, mean: NDArray[np.float32], counts: NDArray[np.int16]) -> None:
        # An image cannot be divided by a pixel without response. Missing pixels become defects.
        unresponsive = np.flatnonzero(mean <= 0)
        mean.put(unresponsive, self.neutral_value)
        counts.put(unresponsive, 0)

    def _add_extra_metrics(self, frame: Frame, stack: ImageStack, layout: AmpLayout, inputs: _InputStatistics) -> None:
        gains = measure_pair_gains(stack, layout, np.array(inputs.scales), np.array(inputs.noise))
        nominal_gains = {amp.name: amp.gain for amp in frame.detector.amps}
        for index, name in enumerate(layout.names):
            if name in frame.excluded_amps:
                continue
            ratio = gains[index]
            frame.amps[name]["gain_pair_ratio"] = float(ratio) if np.isfinite(ratio) else None
            frame.amps[name]["gain_pair_electron_per_adu"] = (
                float(ratio * nominal_gains[name]) if np.isfinite(ratio) and "ptc" not in frame.calib_ids else None
            )


def _add_faulty_amps(known_bad: NDArray[np.bool_], frame: Frame) -> NDArray[np.bool_]:
    """Mark the amplifiers with a known fault in place, so that they do not count against their detector."""
    faulty_amps = frame.camera.list_faulty_amps(frame.detector.name)
    for amp in frame.detector.amps:
        if amp.name in faulty_amps:
            known_bad[amp.trimmed.slices] = True
    return known_bad


def _clipped_fraction(counts: NDArray[np.int16], n_images: int, known_bad: NDArray[np.bool_]) -> float:
    """Return the fraction of clipped pixels in every 16th row of the inputs, without pixels known to be bad."""
    good = counts[~known_bad[::16]]
    return float(1.0 - good.mean() / n_images) if good.size else 0.0

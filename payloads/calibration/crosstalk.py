"""Payload ``build_crosstalk``: coefficients between all amps of a detector, from spots or other bright light.

A *source* is the amplifier whose signal leaks, and a *target* is the amplifier in which its ghost appears.
"""

from collections.abc import Iterator
from functools import partial
from typing import ClassVar

import numpy as np
from numpy.typing import NDArray
from pydantic import Field

from payloads.calibration.crosstalk_fit import THRESHOLD_ELECTRON, Crosstalk, measure_crosstalk
from payloads.calibration.ptc import TABLE_IMAGE
from payloads.calibration.sequence import InputExposure, calibrate_each, load_input_exposures
from payloads.combine.inputs import refuse_input
from payloads.isr.inputs import make_amp_layout
from payloads.isr.payload import Isr, IsrConfig
from payloads.plugin import CalibPlane, CalibsWithReplacement, Frame, PayloadConfig
from payloads.quantiles import median
from rapid.definitions.exposure.models import ImageType
from rapid.errors import PayloadError

INPUT_IMAGE_TYPES = frozenset({ImageType.SPOT, ImageType.FLAT, ImageType.SCIENCE, ImageType.ENGTEST, ImageType.ACQ})


class CrosstalkConfig(PayloadConfig):
    """Limits for source pixels and for significant coefficients."""

    threshold_electron: float = Field(
        default=THRESHOLD_ELECTRON, gt=0, description="Minimum level of a source pixel above the background [electron]."
    )
    significant_sigma: float = Field(
        default=5.0, gt=0, description="Minimum significant residual coefficient, in units of its error."
    )
    significant: float = Field(
        default=3e-5, ge=0, description="Minimum absolute value of a significant residual coefficient."
    )
    linearity: bool = Field(default=True, description="Correct non-linearity if there is a calib.")


def average_crosstalk(measurements: list[Crosstalk]) -> Crosstalk:
    """Return the weighted mean of the coefficients of several exposures."""
    values = np.array([measurement.coefficient for measurement in measurements])
    errors = np.array([measurement.error for measurement in measurements])
    with np.errstate(divide="ignore", invalid="ignore"):
        weights = np.where(np.isfinite(values) & (errors > 0), errors**-2.0, 0.0)
        total = weights.sum(axis=0)
        mean = np.where(total > 0, np.nansum(weights * np.nan_to_num(values), axis=0) / total, np.nan)
        error = np.where(total > 0, total**-0.5, np.nan)
    return Crosstalk(mean, error, np.sum([measurement.n_pixels for measurement in measurements], axis=0))


class BuildCrosstalk:
    """Measures the coefficients, corrects the same exposures with them, and measures the residuals.

    The calib is a table ``{target amp: {source amp: fraction}}``. Writes per target amp ``coefficient_max``,
    ``coefficient_error_median``, ``n_sources`` and ``n_residual``, the number of coefficients that are still
    significant.
    """

    name: ClassVar[str] = "build_crosstalk"
    version: ClassVar[str] = "1"
    Config = CrosstalkConfig

    def __init__(self, config: CrosstalkConfig) -> None:
        self.config = config
        isr_options = {"linearity": config.linearity, "flat": False, "interpolate": False, "cosmic_rays": False}
        self._isr_without_crosstalk = Isr(IsrConfig(crosstalk=False, **isr_options))
        self._isr_with_crosstalk = Isr(IsrConfig(crosstalk=True, **isr_options))

    def run(self, frame: Frame) -> None:
        """Measure ``frame.inputs``.

        Raises
        ------
        PayloadError
            Raised if no amp has bright light in any exposure.
        """
        inputs = load_input_exposures(frame, calib_name="a crosstalk", image_types=INPUT_IMAGE_TYPES, min_count=1)
        mean_crosstalk = average_crosstalk(
            [self._measure(exposure) for exposure in calibrate_each(frame, self._isr_without_crosstalk, inputs)]
        )
        names = [amp.name for amp in frame.detector.amps]
        table = {
            target: {
                source: float(mean_crosstalk.coefficient[i, j])
                for j, source in enumerate(names)
                if np.isfinite(mean_crosstalk.coefficient[i, j])
            }
            for i, target in enumerate(names)
        }
        if not any(table.values()):
            raise PayloadError(
                "no exposure has a bright source whose matching pixels in another amp show only background"
            )
        candidate_calib = CalibPlane("candidate", TABLE_IMAGE, table=table)
        residuals = average_crosstalk(
            [self._measure(exposure) for exposure in self._apply_candidate(inputs, candidate_calib)]
        )
        frame.image, frame.variance, frame.mask, frame.unit = TABLE_IMAGE, None, None, ""
        frame.applied.append("measure_crosstalk")
        frame.calib_table, frame.amps = table, {}
        for i, target in enumerate(names):
            coefficients = mean_crosstalk.coefficient[i]
            error = mean_crosstalk.error[i]
            residual = residuals.coefficient[i]
            is_measured = np.isfinite(coefficients)
            if not is_measured.any():
                frame.amps[target] = dict.fromkeys(("coefficient_max", "coefficient_error_median", "n_residual"))
                frame.amps[target]["n_sources"] = 0
                continue
            limit = np.maximum(self.config.significant_sigma * residuals.error[i], self.config.significant)
            frame.amps[target] = {
                "coefficient_max": float(np.max(np.abs(coefficients[is_measured]))),
                "coefficient_error_median": median(error[is_measured]),
                "n_sources": int(is_measured.sum()),
                "n_residual": int(np.sum(np.abs(residual[np.isfinite(residual)]) > limit[np.isfinite(residual)])),
            }
        frame.metrics.update(
            {
                "n_inputs": len(inputs),
                "n_coefficients": int(np.isfinite(mean_crosstalk.coefficient).sum()),
                "crosstalk_max": float(np.nanmax(np.abs(mean_crosstalk.coefficient))),
            }
        )
        frame.tables["crosstalk"] = _make_table(
            names, mean_crosstalk.coefficient, mean_crosstalk.error, residuals.coefficient
        )

    def _measure(self, exposure: Frame) -> Crosstalk:
        if exposure.image is None or exposure.mask is None:
            raise refuse_input(exposure.info, "has no image")
        detector = exposure.detector
        layout = make_amp_layout(detector.amps, height=detector.height, width=detector.width)
        return measure_crosstalk(
            exposure.image, exposure.mask, layout, threshold_electron=self.config.threshold_electron
        )

    def _apply_candidate(self, inputs: list[InputExposure], candidate_calib: CalibPlane) -> Iterator[Frame]:
        """Yield the exposures one at a time, corrected with the new coefficients."""

        def load(input_exposure: InputExposure) -> Frame:
            exposure = input_exposure.load()
            exposure.calibs = CalibsWithReplacement(exposure.calibs, "crosstalk", candidate_calib)
            return exposure

        reloaded = [InputExposure(input_exposure.info, partial(load, input_exposure)) for input_exposure in inputs]
        return calibrate_each(inputs[0].load(), self._isr_with_crosstalk, reloaded)


def _make_table(
    names: list[str], coefficient: NDArray[np.float64], error: NDArray[np.float64], residual: NDArray[np.float64]
) -> dict[str, list[str | float]]:
    n = len(names)
    pairs = [(i, j) for i in range(n) for j in range(n) if i != j]
    return {
        "target": [names[i] for i, _ in pairs],
        "source": [names[j] for _, j in pairs],
        "coefficient": [float(coefficient[i, j]) for i, j in pairs],
        "error": [float(error[i, j]) for i, j in pairs],
        "residual": [float(residual[i, j]) for i, j in pairs],
    }

"""Payload ``build_ptc``: fit the photon transfer curve (PTC) of every amp to pairs of flats at many levels.

The fit gives the gain, the read noise, the brighter-fatter coefficient a00 and the turn-off level.
"""

import math
from typing import ClassVar

import numpy as np
from pydantic import Field

from payloads.calibration.photon_transfer import (
    PairPoint,
    PhotonTransfer,
    covariances,
    fit_photon_transfer,
    measure_pair,
)
from payloads.calibration.sequence import InputExposure, calibrate_each, find_flat_pairs, load_input_exposures
from payloads.combine.inputs import ValidityConfig
from payloads.isr.overscan_noise import overscan_variance_factor
from payloads.isr.payload import Isr, IsrConfig
from payloads.mask import CR, NOT_FOR_STATISTICS
from payloads.measured import get_number
from payloads.plugin import Frame
from payloads.quantiles import median_or_none
from rapid.base.text.plurals import pluralize
from rapid.definitions.camera.models import Amp
from rapid.definitions.exposure.models import ImageType
from rapid.errors import PayloadError

TABLE_IMAGE = np.zeros((1, 1), dtype=np.float32)
"""Placeholder for the image of a calib that is a table."""


class PtcConfig(ValidityConfig):
    """Calibration and measurement of the pairs."""

    min_pairs: int = Field(default=4, ge=3, description="Minimum number of pairs of flats.")
    n_lags: int = Field(
        default=3, ge=2, le=10, description="Number of covariance lags in rows and columns, including 0."
    )
    edge_px: int = Field(default=8, ge=0, le=200, description="Pixels ignored along the edges of every amplifier.")
    crosstalk: bool = Field(default=True, description="Correct crosstalk if there is a calib.")
    linearity: bool = Field(default=True, description="Correct non-linearity if there is a calib.")


class BuildPtc:
    """Fits the photon transfer of every amp, in ADU: applied gains are removed first.

    Writes per amp ``gain``, ``gain_error`` [electron/ADU], ``read_noise`` (overscan) and ``fit_noise_electron``,
    ``a00_per_electron`` with error, ``a10_per_electron``, ``a01_per_electron``, ``turnoff_electron`` (only if a pair was
    brighter), ``brightest_electron``, ``chi2_per_dof``, ``n_pairs``. Values without a fit are missing in the calib; the
    camera's nominal values are then used.
    """

    name: ClassVar[str] = "build_ptc"
    version: ClassVar[str] = "1"
    Config = PtcConfig

    def __init__(self, config: PtcConfig) -> None:
        self.config = config
        self._isr = Isr(
            IsrConfig(
                crosstalk=config.crosstalk,
                linearity=config.linearity,
                flat=False,
                interpolate=False,
                cosmic_rays=False,  # the difference is clipped
            )
        )

    def warm_up(self) -> None:
        """Load the compiled kernels."""
        covariances(np.zeros((2, 2)), np.ones((2, 2), dtype=np.bool_), 2)

    def run(self, frame: Frame) -> None:
        """Fit ``frame.inputs``.

        Raises
        ------
        PayloadError
            Raised if there are too few pairs, or if the exposures are not flats of this detector.
        """
        frame.valid_from = self.config.valid_from
        config = self.config
        inputs = load_input_exposures(
            frame, calib_name="gains", image_types={ImageType.FLAT}, min_count=2 * config.min_pairs
        )
        pairs = find_flat_pairs(inputs)
        if len(pairs) < config.min_pairs:
            raise PayloadError(
                f"{pluralize(pairs, 'pair')} of flats of equal exposure time; {config.min_pairs} are needed",
                n_pairs=len(pairs),
            )
        points: dict[str, list[PairPoint]] = {}
        read_noises_adu: dict[str, list[float]] = {}
        n_used = 0
        for pair in pairs:
            n_used += self._add_pair(frame, pair, points, read_noises_adu)
        frame.image, frame.variance, frame.mask, frame.unit = TABLE_IMAGE, None, None, "electron/ADU"
        frame.applied.append("photon_transfer")
        frame.amps, frame.calib_table = {}, {}
        table_columns: dict[str, list[float | str | bool]] = {
            name: []
            for name in ("amp", "mean_adu", "variance_adu2", "covariance_10_adu2", "covariance_01_adu2", "used")
        }
        for amp in frame.detector.amps:
            self._fit_amp(frame, amp, points.get(amp.name, []), read_noises_adu.get(amp.name, []), table_columns)
        frame.tables["photon_transfer"] = dict(table_columns)
        gains = [row["gain"] for row in frame.calib_table.values() if "gain" in row]
        frame.metrics.update(
            {
                "n_pairs": n_used,
                "n_inputs": len(inputs),
                "n_amps_fitted": len(gains),
                "gain_median_electron_per_adu": median_or_none(gains),
            }
        )

    def _add_pair(
        self,
        frame: Frame,
        pair: tuple[InputExposure, InputExposure],
        points: dict[str, list[PairPoint]],
        read_noises_adu: dict[str, list[float]],
    ) -> bool:
        """Measure one pair; return whether any amp has a value."""
        first, second = calibrate_each(frame, self._isr, list(pair))
        if first.image is None or second.image is None or first.mask is None or second.mask is None:
            return False
        edge, has_point = self.config.edge_px, False
        for amp in frame.detector.amps:
            gains = [get_number(exposure.amps[amp.name], "gain_electron_per_adu") for exposure in (first, second)]
            if gains[0] is None or gains[1] is None:
                continue  # the amplifier is excluded
            box = amp.trimmed
            margin_x, margin_y = min(edge, box.width // 8), min(edge, box.height // 8)
            region = (slice(box.y0 + margin_y, box.y1 - margin_y), slice(box.x0 + margin_x, box.x1 - margin_x))
            bad = (first.mask[region] | second.mask[region]) & (NOT_FOR_STATISTICS | CR)
            point = measure_pair(
                first.image[region] / np.float32(gains[0]),
                second.image[region] / np.float32(gains[1]),
                bad == 0,
                n_lags=self.config.n_lags,
            )
            if point is None:
                continue
            has_point = True
            points.setdefault(amp.name, []).append(point)
            for exposure, gain in zip((first, second), gains, strict=True):
                noise = get_number(exposure.amps[amp.name], "read_noise_electron")
                if noise is not None and gain:
                    read_noises_adu.setdefault(amp.name, []).append(noise / gain)
        return has_point

    def _fit_amp(
        self,
        frame: Frame,
        amp: Amp,
        points: list[PairPoint],
        read_noises_adu: list[float],
        table_columns: dict[str, list[float | str | bool]],
    ) -> None:
        noise_adu = median_or_none(read_noises_adu)
        # The variance of pairs includes the noise added by the overscan subtraction; the reported read noise does not.
        overscan_noise_factor = math.sqrt(overscan_variance_factor(amp))
        fit = fit_photon_transfer(
            points,
            read_noise_adu=noise_adu * overscan_noise_factor if noise_adu is not None else None,
            gain_guess=amp.gain,
        )
        used = fit.used if fit else np.zeros(len(points), dtype=bool)
        for point, is_used in zip(points, used, strict=True):
            values: tuple[float | str | bool, ...] = (
                amp.name,
                point.mean_adu,
                point.variance_adu2,
                float(point.covariance_adu2[0, 1]),
                float(point.covariance_adu2[1, 0]),
                bool(is_used),
            )
            for column, value in zip(table_columns, values, strict=True):
                table_columns[column].append(value)
        metrics = _make_metrics(fit, noise_adu, overscan_noise_factor)
        frame.amps[amp.name] = {**dict.fromkeys(_METRIC_NAMES), **metrics, "n_pairs": int(used.sum())}
        if fit is not None and frame.calib_table is not None:
            frame.calib_table[amp.name] = {**metrics, "n_pairs": float(used.sum())}


_METRIC_NAMES: tuple[str, ...] = (
    "gain", "gain_error", "read_noise", "fit_noise_electron", "a00_per_electron", "a00_error_per_electron",
    "a10_per_electron", "a01_per_electron", "turnoff_electron", "brightest_electron", "chi2_per_dof",
)  # fmt: skip


def _make_metrics(
    fit: PhotonTransfer | None, noise_adu: float | None, overscan_noise_factor: float
) -> dict[str, float]:
    if fit is None:
        return {}
    fit_noise_electron = fit.noise_electron / overscan_noise_factor
    metrics = {
        "gain": fit.gain,
        "gain_error": fit.gain_error,
        "read_noise": noise_adu * fit.gain if noise_adu is not None else fit_noise_electron,
        "fit_noise_electron": fit_noise_electron,
        "a00_per_electron": fit.a00,
        "a00_error_per_electron": fit.a00_error,
        "a10_per_electron": fit.a10,
        "a01_per_electron": fit.a01,
        "turnoff_electron": fit.turnoff_electron,
        "brightest_electron": fit.brightest_electron,
        "chi2_per_dof": fit.chi2_per_dof,
    }
    return {name: value for name, value in metrics.items() if value is not None and np.isfinite(value)}

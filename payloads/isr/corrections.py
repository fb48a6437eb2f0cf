"""Choose the corrections of one raw from the settings, the camera and the calibs."""

from collections.abc import Collection
from dataclasses import replace
from typing import Any

import numpy as np
from numpy.typing import NDArray

from payloads.calib_pixels import as_pixels
from payloads.isr.config import IsrConfig
from payloads.isr.gains import find_gain_change, find_gains_for_flat, find_measured_gains, read_per_amp
from payloads.isr.inputs import AmpLayout, IsrInputs, crosstalk_matrix, make_amp_layout
from payloads.isr.linearity import make_linearity_splines
from payloads.plugin import EXCLUDED, CalibPlane, Frame
from payloads.raw.segments import UndecodedSegments
from rapid.base.runtime.lru_cache import LruCache
from rapid.definitions.camera.models import Amp
from rapid.definitions.exposure.header_values import HeaderValues
from rapid.definitions.exposure.masters import BIAS_ALREADY_SUBTRACTED
from rapid.definitions.exposure.processed_files import read_pedestal_adu
from rapid.errors import PayloadError

MAX_CACHED_VALUES = 512
"""Number of small values derived from calibs (splines, medians per amplifier) that are cached for each kind: twice what
a focal plane needs.
"""
MAX_CACHED_PLANES = 4
"""Number of cached mask planes, 16 MB each. A worker usually processes the same detector, but the excluded amplifiers
may change.
"""

BIAS_SCATTER_KEY = "input_scatter_electron"
"""Key of the per-amplifier value in a bias's table that holds the scatter between its exposures, which is the read
noise.
"""

UINT16_MAX = 65_535
INT32_MAX = (1 << 31) - 1
MAX_SHIFTED_COUNT = 65_520
"""Maximum 12-bit count after the shift to 16 bits that many camera drivers apply. For 14 bits it is 65,532."""


class IsrInputsBuilder:
    """Builds the `IsrInputs` for each raw, and caches the values that it derives from calibs."""

    def __init__(self, config: IsrConfig) -> None:
        self.config = config
        self._caches: dict[str, LruCache[Any, Any]] = {}

    def make_inputs(self, frame: Frame, segments: UndecodedSegments, excluded: Collection[str]) -> IsrInputs:
        """Return the corrections for a raw, and record them and their calibs in the frame.

        Raises
        ------
        PayloadError
            Raised if a calib has another size than the detector.
        """
        inputs = replace(self.make_calib_inputs(frame, segments.amps, excluded), adc_max=self._adc_max(frame, segments))
        if "bias" in frame.info.applied_calibs:
            frame.applied.append(BIAS_ALREADY_SUBTRACTED)
            inputs = replace(inputs, pedestal_adu=read_pedestal_adu(HeaderValues(frame.header)))
        return _with_gain_setting(inputs, frame) if self.config.gain else inputs

    def make_master_inputs(self, frame: Frame, amps: tuple[Amp, ...]) -> IsrInputs:
        """Return the corrections for a master of another program. Its scale is arbitrary, so no pixel is saturated."""
        unlimited = np.full(len(amps), np.inf, dtype=np.float32)
        inputs = self.make_calib_inputs(frame, amps, ())
        return replace(inputs, saturation=unlimited, suspect=unlimited, adc_max=INT32_MAX)

    def _adc_max(self, frame: Frame, segments: UndecodedSegments) -> int:
        """Return the maximum count: the configured or the camera's value, limited by the file's format."""
        is_configured = "adc_max" in self.config.model_fields_set
        camera_max = None if is_configured else frame.camera.adc_max
        default_max = self.config.adc_max if is_configured else INT32_MAX
        maximum = int(min(camera_max or default_max, segments.max_representable_adu))
        return maximum if is_configured or camera_max or maximum != UINT16_MAX else MAX_SHIFTED_COUNT

    def find_excluded_amps(self, frame: Frame) -> dict[str, str]:
        """Return the amplifiers that are masked and not measured, with the reason: excluded ones, and those without
        calibs.

        A calib built while an amplifier was excluded has no data for it. Once the amplifier is included again, its
        image would look calibrated although nothing was subtracted.
        """
        config = self.config
        excluded_amps: dict[str, str] = {}
        enabled = {
            "bias": config.bias and config.gain,
            "dark": config.dark and config.gain,
            "flat": config.flat,
        }
        for kind, is_enabled in enabled.items():
            calib = frame.calibs.get(kind) if is_enabled else None
            if calib is not None:
                reason = f"it was switched off when {calib.calib_id} was built"
                excluded_amps |= {amp: reason for amp, row in calib.table.items() if row.get(EXCLUDED)}
        return excluded_amps | config.excluded_amps.get(frame.detector.name, {}) | dict(frame.excluded_amps)

    def _use_calib(self, frame: Frame, kind: str, *, enabled: bool) -> CalibPlane | None:
        calib = frame.calibs.get(kind) if enabled else None
        if calib is not None:
            frame.calib_ids[kind] = calib.calib_id
        return calib

    def _use_image_calib(self, frame: Frame, kind: str, *, enabled: bool) -> CalibPlane | None:
        calib = self._use_calib(frame, kind, enabled=enabled)
        size = (frame.detector.height, frame.detector.width)
        if calib is not None and calib.pixels.shape != size:
            message = (
                f"{kind} {calib.calib_id} is {calib.pixels.shape[::-1]} px, detector {frame.detector.name} {size[::-1]}"
            )
            raise PayloadError(message, calib_id=calib.calib_id)
        if calib is not None and calib.conditions and calib.conditions.is_upside_down_for(frame.info.row_order):
            flipped: CalibPlane = self._cached("flipped", calib.calib_id, lambda: _flip_rows(calib))
            return flipped
        return calib

    def _cached(self, kind: str, key: Any, compute: Any) -> Any:
        """Return the result of calling ``compute``, from an LRU cache per kind, because filters and detectors alternate."""
        limit = MAX_CACHED_PLANES if kind in {"defects", "flipped"} else MAX_CACHED_VALUES
        return self._caches.setdefault(kind, LruCache(limit)).fetch(key, compute)

    def make_calib_inputs(self, frame: Frame, amps: tuple[Amp, ...], excluded_amps: Collection[str]) -> IsrInputs:
        """Return the corrections that do not depend on the file, and record them and their calibs in the frame."""
        config = self.config
        layout = make_amp_layout(amps, height=frame.detector.height, width=frame.detector.width)
        names = layout.names
        ptc = self._use_calib(frame, "ptc", enabled=True)
        flat = self._use_image_calib(frame, "flat", enabled=config.flat)
        measured_gain = find_measured_gains(amps, ptc)
        gain = find_gains_for_flat(amps, flat, measured_gain) if flat else measured_gain
        bias = self._use_image_calib(frame, "bias", enabled=config.bias and config.gain)
        nominal_noise = [amp.read_noise for amp in amps]
        bias_noise = read_per_amp(bias, BIAS_SCATTER_KEY, names, nominal_noise)
        prefers_bias = [amp.is_guess or not amp.has_overscan for amp in amps]
        read_noise = read_per_amp(ptc, "read_noise", names, np.where(prefers_bias, bias_noise, nominal_noise))
        saturation = np.array([amp.saturation for amp in amps])
        ptc_turnoff_adu = read_per_amp(ptc, "turnoff_electron", names, np.inf) / measured_gain
        suspect_level = np.where(
            np.isfinite(ptc_turnoff_adu), np.minimum(ptc_turnoff_adu, saturation), config.suspect_fraction * saturation
        )
        applied = frame.applied
        use_serial_overscan = config.serial_overscan and layout.serial_columns is not None
        use_parallel_overscan = config.parallel_overscan and layout.parallel_rows is not None
        crosstalk = self._use_calib(frame, "crosstalk", enabled=config.crosstalk and config.gain)
        quadratic = self._use_calib(
            frame, "crosstalk_quadratic", enabled=config.crosstalk and config.quadratic_crosstalk and config.gain
        )
        linearity = self._use_calib(frame, "linearity", enabled=config.linearity and config.gain)
        dark_time_s = frame.info.dark_time_s
        if dark_time_s is None:
            dark_time_s = frame.info.exposure_time_s
        dark = self._use_image_calib(frame, "dark", enabled=config.dark and config.gain and dark_time_s is not None)
        bias_scale = 1.0
        if dark is not None and dark.conditions and dark.conditions.includes_bias and dark.conditions.dark_time_s:
            if bias is None:
                dark_time_s = dark.conditions.dark_time_s  # its bias must not be scaled
            else:
                bias_scale -= (dark_time_s or 0.0) / dark.conditions.dark_time_s  # the rest comes with the dark
        defects = self._use_image_calib(frame, "defects", enabled=config.defects)
        steps = {
            "serial_overscan": use_serial_overscan,
            "saturation": True,
            "gain": config.gain,
            "crosstalk": crosstalk is not None,
            "crosstalk_quadratic": quadratic is not None,
            "parallel_overscan": use_parallel_overscan,
            "linearity": linearity is not None,
            "assemble": True,
            "bias": bias is not None,
            "dark": dark is not None,
            "defects": defects is not None,
            "excluded_amps": bool(excluded_amps),
            "variance": True,
            "flat": flat is not None,
            "interpolate": config.interpolate,
        }
        applied.extend(step for step, is_applied in steps.items() if is_applied)
        # The gain that is applied: 1 if the image stays in ADU.
        applied_gain = gain if config.gain else np.ones_like(gain)
        noise_variance = (read_noise / (gain / applied_gain)) ** 2
        noise_variance += self._calib_variance_per_amp("bias", bias, layout) * bias_scale**2
        noise_variance += self._calib_variance_per_amp("dark", dark, layout) * (dark_time_s or 0.0) ** 2
        linearity_splines = (
            self._cached("linearity", linearity.calib_id, lambda: make_linearity_splines(linearity.table, names))
            if linearity
            else None
        )
        bad_pixels = self._bad_pixels(frame.detector.name, defects, excluded_amps, layout)
        return IsrInputs(
            layout=layout,
            gain=applied_gain.astype(np.float32),
            electrons_per_unit=(gain / applied_gain).astype(np.float32),
            noise_variance=noise_variance.astype(np.float32),
            saturation=saturation.astype(np.float32),
            suspect=suspect_level.astype(np.float32),
            serial_overscan=use_serial_overscan,
            parallel_overscan=use_parallel_overscan,
            crosstalk=crosstalk_matrix(crosstalk.table, names) if crosstalk else None,
            quadratic_crosstalk=crosstalk_matrix(quadratic.table, names) if quadratic else None,
            linearity=linearity_splines,
            bias=bias.pixels.multiply(bias_scale * find_gain_change(amps, bias, gain)) if bias else None,
            dark=dark.pixels.multiply(find_gain_change(amps, dark, gain)) if dark else None,
            dark_scale=dark_time_s or 0.0,
            flat=flat.pixels if flat else None,
            defects=bad_pixels,
            defect_bits=defects.missing_bits if defects is not None and bad_pixels is defects.pixels.stored else None,
            interpolate=config.interpolate,
        )

    def _bad_pixels(
        self, detector_name: str, defects: CalibPlane | None, excluded_amps: Collection[str], layout: AmpLayout
    ) -> NDArray[np.uint8] | None:
        """Return the pixels that are always masked: known defects and excluded amps."""
        if defects is None and not excluded_amps:
            return None
        if defects is not None and not excluded_amps and defects.pixels.stored.dtype == np.uint8:
            has_excluded_amps = any(row.get(EXCLUDED) for row in defects.table.values())
            if not has_excluded_amps:
                return defects.pixels.stored

        def build_mask() -> NDArray[np.uint8]:
            bad = np.zeros((layout.height, layout.width), np.uint8)
            table = defects.table if defects is not None else {}
            if defects is not None:
                bad[...] = defects.pixels.stored != 0
            for name, (x0, y0, _, _) in zip(layout.names, layout.placements, strict=True):
                # A defect calib marks all pixels of an amplifier that was excluded when it was built. Once that
                # amplifier is included again, these pixels must not be masked.
                if name in excluded_amps or table.get(name, {}).get(EXCLUDED):
                    bad[y0 : y0 + layout.data.height, x0 : x0 + layout.data.width] = name in excluded_amps
            return bad

        key = (detector_name, defects and defects.calib_id, tuple(sorted(excluded_amps)))
        bad_pixels: NDArray[np.uint8] = self._cached("defects", key, build_mask)
        return bad_pixels

    def _calib_variance_per_amp(self, kind: str, calib: CalibPlane | None, layout: AmpLayout) -> NDArray[np.float64]:
        """Return each amp's median variance of a calib, which is noise that the calib adds to the image."""
        variance = None if calib is None else calib.variance_pixels
        if calib is None or variance is None:
            return np.zeros(len(layout.names))

        def measure_medians() -> NDArray[np.float64]:
            regions = map(layout.region, range(len(layout.names)))
            return np.nan_to_num([variance.measure_median(*region) for region in regions])

        variances: NDArray[np.float64] = self._cached(f"{kind} variance", calib.calib_id, measure_medians)
        return variances


def _flip_rows(calib: CalibPlane) -> CalibPlane:
    """Return a calib with its rows in the opposite order. Its variance is used only as a median, and stays as it is."""
    pixels = replace(calib.pixels, stored=np.ascontiguousarray(calib.pixels.stored[::-1]), mapping=None)
    return replace(calib, image=pixels, variance=calib.variance_pixels)


def _with_gain_setting(inputs: IsrInputs, frame: Frame) -> IsrInputs:
    """Rescale the corrections for the gain setting in a sky image's header, and for the exposures in a stack.

    The header's gain is compared with the camera's nominal one. The bias and the dark were converted to electrons with
    the nominal gain, so they are rescaled by the same ratio.
    """
    if (n_stacked := frame.info.n_stacked or 1) > 1:  # the mean of a stack becomes its sum, to fit the total time
        factor = np.float32(n_stacked)
        inputs = replace(inputs, gain=inputs.gain * factor, noise_variance=inputs.noise_variance * factor)
    gain_keyword = frame.camera.headers.gain
    if gain_keyword is None or not frame.info.image_type.is_sky:
        return inputs
    ratio = np.float32(
        (HeaderValues(frame.header).number(*gain_keyword.keys, low=0.001, high=1000.0) or gain_keyword.nominal)
        / gain_keyword.nominal
    )
    if np.isclose(ratio, 1.0):
        return inputs
    frame.applied.append("gain_setting")
    return replace(
        inputs,
        gain=inputs.gain * ratio,
        noise_variance=inputs.noise_variance * ratio**2,
        bias=None if inputs.bias is None else as_pixels(inputs.bias).multiply(float(ratio)),
        dark_scale=inputs.dark_scale * float(ratio),
    )

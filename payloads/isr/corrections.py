"""Choose the corrections of one raw from the settings, the camera and the calibs."""

from collections import OrderedDict
from collections.abc import Collection
from dataclasses import replace
from typing import Any

import numpy as np
from numpy.typing import NDArray

from payloads.calib_pixels import as_pixels
from payloads.isr.config import IsrConfig
from payloads.isr.inputs import (
    AmpLayout,
    IsrInputs,
    crosstalk_matrix,
    make_amp_layout,
)
from payloads.isr.linearity import make_linearity_splines
from payloads.plugin import EXCLUDED, CalibPlane, Frame
from payloads.raw.segments import UndecodedSegments
from rapid.definitions.camera.models import Amp
from rapid.definitions.exposure.values import HeaderValues
from rapid.errors import PayloadError

MAX_CACHED_VALUES = 512
"""Number of small values derived from calibs (splines, medians per amplifier) that are cached for each kind: twice what
a focal plane needs.
"""
MAX_CACHED_PLANES = 4
"""Number of cached mask planes, 16 MB each. A worker usually processes the same detector, but the excluded amplifiers
may change.
"""

MAX_DARK_NOISE_RATIO = 5.0
"""Maximum ratio of the noise that a scaled dark adds to the noise of an unlit pixel. A master of four darks with a tenth
of the image's exposure time reaches this ratio.
"""

BIAS_SCATTER = "input_scatter_electron"
"""Key of the per-amplifier value in a bias's table that holds the scatter between its exposures, which is the read
noise.
"""

UINT16_MAX = 65_535
INT32_MAX = (1 << 31) - 1
MAX_SHIFTED_COUNT = 65_520
"""Maximum 12-bit count after the shift to 16 bits that many camera drivers apply. For 14 bits it is 65,532."""


class Corrections:
    """Prepares the inputs of the kernels, and caches the values that it derives from calibs."""

    def __init__(self, config: IsrConfig) -> None:
        self.config = config
        self._derived: dict[str, OrderedDict[Any, Any]] = {}

    def choose(self, frame: Frame, opened: UndecodedSegments, excluded: Collection[str]) -> IsrInputs:
        """Return the corrections for a raw, and record them and their calibs in the frame.

        Raises
        ------
        PayloadError
            Raised if a calib has another size than the detector.
        """
        inputs = replace(self._from_calibs(frame, opened.amps, excluded), adc_max=self._adc_max(frame, opened))
        return _with_gain_setting(inputs, frame) if self.config.gain else inputs

    def _adc_max(self, frame: Frame, segments: UndecodedSegments) -> int:
        """Return the maximum count: the configured or the camera's value, limited by the file's format."""
        is_set = "adc_max" in self.config.model_fields_set
        camera_max = None if is_set else frame.camera.adc_max
        # The configured default is the maximum of Rubin's converters, and does not apply to other cameras.
        default_max = self.config.adc_max if is_set or frame.camera.headers.preset == "rubin" else INT32_MAX
        maximum = int(min(camera_max or default_max, segments.max_representable_adu))
        return maximum if is_set or camera_max or maximum != UINT16_MAX else MAX_SHIFTED_COUNT

    def find_excluded_amps(self, frame: Frame) -> dict[str, str]:
        """Return the amplifiers that are masked and not measured, with the reason: excluded ones, and those without
        calibs.

        A calib built while an amplifier was excluded has no data for it. Once the amplifier is included again, its
        image would look calibrated although nothing was subtracted.
        """
        config = self.config
        excluded: dict[str, str] = {}
        enabled = {
            "bias": config.bias and config.gain,
            "dark": config.dark and config.gain,
            "flat": config.flat,
        }
        for kind, is_enabled in enabled.items():
            calib = frame.calibs.get(kind) if is_enabled else None
            if calib is not None:
                reason = f"it was switched off when {calib.calib_id} was built"
                excluded |= {amp: reason for amp, row in calib.table.items() if row.get(EXCLUDED)}
        return excluded | config.excluded_amps.get(frame.detector.name, {}) | dict(frame.excluded_amps)

    def _calib(self, frame: Frame, kind: str, *, enabled: bool) -> CalibPlane | None:
        calib = frame.calibs.get(kind) if enabled else None
        if calib is not None:
            frame.calib_ids[kind] = calib.calib_id
        return calib

    def _plane(self, frame: Frame, kind: str, *, enabled: bool) -> CalibPlane | None:
        calib = self._calib(frame, kind, enabled=enabled)
        size = (frame.detector.height, frame.detector.width)
        if calib is not None and calib.pixels.shape != size:
            message = (
                f"{kind} {calib.calib_id} is {calib.pixels.shape[::-1]} px, detector {frame.detector.name} {size[::-1]}"
            )
            raise PayloadError(message, calib_id=calib.calib_id)
        return calib

    def _derive(self, kind: str, key: Any, make: Any) -> Any:
        """Return the result of `make`, cached by key because filters and detectors alternate."""
        cache = self._derived.setdefault(kind, OrderedDict())
        if key not in cache:
            cache[key] = make()
            if len(cache) > (MAX_CACHED_PLANES if kind == "defects" else MAX_CACHED_VALUES):
                cache.popitem(last=False)
        cache.move_to_end(key)
        return cache[key]

    def _from_calibs(self, frame: Frame, amps: tuple[Amp, ...], excluded: Collection[str]) -> IsrInputs:
        config = self.config
        layout = make_amp_layout(amps, height=frame.detector.height, width=frame.detector.width)
        names = layout.names
        ptc = self._calib(frame, "ptc", enabled=True)
        table = ptc.table if ptc else {}
        gain = np.array([_positive_or_default(table, amp.name, "gain", amp.gain) for amp in amps])
        bias = self._plane(frame, "bias", enabled=config.bias and config.gain)
        scatter = bias.table if bias is not None else {}
        read_noise = np.array(
            [
                _positive_or_default(
                    table, amp.name, "read_noise", _positive_or_default(scatter, amp.name, BIAS_SCATTER, amp.read_noise)
                )
                if amp.is_guess or not amp.has_overscan
                else _positive_or_default(table, amp.name, "read_noise", amp.read_noise)
                for amp in amps
            ]
        )
        saturation = np.array([amp.saturation for amp in amps])
        turnoff = np.array([_positive_or_default(table, name, "turnoff_electron", np.inf) for name in names]) / gain
        suspect = np.where(np.isfinite(turnoff), np.minimum(turnoff, saturation), config.suspect_fraction * saturation)
        applied = frame.applied
        serial = config.serial_overscan and layout.serial is not None
        parallel = config.parallel_overscan and layout.parallel is not None
        crosstalk = self._calib(frame, "crosstalk", enabled=config.crosstalk and config.gain)
        quadratic = self._calib(
            frame, "crosstalk_quadratic", enabled=config.crosstalk and config.quadratic_crosstalk and config.gain
        )
        linearity = self._calib(frame, "linearity", enabled=config.linearity and config.gain)
        dark_time_s = frame.info.dark_time_s
        if dark_time_s is None:
            dark_time_s = frame.info.exposure_time_s
        dark = self._plane(frame, "dark", enabled=config.dark and config.gain and dark_time_s is not None)
        if dark is not None and self._is_too_short(frame, dark, layout, read_noise):
            del frame.calib_ids["dark"]
            dark = None
        defects = self._plane(frame, "defects", enabled=config.defects)
        flat = self._plane(frame, "flat", enabled=config.flat)
        steps = {
            "serial_overscan": serial,
            "saturation": True,
            "gain": config.gain,
            "crosstalk": crosstalk is not None,
            "crosstalk_quadratic": quadratic is not None,
            "parallel_overscan": parallel,
            "linearity": linearity is not None,
            "assemble": True,
            "bias": bias is not None,
            "dark": dark is not None,
            "defects": defects is not None,
            "excluded_amps": bool(excluded),
            "variance": True,
            "flat": flat is not None,
            "interpolate": config.interpolate,
        }
        applied.extend(step for step, is_applied in steps.items() if is_applied)
        unit = gain if config.gain else np.ones_like(gain)
        noise_variance = (read_noise / (gain / unit)) ** 2
        noise_variance += self._amp_variance("bias", bias, layout)
        noise_variance += self._amp_variance("dark", dark, layout) * (dark_time_s or 0.0) ** 2
        curves = (
            self._derive("linearity", linearity.calib_id, lambda: make_linearity_splines(linearity.table, names))
            if linearity
            else None
        )
        return IsrInputs(
            layout=layout,
            gain=unit.astype(np.float32),
            photon_gain=(gain / unit).astype(np.float32),
            noise_variance=noise_variance.astype(np.float32),
            saturation=saturation.astype(np.float32),
            suspect=suspect.astype(np.float32),
            serial_overscan=serial,
            parallel_overscan=parallel,
            crosstalk=crosstalk_matrix(crosstalk.table, names) if crosstalk else None,
            quadratic_crosstalk=crosstalk_matrix(quadratic.table, names) if quadratic else None,
            linearity=curves,
            bias=bias.pixels if bias else None,
            dark=dark.pixels if dark else None,
            dark_scale=dark_time_s or 0.0,
            flat=flat.pixels if flat else None,
            defects=self._bad_pixels(frame.detector.name, defects, excluded, layout),
            interpolate=config.interpolate,
        )

    def _is_too_short(self, frame: Frame, dark: CalibPlane, layout: AmpLayout, read_noise: NDArray[np.float64]) -> bool:
        """Return whether a dark is so much shorter than a sky image that its scaled noise would dominate the image.

        This happens if the only darks are the short ones taken to calibrate flats.
        """
        if frame.camera.headers.preset == "rubin" or not frame.info.image_type.is_sky:
            return False
        time_s = frame.info.dark_time_s or frame.info.exposure_time_s or 0.0
        rate = self._derive("dark current", dark.calib_id, lambda: max(float(np.nanmedian(dark.pixels[::16])), 0.0))
        added = np.median(self._amp_variance("dark", dark, layout)) * time_s**2
        return bool(added > MAX_DARK_NOISE_RATIO**2 * (np.median(read_noise) ** 2 + rate * time_s))

    def _bad_pixels(
        self, detector_name: str, defects: CalibPlane | None, excluded: Collection[str], layout: AmpLayout
    ) -> NDArray[np.uint8] | None:
        """Return the pixels that are always masked: known defects and excluded amps."""
        if defects is None and not excluded:
            return None
        if defects is not None and not excluded and defects.pixels.stored.dtype == np.uint8:
            has_unknown_amps = any(row.get(EXCLUDED) for row in defects.table.values())
            if not has_unknown_amps:
                return defects.pixels.stored

        def make() -> NDArray[np.uint8]:
            bad = np.zeros((layout.height, layout.width), np.uint8)
            table = defects.table if defects is not None else {}
            if defects is not None:
                bad[...] = defects.pixels.stored != 0
            for name, (x0, y0, _, _) in zip(layout.names, layout.placements, strict=True):
                # The defects of an amplifier that was excluded are unknown. Once it is included again, it must not
                # count as completely bad.
                if name in excluded or table.get(name, {}).get(EXCLUDED):
                    bad[y0 : y0 + layout.data.height, x0 : x0 + layout.data.width] = name in excluded
            return bad

        key = (detector_name, defects and defects.calib_id, tuple(sorted(excluded)))
        bad_pixels: NDArray[np.uint8] = self._derive("defects", key, make)
        return bad_pixels

    def _amp_variance(self, kind: str, calib: CalibPlane | None, layout: AmpLayout) -> NDArray[np.float64]:
        """Return each amp's median variance of a calib, which is noise that the calib adds to the image."""
        variance = None if calib is None else calib.variance_pixels
        if calib is None or variance is None:
            return np.zeros(len(layout.names))

        def medians() -> NDArray[np.float64]:
            box = layout.data
            regions = ((slice(y0, y0 + box.height), slice(x0, x0 + box.width)) for x0, y0, _, _ in layout.placements)
            return np.nan_to_num([variance.measure_median(*region) for region in regions])

        variances: NDArray[np.float64] = self._derive(f"{kind} variance", calib.calib_id, medians)
        return variances


def _with_gain_setting(inputs: IsrInputs, frame: Frame) -> IsrInputs:
    """Rescale the corrections for the gain setting in a sky image's header.

    The bias and the dark were converted to electrons with the nominal gain, so they are rescaled by the same ratio.
    """
    key = frame.camera.headers.gain
    if key is None or not frame.info.image_type.is_sky:
        return inputs
    ratio = np.float32(
        (HeaderValues(frame.header).number(*key.keys, low=0.001, high=1000.0) or key.nominal) / key.nominal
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


def _positive_or_default(table: Any, amp: str, key: str, default: float) -> float:
    """Return a calib's value for an amp if it is positive, otherwise the default."""
    value = table.get(amp, {}).get(key)
    return float(value) if value is not None and np.isfinite(value) and value > 0 else float(default)

"""Derive a camera's geometry in another readout mode from its definition, so that one definition serves all modes."""

import contextlib
import math
import threading

from rapid.base.runtime.lru_cache import LruCache
from rapid.definitions.camera.definition import CcdType, NominalElectronics
from rapid.definitions.camera.models import Amp, Box, Camera, Detector, describe_segment
from rapid.definitions.camera.readout import Optics, Readout, remove_optics
from rapid.definitions.camera.sections import AmpSections, Section, parse_section

MIN_OVERSCAN_LINES = 4
"""Minimum number of rows or columns beside the image that count as an overscan."""

_derived_cameras: LruCache[tuple[int, str], tuple[Camera, Camera]] = LruCache(32)
"""Derived cameras, keyed by Python's ``id()`` of the camera in its default mode and by the name of the mode.

Each value includes a reference to its default camera, so that Python cannot reuse that ``id`` for another object.
"""
_lock = threading.Lock()


def camera_in_mode(camera: Camera, readout_mode: str) -> Camera:
    """Return a camera with the pixel size, the detector geometry and the plate scale of a readout mode.

    Gains and read noises count as guesses unless only the optics differ from the default. If the geometry cannot be derived, as for
    rectangular binning, it stays that of the definition, and reading a raw then fails with the reason.

    Parameters
    ----------
    readout_mode
        As in `ExposureInfo.readout_mode`.
    """
    if not readout_mode:
        return camera
    with _lock:
        return _derived_cameras.fetch(
            (id(camera), readout_mode), lambda: (camera, _derive_camera(camera, readout_mode))
        )[1]


def _derive_camera(camera: Camera, readout_mode: str) -> Camera:
    mode, default = Readout.geometry_from_name(readout_mode), camera.readout
    binning_ratios = [new / old for new, old in zip(mode.binning or (), default.binning or (), strict=False)] or [
        1.0,
        1.0,
    ]
    detectors = camera.detectors
    if mode != Readout() and binning_ratios[0] == binning_ratios[1]:
        with contextlib.suppress(ValueError):
            detectors = tuple(_detector_in_mode(detector, mode, default, binning_ratios[0]) for detector in detectors)
    if remove_optics(readout_mode):
        detectors = tuple(
            _replace_fields(detector, amps=tuple(amp.model_copy(update={"is_guess": True}) for amp in detector.amps))
            for detector in detectors
        )
    fields = {name: getattr(camera, name) for name in Camera.model_fields}
    if optics := Optics.from_mode_name(readout_mode):
        fields["plate_scale_arcsec_per_mm"] = _find_plate_scale(camera, optics)
    if camera.aim_point is not None:
        aim_point, old = camera.aim_point, camera.by_id[camera.aim_point.detector]
        new = next(detector for detector in detectors if detector.id == old.id)
        x = ((aim_point.x - (old.width - 1) / 2) * old.pixel_mm + old.x_mm - new.x_mm) / new.pixel_mm + (
            new.width - 1
        ) / 2
        y = ((aim_point.y - (old.height - 1) / 2) * old.pixel_mm + old.y_mm - new.y_mm) / new.pixel_mm + (
            new.height - 1
        ) / 2
        fields["aim_point"] = aim_point.model_copy(update={"x": x, "y": y})
    return Camera(**{**fields, "detectors": detectors, "variants": {}})


def _find_plate_scale(camera: Camera, optics: Optics) -> float:
    """Return the plate scale of a camera on another telescope [arcsec/mm]."""
    if not camera.has_pixel_scale or camera.readout.optics is None:
        return camera.plate_scale_arcsec_per_mm
    if optics.focal_length_mm:
        # It is not scaled from the definition, which may correct an error that only the former headers had.
        return 3600 * math.degrees(1 / optics.focal_length_mm)
    if optics.pixel_arcsec and camera.readout.optics.focal_length_mm:
        return optics.pixel_arcsec / camera.detectors[0].pixel_mm
    return camera.plate_scale_arcsec_per_mm * optics.find_scale_ratio(camera.readout.optics)


def _replace_fields(detector: Detector, **changes: object) -> Detector:
    """Return a changed detector; ``model_copy`` would keep its cached properties."""
    return Detector.model_validate({**{name: getattr(detector, name) for name in Detector.model_fields}, **changes})


def _detector_in_mode(detector: Detector, mode: Readout, default: Readout, binning_ratio: float) -> Detector:
    """Return a detector in a mode whose pixels are ``binning_ratio`` times as large; raise `ValueError` if that is not possible."""
    first_amp = detector.amps[0]
    old_size = default.size or (first_amp.raw_width, first_amp.raw_height)
    binned_size = (int(old_size[0] / binning_ratio), int(old_size[1] / binning_ratio))
    size = mode.size or (binned_size if default.size is None else old_size)
    is_full_frame = all(abs(new - old) <= 1 for new, old in zip(size, binned_size, strict=True))
    if first_amp.sections is not None and is_full_frame:
        amps = _make_amps(
            detector, {amp.name: _scale_sections(amp.sections, binning_ratio) for amp in detector.amps if amp.sections}
        )
    elif first_amp.sections is not None and len(detector.amps) > 1:
        raise ValueError("the amplifier positions cannot be determined for a windowed readout")
    elif first_amp.sections is not None and mode.section is not None:
        amps = _make_amps(
            detector, {first_amp.name: _window_sections(first_amp.sections, mode.section, size, binning_ratio)}
        )
    else:
        data = _data_box(first_amp, mode.section, size, binning_ratio)
        amps = tuple(_resize_amp(amp, data, size) for amp in detector.amps)
    width, height = max(amp.trimmed.x1 for amp in amps), max(amp.trimmed.y1 for amp in amps)
    pixel_mm, x_mm, y_mm = detector.pixel_mm * binning_ratio, detector.x_mm, detector.y_mm
    if default.origin is not None and not is_full_frame and len(amps) == 1:
        x0, y0 = mode.origin or default.origin
        x_mm += (x0 + width / 2) * pixel_mm - (default.origin[0] + detector.width / 2) * detector.pixel_mm
        y_mm += (y0 + height / 2) * pixel_mm - (default.origin[1] + detector.height / 2) * detector.pixel_mm
    return _replace_fields(detector, amps=amps, width=width, height=height, pixel_mm=pixel_mm, x_mm=x_mm, y_mm=y_mm)


def _data_box(amp: Amp, section: Section | None, size: tuple[int, int], binning_ratio: float) -> Box:
    """Return the imaging region of a raw segment: from the header's DATASEC, else from the definition, else all pixels."""
    if section is not None:
        x1, x2, y1, y2 = section
        data = Box(x0=x1 - 1, y0=y1 - 1, width=x2 - x1 + 1, height=y2 - y1 + 1)
    else:
        height = min(int(amp.data.height / binning_ratio), size[1])
        data = Box(
            x0=math.ceil(amp.data.x0 / binning_ratio), y0=0, width=int(amp.data.width / binning_ratio), height=height
        )
    has_non_imaging_pixels = section is not None or (amp.sections is None and (amp.has_overscan or amp.data.x0 > 0))
    is_inside_segment = data.x1 <= size[0] and data.y1 <= size[1]
    return data if has_non_imaging_pixels and is_inside_segment else Box(x0=0, y0=0, width=size[0], height=size[1])


def _resize_amp(amp: Amp, data: Box, size: tuple[int, int]) -> Amp:
    segment = describe_segment(data, *size)
    for overscan, n_lines in (("serial_overscan", size[0] - data.x1), ("parallel_overscan", size[1] - data.y1)):
        if getattr(amp, overscan) is None or amp.sections is not None or n_lines < MIN_OVERSCAN_LINES:
            segment[overscan] = None
    column, row = amp.trimmed.x0 // amp.data.width, amp.trimmed.y0 // amp.data.height
    trimmed = Box(x0=column * data.width, y0=row * data.height, width=data.width, height=data.height)
    return amp.model_copy(update=segment | {"sections": None, "trimmed": trimmed})


def _scale_sections(sections: AmpSections, binning_ratio: float) -> AmpSections:
    scaled = {
        name: _scale_section(text, binning_ratio)
        for name, text in sections.model_dump(exclude={"image"}).items()
        if text
    }
    return AmpSections(image=sections.image, **scaled)


def _window_sections(sections: AmpSections, data: Section, size: tuple[int, int], binning_ratio: float) -> AmpSections:
    """Return the sections of a subframe readout. Its overscan is as far from the image as in the full frame."""
    full_frame, overscan = _scale_sections(sections, binning_ratio), None
    if columns := full_frame.overscan_section:
        edge_index = 0 if columns[0] < full_frame.data_section[0] else 1
        first, last = (column + data[edge_index] - full_frame.data_section[edge_index] for column in columns[:2])
        overscan = f"[{first}:{last},{data[2]}:{data[3]}]" if first >= 1 and last <= size[0] else None
    return AmpSections(image=sections.image, data="[{}:{},{}:{}]".format(*data), overscan=overscan)


def _make_amps(detector: Detector, sections: dict[str, AmpSections]) -> tuple[Amp, ...]:
    electronics = {
        amp.name: NominalElectronics(gain=amp.gain, read_noise=amp.read_noise, saturation_e=amp.saturation * amp.gain)
        for amp in detector.amps
    }
    return CcdType.model_validate({"pixel_mm": detector.pixel_mm, "sections": sections}).make_amps(electronics)


def _scale_section(text: str, binning_ratio: float) -> str:
    """Return a section in larger pixels, without those that lie only partly inside it.

    Examples
    --------
    >>> _scale_section("[17:528,1:520]", 2), _scale_section("[256:129,1:128]", 2)
    ('[9:264,1:260]', '[128:65,1:64]')
    """
    section, ranges = parse_section(text) or (1, 1, 1, 1), []
    for limits in (section[:2], section[2:]):
        low, high = math.ceil((min(limits) - 1) / binning_ratio) + 1, int(max(limits) / binning_ratio)
        ranges.append(f"{low}:{high}" if limits[0] <= limits[1] else f"{high}:{low}")
    return f"[{','.join(ranges)}]"

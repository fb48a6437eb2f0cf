"""Infer the YAML definition of a new camera from the headers and pixels of its raws."""

import json
import re
import statistics
from collections import Counter
from collections.abc import Sequence
from dataclasses import replace

from payloads.raw.camera_electronics import (
    DEFAULT_NOISE_E,
    estimate_saturation_adu,
    make_amp_table,
    measure_adu_step,
    measure_gain,
    measure_noise_adu,
    read_electronics,
)
from payloads.raw.camera_keys import choose_header_preset, combine_headers, format_header_lines, read_filter
from payloads.raw.camera_layout import (
    InferredCcdType,
    InferredLayout,
    find_layout,
    read_binning,
    read_illuminated_section,
)
from payloads.raw.camera_lines import GUESS_MARKER, format_value_line, to_flow_yaml
from payloads.raw.camera_mosaic import find_mosaic
from payloads.raw.camera_optics import format_optics_lines
from payloads.raw.camera_samples import SampleRaw, choose_samples, read_header_values, read_image_type
from payloads.raw.camera_site import format_site_lines
from payloads.raw.known_instruments import InstrumentPreset, find_instrument
from rapid.definitions.camera.guesses import WRITTEN_MARKER
from rapid.definitions.exposure.common_keys import FILTER_KEYS
from rapid.definitions.exposure.header_values import HeaderValues
from rapid.definitions.exposure.models import ImageType
from rapid.definitions.exposure.optics_keys import pixel_area_deg2, read_optics, read_rig
from rapid.definitions.exposure.readout_keys import read_readout
from rapid.image_files.fits_header import FitsStructure

MAX_NOISE_RATIO = 1.5
"""Maximum ratio between the measured read noise and that in the header. Above it, the header value is flagged."""

MAX_GAIN_RATIO = 1.15
"""Maximum ratio between the gain measured in flats and that in the header. Above it, the header value counts as a guess."""

GUESSED_ELECTRONICS_LINE = (
    "      is_guess: true  # calibs may disagree with gain and read_noise; set to false once both are right"
)


def make_camera_name(instrument: str) -> str:
    """Return a camera name for an instrument, which consists of letters and digits and starts with a letter."""
    return re.sub(r"[^A-Za-z0-9]", "", instrument).lstrip("0123456789") or "MyCamera"


def infer_definition(instrument: str, files: Sequence[SampleRaw], *, name: str = "", has_rig: bool = True) -> str:
    """Return the definition of a camera as YAML. Values that are not from the headers are marked with `GUESS_MARKER`.

    Parameters
    ----------
    instrument
        The name of the instrument in the headers.
    files
        Paths and scanned FITS structures of the camera's raw files, in any order.
    name
        Name of the camera; by default that of the instrument.
    has_rig
        Whether the definition accepts only the telescope and the individual camera that the headers name.
    """
    name = name or make_camera_name(instrument)
    mosaic = find_mosaic(files)
    files = choose_samples(list(filter(mosaic.is_of_first_ccd, files)) if mosaic else files)[0]
    path, structure = files[0]
    values = HeaderValues(combine_headers(files))
    instrument_preset = find_instrument(instrument, values.text("TELESCOP") or "") or InstrumentPreset()
    layout = find_layout(
        mosaic.list_images() if mosaic else structure.images,
        default_data_section=read_illuminated_section(values, instrument_preset.lit_section),
        detector_key=mosaic.key if mosaic else None,
    )
    saturation_adu = instrument_preset.full_adu or estimate_saturation_adu([raw for _, raw in files])
    amp_rows = make_amp_table(layout, structure.primary, default_saturation_adu=saturation_adu)
    header_electronics = read_electronics(
        layout.detectors[0].images[0], structure.primary, layout.types[0].amps[0].key_suffix
    )
    adu_step = (
        measure_adu_step([raw for _, raw in files])
        if instrument_preset.shifts_counts and header_electronics.gain
        else 1
    )
    header_electronics = replace(
        header_electronics,
        gain=header_electronics.gain and header_electronics.gain / adu_step,
        saturation_adu=header_electronics.saturation_adu or instrument_preset.full_adu,
    )
    saturation_adu = header_electronics.saturation_adu or saturation_adu
    header_preset = choose_header_preset(values, instrument)
    pixel_um = _read_pixel_size(values) or (
        instrument_preset.pixel_um and instrument_preset.pixel_um * read_binning(values)
    )
    measured_gain = _measure_gain_in_flats(files, layout)
    gain = header_electronics.gain or measured_gain or header_electronics.ambiguous_gain or 1.0
    is_gain_contradicted = measured_gain is not None and not 1 / MAX_GAIN_RATIO < measured_gain / gain < MAX_GAIN_RATIO
    # Bright pixels trail into the overscan, and raise its noise.
    unlit_first = sorted(
        (raw for _, raw in files), key=lambda raw: read_image_type(raw) not in {ImageType.BIAS, ImageType.DARK}
    )
    noise_adu = next(filter(None, (_measure_first_amp_noise(raw, layout) for raw in unlit_first)), None)
    exposure_name_prefix = (re.sub(r"[^A-Z]", "", name.upper()) + "XX")[:2]
    filters = sorted(
        {filter_name for _, raw in files if (filter_name := read_filter(read_header_values(raw), instrument_preset))}
    )
    if header_preset == "decam":
        filters = sorted({filter_name.split()[0] for filter_name in filters})
    lines = [
        f"{WRITTEN_MARKER} {json.dumps(path.name)}. Lines with {GUESS_MARKER} are guesses: check them.",
        f"name: {json.dumps(name)}",
        f"aliases: {json.dumps([instrument] if instrument else [])}",
        f"code: {json.dumps(exposure_name_prefix)}  # prefix of the exposure names",
        *format_header_lines(files, values, header_preset, instrument_preset),
        *([f"  detector: {mosaic.key}  # each CCD has its own file"] if mosaic else []),
        _readout_line(files, layout, values),
        *(format_rig_lines(values) if has_rig else []),
        *format_optics_lines(values, instrument_preset, pixel_um, read_comment=structure.read_comment),
        format_value_line(
            "parity", _read_parity(values, layout), 1, "with +y to the north, +x is to the east (1) or to the west (-1)"
        ),
        *format_site_lines(files, values, instrument_preset),
        f"filters: {json.dumps(filters)}",
        f"witness_detector: {layout.detectors[len(layout.detectors) // 2].number}",
        *(["has_one_file: true"] if len(layout.detectors) > 1 and not mosaic else []),
        "ccd_types:",
    ]
    pixel_comment = "size of a pixel, as binned" + (
        "; if you change it, scale x_mm and y_mm too" if len(layout.detectors) > 1 else ""
    )
    if (y_binning := values.integer("YBINNING", "CCDYBIN", "DETYBIN", low=1, high=64)) not in {
        None,
        read_binning(values),
    }:
        lines.append(
            f"  {GUESS_MARKER} binned {read_binning(values)} x {y_binning}: the FWHM is correct only for square pixels"
        )
    for ccd_type in layout.types:
        lines += [
            f"  {ccd_type.name}:",
            format_value_line("    pixel_mm", pixel_um and pixel_um / 1000.0, 0.005, pixel_comment),
            *_amp_lines(ccd_type),
            "    electronics:",
            format_value_line(
                "      gain",
                None if is_gain_contradicted else header_electronics.gain,
                gain,
                f"electron/ADU from the header, but the flats give {measured_gain:g}"
                if is_gain_contradicted
                else _describe_gain(header_electronics.gain, measured_gain, adu_step),
            ),
            _noise_line(header_electronics.read_noise, noise_adu and noise_adu * gain),
            *(
                []
                if header_electronics.gain and (header_electronics.read_noise or noise_adu) and not is_gain_contradicted
                else [GUESSED_ELECTRONICS_LINE]
            ),
            format_value_line(
                "      saturation_e",
                header_electronics.saturation_adu
                and header_electronics.gain
                and header_electronics.saturation_adu * gain,
                saturation_adu * gain,
                f"full well [electron]: {saturation_adu:.0f} counts x gain",
            ),
        ]
    lines += [
        "detectors:" + _describe_doubt(layout, values),
        *_detector_lines(layout, (pixel_um or 5.0) / 1000.0),
        *(["amps:", *(f"  - {to_flow_yaml(row)}" for row in amp_rows)] if amp_rows else []),
    ]
    return "\n".join(lines) + "\n"


def _describe_doubt(layout: InferredLayout, values: HeaderValues) -> str:
    """Return the comment on the list of the detectors, if the headers leave it in doubt."""
    if not layout.has_positions:
        return f"  {GUESS_MARKER} position of each detector: the headers give none, so they are placed on a grid"
    if len(layout.detectors) == 1 and values.integer("CCDNUM", "DET-ID", low=2):
        return f"  {GUESS_MARKER} this may be one CCD of a mosaic: if so, name the files of all its CCDs"
    return ""


def format_rig_lines(values: HeaderValues) -> list[str]:
    """Return the line that names the telescope and the camera of a header, if it has their names."""
    rig = read_rig(values).model_dump(mode="json", exclude_defaults=True)
    return [f"rig: {to_flow_yaml(rig)}  # raws with other names are set aside"] if rig else []


def _readout_line(files: Sequence[SampleRaw], layout: InferredLayout, values: HeaderValues) -> str:
    """Return the line with the most frequent readout mode, preferably of the exposures of the sky.

    Its optics are those of ``values``, from which the definition's pixel scale comes.
    """
    sky_raws = [structure for _, structure in files if read_image_type(structure).is_sky]
    modes = Counter(
        read_readout(read_header_values(raw)).model_copy(update={"optics": None})
        for raw in sky_raws or [structure for _, structure in files]
    )
    per_detector_fields = {"size", "origin", "section", "gain", "offset"} if len(layout.detectors) > 1 else set()
    default_mode = modes.most_common(1)[0][0].model_dump(mode="json", exclude_none=True, exclude=per_detector_fields)
    if optics := read_optics(values):
        default_mode["optics"] = optics.model_dump(mode="json", exclude_defaults=True)
    return f"readout: {to_flow_yaml(default_mode)}  # the mode that this file describes"


def _measure_first_amp_noise(structure: FitsStructure, layout: InferredLayout) -> float | None:
    """Return the read noise of the first amp, if this raw has an overscan or is a bias."""
    is_bias = read_image_type(structure) is ImageType.BIAS
    return measure_noise_adu(structure, structure.images[0], layout.types[0].amps[0], is_bias=is_bias)


def _measure_gain_in_flats(files: Sequence[SampleRaw], layout: InferredLayout) -> float | None:
    """Return the gain of a single-amplifier camera by photon transfer; None without two flats of the same filter."""
    if len(layout.detectors) > 1 or len(layout.types[0].amps) > 1:
        return None
    flats, biases = (
        [raw for _, raw in files if read_image_type(raw) is image_type]
        for image_type in (ImageType.FLAT, ImageType.BIAS)
    )
    filters = [read_header_values(raw).text(*FILTER_KEYS) for raw in flats]
    pairs = [flats[n : n + 2] for n in range(len(flats) - 1) if filters[n] == filters[n + 1]]
    gains = [gain for pair in pairs[:3] if (gain := measure_gain(pair, biases, layout.types[0].amps[0]))]
    return float(f"{statistics.median(gains):.3g}") if gains else None


def _describe_gain(from_header: float | None, measured: float | None, adu_step: int) -> str:
    """Return the YAML comment for the gain. ``adu_step`` is the spacing of the ADU values that occur in the pixels."""
    if from_header is None:
        origin = ", measured in the flats" if measured else " (two flats and a bias would give it)"
        return f"electron/ADU{origin}; change saturation_e and a measured read_noise by the same factor"
    return f"electron/ADU: EGAIN / {adu_step}, the step of the counts" if adu_step > 1 else "electron/ADU"


def _noise_line(from_header: float | None, measured: float | None) -> str:
    """Return the YAML line with the read noise [electron], marked as a guess if header and measurement disagree."""
    if from_header is None and measured is not None:
        return f"      read_noise: {measured:.3g}  # electron, measured in the raws with this gain"
    if from_header and measured and not 1.0 / MAX_NOISE_RATIO < measured / from_header < MAX_NOISE_RATIO:
        return f"      read_noise: {from_header:.7g}  {GUESS_MARKER} electron; {measured:.3g} was measured, so this or the gain is wrong"
    return format_value_line("      read_noise", from_header, DEFAULT_NOISE_E, "electron")


def _read_pixel_size(values: HeaderValues) -> float | None:
    """Return the size of a pixel as binned. XPIXSZ and XPIXELSZ include the binning; other keys do not."""
    binned = values.number("XPIXSZ", "XPIXELSZ", low=0.5, high=100.0)
    if binned is not None:
        return binned
    unbinned = values.number(
        "PIXSIZE1", "PIXSIZE", "PIXSZ", "DETPXSZ", "CCDPSIZ", "ESO DET CHIP1 PSZX", low=0.5, high=100.0
    )
    return unbinned and unbinned * read_binning(values)


def _read_parity(values: HeaderValues, layout: InferredLayout) -> int | None:
    """Return the camera's parity (handedness on the sky, 1 or -1) from the WCS; None if the header has no WCS."""
    wcs_determinant, first_axis_type = pixel_area_deg2(values), (values.text("CTYPE1") or "")[:3]
    if not wcs_determinant or first_axis_type not in {"RA-", "DEC"}:
        return None
    amps = layout.types[0].amps
    ccd_section = amps[0].ccd_section if len(amps) > 1 else None
    # The image of an amplifier whose readout is reversed along exactly one axis is a mirror image of its CCD.
    is_mirrored = ccd_section is not None and (ccd_section[0] > ccd_section[1]) != (ccd_section[2] > ccd_section[3])
    is_x_eastward = (wcs_determinant > 0) == (first_axis_type == "RA-")
    return 1 if is_x_eastward != is_mirrored else -1


def _amp_lines(ccd_type: InferredCcdType) -> list[str]:
    """Return the lines that describe the amplifiers of a CCD type."""
    lines = []
    for key, value in ccd_type.definition_entries.items():
        guess_comment = f"  {GUESS_MARKER} {ccd_type.guess_comments[key]}" if key in ccd_type.guess_comments else ""
        if key == "sections":
            lines += [
                f"    {key}:{guess_comment}",
                *(f"      {name}: {to_flow_yaml(amp)}" for name, amp in value.items()),
            ]
        else:
            lines.append(f"    {key}: {to_flow_yaml(value)}{guess_comment}")
    return lines


def _detector_lines(layout: InferredLayout, pixel_mm: float) -> list[str]:
    """Return the lines of the detectors, with positions relative to the centre of the mosaic."""
    detectors = layout.detectors
    x_px, y_px = ([getattr(detector, axis) for detector in detectors] for axis in ("x_px", "y_px"))
    x0, y0 = (max(x_px) + min(x_px)) / 2, (max(y_px) + min(y_px)) / 2
    return [
        f"  - {{id: {detector.number}, name: {detector.name}, physical_type: {detector.ccd_type_name}, "
        f"x_mm: {(detector.x_px - x0) * pixel_mm:.7g}, y_mm: {(detector.y_px - y0) * pixel_mm:.7g}"
        f"{f', n_quarter: {detector.n_quarter}' if detector.n_quarter else ''}}}"
        for detector in detectors
    ]

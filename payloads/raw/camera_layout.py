"""Infer the layout of a new camera's detectors and amplifiers from the headers of one raw file."""

import math
import re
from collections import Counter
from collections.abc import Sequence
from dataclasses import dataclass, field, replace
from typing import Any

from payloads.raw.camera_mosaic import place_by_wcs
from payloads.raw.pixels import image_shape
from payloads.raw.segments import drop_auxiliary_images
from rapid.definitions.camera.sections import Section, parse_section
from rapid.definitions.exposure.detector_files import DETECTOR_KEYS
from rapid.definitions.exposure.header_values import HeaderValues
from rapid.definitions.exposure.readout_keys import read_binning_factors
from rapid.image_files.fits_header import Hdu

_AMP_KEYS = (("DATASEC", "BIASSEC"), ("DSEC", "BSEC"), ("TRIMSEC", "BIASSEC"), ("TSEC", "BSEC"))
"""Prefixes of the keys for the data and overscan sections of amps that share an image: DATASECA, TSEC11, ..."""

_POSITION_KEYS = ("DETSEC", "CCDSEC")
"""Header keys with the position of an image in the mosaic, or of an amp in its CCD."""

MIN_OVERSCAN_LINES = 4
"""Minimum number of rows or columns beside an image that count as an overscan."""


@dataclass(frozen=True)
class InferredAmp:
    """The geometry of an amplifier, as inferred from the headers.

    Attributes
    ----------
    image_number
        Number of the image HDU that contains it, among those of the detector, from 1.
    data, overscan, overscan_rows
        The imaging pixels, overscan columns and overscan rows, as FITS sections of that image.
    ccd_section
        Its position, as a section of the mosaic or CCD. A descending range means that the readout is flipped.
    key_suffix
        The suffix of its header keys if amps share an image, such as A in GAINA.
    """

    name: str
    image_number: int
    data: Section
    overscan: Section | None = None
    overscan_rows: Section | None = None
    ccd_section: Section | None = None
    key_suffix: str = ""


@dataclass(frozen=True)
class InferredDetector:
    """A detector according to the headers, with its position in pixels of the mosaic."""

    number: int
    name: str
    images: tuple[Hdu, ...]
    x_px: float = 0.0
    y_px: float = 0.0
    ccd_type_name: str = "CCD"
    n_quarter: int = 0


@dataclass(frozen=True)
class InferredCcdType:
    """A CCD type according to the headers.

    Attributes
    ----------
    definition_entries
        The YAML entries that describe the CCD's geometry, by key, in output order.
    guess_comments
        The comments that ask the user to check guessed entries, by the key of the entry.
    """

    name: str
    amps: tuple[InferredAmp, ...]
    definition_entries: dict[str, Any]
    guess_comments: dict[str, str] = field(default_factory=dict)


@dataclass(frozen=True)
class InferredLayout:
    """The layout of a camera according to the headers: its detectors and their CCD types."""

    detectors: tuple[InferredDetector, ...]
    types: tuple[InferredCcdType, ...]
    has_positions: bool = True


def read_binning(values: HeaderValues) -> int:
    """Return the binning factor in x."""
    if factors := read_binning_factors(values):
        return factors[0]
    match = re.match(r"\s*(\d+)[\s,x]+\d+", values.text("CCDSUM", "BINNING") or "")
    return values.integer("ADELX_01", "BIN-FCT1", "BINX1", low=1, high=64) or (int(match[1]) if match else 1) or 1


def read_illuminated_section(values: HeaderValues, ccd_section: str | None) -> Section | None:
    """Return the illuminated section of an image, from that of the unbinned CCD and the readout window.

    Examples
    --------
    >>> read_illuminated_section(HeaderValues({"DETWIN1": "[1:2148,801:1200]", "DETXBIN": 2, "DETYBIN": 2}), "[51:2098,1:2064]")
    (26, 1049, 1, 200)
    """
    illuminated, window = parse_section(ccd_section), parse_section(values.text("DETWIN1"))
    if illuminated is None or window is None:
        return None

    def convert_axis(axis: int, key: str) -> tuple[int, int]:
        binning, start = values.integer(key, low=1, high=64) or 1, window[axis]
        return math.ceil(max(illuminated[axis] - start, 0) / binning) + 1, (
            min(illuminated[axis + 1], window[axis + 1]) - start + 1
        ) // binning

    return *convert_axis(0, "DETXBIN"), *convert_axis(2, "DETYBIN")


def find_layout(
    images: Sequence[Hdu], *, default_data_section: Section | None = None, detector_key: str | None = None
) -> InferredLayout:
    """Return the layout of a raw's images. ``default_data_section`` is used if a single image has no DATASEC."""
    if default_data_section is not None and len(images) == 1 and "DATASEC" not in images[0].header:
        # The BIASSEC of such raws refers to the whole CCD, so in a window it would cover sky pixels.
        images = [images[0].with_keys({"DATASEC": _format_section(default_data_section), "BIASSEC": None})]
    images = [image.with_keys(keys) if (keys := _translate_subaru_keys(image)) else image for image in images]
    detectors = _find_detectors(images, [detector_key] if detector_key else DETECTOR_KEYS[:-1])
    if not _have_positions(detectors) and (places := place_by_wcs([detector.images[0] for detector in detectors])):
        detectors = tuple(
            replace(detector, x_px=x_px, y_px=y_px, n_quarter=n_quarter)
            for detector, (x_px, y_px, n_quarter) in zip(detectors, places, strict=True)
        )

    types: list[InferredCcdType] = []
    type_names = []
    for detector in detectors:
        ccd_type = _infer_ccd_type(detector.images, "CCD" if not types else f"CCD{len(types) + 1}")
        same_type = next((item for item in types if item.definition_entries == ccd_type.definition_entries), None)
        if same_type is None:
            types.append(ccd_type)
        type_names.append((same_type or ccd_type).name)
    detectors = tuple(replace(item, ccd_type_name=name) for item, name in zip(detectors, type_names, strict=True))
    if _have_positions(detectors):
        return InferredLayout(detectors, tuple(types))
    return InferredLayout(_place_on_grid(detectors, types[0]), tuple(types), has_positions=False)


def _translate_subaru_keys(image: Hdu) -> dict[str, Any]:
    """Return the usual keys of the amplifiers for those of Subaru's cameras, which have a key for each limit."""
    keys: dict[str, Any] = {}
    header = image.header
    for amp in (amp for amp in "1234" if f"T_EFMN{amp}1" in header):
        rows = f"{header.get(f'T_EFMN{amp}2')}:{header.get(f'T_EFMX{amp}2')}"
        for key, part in (("DSEC", "EF"), ("BSEC", "OS")):
            keys[key + amp] = f"[{header.get(f'T_{part}MN{amp}1')}:{header.get(f'T_{part}MX{amp}1')},{rows}]"
        keys[f"GAIN{amp}"] = header.get(f"T_GAIN{amp}")
    return keys


def _have_positions(detectors: Sequence[InferredDetector]) -> bool:
    return len({(detector.x_px, detector.y_px) for detector in detectors}) == len(detectors)


def _place_on_grid(detectors: Sequence[InferredDetector], ccd_type: InferredCcdType) -> tuple[InferredDetector, ...]:
    """Return the detectors in rows from the lower left, which form about a square."""
    height, width = image_shape(detectors[0].images[0])
    width *= len(detectors[0].images)
    if len(sections := [amp.ccd_section for amp in ccd_type.amps if amp.ccd_section]) > 1:
        width, height = (max(max(section[axis : axis + 2]) for section in sections) for axis in (0, 2))
    n_columns = math.ceil(math.sqrt(len(detectors) * height / width))
    return tuple(
        replace(detector, x_px=index % n_columns * width, y_px=index // n_columns * height)
        for index, detector in enumerate(detectors)
    )


def _infer_ccd_type(images: Sequence[Hdu], name: str) -> InferredCcdType:
    """Return the CCD type that a detector's images imply."""
    amps: list[InferredAmp] = []
    guess_comments: dict[str, str] = {}
    for number, image in enumerate(images, 1):
        image_amps, guess_comment = _find_amps(image, number, f"C{number - 1:02d}")
        amps += image_amps
        if guess_comment:
            guess_comments["amp"] = guess_comment
    definition_entries = _describe_regular_layout(amps, images)
    if definition_entries is not None:
        if len(amps) > 1 and any(amp.ccd_section is None for amp in amps):
            guess_comments["rows"] = "position of each image's amp"
        return InferredCcdType(name, tuple(amps), definition_entries, guess_comments)
    sections, has_positions = _describe_sections(amps)
    if "amp" in guess_comments or not has_positions:
        guess_comments = {"sections": guess_comments.get("amp", "position of each amp")}
    return InferredCcdType(name, tuple(amps), {"sections": sections}, guess_comments)


def _find_detectors(images: Sequence[Hdu], keys: Sequence[str]) -> tuple[InferredDetector, ...]:
    """Group the images into detectors. They are the amps of one detector unless a header key tells them apart."""
    for key in keys:
        labels = [HeaderValues(image.header).text(key) for image in images]
        if len(images) > 1 and None not in labels and len(set(labels)) > 1:
            groups: dict[str, list[Hdu]] = {}
            for label, image in zip(labels, images, strict=True):
                groups.setdefault(str(label), []).append(image)
            # Keep only the detectors of the most common size. Smaller ones are focus sensors, which the user must add.
            usual_shapes = Counter(tuple(map(image_shape, group)) for group in groups.values()).most_common(1)[0][0]
            full_size_groups = {
                label: group for label, group in groups.items() if tuple(map(image_shape, group)) == usual_shapes
            }
            numbers = [int(label) if label.isdigit() else None for label in full_size_groups]
            return tuple(
                _make_detector(index if None in numbers else int(numbers[index] or 0), label, group)
                for index, (label, group) in enumerate(full_size_groups.items())
            )
    return (InferredDetector(0, "R00_S00", drop_auxiliary_images(images)),)


def _make_detector(number: int, label: str, images: list[Hdu]) -> InferredDetector:
    slot = re.sub(r"[^A-Za-z0-9]", "", HeaderValues(images[0].header).text("DETPOS") or label)
    ccd_sections = [ccd_section for image in images if (ccd_section := parse_section(image.header.get("DETSEC")))]
    # DETSEC is in unbinned pixels.
    binning = read_binning(HeaderValues(images[0].header))
    x_px, y_px = (
        sum(section[axis] + section[axis + 1] for section in ccd_sections) / max(1, 2 * len(ccd_sections)) / binning
        for axis in (0, 2)
    )
    # If a CCD has several images, each is flipped separately as an amp.
    is_upside_down = (
        len(ccd_sections) == 1 and ccd_sections[0][0] > ccd_sections[0][1] and ccd_sections[0][2] > ccd_sections[0][3]
    )
    name = slot if slot[:1].isalpha() else f"CCD_{slot}"  # A bare number would be taken for a detector's id.
    return InferredDetector(number, name, tuple(images), x_px, y_px, n_quarter=2 * is_upside_down)


def _find_amps(image: Hdu, number: int, name: str) -> tuple[list[InferredAmp], str | None]:
    """Return the amplifiers of an image, and a comment for the user if their data section had to be guessed."""
    ny, nx = image_shape(image)
    for data_key, overscan_key in _AMP_KEYS:
        key_suffixes = [
            key.removeprefix(data_key)
            for key in image.header
            if re.fullmatch(rf"{data_key}[A-Z0-9]{{1,2}}", key) and _read_section(image, key, nx, ny)
        ]
        if len(key_suffixes) > 1:
            amps = []
            for key in key_suffixes:
                section = _read_section(image, data_key + key, nx, ny) or (1, nx, 1, ny)
                overscans = _classify_overscan(section, _read_section(image, overscan_key + key, nx, ny))
                amps.append(
                    InferredAmp(f"C{key}" if key.isdigit() else key, number, section, *overscans, key_suffix=key)
                )
            return amps, None
    present_keys = [key for key in ("DATASEC", "TRIMSEC") if HeaderValues(image.header).text(key)]
    data_key_used = next(
        (key for key in present_keys if parse_section(image.header[key])), present_keys[0] if present_keys else None
    )
    data_section = _read_section(image, data_key_used, nx, ny) if data_key_used else None
    guess_comment = (
        f"which pixels are image: the header's section is {image.header[data_key_used]}"
        if data_key_used and not data_section
        else None
    )
    trim_section = _read_section(image, "TRIMSEC", nx, ny)
    if (
        data_section == (1, nx, 1, ny)
        and trim_section not in {None, data_section}
        and _read_section(image, "BIASSEC", nx, ny) is None
    ):
        data_section = trim_section
        guess_comment = "the pixels outside TRIMSEC count as overscan: they must see no light"
    prescan_and_overscan = [
        HeaderValues(image.header).integer(f"ESO DET OUT1 {scan}", high=nx // 2) for scan in ("PRSCX", "OVSCX")
    ]
    if data_key_used is None and None not in prescan_and_overscan:
        data_section = (1 + (prescan_and_overscan[0] or 0), nx - (prescan_and_overscan[1] or 0), 1, ny)
    overscan = _read_section(image, "BIASSEC", nx, ny)
    data = _without_overscan(data_section or (1, nx, 1, ny), overscan)
    overscan_columns, overscan_rows = _classify_overscan(data, overscan)
    if overscan_columns is None:
        x1, x2, y1, y2 = data
        # Without BIASSEC, the overscan is the columns after the image, or else those before it.
        margin = (x2 + 1, nx) if x2 < nx else (1, x1 - 1)
        overscan_columns = (*margin, y1, y2) if margin[0] <= margin[1] and overscan_rows is None else None
    if overscan_columns is not None and overscan_columns[1] - overscan_columns[0] + 1 < MIN_OVERSCAN_LINES:
        overscan_columns = None
    if overscan_rows is None and ny - data[3] >= MIN_OVERSCAN_LINES:
        overscan_rows = (data[0], data[1], data[3] + 1, ny)
    if overscan_rows is None and overscan_columns is None and data[2] > MIN_OVERSCAN_LINES:
        overscan_rows = (data[0], data[1], 1, data[2] - 1)
    ccd_section = next(filter(None, (parse_section(image.header.get(key)) for key in _POSITION_KEYS)), None)
    return [InferredAmp(name, number, data, overscan_columns, overscan_rows, ccd_section)], guess_comment


def _read_section(image: Hdu, key: str, nx: int, ny: int) -> Section | None:
    """Return a section of an image with ascending ranges; None if it is missing or outside the image."""
    section = parse_section(image.header.get(key))
    if section is None:
        return None
    x1, x2, y1, y2 = *sorted(section[:2]), *sorted(section[2:])
    return (x1, x2, y1, y2) if x1 >= 1 and y1 >= 1 and x2 <= nx and y2 <= ny and (x1, y1) < (x2, y2) else None


def _without_overscan(data: Section, overscan: Section | None) -> Section:
    """Return a data section without the overscan at its edge, because some headers include the overscan in DATASEC.

    Examples
    --------
    >>> _without_overscan((1, 500, 1, 400), (3, 30, 1, 400)), _without_overscan((1, 500, 1, 400), (1, 500, 381, 400))
    ((31, 500, 1, 400), (1, 500, 1, 380))
    """
    if overscan is None or any(_classify_overscan(data, overscan)):
        return data
    limits = list(data)
    axis_index = 0 if overscan[1] - overscan[0] < overscan[3] - overscan[2] else 2
    max_distance = (data[axis_index + 1] - data[axis_index]) // 4
    if overscan[axis_index + 1] < data[axis_index] + max_distance:
        limits[axis_index] = overscan[axis_index + 1] + 1
    elif overscan[axis_index] > data[axis_index + 1] - max_distance:
        limits[axis_index + 1] = overscan[axis_index] - 1
    return limits[0], limits[1], limits[2], limits[3]


def _classify_overscan(data: Section, overscan: Section | None) -> tuple[Section | None, Section | None]:
    """Return a header's overscan section as overscan columns or as overscan rows, depending on its side of the data."""
    if overscan is None:
        return None, None
    x1, x2, y1, y2 = data
    if overscan[1] < x1 or overscan[0] > x2:
        return (overscan[0], overscan[1], y1, y2), None
    if overscan[3] < y1 or overscan[2] > y2:
        return None, (x1, x2, overscan[2], overscan[3])
    return None, None


def _describe_regular_layout(amps: Sequence[InferredAmp], images: Sequence[Hdu]) -> dict[str, Any] | None:
    """Return the YAML entries ``amp`` and ``rows``; None for a layout that needs the entry ``sections`` instead.

    A regular layout has one amp in each image, in row order, with its overscan to the right and above.
    """
    first_amp = amps[0]
    x1, x2, y1, y2 = first_amp.data
    ny, nx = image_shape(images[0])
    have_same_sections = all(
        (amp.data, amp.overscan, amp.overscan_rows) == (first_amp.data, first_amp.overscan, first_amp.overscan_rows)
        for amp in amps
    )
    has_standard_overscan = first_amp.overscan is None or first_amp.overscan[0] > x2
    has_standard_overscan &= (first_amp.overscan_rows is None or first_amp.overscan_rows[2] > y2) and y1 == 1
    if (
        not have_same_sections
        or not has_standard_overscan
        or len(amps) != len(images)
        or (first_amp.overscan is None and x2 < nx)
    ):
        return None
    rows = _describe_rows(amps)
    if rows is None:
        return None
    amp_dimensions = {
        "data_width": x2 - x1 + 1,
        "data_height": y2,
        "serial_prescan": x1 - 1,
        "serial_overscan": nx - x2,
        "parallel_overscan": ny - y2,
    }
    return {"amp": amp_dimensions, "rows": rows}


def _describe_rows(amps: Sequence[InferredAmp]) -> list[dict[str, Any]] | None:
    """Return the rows of amps; None if they are not a grid in order of rows."""
    names = [amp.name for amp in amps]
    ccd_sections = [amp.ccd_section for amp in amps if amp.ccd_section is not None]
    if len(amps) == 1 or len(ccd_sections) < len(amps):
        return [{"amps": names, "row": 0, "columns": "ascending", "flip_x": False, "flip_y": False}]
    bottom_edges = sorted({min(ccd_section[2:]) for ccd_section in ccd_sections})
    rows: list[dict[str, Any]] = []
    for bottom_edge in dict.fromkeys(min(ccd_section[2:]) for ccd_section in ccd_sections):
        row_amps = [
            (ccd_section, name)
            for ccd_section, name in zip(ccd_sections, names, strict=True)
            if min(ccd_section[2:]) == bottom_edge
        ]
        left_edges = [min(ccd_section[:2]) for ccd_section, _ in row_amps]
        flips_x = [ccd_section[0] > ccd_section[1] for ccd_section, _ in row_amps]
        flips_y = {ccd_section[2] > ccd_section[3] for ccd_section, _ in row_amps}
        if (
            len(flips_y) != 1
            or left_edges not in (sorted(left_edges), sorted(left_edges, reverse=True))
            or len(set(left_edges)) != len(left_edges)
        ):
            return None
        rows.append(
            {
                "amps": [name for _, name in row_amps],
                "row": bottom_edges.index(bottom_edge),
                "columns": "ascending" if left_edges == sorted(left_edges) else "descending",
                "flip_x": flips_x[0] if len(set(flips_x)) == 1 else flips_x,
                "flip_y": flips_y.pop(),
            }
        )
    in_order = [name for row in rows for name in row["amps"]]
    is_grid = len({len(row["amps"]) for row in rows}) == 1
    return rows if is_grid and in_order == names else None


def _describe_sections(amps: Sequence[InferredAmp]) -> tuple[dict[str, dict[str, Any]], bool]:
    """Return the YAML entry ``sections``, and whether the headers have the positions of the amplifiers."""
    ccd_sections, has_positions = _locate_amps(amps)
    return {
        amp.name: {
            **({"image": amp.image_number} if len({other.image_number for other in amps}) > 1 else {}),
            "data": _format_section(amp.data),
            **({"overscan": _format_section(amp.overscan)} if amp.overscan else {}),
            **({"overscan_rows": _format_section(amp.overscan_rows)} if amp.overscan_rows else {}),
            **({"place": _format_section(ccd_section)} if ccd_section != amp.data else {}),
        }
        for amp, ccd_section in zip(amps, ccd_sections, strict=True)
    }, has_positions


def _locate_amps(amps: Sequence[InferredAmp]) -> tuple[list[Section], bool]:
    """Return the pixels of the CCD that each amp reads, and whether the headers have them.

    Only the relative order of the header's sections is used, because they may refer to the whole mosaic or to unbinned
    pixels.
    """
    width, height = amps[0].data[1] - amps[0].data[0] + 1, amps[0].data[3] - amps[0].data[2] + 1
    header_sections = [amp.ccd_section for amp in amps if amp.ccd_section is not None]
    if len({amp.image_number for amp in amps}) == 1:
        header_sections = header_sections if len(header_sections) == len(amps) else [amp.data for amp in amps]
    corners = [(min(ccd_section[:2]), min(ccd_section[2:])) for ccd_section in header_sections]
    left_edges, bottom_edges = (sorted({corner[axis] for corner in corners}) for axis in (0, 1))
    if (
        len(header_sections) < len(amps)
        or len(set(corners)) < len(amps)
        or len(left_edges) * len(bottom_edges) != len(amps)
    ):
        return [(n * width + 1, (n + 1) * width, 1, height) for n in range(len(amps))], len(amps) == 1
    ccd_sections: list[Section] = []
    for ccd_section, (left, bottom) in zip(header_sections, corners, strict=True):
        x, y = left_edges.index(left) * width, bottom_edges.index(bottom) * height
        x1, x2 = (x + width, x + 1) if ccd_section[0] > ccd_section[1] else (x + 1, x + width)
        y1, y2 = (y + height, y + 1) if ccd_section[2] > ccd_section[3] else (y + 1, y + height)
        ccd_sections.append((x1, x2, y1, y2))
    return ccd_sections, True


def _format_section(section: Section) -> str:
    return "[{}:{},{}:{}]".format(*section)

"""Describe where amplifiers are in the images of a raw, by FITS sections such as ``[57:1080,51:4146]``."""

import re
from typing import Any

from pydantic import Field, ValidationInfo, field_validator

from rapid.documents import FrozenModel

_SECTION = re.compile(r"\[\s*(-?\d+)\s*:\s*(-?\d+)\s*,\s*(-?\d+)\s*:\s*(-?\d+)\s*\]")


Section = tuple[int, int, int, int]
"""First and last column, first and last row, from 1."""


def parse_section(text: object) -> Section | None:
    """Return ``(x1, x2, y1, y2)`` of a FITS section like ``[4:512,1:2000]``, or None."""
    match = _SECTION.search(text) if isinstance(text, str) else None
    return tuple(int(group) for group in match.groups()) if match else None  # type: ignore[return-value]


class AmpSections(FrozenModel):
    """Pixels of one amp in its image; the first pixel is 1, as in FITS."""

    image: int = Field(default=1, ge=1, description="Number of the image among those of the detector.")
    data: str = Field(description="Imaging pixels, e.g. [57:1080,51:4146].")
    overscan: str | None = Field(default=None, description="Overscan columns of the same rows, on either side.")
    overscan_rows: str | None = Field(default=None, description="Overscan rows of the same columns, above or below.")
    place: str | None = Field(
        default=None,
        description="The amp's section of the assembled CCD, if it differs from `data`. A descending range such as "
        "[2048:1025,1:4096] means that it is read from the right.",
    )

    @field_validator("data", "overscan", "overscan_rows", "place")
    @classmethod
    def _check_section(cls, text: str | None, info: ValidationInfo) -> str | None:
        section = parse_section(text)
        is_in_order = section is not None and (
            info.field_name == "place" or (section[1] >= section[0] and section[3] >= section[2])
        )
        if text is not None and (section is None or min(section) < 1 or not is_in_order):
            raise ValueError(f"{text} is not a section like [57:1080,51:4146] (the first pixel is 1)")
        return text

    @property
    def data_section(self) -> Section:
        """First and last column, first and last row of the imaging pixels, from 1."""
        return parse_section(self.data) or (1, 1, 1, 1)

    @property
    def overscan_section(self) -> Section | None:
        """The section of the overscan columns."""
        return parse_section(self.overscan)

    @property
    def overscan_rows_section(self) -> Section | None:
        """The section of the overscan rows."""
        return parse_section(self.overscan_rows)

    @property
    def place_section(self) -> Section:
        """The parsed ``place``: the section of the assembled CCD. A descending range means a flipped readout."""
        return parse_section(self.place) or self.data_section

    @property
    def all_sections(self) -> tuple[Section, ...]:
        """The sections of the imaging pixels and of the overscans that the amp has."""
        return tuple(
            section
            for section in (self.data_section, self.overscan_section, self.overscan_rows_section)
            if section is not None
        )

    def read_out(self, n_columns: int, n_rows: int) -> tuple[list[int], list[int]]:
        """Return the zero-based column and row indices in readout order: the image, then the overscan.

        Parameters
        ----------
        n_columns, n_rows
            Overscan columns and rows to use, those nearest to the image.
        """
        x1, x2, y1, y2 = self.data_section
        columns, rows = self.overscan_section, self.overscan_rows_section
        return (
            _with_overscan(x1, x2, columns and columns[:2], n_columns),
            _with_overscan(y1, y2, rows and rows[2:], n_rows),
        )


def _with_overscan(first: int, last: int, overscan: tuple[int, int] | None, n_lines: int) -> list[int]:
    """Return the zero-based indices of the image lines, followed by those of the ``n_lines`` nearest overscan lines."""
    overscan_lines: list[int] = []
    if overscan is not None and n_lines:
        lines = range(overscan[0], overscan[1] + 1)
        overscan_lines = [line - 1 for line in (reversed(lines) if overscan[0] < first else lines)][:n_lines]
    return [*range(first - 1, last), *overscan_lines]


def derive_shape_from_sections(sections: dict[str, AmpSections]) -> dict[str, Any]:
    """Return ``amp`` and ``rows`` of a CCD type whose amps are described by sections.

    Raises
    ------
    ValueError
        Raised if the amps do not form a grid of equal rectangles, or an overscan has other rows than its amp.
    """
    ccd_sections = {name: amp.place_section for name, amp in sections.items()}
    for name, amp in sections.items():
        data, columns, rows = amp.data_section, amp.overscan_section, amp.overscan_rows_section
        if columns is not None and columns[2:] != data[2:]:
            raise ValueError(f"{name}: overscan {amp.overscan} does not cover the same rows as data {amp.data}")
        if rows is not None and rows[:2] != data[:2]:
            raise ValueError(
                f"{name}: overscan_rows {amp.overscan_rows} does not cover the same columns as data {amp.data}"
            )
        if section_size(ccd_sections[name]) != section_size(data):
            raise ValueError(f"{name}: place {amp.place} does not have the same size as data {amp.data}")
    sizes = {section_size(section) for section in ccd_sections.values()}
    corners = {name: (min(section[:2]), min(section[2:])) for name, section in ccd_sections.items()}
    name_by_corner = {corner: name for name, corner in corners.items()}
    left_edges, bottom_edges = (sorted({corner[axis] for corner in corners.values()}) for axis in (0, 1))
    if (
        len(sizes) != 1
        or len(name_by_corner) != len(left_edges) * len(bottom_edges)
        or len(name_by_corner) != len(ccd_sections)
    ):
        raise ValueError("the amps must be a grid of rectangles of one size")
    width, height = sizes.pop()
    grid = [[name_by_corner[left, bottom] for left in left_edges] for bottom in bottom_edges]
    return {
        "amp": {
            "data_width": width,
            "data_height": height,
            "serial_prescan": 0,
            "serial_overscan": min(section_size(amp.overscan_section)[0] for amp in sections.values()),
            "parallel_overscan": min(section_size(amp.overscan_rows_section)[1] for amp in sections.values()),
        },
        "rows": [
            {
                "amps": names,
                "row": row,
                "columns": "ascending",
                "flip_x": [ccd_sections[name][0] > ccd_sections[name][1] for name in names],
                "flip_y": [ccd_sections[name][2] > ccd_sections[name][3] for name in names],
            }
            for row, names in enumerate(grid)
        ],
    }


def section_size(section: Section | None) -> tuple[int, int]:
    """Return the width and the height of a section [px]; zeros for None."""
    return (abs(section[1] - section[0]) + 1, abs(section[3] - section[2]) + 1) if section else (0, 0)

"""The output formats of `rapid judge`. Results go to standard output, notes and totals to standard error."""

import csv
import os
import sys
from abc import ABC, abstractmethod
from collections import Counter
from collections.abc import Sequence
from dataclasses import asdict
from pathlib import Path
from typing import Any

from payloads.gaussian import SIGMA_TO_FWHM
from payloads.measured import as_finite_float
from payloads.verdict.verdict import Judgement
from rapid.base.text.plain_text import one_line, spreadsheet_safe_cell
from rapid.cli.file_lists import FileList, as_operand
from rapid.cli.judge_cameras import CameraFiles
from rapid.cli.output import print_json
from rapid.system.standalone.exposures import FileProblem
from rapid.system.standalone.judge import JudgedExposure

COLUMNS = (
    "file", "grade", "fwhm_arcsec", "fwhm_px", "cause", "action", "cause_kind", "camera", "exposure_id", "begin",
    "image_type", "filter", "exposure_time_s", "n_files",
)  # fmt: skip
"""Columns of the CSV output, and the first fields of the JSON output."""

ERROR_GRADE, SKIPPED_GRADE = "error", "skipped"
"""The ``grade`` of a file that cannot be judged, and of one that is not a raw (a processed copy or a coadd)."""

KEPT_GRADES = (Judgement.GOOD, Judgement.USABLE)

Row = dict[str, Any]


def print_note(text: str) -> None:
    """Print a message on standard error."""
    print(f"rapid: {one_line(text)}", file=sys.stderr)


def _escape_invalid_utf8(text: object) -> str:
    """Return a text in which the bytes of a file name that are not UTF-8 are escaped."""
    return os.fsencode(str(text)).decode(errors="backslashreplace")


def describe_exposure(judged_exposure: JudgedExposure, *, has_pixel_scale: bool) -> Row:
    """Return the row of an exposure. Without a pixel scale, it has the FWHM only in pixels."""
    summary, verdict = judged_exposure.summary, judged_exposure.verdict
    fwhm_arcsec, sigma_px = (
        as_finite_float(summary.metrics.get(f"psf_{name}_median")) for name in ("fwhm_arcsec", "sigma_px")
    )
    other_causes = [f"Also: {cause.text.removesuffix('.')}." for cause in verdict.further_causes]
    unchecked_notes = [
        f"{name.capitalize()} not checked." for name in verdict.unchecked if verdict.judgement is Judgement.GOOD
    ]
    actions = dict.fromkeys([verdict.advice, *(cause.advice for cause in verdict.further_causes)])
    return {
        "file": as_operand(judged_exposure.files[0]),
        "grade": verdict.judgement.value,
        "fwhm_arcsec": round(fwhm_arcsec, 3) if fwhm_arcsec and has_pixel_scale else None,
        "fwhm_px": sigma_px and round(SIGMA_TO_FWHM * sigma_px, 3),
        "cause": " ".join(filter(None, [verdict.reason, *other_causes, *unchecked_notes])),
        "action": " ".join(filter(None, actions)),
        "cause_kind": next((cause.kind.value for cause in verdict.causes_to_correct), None),
        "camera": summary.camera,
        "exposure_id": summary.exposure,
        "begin": summary.info.get("begin"),
        "image_type": summary.image_type,
        "filter": summary.metadata.physical_filter,
        "exposure_time_s": summary.metadata.exposure_time_s,
        "n_files": len(judged_exposure.files),
        "files": [as_operand(path) for path in judged_exposure.files],
        "calibs": list(judged_exposure.calibs),
        "calib_choices": [asdict(use) for use in judged_exposure.calib_choices],
        "verdict": verdict.model_dump(mode="json"),
        "error": None,
    }


def describe_problem(problem: FileProblem) -> Row:
    """Return the row of a file that was not judged."""
    message = _escape_invalid_utf8(problem.message)
    return dict.fromkeys(COLUMNS) | {
        "file": _escape_invalid_utf8(as_operand(problem.path)),
        "grade": ERROR_GRADE if problem.is_error else SKIPPED_GRADE,
        "cause": message,
        "action": "",
        "n_files": 1,
        "files": [_escape_invalid_utf8(as_operand(problem.path))],
        "calibs": [],
        "calib_choices": [],
        "verdict": None,
        "error": {"code": problem.code, "message": message},
    }


def _grade_title(grade: str) -> str:
    return grade.replace("_", " ").capitalize()


class GradeOutput(ABC):
    """Prints rows and counts their grades."""

    def __init__(self, *, sky_only: bool) -> None:
        self._sky_only = sky_only
        self._grade_counts: Counter[str] = Counter()

    @property
    def has_errors(self) -> bool:
        """Whether a file could not be judged."""
        return self._grade_counts[ERROR_GRADE] > 0

    def add_exposure(self, judged_exposure: JudgedExposure, *, has_pixel_scale: bool) -> None:
        """Print an exposure."""
        if judged_exposure.summary.is_sky or not self._sky_only:
            self._add(describe_exposure(judged_exposure, has_pixel_scale=has_pixel_scale))

    def add_problem(self, problem: FileProblem) -> None:
        """Print a file that was not judged."""
        self._add(describe_problem(problem))

    def finish(self) -> None:
        """Print the totals."""
        grades = (*(judgement.value for judgement in Judgement), SKIPPED_GRADE, ERROR_GRADE)
        totals = [
            f"{_grade_title(grade)}: {self._grade_counts[grade]}" for grade in grades if self._grade_counts[grade]
        ]
        sys.stdout.flush()
        print(", ".join(totals) or "There are no sky exposures.", file=sys.stderr)

    def _add(self, row: Row) -> None:
        self._grade_counts[row["grade"]] += 1
        self._print(row)
        sys.stdout.flush()

    @abstractmethod
    def _print(self, row: Row) -> None:
        """Print one row."""


class TableOutput(GradeOutput):
    """Prints an aligned table. The FWHM is in pixels if the camera's pixel scale is unknown."""

    def __init__(self, cameras: Sequence[CameraFiles], problems: Sequence[FileProblem], *, sky_only: bool) -> None:
        super().__init__(sky_only=sky_only)
        exposures = (exposure.files for camera in cameras for exposure in camera.exposures)
        names = [self._format_name(files[0], len(files)) for files in exposures] or [
            as_operand(problem.path) for problem in problems
        ]
        self._file_column_width = max(len(name) for name in ("File", *names))
        self._print_line("File", "Grade", "FWHM", "Cause and action")

    @staticmethod
    def _format_name(path: Path | str, n_files: int) -> str:
        return one_line(as_operand(path)) + (f" (+{n_files - 1})" if n_files > 1 else "")

    def _print_line(self, file: str, grade: str, fwhm: str, text: str) -> None:
        print(f"{file:{self._file_column_width}}  {grade:11}  {fwhm:>8}  {one_line(text)}".rstrip())

    def _print(self, row: Row) -> None:
        if row["image_type"] in {"bias", "dark", "flat"}:
            fwhm = f"({row['image_type']})"
        elif row["fwhm_arcsec"]:
            fwhm = f"{row['fwhm_arcsec']:.2f}″"
        else:
            fwhm = f"{row['fwhm_px']:.1f} px" if row["fwhm_px"] else "-"
        text = row["cause"][:1].upper() + row["cause"][1:] if row["verdict"] else row["cause"]
        text += f" Action: {row['action']}" if row["action"] else ""
        self._print_line(self._format_name(row["file"], row["n_files"]), _grade_title(row["grade"]), fwhm, text.strip())


class CsvOutput(GradeOutput):
    """Prints CSV with a header line."""

    def __init__(self, *, sky_only: bool) -> None:
        super().__init__(sky_only=sky_only)
        self._write(COLUMNS)

    @staticmethod
    def _write(cells: Sequence[object]) -> None:
        csv.writer(sys.stdout, lineterminator="\n").writerow(map(spreadsheet_safe_cell, cells))

    def _print(self, row: Row) -> None:
        self._write([row[column] for column in COLUMNS])


class JsonOutput(GradeOutput):
    """Prints one JSON list at the end."""

    def __init__(self, *, sky_only: bool) -> None:
        super().__init__(sky_only=sky_only)
        self._rows: list[Row] = []

    def _print(self, row: Row) -> None:
        self._rows.append(row)

    def finish(self) -> None:
        """Print the list and the totals."""
        print_json(self._rows)
        super().finish()


class KeptFilesOutput(GradeOutput):
    """Prints the exact names of the files whose exposures are Good or Usable, each followed by a terminator."""

    def __init__(self, *, terminator: bytes, sky_only: bool) -> None:
        super().__init__(sky_only=sky_only)
        self._file_list = FileList(null=terminator == b"\0")

    @property
    def has_errors(self) -> bool:
        """Whether a file could not be judged, or its name could not be printed because it contains the terminator."""
        return super().has_errors or not self._file_list.is_complete

    def _print(self, row: Row) -> None:
        if row["grade"] not in {*KEPT_GRADES, Judgement.BAD}:
            print_note(f"{row['file']} is left out of the files to keep ({_grade_title(row['grade'])}): {row['cause']}")
        for name in row["files"] if row["grade"] in KEPT_GRADES else ():
            self._file_list.add(name)

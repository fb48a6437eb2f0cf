"""The output formats of `rapid judge`. Results go to standard output, notes and totals to standard error."""

import os
import shutil
import sys
from abc import ABC, abstractmethod
from collections import Counter
from collections.abc import Sequence
from dataclasses import asdict
from pathlib import Path
from typing import Any

from payloads.gaussian import SIGMA_TO_FWHM
from payloads.night.exposures import begin_utc, measured_transparency
from payloads.night.graded import get_star_shape
from payloads.night.season import GradedExposure, may_be_calibration
from payloads.night.stacks import StackPlan, plan_stacks
from payloads.night.totals import summarise_reason
from payloads.night.wording import format_fwhm, format_percent
from payloads.verdict.verdict import Judgement, LimitedQuantity, Verdict
from rapid.base.text.plain_text import one_line
from rapid.base.text.plurals import pluralize
from rapid.cli.file_choice import UNTYPED_NOTE, ChosenFileList, describe_choice, describe_grades
from rapid.cli.file_lists import as_operand
from rapid.cli.judge.cameras import CameraFiles
from rapid.cli.judge.conclusion import conclude
from rapid.cli.judge.nights import grade_judged
from rapid.cli.output import print_csv, print_json, print_note
from rapid.definitions.camera.models import Camera
from rapid.stores.results.columns import NAMES_IN_JUDGE, read_columns
from rapid.system.standalone.exposures import FileProblem
from rapid.system.standalone.reporting import JudgedExposure

_FIRST_COLUMNS = (
    "file", "grade", "fwhm_arcsec", "fwhm_px", "cause", "action", "cause_kind", "camera", "exposure_id", "begin",
    "image_type", "filter", "exposure_time_s", "n_files", "target", "ellipticity", "transparency", "begin_utc",
    "effective_time_s", "weight", "adds_depth",
)  # fmt: skip
COLUMNS = tuple(dict.fromkeys((*_FIRST_COLUMNS, *NAMES_IN_JUDGE.values())))
"""Columns of the CSV output, and the first fields of the JSON output."""

ERROR_GRADE, SKIPPED_GRADE = "error", "skipped"
"""The ``grade`` of a file that cannot be judged, and of one that is not a raw (a processed copy or a coadd)."""

MAX_LINE_LENGTH, MIN_REASON_LENGTH = 160, 48
"""The table cuts what follows a cause to the width of the terminal, within these limits. CSV and JSON have all of it."""

MAX_SKIPPED_ROWS = 3
"""Number of skipped files of one kind that the table lists without --verbose. The totals count all of them."""

QUANTITIES_IN_TABLE = (LimitedQuantity.IMAGE_QUALITY, LimitedQuantity.ELLIPTICITY, LimitedQuantity.TRANSPARENCY)

Row = dict[str, Any]


def _escape_invalid_utf8(text: object) -> str:
    """Return a text in which the bytes of a file name that are not UTF-8 are escaped."""
    return os.fsencode(str(text)).decode(errors="backslashreplace")


def describe_exposure(judged_exposure: JudgedExposure, *, has_pixel_scale: bool) -> Row:
    """Return the row of an exposure. Without a pixel scale, it has the FWHM only in pixels."""
    summary, verdict = judged_exposure.summary, judged_exposure.verdict
    fwhm_arcsec, sigma_px = (get_star_shape(summary, f"psf_{name}_median") for name in ("fwhm_arcsec", "sigma_px"))
    other_causes = [f"Also: {cause.text.removesuffix('.')}." for cause in verdict.further_causes]
    unchecked_notes = verdict.unchecked_notes if verdict.judgement is Judgement.GOOD else []
    ellipticity, transparency = get_star_shape(summary, "psf_e_median"), measured_transparency(summary)
    is_doubtful = verdict.judgement is Judgement.BAD and may_be_calibration(summary)
    untyped_note = UNTYPED_NOTE if is_doubtful else ""
    cause, current = (
        " ".join(filter(None, [verdict.reason, *other_causes, untyped_note, *unchecked_notes])),
        judged_exposure.current,
    )
    plain = read_columns(summary.metadata, summary)
    row: Row = dict.fromkeys(COLUMNS) | {column: plain[name] for name, column in NAMES_IN_JUDGE.items()}
    return row | {
        "file": as_operand(judged_exposure.files[0]),
        "grade": judged_exposure.grade.value,
        "fwhm_arcsec": round(fwhm_arcsec, 3) if fwhm_arcsec and has_pixel_scale else None,
        "fwhm_px": sigma_px and round(SIGMA_TO_FWHM * sigma_px, 3),
        "cause": current.note if current.is_overridden else cause,
        "action": verdict.all_advice,
        "cause_kind": next((cause.kind.value for cause in verdict.causes_to_correct), None),
        "camera": summary.camera,
        "exposure_id": summary.exposure,
        "begin": summary.metadata.begin_text,
        "image_type": summary.image_type,
        "n_files": len(judged_exposure.files),
        "ellipticity": ellipticity and round(ellipticity, 3),
        "transparency": transparency and round(transparency, 3),
        "begin_utc": start.isoformat(timespec="milliseconds") if (start := begin_utc(summary)) else None,
        "effective_time_s": None,  # `ChoiceOutput` fills in these three
        "weight": None,
        "adds_depth": None,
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


def _is_explained_by_columns(verdict: Verdict) -> bool:
    """Return false if a grade comes only from limits on quantities that the table does not show."""
    missed = [check for check in verdict.checks if check.judgement in {Judgement.USABLE, Judgement.BAD}]
    is_only_from_limits = bool(missed) and not any(cause.grade for cause in verdict.causes)
    return not is_only_from_limits or any(check.requirement in QUANTITIES_IN_TABLE for check in missed)


class GradeOutput(ABC):
    """Prints rows and counts their grades.

    Parameters
    ----------
    grades
        The grades of the exposures to print; None for all of them, and for the files that were not judged too. If
        it is empty, the exposures that deepen a stack are printed.

    Attributes
    ----------
    exposures, problems
        All that were added, whether they are printed or not.
    chosen_files
        The files of the exposures that are printed.
    plans
        The stacks of each camera, by its name.
    """

    def __init__(self, *, sky_only: bool | None, grades: frozenset[Judgement] | None = None) -> None:
        self._sky_only, self._grades, self._n_chosen = sky_only, grades, 0
        self.exposures: list[JudgedExposure] = []
        self.problems: list[FileProblem] = []
        self.chosen_files: list[str] = []
        self.plans: dict[str, StackPlan] = {}

    @property
    def has_errors(self) -> bool:
        """Whether a file could not be judged."""
        return any(problem.is_error for problem in self.problems)

    @abstractmethod
    def add_exposure(self, judged_exposure: JudgedExposure, *, has_pixel_scale: bool) -> None:
        """Take an exposure that has its final verdict."""

    def finish_camera(self, camera: Camera) -> None:
        """Print what had to wait for all exposures of a camera."""
        del camera

    def add_problem(self, problem: FileProblem) -> None:
        """Print a file that was not judged."""
        self.problems.append(problem)
        if self._grades is None:
            self._print(describe_problem(problem), None)
        else:
            self._leave_out(describe_problem(problem))

    def finish(self, nights: Sequence[str]) -> None:
        """Print the paragraphs on the nights, and the totals."""
        sys.stdout.flush()
        if nights:
            print("", *(f"{paragraph}\n" for paragraph in nights), sep="\n", file=sys.stderr)
        sky, calibrations = (
            [exposure.grade.value for exposure in self.exposures if exposure.summary.is_sky is is_sky]
            for is_sky in (True, False)
        )
        n_errors = sum(problem.is_error for problem in self.problems)
        n_skipped = len(self.problems) - n_errors
        totals = [
            describe_grades(sky, "sky exposure") if self.exposures else "",
            describe_grades(calibrations, "calibration") if calibrations and not self._sky_only else "",
            f"{pluralize(n_skipped, 'file')} skipped" if n_skipped else "",
            f"{pluralize(n_errors, 'file')} could not be judged" if n_errors else "",
            describe_choice(self._n_chosen, self._grades) if self._grades is not None and self.exposures else "",
        ]
        if self.exposures or len(self.problems) > 1:
            print("; ".join(filter(None, totals)), file=sys.stderr)

    @staticmethod
    def _leave_out(row: Row) -> None:
        print_note(f"{row['file']} is left out ({_grade_title(row['grade'])}): {row['cause']}")

    @abstractmethod
    def _print(self, row: Row, verdict: Verdict | None) -> None:
        """Print one row."""


class TableOutput(GradeOutput):
    """Prints an aligned table, and the advice only at its end. Files are named within their folder.

    A reason that repeats is shortened. Good calibrations are only counted, unless they are asked for or are all there is.
    """

    def __init__(
        self,
        cameras: Sequence[CameraFiles],
        problems: Sequence[FileProblem],
        *,
        sky_only: bool | None,
        is_verbose: bool,
    ) -> None:
        super().__init__(sky_only=sky_only)
        self._is_verbose = is_verbose
        self._n_skipped: Counter[str] = Counter()
        exposures = [exposure.files for camera in cameras for exposure in camera.exposures]
        parents = [files[0].parent for files in exposures]
        is_comparable = len({parent.is_absolute() for parent in parents}) == 1
        self._folder = Path(os.path.commonpath(parents) if is_comparable else "")
        names = [self._format_name(files[0], len(files)) for files in exposures]
        names += [self._format_name(problem.path, 1) for problem in problems]
        self._file_column_width = max(len(name) for name in ("File", *names))
        self._is_empty = not exposures
        has_sky = any(exposure.info.image_type.is_sky for camera in cameras for exposure in camera.exposures)
        self._hides_good_calibrations = has_sky and sky_only is None
        self._last_reason = ""
        if exposures:
            self._print_line("File", "Grade", ("FWHM", "Ellip.", "Transp."), "Reason")

    def add_exposure(self, judged_exposure: JudgedExposure, *, has_pixel_scale: bool) -> None:
        """Print an exposure at once."""
        self.exposures.append(judged_exposure)
        if judged_exposure.summary.is_sky or not self._sky_only:
            self._print(describe_exposure(judged_exposure, has_pixel_scale=has_pixel_scale), judged_exposure.verdict)
            sys.stdout.flush()

    def finish(self, nights: Sequence[str]) -> None:
        """Print the paragraphs on the nights, the totals, and what to keep and to do."""
        super().finish(nights)
        for line in conclude(self.exposures):
            print(one_line(line), file=sys.stderr)

    def _format_name(self, path: Path, n_files: int) -> str:
        name = path.relative_to(self._folder) if self._folder in path.parents else path
        return one_line(as_operand(name)) + (f" (+{n_files - 1})" if n_files > 1 else "")

    def _print_line(
        self, file: str, grade: str, numbers: tuple[str, str, str], reason: str, *, cut: bool = False
    ) -> None:
        is_repeated, self._last_reason = reason == self._last_reason, reason
        if is_repeated:
            reason = min(reason, "As above.", key=len)

        start = f"{file:{self._file_column_width}}  {grade:11} {numbers[0]:>7}  {numbers[1]:>6}  {numbers[2]:>7}  "
        width = shutil.get_terminal_size().columns if sys.stdout.isatty() else MAX_LINE_LENGTH
        room = max(min(width, MAX_LINE_LENGTH) - len(start), MIN_REASON_LENGTH)
        cause, separator, rest = reason.partition(". ")
        if cut and rest and len(reason) > room:
            reason = f"{cause}{separator}{rest[: max(room - len(cause) - 3, 0)]}…"
        print((start + one_line(reason)).rstrip())

    def _print(self, row: Row, verdict: Verdict | None) -> None:
        if self._is_empty:
            print_note(f"{row['file']}: {row['cause']}")
            return
        name, grade = self._format_name(Path(row["file"]), row["n_files"]), _grade_title(row["grade"])
        if verdict is None:
            self._n_skipped[row["error"]["code"]] += row["grade"] == SKIPPED_GRADE
            if self._is_verbose or self._n_skipped[row["error"]["code"]] <= MAX_SKIPPED_ROWS:
                self._print_line(name, grade, ("", "", ""), row["cause"])
        elif row["image_type"] in {"bias", "dark", "flat"}:
            if verdict.reason or row["grade"] != Judgement.GOOD or not self._hides_good_calibrations:
                self._print_line(name, grade, (f"({row['image_type']})", "", ""), row["cause"], cut=True)
        else:
            fwhm, unit = (row["fwhm_arcsec"], "″") if row["fwhm_arcsec"] else (row["fwhm_px"], "px")
            numbers = (
                format_fwhm(fwhm, unit) if fwhm else "-",
                "-" if row["ellipticity"] is None else f"{row['ellipticity']:.2f}",
                "-" if row["transparency"] is None else format_percent(row["transparency"]),
            )
            if row["grade"] != verdict.judgement:
                self._print_line(name, grade, numbers, row["cause"], cut=True)
                return
            needs_limit = not _is_explained_by_columns(verdict)
            reason = summarise_reason(verdict, with_numbers=needs_limit) or row["cause"]
            if is_doubtful := UNTYPED_NOTE in row["cause"]:
                reason = f"{reason} {UNTYPED_NOTE}"
            self._print_line(name, grade, numbers, reason, cut=not (needs_limit or is_doubtful))


class ChoiceOutput(GradeOutput):
    """Chooses among a camera's exposures when all are judged, because what one is worth depends on the others."""

    def __init__(self, *, sky_only: bool | None, grades: frozenset[Judgement] | None) -> None:
        super().__init__(sky_only=sky_only, grades=grades)
        self._held: list[tuple[JudgedExposure, Row]] = []

    def add_exposure(self, judged_exposure: JudgedExposure, *, has_pixel_scale: bool) -> None:
        """Hold an exposure back."""
        self.exposures.append(judged_exposure)
        if judged_exposure.summary.is_sky or not self._sky_only:
            self._held.append((judged_exposure, describe_exposure(judged_exposure, has_pixel_scale=has_pixel_scale)))

    def finish_camera(self, camera: Camera) -> None:
        """Print the chosen exposures."""
        judged = [exposure for exposure, _ in self._held]
        nights = grade_judged(camera, judged)
        graded = {exposure.exposure_id: exposure for night in nights.values() for exposure in night}
        plan = self.plans[camera.name] = plan_stacks(graded.values())

        for exposure, row in self._held:
            self._choose(row, exposure.verdict, graded[exposure.summary.exposure], plan)
        self._held.clear()

    def _choose(self, row: Row, verdict: Verdict, exposure: GradedExposure, plan: StackPlan) -> None:
        row["effective_time_s"] = exposure.effective_time_s
        row["weight"] = plan.weights.get(exposure.exposure_id)
        row["adds_depth"] = plan.adds_depth(exposure)

        if self._grades is None or plan.is_chosen(exposure, self._grades):
            self._n_chosen += 1
            self.chosen_files += row["files"]
            self._print(row, None if exposure.is_overridden else verdict)
        elif exposure.grade is Judgement.CANNOT_TELL or exposure.is_doubtful_reject or exposure.is_overridden:
            self._leave_out(row)


class RowOutput(ChoiceOutput):
    """Prints CSV or JSON."""

    def __init__(self, *, as_csv: bool, sky_only: bool | None, grades: frozenset[Judgement] | None) -> None:
        super().__init__(sky_only=sky_only, grades=grades)
        self._as_csv = as_csv
        self._rows: list[Row] = []

    def _print(self, row: Row, _verdict: Verdict | None) -> None:
        self._rows.append(row)

    def finish(self, nights: Sequence[str]) -> None:
        """Print the rows and the totals."""
        if self._as_csv:
            print_csv(COLUMNS, self._rows)
        else:
            print_json(self._rows)
        super().finish(nights)


class FileListOutput(ChoiceOutput):
    """Prints the exact names of the chosen files, as `rapid night keep` does."""

    def __init__(self, *, null: bool, sky_only: bool | None, grades: frozenset[Judgement]) -> None:
        super().__init__(sky_only=sky_only, grades=grades)
        self._file_list = ChosenFileList(null=null)

    @property
    def has_errors(self) -> bool:
        """Whether a file could not be judged, or its name could not be printed because it contains a line break."""
        return super().has_errors or not self._file_list.is_complete

    def _print(self, row: Row, verdict: Verdict | None) -> None:
        reason = summarise_reason(verdict) if verdict else row["cause"]
        worth = row["weight"] if row["adds_depth"] else None
        self._file_list.add_exposure(row["files"], Judgement(row["grade"]), reason, worth=worth)

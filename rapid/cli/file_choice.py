"""The options with which `rapid judge` and `rapid night keep` choose files by their grade, and the list that they print."""

import re
import sys
from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from pathlib import Path
from typing import Annotated

import typer

from payloads.verdict.grades import KEPT_GRADES, Judgement
from rapid.base.text.plain_text import one_line
from rapid.base.text.plurals import pluralize
from rapid.cli.file_lists import FileList
from rapid.cli.options import parse_path
from rapid.cli.output import print_note

UNTYPED_NOTE = "It has no image type and no stars, so it may be a dark or a flat."
"""Why a Bad exposure is not among the rejects, which a script may delete."""

KeepOption = Annotated[
    bool, typer.Option("--keep", help="Choose the files worth keeping: the Good and the Usable ones.")
]
RejectsOption = Annotated[bool, typer.Option("--rejects", help="Choose the Bad files, and give the reason for each.")]
GradesOption = Annotated[
    list[str] | None,
    typer.Option("--grade", metavar="GRADE", help="Choose a grade: good, usable, bad or cannot_tell; may be repeated."),
]
LinkOption = Annotated[
    Path | None,
    typer.Option(
        parser=parse_path,
        metavar="FOLDER",
        help="Put links to the chosen files into this folder. They replace earlier links.",
    ),
]
ByTargetOption = Annotated[
    bool,
    typer.Option(
        "--by-target",
        help="Sort the links by field and filter, and add their calibrations. Faint Bad exposures are included, unless you give --keep.",
    ),
]
SkyOnlyOption = Annotated[
    bool | None,
    typer.Option("--sky-only/--with-calibrations", help="Leave out biases, darks and flats, or list them too."),
]
AsCsv = Annotated[bool, typer.Option("--csv", help="Print as CSV.")]


def check_options(*formats: bool, link: Path | None, by_target: bool) -> None:
    """Refuse options that contradict each other."""
    if sum(formats) > 1:
        raise typer.BadParameter("choose only one of --null, --csv and --json")
    if by_target and link is None:
        raise typer.BadParameter("--by-target arranges links, so add --link FOLDER")


def choose_grades(texts: Sequence[str] | None, *, keep: bool, rejects: bool) -> frozenset[Judgement]:
    """Return the grades that the options choose; none if no option is given.

    An exposure that cannot be judged is neither kept nor rejected, so that no script deletes it.

    Examples
    --------
    >>> sorted(map(str, choose_grades(["Usable,Cannot tell"], keep=False, rejects=True)))
    ['bad', 'cannot_tell', 'usable']
    """
    if keep and rejects:
        raise typer.BadParameter("choose only one of --keep and --rejects")
    grades = set(KEPT_GRADES if keep else [Judgement.BAD] if rejects else [])
    for word in (word for text in texts or () for word in text.split(",")):
        try:
            grades.add(Judgement(re.sub(r"[\s-]+", "_", word.strip().lower())))
        except ValueError:
            raise typer.BadParameter(
                f"{word[:40]!r} is not one of {', '.join(Judgement)}", param_hint="--grade"
            ) from None
    return frozenset(grades)


def describe_grades(grades: Iterable[str], noun: str) -> str:
    """Return the number of exposures and that of each grade.

    Examples
    --------
    >>> describe_grades(["bad", "good", "good"], "sky exposure")
    '3 sky exposures: 2 Good, 1 Bad'
    """
    counts = Counter(grades)
    by_grade = ", ".join(f"{counts[grade]} {grade.word}" for grade in Judgement if counts[grade])
    return pluralize(counts.total(), noun) + (f": {by_grade}" if by_grade else "")


def describe_choice(n_chosen: int, grades: frozenset[Judgement]) -> str:
    """Return how many exposures were chosen, and by which grades."""
    by_grade = " or ".join(grade.word for grade in Judgement if grade in grades)
    return f"{n_chosen} chosen ({by_grade or 'all that deepen a stack'})"


class ChosenFileList(FileList):
    """Prints the files of exposures, and why each one that is not worth keeping has its grade.

    A terminal shows the reason beside the name. A pipe gets only the names, and the reasons go to standard error.
    """

    def add_exposure(self, files: Sequence[str], grade: Judgement, reason: str, *, worth: float | None) -> None:
        """Print the files of one exposure. ``worth`` is the weight of a reject that would deepen its stack."""
        if worth:
            reason += f" It is only fainter, and still worth stacking with a weight of {worth:.2g}."
        if grade in KEPT_GRADES or not sys.stdout.isatty():
            for file in files:
                self.add(file)
        if grade not in KEPT_GRADES and files:
            others = f" (+{len(files) - 1})" if len(files) > 1 else ""
            sys.stdout.flush()
            stream = sys.stdout if sys.stdout.isatty() else sys.stderr
            print(one_line(f"{files[0]}{others}: {grade.word}. {reason}"), file=stream)


def link_files(files: Sequence[str] | Mapping[str, Sequence[str]], folder: Path) -> None:
    """Make a folder of links match a list of files, and say what else has changed or is in it."""
    from rapid.outside.arrival.link_folders import update_links

    removed, others = update_links(files, folder)
    notes = [f"removed {pluralize(removed, 'link')} from {folder}, such as {link.name}" for link in removed[:1]]
    notes += [
        f"{folder} also has {pluralize(others, 'unlisted raw')}, such as {other.name}. Only the links that this "
        "version has made are removed, so check the folder before you use it"
        for other in others[:1]
    ]
    for note in notes:
        print_note(note)

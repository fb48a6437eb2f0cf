"""Decide the kind of a file from its name, and whether a file is complete.

The functions are pure; `rapid.outside.arrival.directory` reads the files and clocks. That allows the tests to cover each
race condition between the writer of a file and this reader with one row of a table.
"""

from dataclasses import dataclass
from enum import StrEnum

from rapid.definitions.camera.models import Camera
from rapid.definitions.exposure.formats import parse_name
from rapid.definitions.exposure.naming import is_expected_sensors
from rapid.errors import EmptyRawError, RawError, TruncatedRawError

UNSUPPORTED_ENDINGS = (
    *(".3fr", ".arw", ".cr2", ".cr3", ".crw", ".dng", ".nef", ".nrw", ".orf", ".pef", ".raf", ".raw", ".rw2", ".srw"),
    *(".avi", ".sbig", ".ser", ".spe", ".tif", ".tiff"),
)
"""Endings of other formats in which cameras save their data. JPEG and PNG are left out, because they are previews."""


class FileKind(StrEnum):
    """The kind of a file, from its name."""

    RAW = "raw"
    EXPECTED_SENSORS = "expected_sensors"  # the JSON file that lists the detectors of an exposure
    UNSUPPORTED = "unsupported"  # an image that cannot be read, and is reported as skipped
    OTHER = "other"


def classify_file(path: str, camera: Camera | None = None) -> FileKind:
    """Return the kind of a file from its name, for one camera or any. Temporary and hidden files are ignored.

    Examples
    --------
    >>> [classify_file(p).value for p in ("a/MC_O_20251115_000226_R22_S11.fits", "a/.x.fits.Qw3", "x.json", "x.fits.tmp")]
    ['raw', 'other', 'other', 'other']
    """
    name = path.rsplit("/", 1)[-1]
    if name.startswith("."):
        return FileKind.OTHER
    if is_expected_sensors(name):
        return FileKind.EXPECTED_SENSORS
    if parse_name(name, camera) is not None:
        return FileKind.RAW
    return FileKind.UNSUPPORTED if name.lower().endswith(UNSUPPORTED_ENDINGS) else FileKind.OTHER


class WriterState(StrEnum):
    """Whether a process has the file open for writing."""

    GONE = "gone"
    """The writer closed or renamed it, or the system reports no writer."""

    PRESENT = "present"
    UNKNOWN = "unknown"
    """The file system cannot report writers (network file systems)."""


@dataclass(frozen=True)
class SettleTimes:
    """The times for which a file must be unchanged before it is delivered (as valid) or quarantined (as invalid).

    Attributes
    ----------
    settle_s
        Waiting time for a complete file, if it is unknown whether a process is writing it [s].
    closed_s
        Waiting time for an incomplete file that is closed, because a writer may reopen it and append to it [s].
    open_s
        Waiting time for a file that a process has open for writing [s].
    """

    settle_s: float = 1.0
    closed_s: float = 5.0
    open_s: float = 60.0


@dataclass(frozen=True)
class FileState:
    """The state of a file when it was read.

    Attributes
    ----------
    problem
        Error in its content; None for a complete raw.
    unchanged_s
        Time since size or modification time last changed.
    has_unwritten_pixels
        Whether the file has its full length, but zero bytes in place of pixels. This is a guess: pixels can be zero.
    """

    writer: WriterState
    problem: RawError | None
    unchanged_s: float
    has_unwritten_pixels: bool = False


class FileAction(StrEnum):
    """The next action for a file."""

    DELIVER = "deliver"
    QUARANTINE = "quarantine"
    WAIT = "wait"


def decide_file(state: FileState, settle_times: SettleTimes) -> tuple[FileAction, float]:
    """Return the action for a file, and the seconds after which to check it again if no event comes.

    Notes
    -----
    A valid FITS structure does not prove that a file is complete: a writer may reserve the space first and write the
    pixels later. Nor does closing the file prove it, because the writer may reopen it and append more.
    """
    required_s = _required_unchanged_s(state, settle_times)
    if state.unchanged_s >= required_s:
        return (FileAction.DELIVER if state.problem is None else FileAction.QUARANTINE), 0.0
    # Poll, because no file system event may follow: writers that reserve space mostly use network shares, which send
    # none, and an open file may be closed before the file watcher has started.
    if state.has_unwritten_pixels or state.writer is WriterState.PRESENT:
        return FileAction.WAIT, min(required_s - state.unchanged_s, settle_times.settle_s)
    return FileAction.WAIT, required_s - state.unchanged_s


def _required_unchanged_s(state: FileState, settle_times: SettleTimes) -> float:
    """Return the time for which a file must be unchanged before anything is done with it."""
    if state.writer is WriterState.PRESENT or state.has_unwritten_pixels:
        return settle_times.open_s
    if state.problem is None:
        return 0.0 if state.writer is WriterState.GONE else settle_times.settle_s
    if isinstance(state.problem, TruncatedRawError | EmptyRawError):
        return settle_times.closed_s if state.writer is WriterState.GONE else settle_times.open_s
    return settle_times.settle_s if state.writer is WriterState.GONE else settle_times.closed_s

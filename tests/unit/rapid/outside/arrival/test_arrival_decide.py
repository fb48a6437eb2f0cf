"""What a file is, and whether it is complete."""

import pytest

from rapid.errors import CorruptRawError, EmptyRawError, NotFitsError, TruncatedRawError
from rapid.outside.arrival.decide import (
    FileAction,
    FileKind,
    FileState,
    SettleTimes,
    WriterState,
    classify_file,
    decide_file,
)

SETTLE_TIMES = SettleTimes(settle_s=1, closed_s=5, open_s=60)
TRUNCATED_ERROR = TruncatedRawError("cut")
EMPTY_ERROR = EmptyRawError("empty")
NOT_FITS_ERROR = NotFitsError("text")
CORRUPT_ERROR = CorruptRawError("broken")

DECISION_CASES = [
    ("whole, closed", WriterState.GONE, None, 0, FileAction.DELIVER, 0),
    ("whole, being written", WriterState.PRESENT, None, 59, FileAction.WAIT, 1),
    ("whole, held open and not touched for long", WriterState.PRESENT, None, 60, FileAction.DELIVER, 0),
    ("whole, writer unknown, just changed", WriterState.UNKNOWN, None, 0.25, FileAction.WAIT, 0.75),
    ("whole, writer unknown, settled", WriterState.UNKNOWN, None, 1, FileAction.DELIVER, 0),
    ("cut, being written", WriterState.PRESENT, TRUNCATED_ERROR, 10, FileAction.WAIT, 1),
    ("cut, closed just now", WriterState.GONE, TRUNCATED_ERROR, 0, FileAction.WAIT, 5),
    ("cut, closed long ago", WriterState.GONE, TRUNCATED_ERROR, 5, FileAction.QUARANTINE, 0),
    ("cut, writer unknown", WriterState.UNKNOWN, TRUNCATED_ERROR, 10, FileAction.WAIT, 50),
    ("cut, writer unknown, given up", WriterState.UNKNOWN, TRUNCATED_ERROR, 60, FileAction.QUARANTINE, 0),
    ("empty, just made", WriterState.PRESENT, EMPTY_ERROR, 0, FileAction.WAIT, 1),
    ("empty, closed", WriterState.GONE, EMPTY_ERROR, 6, FileAction.QUARANTINE, 0),
    ("no FITS, closed just now", WriterState.GONE, NOT_FITS_ERROR, 0, FileAction.WAIT, 1),
    ("no FITS, closed", WriterState.GONE, NOT_FITS_ERROR, 1, FileAction.QUARANTINE, 0),
    ("no FITS yet, being written", WriterState.PRESENT, NOT_FITS_ERROR, 5, FileAction.WAIT, 1),
    ("broken, writer unknown", WriterState.UNKNOWN, CORRUPT_ERROR, 1, FileAction.WAIT, 4),
    ("broken, writer unknown, given up", WriterState.UNKNOWN, CORRUPT_ERROR, 5, FileAction.QUARANTINE, 0),
]


@pytest.mark.parametrize(
    ("writer", "problem", "unchanged_s", "verdict", "wait_s"),
    [r[1:] for r in DECISION_CASES],
    ids=[r[0] for r in DECISION_CASES],
)
def test_the_action_for_each_state_of_a_file(writer, problem, unchanged_s, verdict, wait_s):
    assert decide_file(FileState(writer, problem, unchanged_s), SETTLE_TIMES) == (verdict, wait_s)


@pytest.mark.parametrize(
    ("name", "kind"),
    [
        ("MC_O_20251115_000226_R22_S11.fits", FileKind.RAW),
        ("MC_O_20251115_000226_R22_S11.fits.fz", FileKind.RAW),
        ("7024032100720-R22-S11-det094.fits.fz", FileKind.RAW),
        ("anything.FITS.gz", FileKind.RAW),
        ("MC_O_20251115_000226_R00_SG0_guider.fits", FileKind.RAW),
        ("MC_O_20251115_000226_expectedSensors.json", FileKind.EXPECTED_SENSORS),
        ("MC_O_20251115_000226_R22_S11.json", FileKind.OTHER),
        (".MC_O_20251115_000226_R22_S11.fits", FileKind.OTHER),
        (".MC_O_20251115_000226_R22_S11.fits.Qw3xYz", FileKind.OTHER),
        (".MC_O_20251115_000226_expectedSensors.json", FileKind.OTHER),
        ("MC_O_20251115_000226_R22_S11.fits.tmp", FileKind.OTHER),
        ("IMG_0042.CR2", FileKind.UNSUPPORTED),
        ("preview.jpg", FileKind.OTHER),
        ("fits", FileKind.OTHER),
        ("", FileKind.OTHER),
    ],
)
def test_a_file_is_classified_by_its_name(name, kind):
    assert classify_file(name) is kind
    assert classify_file(f"/some/where/{name}") is kind

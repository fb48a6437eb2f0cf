"""Each parser that we wrote ourselves reads a damaged input, or refuses it with its own kind of error."""

import gzip
import random
import zlib

import pytest

from rapid.base.text.site_files import read_json, read_yaml
from rapid.definitions.exposure.reader import read_info
from rapid.errors import ConfigurationError, RawError
from rapid.image_files.fits_cards import BLOCK_BYTES, header
from rapid.image_files.fits_header import scan
from rapid.system.importing.account import RowAccount
from rapid.system.importing.cameras import CameraChooser
from rapid.system.importing.files import open_table
from rapid.system.importing.quantities import ColumnFinder
from rapid.system.importing.rejected import read_rejected
from rapid.system.importing.visits import VisitCollector
from tests.support.definitions.xisf_files import DATA, FORMS, make_keyword, make_property, make_xisf

N_MUTATIONS = 100
PIECES = [*(bytes([byte]) for byte in b"019:,;-+.eE \t\n\"'<>/()[]#\0\xff"), b"", b"9" * 30, b"nan", b"1e999", b"::"]

CARDS = {"SIMPLE": True, "BITPIX": 16, "NAXIS": 2, "NAXIS1": 30, "NAXIS2": 20, "DATE-OBS": "2026-11-21T03:00:00"}
CARDS |= {"EXPTIME": 30.0, "STACKCNT": 20, "RA": "03 20 00", "DEC": -35.0, "DATASEC": "[1:30,1:20]", "OBJECT": "M" * 90}
FITS = header((key, value, "") for key, value in CARDS.items()) + DATA.ljust(BLOCK_BYTES, b"\0")
XISF = make_xisf(
    zlib.compress(DATA),
    make_keyword("EXPTIME", 30) + make_property("Observation:Time:Start", "2026-11-21T05:00:00+02:00"),
    compression=f"zlib+sh:{len(DATA)}:2",
)
LOG = b'begin_utc (UTC+2);exp_time [ms];fwhm_px;seq_num;note\n21.11.2026 03:00;1,5;2;1;"a\nb"\n61365.1;2;3;2;c\n'


def read_raw(path, camera):
    read_info(path.read_bytes(), uri=path.name, camera=camera)


def scan_raw(path, _):
    scan(path.read_bytes())


def read_log(path, camera):
    collector = VisitCollector(
        FINDER, lambda _: camera, RowAccount(), only_camera=True, nights=(0, 10**8), folder=path.parent
    )
    collector.add(open_table(path, known_columns=FINDER.known_columns))
    list(collector.take_nights())


FINDER = ColumnFinder()
PARSERS = {
    "FITS": (read_raw, FITS, RawError),
    "gzip": (read_raw, gzip.compress(FITS, mtime=0), RawError),
    "XISF": (read_raw, XISF, RawError),
    **{f"XISF, {form}": (scan_raw, FORMS[form], RawError) for form in ("subblocks", "embedded", "floats from 0 to 1")},
    "table": (read_log, LOG, ConfigurationError),
    "list of visits": (
        lambda path, _: read_rejected(path, lambda _: None),
        b"2026112000001-3, MC_O_20261120_000007 # wind\n2026112000012 to 2026112000014;cloud\n",
        ConfigurationError,
    ),
    "YAML": (lambda path, _: read_yaml(path), b"a: [1, {b: 010}]\nc:\n  - &d 'e'\n  - *d\n", ConfigurationError),
    "JSON": (lambda path, _: read_json(path), b'{"a": [1, {"b": 1.5e3}], "c": null}', ConfigurationError),
}


@pytest.mark.parametrize("kind", PARSERS)
def test_a_damaged_input_raises_only_the_error_of_its_kind(tmp_path, monkeypatch, kind):
    monkeypatch.setenv("RAPID_CAMERA_PATH", "")
    camera = CameraChooser("Small", is_named=True, folder=tmp_path).choose(())
    (read, content, error_class), rng, path, n_refused = PARSERS[kind], random.Random(0), tmp_path / "input", 0
    positions = [index for index, byte in enumerate(content[:1200]) if byte not in b" \0"]
    for _ in range(N_MUTATIONS):
        damaged = bytearray(content)
        for position in rng.sample(positions, rng.randint(1, 3)):
            piece = rng.choice(PIECES)
            # Binary formats keep their length, or hardly any damage would get past their first check.
            damaged[position : position + (len(piece) if error_class is RawError else 1)] = piece
        path.write_bytes(damaged)
        try:
            read(path, camera)
        except error_class:
            n_refused += 1
    assert 0 < n_refused < N_MUTATIONS

"""The summit's pointing script gets its offsets. Its test is skipped without the checkout (see tests/README.md)."""

import json
import os
import time
from pathlib import Path
from types import SimpleNamespace
from unittest import mock

import astropy.units as u
import pytest
from astropy.coordinates import SkyCoord

from rapid.errors import StoreError
from rapid.publish.messages import OutboxMessage
from rapid.rubin.pointing.offsets import PointingOffsetFiles
from rapid.rubin.rubintv.channels import load_catalogue
from rapid.rubin.rubintv.decide import make_row
from rapid.stores.results.models import DetectorState, DetectorStatus
from tests.support.head.real_ocps import load
from tests.support.records import make_summary

TARGET = SkyCoord(0.002, -60.0, unit="deg")
WEST_AND_NORTH = {"pointing_offset_ra_arcsec_median": -10.0, "pointing_offset_dec_arcsec_median": 18.0}
COLUMNS = {"delta Ra (arcsec)": 20.0, "delta Dec (arcsec)": -18.0}
"""The telescope points across the zero of right ascension, where an arcsecond on the sky is two of the coordinate."""


def make_measured(seq_num: int, metrics=WEST_AND_NORTH, **changes):
    return make_summary(seq_num, metrics=metrics, info={"ra_deg": TARGET.ra.deg, "dec_deg": TARGET.dec.deg}, **changes)


def deliver(folder: Path, summary) -> None:
    files = PointingOffsetFiles(folder)
    if (data := files.payload(summary, [])) is not None:
        files.send(OutboxMessage("x", lambda: None), data)


def test_the_file_and_rubintvs_table_have_the_header_minus_the_measurement(tmp_path):
    path = tmp_path / "dayObs_20261120.json"
    path.write_text('{"1": {"Filter": "r_57"}, "2": {"Filter": "g_6"}}')
    deliver(tmp_path, make_measured(2))
    deliver(tmp_path, make_measured(3, metrics={}))
    deliver(tmp_path, make_measured(4, detectors={191: DetectorStatus(state=DetectorState.FINISHED)}))
    assert json.loads(path.read_text()) == {"1": {"Filter": "r_57"}, "2": {"Filter": "g_6", **COLUMNS}}

    catalogue = load_catalogue("LSSTCam")
    assert make_row(catalogue, catalogue.cameras[0], make_measured(2)).items() >= COLUMNS.items()


@pytest.mark.parametrize("text", ["", '{"1": {', "[]", '{"1": 7}'])
def test_a_damaged_file_is_set_aside(tmp_path, text):
    (tmp_path / "dayObs_20261120.json").write_text(text)
    deliver(tmp_path, make_measured(1))
    assert json.loads((tmp_path / "dayObs_20261120.json").read_text()) == {"1": COLUMNS}
    assert (tmp_path / "dayObs_20261120.damaged").read_text() == text


def test_a_folder_that_cannot_be_written_is_an_outage(tmp_path):
    (tmp_path / "file").touch()
    with pytest.raises(StoreError, match="cannot be written"):
        deliver(tmp_path / "file", make_measured(1))


@pytest.mark.skipif("EXTERNALSCRIPTS_CHECKOUT" not in os.environ, reason="EXTERNALSCRIPTS_CHECKOUT is not set")
async def test_the_real_script_finds_where_the_telescope_points(tmp_path, monkeypatch):
    module = load("EXTERNALSCRIPTS_CHECKOUT", "lsst.ts.externalscripts.maintel.correct_pointing", monkeypatch)
    script = module["CorrectPointing"](index=1)
    # The script's path is fixed, so its root is moved into the test's folder.
    script.run.__globals__.update(Path=lambda path: tmp_path / path.lstrip("/"), current_tai=time.monotonic)
    deliver(tmp_path / "project/rubintv/LSSTCam/sidecar_metadata", make_measured(12))
    deliver(
        tmp_path / "project/rubintv/LSSTCam/sidecar_metadata", make_measured(13, dict.fromkeys(WEST_AND_NORTH, 0.1))
    )

    script.offset_source, script.group_id = module["OffsetSource"].RubinTV, "group"
    script.lsstcam, script.mtcs = mock.AsyncMock(unsafe=True), mock.AsyncMock(unsafe=True)
    script.lsstcam.take_acq.side_effect = [[2026112000012], [2026112000013]]
    script.mtcs.rem.mtptg.evt_currentTarget.aget.return_value = SimpleNamespace(
        ra=TARGET.ra.rad, declination=TARGET.dec.rad
    )
    # In this stand-in for the mount, azimuth grows to the east and elevation to the north.
    script.mtcs.azel_from_radec = lambda ra, dec: SimpleNamespace(az=ra.to(u.deg), alt=dec.to(u.deg))
    await script.run()

    script.mtcs.offset_azel.assert_awaited_once_with(
        az=pytest.approx(-10.0, abs=0.01), el=pytest.approx(18.0, abs=0.01), absorb=True
    )

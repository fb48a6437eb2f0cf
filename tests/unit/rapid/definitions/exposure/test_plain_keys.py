"""What a header says under an unusual key is read, or else the user is told."""

import pytest

from rapid.cli.camera.new import infer_camera
from rapid.definitions.exposure.header_values import HeaderValues
from rapid.definitions.exposure.processed_files import list_applied_calibs
from rapid.definitions.exposure.translate import translate
from rapid.image_files.card_parsing import parse_cards
from tests.support.small_cameras import write_small_camera


@pytest.fixture(scope="module")
def read(tmp_path_factory):
    folder = tmp_path_factory.mktemp("camera")
    camera = infer_camera(write_small_camera(folder, n=1), folder).camera
    header = {"INSTRUME": camera.name, "DATE-OBS": "2026-11-21T03:00:00"}
    return lambda **cards: translate(header | cards, camera=camera)


def test_the_keys_of_orion_camera_studio_and_a_short_exposure_time_are_read(read):
    info = read(IMAGTYP="Dark Frame", EXPT=20.0)
    assert (info.image_type, info.exposure_time_s, info.assumption) == ("dark", 20.0, None)


def test_the_note_names_a_key_that_looks_like_the_type(read):
    assert "`image_type: PICTKIND`" in read(PICTKIND="Dark Frame", EXPTIME=20.0).assumption
    assert "write IMAGETYP" in read(OBJECT="Dark Shark", EXPTIME=20.0).assumption


@pytest.mark.parametrize(("value", "is_reported"), [("100 ADU", True), (True, True), (-100, False), ("100", False)])
def test_a_pedestal_that_is_no_number_is_reported(read, value, is_reported):
    assumption = read(IMAGETYP="LIGHT", EXPTIME=20.0, CALSTAT="BD", PEDESTAL=value).assumption
    assert ("PEDESTAL" in (assumption or "")) == is_reported


@pytest.mark.parametrize(
    ("card", "kinds"),
    [
        ("HISTORY Auto Dark Subtraction", ("bias", "dark")),
        ("HISTORY  Dark Subtraction with Hot Pixel Removal", ("bias", "dark")),
        ("HISTORY Auto Dark Subtraction was switched off", ()),
        ("COMMENT Dark Subtraction", ()),
    ],
)
def test_the_history_reports_a_dark(card, kinds):
    assert list_applied_calibs(HeaderValues(parse_cards([card.encode().ljust(80)]))) == kinds

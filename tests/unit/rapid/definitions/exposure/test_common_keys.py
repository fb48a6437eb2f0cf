"""The headers of other cameras' programs give the same metadata as those of the Rubin Observatory."""

from datetime import datetime

import pytest

from rapid.definitions.camera.headers import IMAGE_TYPES, HeaderKeys
from rapid.definitions.camera.models import Camera
from rapid.definitions.camera.store import PACKAGED, load_camera
from rapid.definitions.exposure.models import ImageType
from rapid.definitions.exposure.naming import parse_raw_name
from rapid.definitions.exposure.translate import translate
from rapid.errors import HeaderError

STANDARD_RAW_NAME = parse_raw_name("SM_O_20261120_000001_R00_S00.fits")
FREE_FORM_RAW_NAME = parse_raw_name("M31_Light_R00_S00.fits")


@pytest.fixture(scope="module")
def small():
    return load_camera(str(PACKAGED / "example" / "SmallCam.yaml"))


def translate_header(camera, header, *, name=STANDARD_RAW_NAME, **headers):
    described = camera.model_copy(update={"headers": HeaderKeys.model_validate(headers)})
    return translate({"INSTRUME": camera.name, **header}, camera=described, name=name)


def test_every_image_type_can_be_the_target_of_a_mapping():
    assert set(IMAGE_TYPES) == {member.value for member in ImageType}


@pytest.mark.parametrize(
    ("spelling", "image_type"),
    [
        ("Light Frame", "science"), ("LIGHT", "science"), ("object", "science"), ("Tricolor Image", "science"),
        ("Dark Frame", "dark"), ("DARKFLAT", "dark"), ("Bias Frame", "bias"), ("zero", "bias"),
        ("Flat Field", "flat"), ("Flat Frame", "flat"), ("sky flat", "flat"), ("dome flat", "flat"),
    ],
)  # fmt: skip
def test_the_image_types_of_common_programs_are_recognised(small, spelling, image_type):
    assert translate_header(small, {"IMAGETYP": spelling, "EXPTIME": 0.5}).image_type.value == image_type


@pytest.mark.parametrize("cards", [{"IMAGETYP": "BIAS"}, {"IMAGETYP": None, "FILTER": "Opaque"}])
def test_a_long_bias_and_an_untyped_frame_behind_an_opaque_filter_are_darks(small, cards):
    assert translate_header(small, cards | {"EXPTIME": 30.0}).image_type.value == "dark"


def test_keys_of_other_observatories_are_known(small):
    eso = {"ESO DPR TYPE": "FLAT,SKY", "ESO INS FILT1 NAME": "R#642", "EXPTIME": 8.0}
    info = translate_header(small, eso)
    assert (info.image_type, info.physical_filter, info.exposure_time_s) == (ImageType.FLAT, "R#642", 8.0)
    info = translate_header(small, {"IMAGETYP": "object", "ESO DPR TYPE": "BIAS", "FILTERS": "V", "EXP_TIME": 30.0})
    assert (info.image_type, info.physical_filter, info.exposure_time_s) == (ImageType.SCIENCE, "V", 30.0)


@pytest.mark.parametrize(
    ("header", "begin"),
    [
        ({"DATE-OBS": "2026-11-20T22:15:03.5"}, "2026-11-20T22:15:40.5"),
        ({"DATE-OBS": "2026-11-20T22:15:03", "TIMESYS": "TAI"}, "2026-11-20T22:15:03"),
        ({"DATE-OBS": "2026-11-20", "UT": "22:15:03"}, "2026-11-20T22:15:40"),
        ({"DATE-OBS": "2026-11-20", "TIME-OBS": "unknown", "UT": "22:15:03"}, "2026-11-20T22:15:40"),
        ({"DATE-OBS": "2026-11-20", "MJD-OBS": 61364.75}, "2026-11-20T18:00:37"),
        ({"DATE-OBS": "20/11/98", "UT": "22:15:03", "TIMESYS": "TAI"}, "1998-11-20T22:15:03"),
        ({"DATE-OBS": "2026-11-20T22:15:60.0"}, "2026-11-20T22:16:37"),
        ({"DATE-OBS": "2026-11-20T22:15:03", "TIMESYS": "TT"}, "2026-11-20T22:14:30.816"),
        ({"DATE-OBS": "2026-11-20T22:15:03", "TIMESYS": "GPS"}, "2026-11-20T22:15:22"),
        ({"DATE-OBS": "2026-11-20T22:15:03", "TIMESYS": "UT1"}, "2026-11-20T22:15:40"),
        ({"UTDATE": "2026-11-20", "UTTIME": "22:15:3"}, "2026-11-20T22:15:40"),
        ({"JD": 2461365.25}, "2026-11-20T18:00:37"),
        ({"DATE-OBS": "2026-11-20", "MJD-OBS": 61364.0}, None),
        ({"DATE-OBS": "2026.11.20", "UT": "soon"}, None),
    ],
    ids=["UTC unless told", "TAI if told", "a time beside it", "the first time that is one", "the time of the MJD",
         "a date of the last century", "seconds rounded to 60", "terrestrial time", "GPS time", "a kind of UTC",
         "keys of a program", "a Julian date", "no time anywhere", "no date"],
)  # fmt: skip
def test_a_date_is_combined_with_a_separate_time_key(small, header, begin):
    assert translate_header(small, header).begin == (begin and datetime.fromisoformat(begin))


@pytest.mark.parametrize(
    ("header", "pointing"),
    [
        ({"RA": "10 30 00", "DEC": "-30 15 00"}, (157.5, -30.25)),
        ({"OBJCTRA": "10 30 00", "OBJCTDEC": "+30 15 00"}, (157.5, 30.25)),
        ({"RA": 157.5, "DEC": -30.25, "OBJCTRA": "1 0 0", "OBJCTDEC": "1 0 0"}, (157.5, -30.25)),
        ({"RA": 0.0, "DEC": 0.0}, (None, None)),
        ({"RA": 0.0, "DEC": 0.0, "OBJCTRA": "10 30 00", "OBJCTDEC": "-30 15 00"}, (157.5, -30.25)),
    ],
    ids=["spaces", "MaxIm DL", "degrees", "a placeholder", "a placeholder before the truth"],
)
def test_pointings(small, header, pointing):
    info = translate_header(small, {"IMAGETYP": "LIGHT", **header})
    assert (info.ra_deg, info.dec_deg) == pytest.approx(pointing)


@pytest.mark.parametrize(
    ("focus", "z_mm"),
    [({"keys": "FOCUSPOS", "unit": "step", "step_um": 2.0}, 24.0), ({"keys": ["NONE", "FOCUSPOS"], "unit": "um"}, 12.0), ("FOCUSPOS", None)],
    ids=["steps", "micrometres", "too far for millimetres"],
)  # fmt: skip
def test_the_position_of_any_focuser_is_read(small, focus, z_mm):
    assert translate_header(small, {"IMAGETYP": "FOCUS", "FOCUSPOS": 12_000}, focus=focus).focus_z_mm == z_mm


@pytest.mark.parametrize(
    ("kind", "target", "info"),
    [
        ("LIGHT", "Focus M31", "focus"),
        ("LIGHT", "autofocus", "focus"),
        ("LIGHT", "M31", "science"),
        ("FLAT", "focus", "flat"),
    ],
)
def test_a_target_named_focus_makes_a_sweep(small, kind, target, info):
    assert (
        translate_header(small, {"IMAGETYP": kind, "OBJECT": target, "FOCPOS": 9}, focus="FOCPOS").image_type.value
        == info
    )


def test_the_definition_maps_keys_date_formats_and_values(small):
    info = translate_header(
        small,
        {"KIND": "Himmel", "START": "20.11.2026 22:15:03", "NR": 12, "NIGHT": "20/11/2026", "WHEEL": "Rot", "T_S": 12.5,
         "TEL_RA": 10.5, "TEL_DEC": -30.25, "IMGTYPE": "DARK", "SHUTTIME": 3.0, "FILTER1": "g"},
        image_type={"keys": ["ART", "KIND"], "values": {"himmel": "science"}},
        begin={"keys": "START", "format": "%d.%m.%Y %H:%M:%S"},
        day_obs={"keys": "NIGHT", "format": "%d/%m/%Y"},
        seq_num="NR",
        physical_filter={"keys": ["WHEEL"], "values": {"Rot": "r_01"}},
        exposure_time_s="T_S",
        ra={"keys": "TEL_RA", "unit": "hour"},
        dec="TEL_DEC",
    )  # fmt: skip
    assert (info.image_type, info.begin) == (ImageType.SCIENCE, datetime.fromisoformat("2026-11-20T22:15:40"))
    assert (info.exposure_id, info.physical_filter, info.band, info.exposure_time_s) == (
        2026112000012,
        "r_01",
        "r",
        12.5,
    )
    assert (info.ra_deg, info.dec_deg) == pytest.approx((157.5, -30.25))


def test_exposures_without_a_number_are_numbered_by_time(small):
    header = {"DATE-OBS": "2026-11-20T22:15:03.5", "IMAGETYP": "LIGHT"}
    assert translate_header(small, header, name=FREE_FORM_RAW_NAME, preset="nina").exposure_id == 2026112019923, (
        "seconds since noon there"
    )
    with pytest.raises(HeaderError, match="SEQNUM"):
        translate_header(small, header, name=FREE_FORM_RAW_NAME)


@pytest.mark.parametrize(
    ("headers", "message"),
    [
        ({"image_type": {"keys": "KIND", "values": {"Himmel": "sky"}}}, "'sky' is not one of bias, dark"),
        ({"ra": "TEL_RA"}, "ra and dec need the same"),
        ({"preset": "maximdl"}, "'fits', 'maxim'"),
        ({"seq_num": []}, "at least 1 item"),
    ],
)
def test_a_mapping_that_cannot_work_is_refused(headers, message):
    with pytest.raises(ValueError, match=message):
        HeaderKeys.model_validate(headers)


@pytest.mark.parametrize(
    "cards",
    [
        {"EXPTIME": "30,0"},
        {"EXPOSURE": " 1,5E-1"},
        {"EXPTIME": ",5"},
        {"AIRMASS": "1,25", "CCD-TEMP": "-10,5"},
        {"OBJCTRA": "05 35 17,3", "OBJCTDEC": "-05 23 28,5"},
        {"RA": "83,82", "DEC": "-5,39", "EQUINOX": "1950,0"},
        {"MJD-OBS": "61365,125"},
        {"JD": "2461365,625"},
        {"DATE-OBS": "2026-11-21", "TIME-OBS": "03:00:01,5"},
        {"DATE-OBS": "2026-11-21T03-00-01,5"},
    ],
    ids=str,
)
def test_a_decimal_comma_is_read_like_a_point(small: Camera, cards: dict[str, str]) -> None:
    header = {"IMAGETYP": "LIGHT"}
    with_points = {key: text.replace(",", ".") for key, text in cards.items()}
    info = translate_header(small, header | cards)
    assert info == translate_header(small, header | with_points)
    assert info != translate_header(small, header)


@pytest.mark.parametrize("text", ["1,2,3", "1,200.5", "30, 0", ","])
def test_other_commas_make_no_number_and_stay_in_names(small: Camera, text: str) -> None:
    info = translate_header(small, {"IMAGETYP": "LIGHT", "EXPTIME": text, "OBJECT": "M81,82"})
    assert (info.exposure_time_s, info.object_name) == (None, "M81,82")


@pytest.mark.parametrize(
    ("cards", "has_start_time"),
    [
        ({"DATE-OBS": "1970-01-01T00:03:00"}, False),
        ({"DATE-OBS": "01/09/87", "UT": "3:30:24"}, False),
        ({"MJD-OBS": 40587.25}, False),
        ({"DATE-OBS": "1980-01-06T00:00:10", "MJD-OBS": 61365.125}, True),
    ],
    ids=str,
)
def test_a_date_before_1990_is_reported(small: Camera, cards: dict[str, str | float], has_start_time: bool) -> None:
    info = translate_header(small, cards)
    key, value = next(iter(cards.items()))
    assert info.header_conflicts["early_date"].startswith(f"{key} is {value}, but dates before 1990 are ignored")
    assert (info.begin is not None) == has_start_time


def test_an_early_date_in_a_key_that_is_not_needed_is_not_reported(small: Camera) -> None:
    assert translate_header(small, {"DATE-OBS": "2026-11-21T03:00:00", "MJD": 40587.25}).header_conflicts == {}

"""Tests of a night's headers as text: each card is stored once, and every raw's header can be restored."""

import io

import pytest
from astropy.io import fits
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st

from rapid.errors import ConfigurationError
from replay.simulated.fits_writer import header
from replay.simulated.headers import NightHeaders, SimulatedHeader

DETECTORS = ("R22_S11", "R22_S12")


def make_metadata(exposure: int, detector: str, **extra_cards: object) -> SimulatedHeader:
    obs_id = f"MC_O_20261120_{exposure:06d}"
    values = {"INSTRUME": "LSSTCam", "OBSID": obs_id, "FILENAME": f"{obs_id}_{detector}.fits", "CCDSLOT": detector[4:]}
    return SimulatedHeader(exposure, obs_id, detector, values | extra_cards)


def night() -> list[SimulatedHeader]:
    return [
        make_metadata(exposure, detector, EXPTIME=30.0 * exposure, TEMP=exposure + index / 10, SERIAL=f"E2V-{index}")
        for exposure in (1, 2)
        for index, detector in enumerate(DETECTORS)
    ]


def test_a_key_is_stored_once_at_the_level_at_which_it_varies():
    headers = NightHeaders.from_raws(night())
    assert headers.night["INSTRUME"] == "LSSTCam"
    assert headers.night["FILENAME"] == "{obs_id}_{detector}.fits"
    assert headers.detectors["R22_S12"] == {"CCDSLOT": "S12", "SERIAL": "E2V-1"}
    assert headers.exposures[2] == {"EXPTIME": 60.0}
    assert headers.raws[2, "R22_S12"] == {"TEMP": 2.1}


def test_every_raw_gets_its_own_header_back_from_the_text():
    raws = [*night(), make_metadata(3, "R22_S11", EXTRA=True, GONE=None)]
    headers = NightHeaders.from_raws(raws)
    read = NightHeaders.from_text(headers.to_text(), headers.order)
    assert read == headers
    for raw in raws:
        restored = read.get_header(raw.exposure, raw.obs_id, raw.detector)
        assert restored == raw.header
        assert list(restored) == [key for key in headers.order if key in raw.header]


values = st.one_of(
    st.none(),
    st.booleans(),
    st.integers(-(10**15), 10**15),
    st.floats(allow_nan=False, allow_infinity=False),
    st.text(st.characters(min_codepoint=32, max_codepoint=126), max_size=150).map(str.rstrip).filter(
        lambda text: "{" not in text and "}" not in text
    ),
)  # fmt: skip
names = st.sampled_from(["A", "FILTER", "LONGNAME", "HIER KEY", "DATE-OBS", "low"])


@settings(deadline=None, suppress_health_check=[HealthCheck.too_slow])
@given(st.lists(st.dictionaries(names, values, max_size=6), min_size=1, max_size=6))
def test_any_header_survives_a_round_trip(cards):
    raws = [
        SimulatedHeader(1 + index // 2, "MC_O_1", DETECTORS[index % 2], card_values)
        for index, card_values in enumerate(cards)
    ]
    headers = NightHeaders.from_raws(raws)
    read = NightHeaders.from_text(headers.to_text(), headers.order)
    for raw in raws:
        restored = read.get_header(raw.exposure, raw.obs_id, raw.detector)
        assert restored == raw.header
        assert [type(value) for value in restored.values()] == [type(raw.header[key]) for key in restored]


@pytest.mark.parametrize(
    ("text", "line"),
    [
        pytest.param("[night]\nA = what", "line 2", id="no value"),
        pytest.param("[night]\nA = 'open", "line 2", id="an open text"),
        pytest.param("[exposure x]", "line 1", id="no exposure"),
        pytest.param("[raw 1]", "line 1", id="half a name"),
        pytest.param("gibberish", "line 1", id="no card"),
    ],
)
def test_a_mistake_in_the_text_names_its_line(text, line):
    with pytest.raises(ConfigurationError, match=line):
        NightHeaders.from_text(text)


def test_astropy_reads_long_texts_and_long_names_as_they_were():
    text = "it's a long story, " * 20
    data = header(
        [("SIMPLE", True, ""), ("BITPIX", 8, ""), ("NAXIS", 0, ""), ("STORY", text, ""), ("Hier arch", 3, "")]
    )
    read = fits.Header.fromfile(io.BytesIO(data))
    assert read["STORY"].rstrip() == text.rstrip()
    assert read["HIER ARCH"] == 3


def test_non_ascii_letters_are_replaced():
    data = header([("SIMPLE", True, ""), ("BITPIX", 8, ""), ("NAXIS", 0, ""), ("OBJECT", "Señal", "")])
    assert fits.Header.fromfile(io.BytesIO(data))["OBJECT"] == "Se?al"

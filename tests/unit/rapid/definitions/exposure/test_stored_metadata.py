"""The metadata in a stored ``info`` reads back as that of the stored `ExposureInfo`."""

from datetime import datetime

import pytest

from rapid.definitions.exposure.models import ExposureInfo, ImageType
from rapid.definitions.exposure.stored_metadata import StoredMetadata
from tests.support.records import make_summary

NAMES = [
    name
    for name, member in vars(StoredMetadata).items()
    if not name.startswith("_") and not isinstance(member, property)
]

INFO = ExposureInfo(
    camera="LSSTCam",
    exposure_id=2026112000012,
    obs_id="MC_O_20261120_000012",
    controller="O",
    day_obs=20261120,
    seq_num=12,
    detector=94,
    detector_name="R22_S11",
    image_type=ImageType.SCIENCE,
    reason="survey",
    program="BLOCK-1",
    object_name="M 83",
    group_id="a",
    group_index=1,
    group_size=2,
    begin=datetime.fromisoformat("2026-11-21T03:00:00.25"),
    end=datetime.fromisoformat("2026-11-21T03:00:30.25"),
    exposure_time_s=30.0,
    physical_filter="r_57",
    band="r",
    ra_deg=204.3,
    dec_deg=-29.9,
    azimuth_deg=120.0,
    elevation_deg=60.0,
    rotator_angle_deg=0.0,
    airmass=1.15,
    focus_z_mm=-0.1,
    seeing_arcsec=0.8,
    pixel_scale_arcsec=0.4,
    sensor_temperature_c=-20.0,
    dark_temperature_c=-20.0,
    dark_time_s=30.5,
    row_order="top-down",
    rotator_position_deg=12.0,
    telescope="Newton",
    n_stacked=20,
    optics={"focal_length_mm": 800.0},
    temperature_key="FOCTEMP",
    assumption="a guess",
    requirements={"max_fwhm_arcsec": 1.2},
)


@pytest.mark.parametrize("name", [name for name in NAMES if name in ExposureInfo.model_fields])
def test_a_value_reads_back_as_it_was_stored(name):
    metadata = StoredMetadata(INFO.model_dump(mode="json"))
    assert getattr(metadata, name) == getattr(INFO, name) is not None


@pytest.mark.parametrize("value", [None, True, float("nan"), [1], [{"a": 1}]])
def test_a_damaged_value_reads_as_none(value):
    metadata = StoredMetadata(dict.fromkeys(NAMES, value))
    values = {name: getattr(metadata, name) for name in NAMES}
    assert values.pop("is_airmass_from_clock") is (value is True)
    assert (values.pop("requirements"), values.pop("excluded_amps")) == ({}, {})
    assert set(values.values()) == {None}


def test_a_summary_of_another_release_is_written_as_it_was_read():
    info = {"begin": "2026-11-21T03:00", "exposure_time_s": 30, "of_a_later_release": [1]}
    summary = make_summary(1, info=dict(info))
    assert (summary.metadata.begin.hour, summary.metadata.exposure_time_s, summary.metadata.band) == (3, 30.0, None)
    document = summary.model_dump(mode="json")
    assert document["info"] == info
    assert "facts" not in document

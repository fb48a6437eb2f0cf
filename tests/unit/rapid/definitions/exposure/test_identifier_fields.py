"""Paths, queries and bodies accept every form of days, exposures and detectors, and refuse invalid ones."""

from typing import Annotated

import pytest
from pydantic import BaseModel, ValidationError

from rapid.definitions.camera.store import load_camera
from rapid.definitions.exposure.identifier_fields import AS_DAY, AS_DETECTOR, AS_EXPOSURE, using_camera


class ExampleQuery(BaseModel):
    day: Annotated[int | None, AS_DAY] = None
    exposure: Annotated[int | None, AS_EXPOSURE] = None
    detector: Annotated[int | None, AS_DETECTOR] = None


@pytest.mark.parametrize("spelling", [94, "94", "094", "R22_S11", "r22s11", " R22-S11 "])
def test_a_detector_is_read_by_number_or_name(spelling):
    with using_camera(load_camera("LSSTCam")):
        assert ExampleQuery(detector=spelling).detector == 94


@pytest.mark.parametrize(
    ("asked", "message"),
    [
        ({"detector": "R22_S33"}, r"LSSTCam has no detector 'R22_S33' \(did you mean R22_S"),
        ({"day": "2026-13-20"}, "2026-13-20 is not an observing day"),
        ({"exposure": 202611200012}, "it has 12 digits, not 13"),
    ],
)
def test_an_invalid_value_is_refused_with_the_reason(asked, message):
    with using_camera(load_camera("LSSTCam")), pytest.raises(ValidationError, match=message):
        ExampleQuery(**asked)


def test_detector_names_need_a_camera():
    assert (ExampleQuery(day="2026-11-20").day, ExampleQuery(exposure="2026112000012").exposure) == (
        20261120,
        2026112000012,
    )
    with pytest.raises(ValidationError, match="valid integer"):
        ExampleQuery(detector="R22_S11")

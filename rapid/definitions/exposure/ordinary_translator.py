"""Read the headers of other observatories and of acquisition programs, once `common_keys` has renamed their keys."""

import re
from datetime import datetime

from rapid.definitions.camera.models import Camera
from rapid.definitions.camera.readout import Readout
from rapid.definitions.exposure.common_keys import BIAS_NAME
from rapid.definitions.exposure.header_values import HeaderValues
from rapid.definitions.exposure.header_words import NO_TARGET, parse_image_type
from rapid.definitions.exposure.mistyped_darks import MAX_BIAS_TIME_S
from rapid.definitions.exposure.models import ImageType
from rapid.definitions.exposure.processed_files import list_applied_calibs
from rapid.definitions.exposure.raw_wcs import angle_from_wcs, read_wcs
from rapid.definitions.exposure.readout_keys import (
    read_readout,
    read_rotator_position_deg,
    read_row_order,
    sensor_temperature_c,
)
from rapid.definitions.exposure.translator import Conflicts, Fields, Observation, Translator

_OPAQUE_FILTER = re.compile("opaque|dark", re.IGNORECASE)
"""The slot of a filter wheel that serves as a shutter."""


class OrdinaryTranslator(Translator):
    """Any camera without the headers of the Rubin Observatory."""

    def read_readout(self, values: HeaderValues, camera: Camera) -> Readout:
        """Return the binning, the gain and the other settings."""
        return read_readout(values, camera)

    def check_image_type(self, values: HeaderValues, conflicts: Conflicts) -> ImageType:
        """Return the image type, unless it rests on a placeholder, or the exposure time contradicts it."""
        image_type = self.image_type(values)
        if image_type is ImageType.BIAS and (time_s := self.exposure_time_s(values) or 0.0) > MAX_BIAS_TIME_S:
            conflicts["image_type"] = (
                f"Its header calls it a bias, but it was exposed for {time_s:g} s, so it counts as a dark."
            )
            return ImageType.DARK
        if image_type is ImageType.UNKNOWN and _OPAQUE_FILTER.fullmatch(self.physical_filter(values) or ""):
            return ImageType.DARK
        if image_type is ImageType.BIAS and self._is_bias_doubtful(values, self.begin(values)):
            return ImageType.UNKNOWN
        return image_type

    def _is_bias_doubtful(self, values: HeaderValues, begin: datetime | None) -> bool:
        """Return whether only an exposure time of 0 suggests a bias, and the header suggests that this is a placeholder.

        It does if it names a target, or if the file has lost its start time and the integer pixels of a raw.
        """
        if parse_image_type(*(values.text(key) for key in self.image_type_keys)) is not ImageType.UNKNOWN:
            return False
        target = values.text("OBJECT", "OBJNAME", "TARGNAME")
        if target is not None and not NO_TARGET.fullmatch(target):
            return not BIAS_NAME.search(target)
        return begin is None and (values.number("ZBITPIX", "BITPIX") or 16) < 16

    def check_exposure_time(self, observation: Observation, conflicts: Conflicts) -> float | None:  # noqa: ARG002 - as the base class
        """Return the exposure time, unless it is a placeholder."""
        exposure_time_s = self.exposure_time_s(observation.values)
        if exposure_time_s == 0.0 and observation.image_type.is_sky:
            return None  # no image of the sky is that short
        return exposure_time_s

    def check_filter(self, observation: Observation, conflicts: Conflicts) -> str | None:  # noqa: ARG002 - as the base class
        """Return the filter, which no other key repeats."""
        return self.physical_filter(observation.values)

    def read_pointing(self, observation: Observation, conflicts: Conflicts) -> Fields:  # noqa: ARG002 - as the base class
        """Return the mount's coordinates, or else those of the WCS."""
        wcs = None
        if not observation.image_type.is_calibration:
            wcs = read_wcs(observation.values, observation.camera, observation.detector)

        position = observation.position
        if position is None and wcs is not None:
            position = wcs.boresight_deg
        ra_deg, dec_deg = position or (None, None)
        return {"ra_deg": ra_deg, "dec_deg": dec_deg, "wcs": wcs, "rotator_angle_deg": _read_angle_deg(observation)}

    def describe_equipment(self, values: HeaderValues) -> Fields:
        """Return the telescope, the state of the sensor and the rotator, and what the camera's program has applied."""
        return {
            "sensor_temperature_c": sensor_temperature_c(values),
            "row_order": read_row_order(values),
            "rotator_position_deg": read_rotator_position_deg(values),
            "applied_calibs": list_applied_calibs(values),
            "telescope": values.text("TELESCOP"),
        }


def _read_angle_deg(observation: Observation) -> float | None:
    """Return the angle on the sky. The convention of ROTANGLE differs between telescopes, so the WCS goes before it."""
    if observation.values.number("ROTPA") is not None:
        return observation.angle_deg
    wcs_angle_deg = angle_from_wcs(observation.values, observation.detector, observation.camera.parity)
    return observation.angle_deg if wcs_angle_deg is None else wcs_angle_deg

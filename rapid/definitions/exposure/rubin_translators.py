"""Read the headers of the Rubin Observatory's cameras, whose stale values can be checked against other keys."""

from collections.abc import Mapping
from datetime import datetime, timedelta
from typing import Any

from rapid.definitions.camera.models import Camera
from rapid.definitions.camera.readout import Readout
from rapid.definitions.exposure.header_corrections import corrected_latiss
from rapid.definitions.exposure.header_values import HeaderValues
from rapid.definitions.exposure.header_words import EMPTY_SLOT, filter_to_band
from rapid.definitions.exposure.models import ImageType
from rapid.definitions.exposure.naming import RawName
from rapid.definitions.exposure.stale_cards import check_exposure_time, is_science_with_stale_type, list_pointings
from rapid.definitions.exposure.translator import Conflicts, Fields, Observation, Translator


class RubinTranslator(Translator):
    """Most of the observatory's cameras."""

    always_has_pointing = True

    def read_readout(self, values: HeaderValues, camera: Camera) -> Readout:  # noqa: ARG002 - as the base class
        """Return the camera's only mode."""
        return Readout()

    def check_image_type(self, values: HeaderValues, conflicts: Conflicts) -> ImageType:
        """Return the image type, unless it is left over from an earlier exposure."""
        if is_science_with_stale_type(values, conflicts):
            return ImageType.SCIENCE
        if (values.text(*self.image_type_keys) or "").upper() == "DFLAT":  # Here it is taken with the lights off.
            return ImageType.UNKNOWN
        return self.image_type(values)

    def check_exposure_time(self, observation: Observation, conflicts: Conflicts) -> float | None:
        """Return the exposure time, which on the sky must agree with the other times."""
        exposure_time_s = self.exposure_time_s(observation.values)
        if not observation.image_type.is_sky:
            return exposure_time_s
        return check_exposure_time(observation.values, exposure_time_s, conflicts)

    def check_filter(self, observation: Observation, conflicts: Conflicts) -> str | None:
        """Return the filter. On the sky, FILTBAND must agree with it, and stands in for it."""
        physical_filter = self.physical_filter(observation.values)
        if not observation.image_type.is_sky:
            return physical_filter

        filters = observation.camera.filters
        band = observation.values.text("FILTBAND")
        filter_of_band = next((name for name in filters if band and filter_to_band(name) == band), None)
        if filter_of_band and physical_filter in filters and filter_to_band(physical_filter) != band:
            conflicts["filter"] = f"FILTER is {physical_filter}, but FILTBAND is {band}."
        return physical_filter or filter_of_band

    def read_pointing(self, observation: Observation, conflicts: Conflicts) -> Fields:
        """Return the most credible of the header's pointings, and the others."""
        pointings = list_pointings(observation.values, conflicts) if observation.image_type.is_sky else []
        ra_deg, dec_deg = next(iter(pointings), None) or observation.position or (None, None)
        return {
            "ra_deg": ra_deg,
            "dec_deg": dec_deg,
            "other_pointings_deg": tuple(pointings[1:]),
            "rotator_angle_deg": observation.angle_deg,
        }

    def describe_equipment(self, values: HeaderValues) -> Fields:  # noqa: ARG002 - as the base class
        """Return nothing, because the camera's definition describes it."""
        return {}


class LatissTranslator(RubinTranslator):
    """The Auxiliary Telescope's spectrograph: it has a grating beside the filter, and its header format has changed."""

    image_type_keys = ("OBSTYPE", "IMGTYPE", "TESTTYPE")

    def correct(self, header: Mapping[str, Any], camera: Camera, name: RawName | None) -> Mapping[str, Any]:  # noqa: ARG002 - as the base class
        """Return the header with its known errors corrected."""
        return corrected_latiss(header)

    def exposure_time_s(self, values: HeaderValues) -> float | None:
        """Return the requested exposure time; LATISS does not measure its shutter time."""
        return values.number("EXPTIME", low=0.0, high=1e5)

    def physical_filter(self, values: HeaderValues) -> str | None:
        """Return filter and grating joined by ``~``, or None if neither is given."""
        filter_name, grating = values.text("FILTER"), values.text("GRATING")
        if filter_name is None and grating is None:
            return None
        parts = ["unknown" if part is None else part for part in (filter_name, grating)]
        return "~".join("empty" if EMPTY_SLOT.fullmatch(part) else part for part in parts)


class Ts8Translator(RubinTranslator):
    """Test stand 8: the date of a raw is the end of its exposure. Early ids were made from that date."""

    def begin(self, values: HeaderValues) -> datetime | None:
        """Return the start of the exposure, TAI."""
        trigger_time = values.text("DATE-TRG")
        if trigger_time is not None and trigger_time == values.text("DATE-OBS"):
            end = values.timestamp_tai("OBS")
            return end and end - timedelta(seconds=self.exposure_time_s(values) or 0.0)
        return super().begin(values)

"""The payload ``keep_calibrated``: store the calibrated image, with mask and variance, as a product."""

import json
from typing import Any, ClassVar

from pydantic import Field

from payloads.plugin import Frame, PayloadConfig, ProductFile
from rapid.errors import PayloadError

EXTENSION = "fits.fz"


class KeepCalibrated:
    """Keep the calibrated image: adds the file ``calibrated``.

    This takes seconds and tens of megabytes for a large detector. Use it in an afterburner (a pipeline that runs when the
    workers are idle), so that it does not delay the quick look.
    """

    name: ClassVar[str] = "keep_calibrated"
    version: ClassVar[str] = "1"

    class Config(PayloadConfig):
        """Precision of the stored image."""

        noise_fraction: float = Field(
            default=0.0625,
            ge=0,
            le=1,
            description="Round to this fraction of each row's noise, as usual for tile compression; 0 keeps every bit.",
        )

    def __init__(self, config: "KeepCalibrated.Config") -> None:
        self.config = config

    def run(self, frame: Frame) -> None:
        """Write the image, mask and variance as the preceding payloads have left them.

        Raises
        ------
        PayloadError
            Raised if no earlier payload has made an image with mask and variance.
        """
        # These are imported late, so that `make_header_cards` needs neither astropy nor numba.
        from payloads.isr.colours import with_sky_colour
        from payloads.keep.calibrated import write_calibrated

        files, frame = frame.files, with_sky_colour(frame)
        if frame.image is None or frame.mask is None or frame.variance is None:
            raise PayloadError("keep_calibrated needs a calibrated image with mask and variance: put it after isr")
        data = write_calibrated(
            frame.image,
            frame.mask,
            frame.variance,
            header_cards=make_header_cards(frame),
            noise_fraction=self.config.noise_fraction,
        )
        files["calibrated"] = ProductFile(data, EXTENSION, "application/fits")


def make_header_cards(frame: Frame) -> dict[str, Any]:
    """Return the header cards of a calibrated image: the exposure's metadata and the applied corrections."""
    info = frame.info
    cards: dict[str, Any] = {
        "INSTRUME": info.camera,
        "EXPID": (info.exposure_id, "exposure id"),
        "OBSID": info.obs_id,
        "DETECTOR": info.detector,
        "DETNAME": info.detector_name,
        "IMGTYPE": info.image_type.value,
        "FILTER": info.physical_filter,
        "EXPTIME": (info.exposure_time_s, "[s]"),
        "DATE-BEG": (info.begin.isoformat() if info.begin is not None else None, "TAI"),
        "RA": (info.ra_deg, "[deg] of the boresight, by the raw's header"),
        "DEC": (info.dec_deg, "[deg]"),
        "ROTPA": (info.rotator_angle_deg, "[deg]"),
        "BUNIT": frame.unit,
        "COLOURS": (frame.has_colour_filters or None, "the sensor has colour filters"),
        "APPLIED": (",".join(frame.applied), "corrections, in order"),
        "CALIBS": json.dumps(dict(sorted(frame.calib_ids.items()))),
    }
    return {key: value for key, value in cards.items() if (value[0] if isinstance(value, tuple) else value) is not None}

"""The features of the dome, the active optics and the mount."""

from enum import StrEnum

from pydantic import Field

from payloads.verdict.features.groups.record import StoredRecord


class Vignetting(StrEnum):
    """How much of the beam the dome blocks."""

    PARTIAL = "partial"
    FULL = "full"


class ActiveOptics(StrEnum):
    """The state of the loop that corrects the optics. It is also open after an ``ERROR``."""

    CLOSED = "closed"
    OPEN = "open"
    ERROR = "error"


class TelescopeState(StoredRecord):
    """What the header and the telemetry say about the telescope during the exposure. A value that they lack is None."""

    vignetting: Vignetting | None = Field(default=None, description="The most at any time; None also without any.")
    is_vignetted_throughout: bool = False
    active_optics: ActiveOptics | None = Field(default=None, description="The state at the start of the exposure.")
    azimuth_rms_arcsec: float | None = Field(default=None, description="Image motion from the axis's tracking error.")
    elevation_rms_arcsec: float | None = None
    rotator_rms_arcsec: float | None = Field(default=None, description="The same, averaged over the field.")
    camera_hexapod_travel_arcsec: float | None = Field(
        default=None, description="Distance by which the hexapod moved the image, whether commanded or not."
    )
    m2_hexapod_travel_arcsec: float | None = None
    hexapod_focus_travel_um: float | None = Field(default=None, description="Largest travel of a hexapod in z.")

"""Read what the header and the telemetry say about the dome, the active optics, the hexapods and the rotator."""

from collections.abc import Mapping
from typing import Any

from payloads.measured import get_number
from payloads.verdict.features.groups.telescope import ActiveOptics, TelescopeState, Vignetting

VIGNETTING_BY_HEADER_VALUE = {"PARTIALLY": Vignetting.PARTIAL, "FULLY": Vignetting.FULL}


def read_telescope_state(info: Mapping[str, Any], metrics: Mapping[str, Any]) -> TelescopeState | None:
    """Return the state of the telescope during an exposure; None if neither source says anything about it."""
    most, least = (
        VIGNETTING_BY_HEADER_VALUE.get(str(info.get(name)).upper()) for name in ("max_vignetting", "vignetting")
    )

    def read(name: str) -> float | None:
        value = get_number(metrics, f"mount_{name}")
        return None if value is None else round(value, 4)

    focus_travels = [read(f"{name}_focus_travel_um") for name in ("camera_hexapod", "m2_hexapod")]
    state = TelescopeState(
        vignetting=most or least,
        is_vignetted_throughout=least is not None,
        active_optics=next((loop for loop in ActiveOptics if loop == metrics.get("active_optics_loop")), None),
        azimuth_rms_arcsec=read("azimuth_image_arcsec"),
        elevation_rms_arcsec=read("elevation_image_arcsec"),
        rotator_rms_arcsec=read("rotator_image_arcsec"),
        camera_hexapod_travel_arcsec=read("camera_hexapod_travel_arcsec"),
        m2_hexapod_travel_arcsec=read("m2_hexapod_travel_arcsec"),
        hexapod_focus_travel_um=max((um for um in focus_travels if um is not None), default=None),
    )
    return None if state == TelescopeState() else state

"""Draw the FWHM over the focal plane, with the wind during the exposure."""

import numpy as np
from matplotlib.figure import Figure
from pydantic import Field

from payloads.plugin import PayloadConfig
from rapid.gather.focal_plane import FocalPlane
from summit_extras import WEATHER_TOWER, WIND


class PsfPanel:
    """Gives each CCD its FWHM above that of the median CCD, and plots these values."""

    name, version = "psf_panel", "1"

    class Config(PayloadConfig):
        """The settings that a pipeline can change."""

        sensor: int = Field(default=WEATHER_TOWER, description="The salIndex of the anemometer.")

    def __init__(self, config: Config) -> None:
        self.config = config

    def run(self, plane: FocalPlane) -> dict[str, float | None]:
        """Add the values and the picture, and return the wind."""
        fwhms = {one.detector: fwhm for one in plane.results if (fwhm := one.metrics.get("psf_fwhm_arcsec"))}
        if not fwhms:
            return {}
        excess = np.array(list(fwhms.values())) - np.median(list(fwhms.values()))
        for number, value in zip(fwhms, excess, strict=True):
            plane.detector_metrics[number]["fwhm_excess_arcsec"] = value

        _, speeds = plane.telemetry(WIND, "speed", margin_s=5.0, salIndex=self.config.sensor)
        wind = float(speeds.mean()) if len(speeds) else None

        figure = plane.pictures["psf_panel"] = Figure()
        axes = figure.subplots()
        detectors = [plane.camera.by_id[number] for number in fwhms]
        points = axes.scatter([one.x_mm for one in detectors], [one.y_mm for one in detectors], c=excess, marker="s")
        figure.colorbar(points, label="FWHM above the median [arcsec]")
        axes.set(xlabel="x [mm]", ylabel="y [mm]", title="No wind data" if wind is None else f"Wind {wind:.1f} m/s")
        return {"wind_m_per_s": wind}

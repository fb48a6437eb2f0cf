"""The payload ``donut``: a quick look at a defocused image."""

from typing import ClassVar

import numpy as np

from payloads.focus.donut import DonutSettings, donut_columns, donut_metrics, measure_donuts, warm_up_donuts
from payloads.plugin import Frame, PayloadConfig
from payloads.quality.payload import ImageQuality, QualityConfig
from payloads.quality.sky import SkyWorkspace


class DonutQuickLook:
    """Diameter, shape and defocus of the donuts of one detector.

    Writes the metrics of `payloads.focus.donut.donut_metrics`, ``sky_level_e``, ``sky_noise_e``,
    ``n_saturated_px``, ``n_bad_px``, and the table ``donuts``. A science CCD without donuts gets the metrics of the
    payload ``quality`` too, because it may be in focus.
    """

    name: ClassVar[str] = "donut"
    version: ClassVar[str] = "1"
    Config: ClassVar[type[PayloadConfig]] = DonutSettings

    def __init__(self, config: DonutSettings) -> None:
        self.config = config
        self._workspace = SkyWorkspace()
        self._quality = ImageQuality(QualityConfig())

    def warm_up(self) -> None:
        """Load the kernels, before the first image arrives."""
        warm_up_donuts()

    def run(self, frame: Frame) -> None:
        """Measure the frame's image.

        Raises
        ------
        PayloadError
            Raised if no payload has assembled the image yet.
        """
        frame.image = np.ascontiguousarray(frame.assembled("donut"), dtype=np.float32)
        measured = measure_donuts(
            frame.image,
            frame.mask,
            camera=frame.camera,
            detector=frame.detector,
            info=frame.info,
            gain=frame.gain,
            settings=self.config,
            workspace=self._workspace,
        )
        sky = measured.sky
        frame.metrics.update(donut_metrics(measured))
        frame.metrics.update(
            {
                "sky_level_e": None if sky.level is None else sky.level * frame.gain,
                "sky_noise_e": None if sky.noise is None else sky.noise * frame.gain,
                "n_saturated_px": sky.n_saturated_px,
                "n_bad_px": sky.n_bad_px,
            }
        )
        frame.tables["donuts"] = donut_columns(measured)
        self._quality.measure_stars_if_no_donuts(frame)

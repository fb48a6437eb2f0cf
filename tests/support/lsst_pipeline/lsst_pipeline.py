"""A small pipeline of LSST tasks, and frames for it."""

from pathlib import Path

import numpy as np

from payloads.plugin import Frame
from rapid.definitions.camera.store import load_camera
from rapid.definitions.exposure.models import ExposureInfo, ImageType

PIPELINE = str(Path(__file__).with_name("pipeline.yaml"))
SKY = 120.0


def make_frame(image: np.ndarray | None, **fields: object) -> Frame:
    camera = load_camera("LSSTCam")
    info = ExposureInfo(
        camera="LSSTCam", exposure_id=2026112000012, obs_id="MC_O_20261120_000012", controller="O", day_obs=20261120,
        seq_num=12, detector=94, detector_name="R22_S11", image_type=ImageType.SCIENCE, **fields,
    )  # fmt: skip
    return Frame(
        raw=None, info=info, header={"OBJECT": "M 33"}, camera=camera, detector=camera.by_id[94], image=image
    )  # fmt: skip


def make_image() -> np.ndarray:
    image = np.random.default_rng(3).normal(SKY, 4.0, (200, 300)).astype(np.float32)
    image[50, 60] = image[150, 160] = 5000.0
    return image

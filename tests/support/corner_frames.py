"""Calibrated frames of LSSTCam's corner sensors, with donuts that are traced through a telescope."""

from collections.abc import Iterator

import batoid
import numpy as np

from payloads.plugin import Frame
from rapid.definitions.camera.geometry import detector_to_focal_plane, focal_plane_to_field_angle
from rapid.definitions.camera.store import load_camera
from rapid.definitions.exposure.models import ExposureInfo, ImageType
from tests.support.traced_donuts import N_PIXELS, trace_donut


def corner_frames(
    telescope: batoid.Optic, rng: np.random.Generator, *, rotator_deg: float = 0.0, n_stars: int = 1
) -> Iterator[Frame]:
    """Yield the extra-focal and then the intra-focal half of each corner."""
    camera = load_camera("LSSTCam")
    cos, sin = np.cos(np.deg2rad(rotator_deg)), np.sin(np.deg2rad(rotator_deg))
    for name in (f"{raft}_{half}" for raft in ("R00", "R04", "R40", "R44") for half in ("SW0", "SW1")):
        detector = camera.by_name[name]
        image = np.full((detector.height, detector.width), 800.0)
        for x, y in ((2000 - 400 * index, 1000) for index in range(n_stars)):
            thy, thx = np.deg2rad(focal_plane_to_field_angle(camera, *detector_to_focal_plane(detector, x, y)))
            donut = trace_donut(telescope, cos * thx - sin * thy, sin * thx + cos * thy, defocus_mm=-detector.z_mm)
            stamp = image[y - N_PIXELS // 2 :, x - N_PIXELS // 2 :][:N_PIXELS, :N_PIXELS]
            stamp += 5e6 * np.rot90(donut.T, detector.n_quarter)
        info = ExposureInfo(
            camera="LSSTCam", exposure_id=2026112000001, obs_id="corners", controller="O", day_obs=20261120, seq_num=1,
            detector=detector.id, detector_name=name, image_type=ImageType.SCIENCE, physical_filter="r_57",
        )  # fmt: skip
        noisy = rng.normal(image, np.sqrt(image)).astype(np.float32)
        yield Frame(raw=None, info=info, header={}, camera=camera, detector=detector, image=noisy, unit="electron")

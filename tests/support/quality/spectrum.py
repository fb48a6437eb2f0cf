"""Frames with a spectrum."""

from payloads.plugin import Frame
from rapid.definitions.camera.store import load_camera
from rapid.definitions.exposure.models import ExposureInfo, ImageType


def make_frame(image) -> Frame:
    camera = load_camera("LATISS")
    detector = camera.detectors[0]
    info = ExposureInfo(
        camera="LATISS", exposure_id=2026112000001, obs_id="AT_O_20261120_000001", controller="O", day_obs=20261120,
        seq_num=1, detector=detector.id, detector_name=detector.name, image_type=ImageType.SCIENCE,
        physical_filter="empty_1~holo4_003",
    )  # fmt: skip
    return Frame(raw=None, info=info, header={}, camera=camera, detector=detector, image=image)

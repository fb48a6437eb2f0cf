"""A camera, a control state and metadata, for the head's choice of jobs."""

from rapid.coordination.control.models import ControlDocument, ControlState
from rapid.definitions.camera.store import load_camera
from rapid.definitions.exposure.models import ExposureInfo, ImageType

LSSTCAM = load_camera("LSSTCam")


def info(seq_num: int = 12, image_type: ImageType = ImageType.SCIENCE) -> ExposureInfo:
    return ExposureInfo(
        camera="LSSTCam",
        exposure_id=2026112000000 + seq_num,
        obs_id=f"MC_O_20261120_{seq_num:06d}",
        controller="O",
        day_obs=20261120,
        seq_num=seq_num,
        detector=94,
        detector_name="R22_S11",
        image_type=image_type,
    )


class Control:
    """A fixed source of the control state."""

    def __init__(self, **state: object):
        self.document = ControlDocument(version=3, state=ControlState(**state))

    async def read(self) -> ControlDocument:
        return self.document

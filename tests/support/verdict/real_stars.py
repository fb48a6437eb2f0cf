"""Judge an image of stars without a history."""

from payloads.focal_plane.statistics import focal_plane_metrics
from payloads.quality.payload import ImageQuality, QualityConfig
from payloads.verdict.judge import judge
from rapid.definitions.camera.store import load_camera
from rapid.stores.results.models import DetectorState, DetectorStatus
from tests.support.quality.quality_images import make_frame, make_sky
from tests.support.records import make_result, make_summary


def judge_alone(light, detector):
    frame = make_frame(make_sky(light.shape, level=1000.0, stars=light), detector=detector, band="r")
    ImageQuality(QualityConfig()).run(frame)
    summary = make_summary(
        metrics=focal_plane_metrics({detector: frame.metrics}),
        info={"band": "r", "airmass": 1.15, "exposure_time_s": 30.0},
        detectors={detector: DetectorStatus(state=DetectorState.FINISHED)},
    )
    rows = [make_result(detector=detector, metrics=frame.metrics, areas=frame.areas)]
    return judge(summary, load_camera("LSSTCam"), rows)

"""A document for a store of metrics."""

from datetime import UTC, datetime

from rapid.publish.metric_stores.models import MetricDocument

WHEN = datetime(2026, 11, 21, 3, 0, tzinfo=UTC)


def make_document(**changes) -> MetricDocument:
    fields = {
        "level": "detector",
        "camera": "LSSTCam",
        "run": "prompt",
        "exposure": 2026112000012,
        "day_obs": 20261120,
        "seq_num": 12,
        "pipeline": "quicklook",
        "image_type": "science",
        "physical_filter": "r_57",
        "detector": 94,
        "detector_name": "R22_S11",
        "time": WHEN,
        "values": {"psf_fwhm_arcsec": 0.8},
    }
    return MetricDocument.model_validate({**fields, **changes})

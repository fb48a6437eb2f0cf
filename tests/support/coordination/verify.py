"""The result of a build, for requests that verify calibs."""

from payloads.verification.decide import VerificationTarget, verify_detector
from payloads.verification.models import Subject
from payloads.verification.thresholds import load_thresholds
from rapid.definitions.camera.store import load_camera
from tests.support.records import make_result

CAMERA = load_camera("LSSTCam")
INPUTS = (2026112000001, 2026112000002)


def make_build_result(detector: int = 94, **c10_metrics):
    """Return the result of a bias build whose amplifiers are perfect, except for the given metrics of C10."""
    det = CAMERA.by_id[detector]
    amps = {
        amp.name: {
            "residual_mean_e": 0.0,
            "residual_stdev_e": amp.read_noise * 0.73,
            "residual_n_px": 1_000_000,
            "cr_noise_e": amp.read_noise * 0.73,
            "read_noise_electron": amp.read_noise,
            "calib_mean_electron": 0.1,
            "n_pixels_without_input": 0,
        }
        for amp in det.amps
    }
    amps["C10"].update(c10_metrics)
    metrics = {"input_level_scatter_electron": 0.1, "n_clipped_fraction": 0.003, "calib_id": f"bias-{detector}"}
    job = VerificationTarget("LSSTCam", "bias", Subject.MASTER, INPUTS[-1], 20261120, det, inputs=INPUTS)
    verification = verify_detector(job, metrics, amps, load_thresholds())
    state = "certified" if verification.outcome.is_success else "rejected"
    return make_result(
        detector=detector,
        detector_name=det.name,
        pipeline="build_bias",
        amps=amps,
        metrics={**metrics, "calib_state": state},
        verification=verification.to_stored(),
    )

"""Check that the exposures from which a calib is built belong together."""

from datetime import datetime

from pydantic import Field

from payloads.plugin import EXCLUDED, Frame, PayloadConfig
from rapid.base.runtime.mappings import select_keys
from rapid.definitions.exposure.models import ExposureInfo
from rapid.errors import PayloadError


class ValidityConfig(PayloadConfig):
    """The setting that the builds of calibs share."""

    valid_from: datetime | None = Field(
        default=None, description="Start of the calib's validity [TAI]; that of its newest exposure if left out."
    )


class UselessInputError(PayloadError):
    """An exposure has nothing to contribute to a calib, which can still be built from the others."""

    def __init__(self, info: ExposureInfo, problem: str) -> None:
        super().__init__(f"exposure {info.exposure_id} {problem}", exposure=info.exposure_id)
        self.reason = f"it {problem}"


def refuse_input(info: ExposureInfo, problem: str) -> PayloadError:
    """Return the error for an exposure from which a calib cannot be built."""
    return PayloadError(f"exposure {info.exposure_id} {problem}", exposure=info.exposure_id)


def check_detector(frame: Frame, info: ExposureInfo) -> None:
    """Raise `PayloadError` unless an exposure is an image of the detector whose calib is being built."""
    if info.is_guider:
        raise refuse_input(info, "is a guider file")
    if (info.camera, info.detector) != (frame.info.camera, frame.info.detector):
        raise refuse_input(
            info, f"is of {info.camera} {info.detector_name}, not {frame.info.camera} {frame.info.detector_name}"
        )


def record_calibration(frame: Frame, exposure: Frame, *, is_first: bool) -> None:
    """Record in a build's frame how its inputs were calibrated, and which amplifiers were excluded in all of them.

    Raises
    ------
    PayloadError
        Raised if the exposure has no image, or was not corrected by the same steps and calibs as the first one. Only
        the excluded amplifiers may differ.
    """
    if exposure.image is None or exposure.mask is None:
        raise refuse_input(exposure.info, "has no image")
    excluded = {amp: str(row[EXCLUDED]) for amp, row in exposure.amps.items() if row.get(EXCLUDED)}
    if is_first:
        frame.detector, frame.excluded_amps = exposure.detector, excluded
        frame.applied, frame.calib_ids = list(exposure.applied), dict(exposure.calib_ids)
    steps, first_steps = ([step for step in each.applied if step != "excluded_amps"] for each in (exposure, frame))
    if steps != first_steps or exposure.calib_ids != frame.calib_ids:
        raise refuse_input(
            exposure.info, f"would be calibrated unlike the others ({exposure.calib_ids}, not {frame.calib_ids})"
        )
    frame.excluded_amps = select_keys(frame.excluded_amps, excluded)

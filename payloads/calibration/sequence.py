"""The input exposures of a calib: check them, find pairs, and calibrate one at a time."""

from collections.abc import Callable, Collection, Iterator
from dataclasses import dataclass

from payloads.combine.inputs import check_detector, record_calibration, refuse_input
from payloads.isr.payload import Isr
from payloads.plugin import Frame
from rapid.base.text.plurals import pluralize
from rapid.definitions.exposure.models import ExposureInfo, ImageType
from rapid.errors import PayloadError

EXPOSURE_TIME_TOLERANCE = 1e-3
"""Exposure times with a smaller fractional difference count as equal."""


@dataclass(frozen=True)
class InputExposure:
    """One input exposure of a calib, and the function that loads it."""

    info: ExposureInfo
    load: Callable[[], Frame]


def load_input_exposures(
    frame: Frame, *, calib_name: str, image_types: Collection[ImageType], min_count: int
) -> list[InputExposure]:
    """Return the input exposures from which a calib is built.

    Parameters
    ----------
    calib_name
        Name of the calib, for messages.
    image_types
        Allowed image types.
    min_count
        Minimum number of exposures.

    Raises
    ------
    PayloadError
        Raised if there are too few, or one is of another detector or kind.
    """
    inputs = []
    for load in frame.inputs:
        info = load().info
        check_detector(frame, info)
        if info.image_type not in image_types:
            allowed = " or ".join(sorted(image_type.value for image_type in image_types))
            raise refuse_input(
                info, f"is a {info.image_type.value}, not a {allowed}: it cannot be used to build {calib_name}"
            )
        inputs.append(InputExposure(info, load))
    if len(inputs) < min_count:
        raise PayloadError(
            f"{pluralize(inputs, 'exposure')} to build {calib_name} from; {min_count} are needed",
            n_inputs=len(inputs),
        )
    return inputs


def find_flat_pairs(inputs: list[InputExposure]) -> list[tuple[InputExposure, InputExposure]]:
    """Return pairs of flats: successive ones with equal requested time and filter."""
    unpaired: list[InputExposure] = []
    pairs = []
    for input_exposure in inputs:
        time_s = input_exposure.info.requested_time_s or input_exposure.info.exposure_time_s or 0.0
        for index, other in enumerate(unpaired):
            other_time_s = other.info.requested_time_s or other.info.exposure_time_s or 0.0
            is_same_time = abs(time_s - other_time_s) <= EXPOSURE_TIME_TOLERANCE * max(time_s, other_time_s)
            if is_same_time and input_exposure.info.physical_filter == other.info.physical_filter:
                pairs.append((unpaired.pop(index), input_exposure))
                break
        else:
            unpaired.append(input_exposure)
    return pairs


def calibrate_each(frame: Frame, isr: Isr, inputs: list[InputExposure]) -> Iterator[Frame]:
    """Yield each exposure after ISR, and copy the calibration metadata of the first to ``frame``, the new calib's frame.

    Raises
    ------
    PayloadError
        Raised if an exposure would be calibrated differently from the first, or has a different size.
    """
    for index, input_exposure in enumerate(inputs):
        exposure = input_exposure.load()
        isr.run(exposure)
        record_calibration(frame, exposure, is_first=index == 0 and not frame.applied)
        yield exposure

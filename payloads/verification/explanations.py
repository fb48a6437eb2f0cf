"""Explain a failed test or a warning to observers: what was measured, its limit, and what to do."""

from collections.abc import Callable
from dataclasses import dataclass
from typing import NamedTuple

from payloads.verdict.actions import Advice
from payloads.verification.models import Interval, Outcome, TestResult


@dataclass(frozen=True)
class _Explanation:
    """The texts of a test.

    Attributes
    ----------
    finding
        A sentence without its full stop, in which ``{value}`` stands for the measured value.
    action
        What to do if the test fails.
    format_number
        Formats the value and its limit.
    """

    finding: str
    action: str
    format_number: Callable[[float], str]


def _format_plain(value: float) -> str:
    return f"{value:.0f}" if abs(value) >= 100 else f"{value:.3g}"


def _format_percent(fraction: float) -> str:
    return f"{_format_plain(float(f'{100 * fraction:.2g}'))} %"


def _format_percent_change(fraction: float) -> str:
    return f"{'+' if fraction > 0 else ''}{_format_percent(fraction)}"


def _format_electrons(value: float) -> str:
    return f"{_format_plain(value)} e⁻"


_CHECK_DARKNESS = "Check for stray light and for a stable sensor temperature, then repeat the exposures."
_CHECK_ELECTRONICS = Advice.IF_CAMERA_FAILS.value
_CHECK_GAIN = "Check `gain` in the camera's definition."

# fmt: off
_EXPLANATIONS = {
    "MEAN": _Explanation("The level differs from that of the master by {value} standard errors", _CHECK_DARKNESS, _format_plain),
    "NOISE": _Explanation("The noise differs by {value} from the expected noise", _CHECK_ELECTRONICS, _format_percent_change),
    "flat NOISE": _Explanation(
        "After flat-fielding, the scatter differs by {value} from the photon noise",
        "Check `gain` in the camera's definition. If it is right, the illumination has changed: take new flats.",
        _format_percent_change),
    "CR_NOISE": _Explanation(
        "Clipping outliers other than cosmic rays changes the noise by {value}", _CHECK_ELECTRONICS, _format_percent_change),
    "READ_NOISE": _Explanation(
        "The read noise is {value} times the nominal value",
        "Check `read_noise` and `gain` in the camera's definition. If they are right, inspect the amplifier.", _format_plain),
    "READ_NOISE_CONSISTENT": _Explanation(
        "The read noise differs by {value} from that of the certified gains", _CHECK_ELECTRONICS, _format_percent_change),
    "AMP_CORNER": _Explanation("The corner that is read first is offset by {value}", _CHECK_ELECTRONICS, _format_electrons),
    "BIAS_SHIFTS": _Explanation(
        "The number of sudden steps of the bias level during the readout is {value}", _CHECK_ELECTRONICS, _format_plain),
    "LEVEL": _Explanation("The level after the overscan is subtracted is {value}", _CHECK_DARKNESS, _format_electrons),
    "flat LEVEL": _Explanation(
        "The flat is faint: its level is {value}", "Repeat the flat with more light or a longer exposure time.",
        _format_electrons),
    "DARK_CURRENT": _Explanation("The dark current is {value}", _CHECK_DARKNESS, lambda value: f"{_format_electrons(value)}/s"),
    "LIGHT": _Explanation(
        "Light has reached the darks: their level varies by {value} across the sensor",
        "Repeat the darks at night, or with the camera covered.", lambda value: f"{_format_electrons(value)}/s"),
    "PATCH": _Explanation(
        "Light leak: a patch of the dark is brighter than the rest by {value} times the noise",
        "Repeat the darks at night, or with the camera covered.", _format_plain),
    "ZEROS": _Explanation(
        "The bias is cut off at zero in {value} of its pixels",
        "Set the camera's offset to that of the lights, high enough for no pixel to be zero, then repeat the biases.",
        _format_percent),
    "STARS": _Explanation(
        "There are {value} stars in the master flat", "Move the telescope between sky flats, and take five or more.",
        _format_plain),
    "HOT_PIXELS": _Explanation("Hot pixels cover {value} of the area", _CHECK_DARKNESS, _format_percent),
    "SATURATED": _Explanation(
        "Saturated pixels cover {value} of the area", "Repeat the flat with a shorter exposure time.", _format_percent),
    "RATIO": _Explanation(
        "After flat-fielding, the level differs by {value} from that of the CCD", _CHECK_ELECTRONICS, _format_percent_change),
    "SCATTER": _Explanation(
        "The levels of the amplifiers or CCDs scatter by {value}", "Check the illumination, then repeat the flat.",
        _format_percent),
    "flat GAIN": _Explanation(
        "The gain measured in the flats differs by {value} from the gain in use", _CHECK_GAIN, _format_percent_change),
    "LEVELS": _Explanation("The levels of the combined exposures scatter by {value}", _CHECK_DARKNESS, _format_electrons),
    "flat LEVELS": _Explanation(
        "The levels of the combined flats scatter by {value}", "Take flats with similar levels.", _format_percent),
    "INPUT_SCATTER": _Explanation(
        "The scatter between the combined exposures differs by {value} from the expected noise",
        "Repeat the exposures under steady conditions.", _format_percent_change),
    "PIXELS": _Explanation(
        "Pixels without valid data in any exposure cover {value} of the area",
        "Check the exposures for saturation, then repeat them.", _format_percent),
    "CLIPPED": _Explanation(
        "Outliers make up {value} of the pixels of the combined exposures",
        "Leave out the exposure that differs from the others, or repeat all of them.", _format_percent),
}
"""Explanations of the tests of biases, darks and flats. A key that starts with a kind applies only to that kind."""
# fmt: on


class PhysicalFault(NamedTuple):
    """A physical fault, and what to do about it. Its code stays the same if its texts are reworded."""

    code: str
    name: str
    action: str


_DEAD = PhysicalFault("dead", "Dead amplifier", _CHECK_ELECTRONICS)
_CHANGED_BIAS = PhysicalFault("changed_bias", "Changed bias level", _CHECK_ELECTRONICS)
_STRAY_LIGHT = PhysicalFault("stray_light", "Light leak or warm sensor", _CHECK_DARKNESS)
_UNEVEN_LIGHT = PhysicalFault(
    "uneven_light", "Shaded or unevenly lit flat", "Check the dome, the screen and the lamp, then repeat the flats."
)
_CHANGED_GAIN = PhysicalFault("changed_gain", "Changed gain", _CHECK_ELECTRONICS)

MIN_LIVE_RATIO = -0.9
"""Value of the test RATIO below which an amplifier shows no light."""

TESTS_BY_PRECEDENCE = ("READ_NOISE", "ZEROS", "SATURATED", "LEVEL", "LIGHT", "PATCH", "DARK_CURRENT", "MEAN", "RATIO")
"""The tests that point to a cause. A fault that fails one of them often fails the later ones and all others too."""

_EXPLAINED_KINDS = frozenset({"bias", "dark", "flat"})


def explain_test(result: TestResult, kind: str) -> tuple[str, str]:
    """Return what a test has found, with its value and limit, and the action to take if it has failed.

    The finding has no final full stop. It names the test, so that its entry in the thresholds can be found.
    """
    explanation = _find_explanation(result.test, kind)
    if explanation is None or kind not in _EXPLAINED_KINDS:
        explanation = _Explanation(
            "The measured value is {value}",
            _CHECK_ELECTRONICS,
            lambda value: f"{_format_plain(value)} {result.unit}".rstrip(),
        )
    if result.value is None:
        return f"The test {result.test} has no value: {result.note or 'it was not measured'}", ""
    has_failed = result.outcome is Outcome.FAIL
    limit = _find_crossed_limit(result.value, (result.error if has_failed else result.warn) or result.warn)
    limit_text = "" if limit is None else f", limit {explanation.format_number(limit)}"
    finding = explanation.finding.format(value=explanation.format_number(result.value))
    return f"{finding} (test {result.test}{limit_text})", explanation.action if has_failed else ""


def _find_explanation(test: str, kind: str) -> _Explanation | None:
    return _EXPLANATIONS.get(f"{kind} {test}") or _EXPLANATIONS.get(test)


def blames_electronics(cause: str, kind: str) -> bool:
    """Return whether a failure only asks for a repeat that confirms a fault of the camera.

    ``cause`` is the metric ``verify_cause``: a test, and the code of a fault if it indicates one.
    """
    test, _, fault = cause.partition(" ")
    if fault:
        return fault in {_DEAD.code, _CHANGED_BIAS.code, _CHANGED_GAIN.code}
    explanation = _find_explanation(test, kind)
    return explanation is None or explanation.action is _CHECK_ELECTRONICS


def name_fault(result: TestResult, kind: str, *, is_widespread: bool) -> PhysicalFault | None:
    """Return the fault that a failed test indicates; None if its finding already says so, or if it is unknown.

    ``is_widespread`` says whether the test objects to much of the CCD, as for light, or to few of its amplifiers.
    """
    if result.outcome is not Outcome.FAIL or result.value is None or kind not in _EXPLAINED_KINDS:
        return None
    if result.test == "READ_NOISE":
        return (
            _DEAD
            if result.value < 1.0
            else PhysicalFault("noisy", "Noisy amplifier", _EXPLANATIONS["READ_NOISE"].action)
        )
    if result.test in {"MEAN", "DARK_CURRENT"}:
        return _STRAY_LIGHT if is_widespread and result.value > 0 else _CHANGED_BIAS
    if kind != "flat":
        return None

    if not is_widespread and result.test in {"LEVEL", "RATIO"}:
        return _DEAD if result.test == "LEVEL" or result.value < MIN_LIVE_RATIO else _CHANGED_GAIN
    if result.test in {"RATIO", "SCATTER"} or (result.test == "NOISE" and result.value > 0):
        return _UNEVEN_LIGHT
    return None


def _find_crossed_limit(value: float, interval: Interval | None) -> float | None:
    if interval is None:
        return None
    return interval.low if interval.low is not None and value < interval.low else interval.high

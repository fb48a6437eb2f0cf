"""Models of causes of a poor image, with their evidence.

Every `Cause` has `Evidence`: numbers with their errors that a user can check. ``text`` and ``advice`` are for observers
during the night: a few plain words, and the next step. Sizes are in the unit of the effect on the image: arcseconds
added in quadrature to the image's width, magnitudes of lost light, or a fraction of the focal plane.
"""

from enum import StrEnum
from typing import Any

from pydantic import Field, model_validator

from rapid.documents import FixedDocument


class CauseKind(StrEnum):
    """The possible causes. The value is stored, and scripts compare it."""

    ATMOSPHERE = "atmosphere"
    """The seeing: the rest of the image's width after all other causes are subtracted."""

    FOCUS = "focus"
    TILT = "tilt"
    """Focus changes over the field: the camera, or its focal plane, is tilted."""

    ABERRATIONS = "aberrations"
    """Astigmatism, coma and higher terms: the mirrors' shape, or their alignment."""

    TRACKING = "tracking"
    """The telescope drifted, or does not track at all: all stars are elongated in one direction."""

    WIND_SHAKE = "wind_shake"
    """The telescope shook: seen by the mount's encoders."""

    MOTION = "motion"
    """All stars are elongated in one direction, and no telemetry distinguishes a drift from wind."""

    BLUR = "blur"
    """Stars are wide, and the measurements do not show the cause."""

    CLOUDS = "clouds"
    PATCHY_CLOUDS = "patchy_clouds"
    NO_STARS = "no_stars"
    """The sky has light but no stars: thick cloud, or far out of focus."""

    LIGHT_MISSING = "light_missing"
    """Stars and sky are equally faint: the beam is obstructed, or the shutter closed early."""

    WRONG_FILTER = "wrong_filter"
    """More light than the filter in the header transmits."""

    COVER_CLOSED = "cover_closed"
    """No light from the sky: mirror covers, dome slit, or shutter."""

    MOON = "moon"
    TWILIGHT = "twilight"
    STRAY_LIGHT = "stray_light"
    BRIGHT_SKY = "bright_sky"
    """The sky is bright, and neither moon nor sun explains it."""

    WRONG_FIELD = "wrong_field"
    DEAD_AMPS = "dead_amps"
    NOISY_AMPS = "noisy_amps"
    UNSTABLE_BIAS = "unstable_bias"
    MISSING_DETECTORS = "missing_detectors"
    """Not read out, not processed, or failed."""

    CALIBRATION = "calibration"
    """A calibration exposure failed a test of its verification."""

    DARK_PART = "dark_part"
    """A part of the field gets less light, of stars and sky alike: the dome or something else in the beam."""

    STARS_MISSING = "stars_missing"
    """Stars are missing though the sky and the other stars are bright: frost or dew."""

    OVEREXPOSED = "overexposed"
    """Most pixels are saturated."""

    READ_OUT_FAILED = "read_out_failed"
    """The raws have no signal or only a part of it, not even the noise of the read-out."""

    STREAKS = "streaks"
    """Satellites or an aeroplane crossed the field."""

    DOUBLE_STARS = "double_stars"
    """Every star is there twice: the telescope moved from one place to another."""


MENDABLE = frozenset(
    {
        CauseKind.FOCUS,
        CauseKind.TILT,
        CauseKind.ABERRATIONS,
        CauseKind.TRACKING,
        CauseKind.DOUBLE_STARS,
        CauseKind.MOTION,
        CauseKind.WIND_SHAKE,
        CauseKind.LIGHT_MISSING,
        CauseKind.WRONG_FILTER,
        CauseKind.COVER_CLOSED,
        CauseKind.WRONG_FIELD,
        CauseKind.DARK_PART,
        CauseKind.OVEREXPOSED,
        CauseKind.READ_OUT_FAILED,
        CauseKind.STRAY_LIGHT,
        CauseKind.BRIGHT_SKY,
    }
)
"""Causes that people can fix: not air, clouds, moon, sun or broken electronics."""

COST, PLACE = "costs of this exposure's science", "where in the field"
"""Evidence with a meaning for programs too. It is evidence, and no field, so that earlier releases can read a verdict."""


class Evidence(FixedDocument):
    """One number that supports a cause."""

    what: str = Field(description='The measured quantity in words: "focus offset, from the corner donuts".')
    value: float | str
    error: float | None = Field(default=None, description="One standard deviation; None if unknown.")
    unit: str = Field(default="", description='Unit for display: "″", "mag", "µm"; empty for a plain number.')


NEAREST_KNOWN = {
    CauseKind.DARK_PART: CauseKind.LIGHT_MISSING,
    CauseKind.STARS_MISSING: CauseKind.PATCHY_CLOUDS,
    CauseKind.OVEREXPOSED: CauseKind.BRIGHT_SKY,
    CauseKind.READ_OUT_FAILED: CauseKind.DEAD_AMPS,
    CauseKind.STREAKS: CauseKind.STRAY_LIGHT,
    CauseKind.DOUBLE_STARS: CauseKind.MOTION,
}
"""For kinds that releases up to commit 2e0fdabf refuse: the nearest one that they know. They may read a store or board to
which newer roles write."""

KIND, COMPONENTS = "kind of cause", "components"


class Cause(FixedDocument):
    """A cause of a poorer image."""

    @model_validator(mode="before")
    @classmethod
    def _restore_kind(cls, document: Any) -> Any:
        """Take the exact kind from the evidence of a stored cause; see `to_stored`."""
        evidence = document.get("evidence") if isinstance(document, dict) else None
        if evidence and isinstance(evidence[-1], dict) and evidence[-1].get("what") == COMPONENTS:
            document = document | {"components": evidence[-1]["value"].split("\n"), "evidence": evidence[:-1]}
            evidence = evidence[:-1]
        if not evidence or not isinstance(evidence[-1], dict) or evidence[-1].get("what") != KIND:
            return document
        return document | {"kind": evidence[-1]["value"], "evidence": evidence[:-1]}

    def to_stored(self) -> dict[str, Any]:
        """Return it as JSON that earlier releases can read: they get the nearest kind, and the exact one as evidence."""
        document = self.model_dump(mode="json", exclude={"components"})
        if self.kind in NEAREST_KNOWN:
            exact = Evidence(what=KIND, value=self.kind.value).model_dump(mode="json")
            document |= {"kind": NEAREST_KNOWN[self.kind].value, "evidence": [*document["evidence"], exact]}
        if self.components:
            document["evidence"].append(Evidence(what=COMPONENTS, value="\n".join(self.components)).model_dump())
        return document

    kind: CauseKind
    size: float | None = Field(
        default=None, description="Size of its effect on the image, in ``unit``; widths add in quadrature."
    )
    error: float | None = Field(default=None, description="One standard deviation of the size.")
    unit: str = ""
    text: str = Field(description='A few words, to stand in a sentence: "focus 1.1″".')
    advice: str = Field(default="", description="The next step, one sentence; empty if there is none.")
    evidence: tuple[Evidence, ...] = Field(min_length=1)
    components: tuple[str, ...] = Field(
        default=(), description='Names of the affected CCDs or amplifiers: "R22_S11 C00".'
    )

    @property
    def cost(self) -> float | None:
        """Part of the exposure's science that it costs, from 0 to 1; None if unknown."""
        percent = self._evidence(COST)
        return percent / 100 if isinstance(percent, int | float) else None

    @property
    def cost_error(self) -> float:
        """One standard deviation of the cost; 0 if unknown."""
        return next((one.error or 0.0 for one in self.evidence if one.what == COST), 0.0) / 100

    @property
    def place(self) -> str:
        """Affected part of the field, such as ``on the left``; empty for all of it."""
        return str(self._evidence(PLACE) or "")

    @property
    def is_mendable(self) -> bool:
        """Whether people can repair it now, so that the next exposure is better."""
        return self.kind in MENDABLE

    def _evidence(self, what: str) -> float | str | None:
        return next((one.value for one in self.evidence if one.what == what), None)


def cost_of(part: float, error: float | None = None) -> Evidence:
    """Return the part of an exposure's science that a cause costs, as evidence.

    Examples
    --------
    >>> cost_of(0.334).value
    33.0
    """
    percent = round(100 * min(max(part, 0.0), 1.0))
    return Evidence(what=COST, value=percent, error=round(100 * error, 1) if error else None, unit="%")

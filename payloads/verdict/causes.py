"""The table of causes: everything that a verdict can report, with its sentences, its group and its role.

To add a cause, add one row to `CauseKind` and one rule to `payloads.verdict.rules`. Pages, alerts, stores and
reports need no change.

An action must be safe if a tired observer follows it literally and the diagnosis is wrong. No action opens or switches
on anything. One that leaves the decision to the next exposures needs a row in `payloads.verdict.actions.DECISIONS`.
Only those begin with "If". A condition that only the observer can see is worded as a check to make.
"""

from dataclasses import dataclass, field
from enum import Enum, StrEnum, auto
from typing import NamedTuple, Self

from payloads.verdict.actions import DECISIONS, REPEATED_SUFFIX, Advice
from payloads.verdict.grades import Judgement, LimitedQuantity

FWHM, ELLIPTICITY, TRANSPARENCY, SKY, USABLE, TIME = LimitedQuantity
BAD = Judgement.BAD


class CauseGroup(StrEnum):
    """Causes that are one problem to an observer. Thickening cloud is ``clouds``, ``patchy_clouds``, then ``no_stars``."""

    TRANSPARENCY = "transparency"
    IMAGE_QUALITY = "image_quality"
    TRACKING = "tracking"
    SKY_BACKGROUND = "sky_background"
    CAMERA = "camera"
    TARGET_LOST = "target_lost"


LIGHT, WIDTH, MOVEMENT, BACKGROUND, CAMERA, TARGET = CauseGroup
SHAPE_GROUPS = frozenset({WIDTH, MOVEMENT})
STAR_GROUPS = frozenset({LIGHT, None})
"""The groups of the causes that are found from the absence or the identity of stars."""


class Role(Enum):
    """How a cause relates to others that show in the same exposure. `payloads.verdict.precedence` has the rules."""

    NO_IMAGE = auto()
    """If its message has a grade, the exposure is no image of the sky, and nothing else is reported."""

    DECLARED = auto()
    """It is intended, and excuses the causes of its group."""

    SWEEP = auto()
    """It is intended, and replaces the causes of its group with their actions. It keeps their grade."""

    SUBSYSTEM = auto()
    """It names the part that has spoiled the stars, and replaces the causes that only describe their shape."""

    SPECIFIC = auto()
    """It has evidence of its own."""

    GENERAL = auto()
    """It gives way to an earlier cause of its group that accounts for its loss, and to any hard failure."""

    CONSEQUENCE = auto()
    """Many faults produce it, so it gives way to any cause that accounts for its loss."""


class CauseMessage(NamedTuple):
    """One variant of the text and advised action for a cause. Both are templates for `payloads.verdict.sentences`.

    Attributes
    ----------
    grade
        The best grade that the exposure can get, even if it meets all requirements. `BAD` marks a hard failure.
    explains
        Requirements that this variant can explain, besides those of its cause.
    role
        Its role, if that differs from the role of its cause.
    alert_group
        The group of its alerts, if that differs from the group of its cause.
    title
        Its title, if that of its cause would mislead.
    """

    text: str
    action: str = ""
    grade: Judgement | None = None
    explains: tuple[LimitedQuantity, ...] = ()
    role: Role | None = None
    alert_group: CauseGroup | None = None
    title: str = ""


@dataclass(frozen=True)
class CauseSpec:
    """The description of a cause.

    Attributes
    ----------
    title, meaning
        The name of the cause, and an explanation for observers.
    messages
        The ways to report it, by variant. The first is the default. Each conditional action adds one for its decision.
    explains
        The requirements that an exposure can miss because of it.
    group
        The group of its alerts; None for a group of its own.
    role
        Whether it gives way to other causes.
    is_actionable
        Whether the observer can correct it, so that the next exposure is better.
    is_always_reported
        Whether it is reported however little effective exposure time it costs.
    """

    title: str
    meaning: str
    messages: dict[str, CauseMessage] = field(default_factory=dict)
    explains: tuple[LimitedQuantity, ...] = ()
    group: CauseGroup | None = None
    role: Role = Role.SPECIFIC
    is_actionable: bool = False
    is_always_reported: bool = False

    def __post_init__(self) -> None:
        for variant, message in list(self.messages.items()):
            if decision := DECISIONS.get(message.action):
                self.messages[f"{variant}{REPEATED_SUFFIX}"] = message._replace(action=decision.advice)


class CauseKind(StrEnum):
    """The causes that a verdict can report. The value is stored, and is what scripts compare.

    If an exposure has several hard failures, the one that comes first in this table is the main cause. Within a group, the
    more specific causes come first.
    """

    spec: CauseSpec

    def __new__(cls, value: str, spec: CauseSpec | None = None) -> Self:
        """Create a member from a row of the table."""
        member = str.__new__(cls, value)
        member._value_ = value
        member.spec = spec or CauseSpec(value, "")
        return member

    # fmt: off

    # Exposures without a usable image.

    OVEREXPOSED = "overexposed", CauseSpec(
        "Overexposed", "Far more light reaches the camera than it can record.",
        {"field": CauseMessage("Overexposed: {fraction:percent} of the pixels are saturated",
                          "Keep the shutter closed until you have found the source of the light. For a flat, shorten the "
                          "exposure instead.", BAD),
         "daylight": CauseMessage("Overexposed by daylight or twilight: the sun is at an altitude of {altitude:.0f}°",
                             "Observe when the sun is lower, or shorten the exposures.", BAD),
         "spectrum": CauseMessage("Saturated spectrum: {fraction:percent} of the first order is lost",
                             "Repeat it with half the exposure time, or less.", BAD),
         "region": CauseMessage("Saturated region: {unusable:percent} of the field is saturated{place}",
                           "Check whether the target is this bright; if not, look for a light in the dome.")},
        explains=(USABLE, TIME), is_actionable=True, group=BACKGROUND, role=Role.NO_IMAGE)
    READ_OUT_FAILED = "read_out_failed", CauseSpec(
        "Readout failure", "The raws have no signal, only a part of it, or the pixels of an earlier exposure.",
        {"empty": CauseMessage("Readout failure: the raws contain no signal, not even read noise", Advice.IF_CAMERA_FAILS, BAD),
         "repeated": CauseMessage("Readout failure: the camera sent an earlier image again", Advice.IF_CAMERA_FAILS, BAD),
         "swapped": CauseMessage("Readout failure: two parts of the image have changed places", Advice.IF_CAMERA_FAILS, BAD),
         "region": CauseMessage("Incomplete readout: {lost:percent} of the field is empty{place}", Advice.IF_CAMERA_FAILS)},
        explains=(USABLE, TIME), is_actionable=True, group=CAMERA, role=Role.NO_IMAGE)
    LOOKS_LIKE_FLAT = "looks_like_flat", CauseSpec(
        "Probably a flat", "The image is bright and has no stars, but its header says that it is a science exposure.",
        {"flat": CauseMessage("This looks like a flat: it is evenly lit to {level:,.0f} e⁻ and has no stars",
                         "Check whether it is one; if so, correct the image type in the header.", Judgement.CANNOT_TELL)},
        is_always_reported=True, role=Role.NO_IMAGE)
    NO_STAR_FIELD = "no_star_field", CauseSpec(
        "No star field", "The sources are misshapen, but nothing shows that they are stars.",
        {"other": CauseMessage("This does not look like a star field, so the shapes of its sources are not judged",
                          grade=Judgement.CANNOT_TELL)},
        is_always_reported=True, role=Role.NO_IMAGE)
    COVER_CLOSED = "cover_closed", CauseSpec(
        "No light from the sky", "Neither stars nor sky background reach the camera.",
        {"dark": CauseMessage("No light from the sky: the dome, a cover or the shutter may be closed",
                         "Find out what is closed, and why, before anything is opened.", BAD),
         "dome": CauseMessage("No stars: the header says that the dome blocks the whole beam", Advice.CHECK_DOME, BAD)},
        is_actionable=True, group=LIGHT, role=Role.NO_IMAGE)

    # The shape of stars.

    MOVING_TARGET = "moving_target", CauseSpec(
        "Moving target", "The telescope follows a body of the solar system, so that the stars are trailed.",
        {"trails": CauseMessage("Moving target: stars are trailed by {length:size}, as expected"),
         "followed": CauseMessage("Probably a moving target: stars are trailed by {length:size}, and a source stays sharp in most exposures")},
        explains=(FWHM, ELLIPTICITY), is_always_reported=True, group=MOVEMENT, role=Role.DECLARED)
    ROTATOR = "rotator", CauseSpec(
        "Rotator fault", "The field turned during the exposure. Stars are arcs about its centre, and longest at its edge.",
        {"arcs": CauseMessage("Rotator fault: the field turned by {angle:.2g}°, and stars at its edge are arcs of {length:size}",
                         Advice.CHECK_ROTATOR),
         "telemetry": CauseMessage("Rotator fault: its tracking error adds {blur:size} of blur", Advice.CHECK_ROTATOR)},
        explains=(FWHM, ELLIPTICITY, USABLE, TIME), is_actionable=True, group=MOVEMENT, role=Role.SUBSYSTEM)
    HEXAPOD = "hexapod", CauseSpec(
        "Hexapod motion", "The hexapod of the camera or of the secondary mirror moved while the shutter was open.",
        {"telemetry": CauseMessage("Hexapod motion: {hexapod} moved during the exposure, which adds {blur:size} of blur",
                              Advice.IF_HEXAPOD_MOVES)},
        explains=(FWHM, ELLIPTICITY, USABLE, TIME), is_actionable=True, group=MOVEMENT, role=Role.SUBSYSTEM)
    ACTIVE_OPTICS = "active_optics", CauseSpec(
        "No active optics", "The loop of the active optics is open, so nothing corrects the focus and the mirrors.",
        {"open": CauseMessage("Taken without active optics: the loop is open, and the optics blur the stars",
                         "Check whether that is intended; if not, find out why the loop is open."),
         "error": CauseMessage("Taken without active optics: the loop has failed, and the optics blur the stars",
                          "Find out why the loop of the active optics has failed.")},
        explains=(FWHM, ELLIPTICITY, TIME), is_actionable=True, group=WIDTH, role=Role.SUBSYSTEM)
    TRACKING = "tracking", CauseSpec(
        "Tracking error", "The telescope drifted, moved or did not track. All stars are elongated or smeared in the same way.",
        {"drift": CauseMessage("Tracking error: a drift adds {blur:size} of blur", "Check the mount's tracking and the guider."),
         "trails": CauseMessage("Tracking error: stars are trails of {length:size}",
                           "Check that the mount is tracking before the next long exposure.", BAD),
         "stopped": CauseMessage("Tracking has stopped: there are no stars, and the right ascension runs on with the sky",
                            "Find out why the mount has stopped. It may have reached a limit.", BAD),
         "smeared": CauseMessage("The telescope moved: {fraction:percent} of the starlight is in tails or secondary images, up to {length:size} away",
                            Advice.IF_MOUNT_FAILS, BAD),
         "excursion": CauseMessage("The mount left its track: stars have sharp cores, and much of their light is in trails",
                              Advice.IF_MOUNT_FAILS, BAD),
         "brief": CauseMessage("The mount left its track for a moment: bright stars may have faint trails",
                          Advice.IF_MOUNT_SLIPS),
         "tails": CauseMessage("Faint tails: {fraction:percent} of the starlight is up to {length:size} from the stars",
                          Advice.IF_TAILED, Judgement.USABLE)},
        explains=(FWHM, ELLIPTICITY, TIME), is_actionable=True, group=MOVEMENT)
    DOUBLE_STARS = "double_stars", CauseSpec(
        "Doubled stars", "Every star appears twice, because the telescope jumped during the exposure.",
        {"jump": CauseMessage("Doubled stars: the telescope jumped by {distance:size}", Advice.IF_JUMPS, BAD)},
        is_actionable=True, group=MOVEMENT)
    WIND_SHAKE = "wind_shake", CauseSpec(
        "Wind shake", "The encoders or the guide stars show that the telescope shook.",
        {"shake": CauseMessage("Wind shake: it adds {blur:size} of blur", "Point away from the wind, or close the vents on its side.")},
        explains=(FWHM, ELLIPTICITY, TIME), is_actionable=True, group=MOVEMENT)
    MOTION = "motion", CauseSpec(
        "Elongated stars", "All stars are elongated in one direction. No telemetry distinguishes tracking from wind, "
        "or from the defocus of astigmatic optics.",
        {"once": CauseMessage("Elongated stars: axis ratio {ratio:.2f}, from tracking or wind", Advice.IF_ELONGATED),
         "persistent": CauseMessage("Elongated stars: axis ratio {ratio:.2f}, from tracking or wind", Advice.CHECK_GUIDING),
         "oval": CauseMessage("Elongated stars: axis ratio {ratio:.2f}, and also wide and flat, from tracking, wind or focus",
                         "Take a short exposure. If its stars are round, check guiding and wind; if not, run a focus sweep."),
         "constant": CauseMessage("Elongated stars: axis ratio {ratio:.2f} at any exposure time, from focus, optics or vibration",
                             "Run a focus sweep. If the stars stay elongated, check the collimation and the wind."),
         "in_focus": CauseMessage("Elongated stars: axis ratio {ratio:.2f} at any exposure time and at best focus, from optics or vibration",
                             "Check the collimation and the wind."),
         "unconfirmed": CauseMessage("Elongated source: axis ratio {ratio:.2f}. With so few sources, it may be a galaxy or a cosmic "
                                "ray rather than a trailed star")},
        explains=(FWHM, ELLIPTICITY, TIME), is_actionable=True, group=MOVEMENT)
    FOCUS = "focus", CauseSpec(
        "Defocus", "The camera is not at best focus. Stars become wider and flatter, then discs or rings.",
        {"move": CauseMessage("Defocus: it adds {blur:size} of blur", Advice.MOVE_HEXAPOD),
         "side_unknown": CauseMessage("Defocus of {offset:.0f} µm: it adds {blur:size} of blur", Advice.FIND_DIRECTION),
         "uncertain": CauseMessage("Defocus: it adds {blur:size} of blur", Advice.MEASURE_OFFSET),
         "sweep": CauseMessage("Defocus: it adds {blur:size} of blur", Advice.SWEEP_FOCUS),
         "rings": CauseMessage("Defocus: stars are discs or rings {diameter:size} across",
                          Advice.SWEEP_FOCUS_UNLESS_DELIBERATE, BAD),
         "steady": CauseMessage("Steady defocus: stars are {diameter:size} across in all exposures of this target",
                           "Is it deliberate? If so, grade this exposure Good. If not, run a focus sweep.", Judgement.USABLE),
         "focuser": CauseMessage("Defocus: the FWHM has grown by {growth:percent} since the focuser moved to {current}",
                            Advice.RETURN_FOCUSER),
         "focuser_rings": CauseMessage("Defocus: stars are discs or rings {diameter:size} across, with the focuser at {current}",
                                  Advice.SET_FOCUSER_UNLESS_DELIBERATE, BAD),
         "expected": CauseMessage("Defocus: the FWHM has grown by {growth:percent}, and best focus is expected at {expected}",
                             Advice.SET_FOCUSER),
         "flatter": CauseMessage("Probably defocus: stars are {growth:percent} wider and have flatter profiles than usual", Advice.SWEEP_FOCUS),
         "flat": CauseMessage("Probably defocus: stars have flat tops and a FWHM of {fwhm:size}",
                         Advice.CHECK_USUAL_WIDTH, Judgement.USABLE),
         "slight": CauseMessage("Defocus or vibration: stars have flatter profiles than usual", Advice.IF_WIDE)},
        explains=(FWHM, ELLIPTICITY, TIME), is_actionable=True, group=WIDTH)
    DELIBERATE_DEFOCUS = "deliberate_defocus", CauseSpec(
        "Deliberate defocus", "The defocus is a part of a focus sweep, or the header, a limit on the FWHM or an observer "
        "says that it is intended.",
        {"steady": CauseMessage("Deliberate defocus: stars are {diameter:size} across"),
         "sweep": CauseMessage("Focus sweep at {current}: {result}", explains=(TIME,), role=Role.SWEEP),
         "sweep_open": CauseMessage("Focus sweep at {current}: {result}", "Before you end the sweep, extend it to {side} positions.",
                               explains=(TIME,), role=Role.SWEEP),
         "sweep_short": CauseMessage("Focus sweep at {current}: {result}", "Extend the sweep to {side} positions.",
                                explains=(TIME,), role=Role.SWEEP),
         "sweep_best": CauseMessage("Focus sweep at {current}: {result}", Advice.SET_FOCUSER,
                               explains=(TIME,), role=Role.SWEEP)},
        explains=(FWHM, ELLIPTICITY), is_always_reported=True, group=WIDTH, role=Role.DECLARED)
    TILT = "tilt", CauseSpec(
        "Camera tilt", "The focus changes from one side of the field to the other.",
        {"fit": CauseMessage("Camera tilt: it adds {blur:size} of blur", Advice.TAKE_DONUT_PAIR)},
        explains=(FWHM, ELLIPTICITY, TIME), is_actionable=True, group=WIDTH)
    ABERRATIONS = "aberrations", CauseSpec(
        "Aberrations", "The optics are deformed or misaligned, which causes astigmatism, coma or trefoil. Unlike a motion "
        "of the telescope, they elongate the stars differently in each part of the field.",
        {"fit": CauseMessage("Optical aberrations: they add {blur:size} of blur", Advice.TAKE_DONUT_PAIR),
         "uneven": CauseMessage("Elongated stars: axis ratio {ratio:.2f}, but uneven over the field, from the optics or a tilted sensor",
                           Advice.MEASURE_TILT),
         "lopsided": CauseMessage("Lopsided stars: the optics are misaligned, deformed or out of focus", Advice.TAKE_DONUT_PAIR,
                             Judgement.USABLE, role=Role.GENERAL)},
        explains=(FWHM, ELLIPTICITY, TIME), is_actionable=True, group=WIDTH)
    FOCUS_DRIFT = "focus_drift", CauseSpec(
        "FWHM drift", "The FWHM has grown slowly during the night, as it does when a cooling telescope loses focus.",
        {"night": CauseMessage("FWHM drift: it has grown by {growth:percent} since {since:%H:%M} UTC, from focus drift or worsening seeing",
                          Advice.SWEEP_FOCUS_AT_BREAK)},
        explains=(FWHM, TIME), is_actionable=True, group=WIDTH, role=Role.GENERAL)
    BLUR = "blur", CauseSpec(
        "Wide stars", "Stars are wider than usual or than the limit, and the measurements do not distinguish seeing from focus.",
        {"field": CauseMessage("Wide stars: the FWHM is {growth:percent} above {reference}, from seeing or focus", Advice.IF_WIDE),
         "limit": CauseMessage("Wide stars, from seeing or focus", Advice.IF_WIDE),
         "lasting": CauseMessage("Wide stars, as in the last exposures: probably poor seeing"),
         "extreme": CauseMessage("Very wide stars: FWHM {fwhm:size}, from seeing or focus",
                            Advice.CHECK_USUAL_WIDTH, Judgement.USABLE),
         "region": CauseMessage("Wide, elongated or doubled stars in {extent:percent} of the field{place}",
                           Advice.IF_PARTLY_WIDE,
                           explains=(ELLIPTICITY, USABLE))},
        explains=(FWHM, TIME), group=WIDTH, role=Role.GENERAL)
    ATMOSPHERE = "atmosphere", CauseSpec(
        "Seeing", "The blur of the atmosphere: what remains of the FWHM after focus, optics and motion are subtracted.",
        {"seeing": CauseMessage("Seeing: the atmosphere contributes {blur:size}")},
        explains=(FWHM, TIME), group=WIDTH)

    # The flux of stars.

    NO_STARS = "no_stars", CauseSpec(
        "No stars", "The sky background is present, but the stars that this exposure should show are not.",
        {"empty": CauseMessage("No stars: thick cloud, or far out of focus",
                          "Look at the image: large rings mean defocus, and an even background means cloud.", BAD),
         "cloud": CauseMessage("No stars: the cloud of the neighbouring exposures hides them", Advice.CHANGE_FIELD, BAD),
         "blank": CauseMessage("No stars or other sources in {time:.0f} s: probably thick cloud or a closed cover",
                          "Find out what blocks the light before anything is opened. If nothing does, check the focus and "
                          "the tracking.", BAD),
         "spectrum": CauseMessage("No spectrum: the target is lost or behind thick cloud, or the grating is not in the beam",
                             "Take a direct image, and acquire the target again. If it is there, check the grating.", BAD,
                             alert_group=TARGET, title="No spectrum"),
         "lost_spectrum": CauseMessage("The spectrum is missing, or far fainter than the others of its series",
                                  "Look at the image. If it should show a target, acquire that again.", BAD,
                                  alert_group=TARGET, title="No spectrum"),
         "faint_spectrum": CauseMessage("Very faint spectrum: the target is lost or behind thick cloud, or the exposure is too short",
                                   "Take a direct image, and acquire the target again. If it is there, expose for longer.", BAD,
                                   alert_group=TARGET, title="No spectrum"),
         "shapeless": CauseMessage("No measurable stars: the telescope moved, or it is far out of focus",
                              Advice.IF_SHAPELESS, BAD)},
        group=LIGHT, role=Role.CONSEQUENCE)
    WRONG_FIELD = "wrong_field", CauseSpec(
        "Pointing error", "The stars are not where the header's coordinates predict them.",
        {"unknown": CauseMessage("Wrong field: the stars do not match the header's coordinates", Advice.ACQUIRE_FIELD, BAD),
         "changed": CauseMessage("Other stars than before at these coordinates: probably a pointing error",
                            "Check whether the target is in the field; if not, acquire it again.", Judgement.USABLE),
         "spectrum": CauseMessage("Target lost: the brightest spectrum is fainter than the target's, and {offset:size} from its place",
                             Advice.ACQUIRE_TARGET, BAD, role=Role.SPECIFIC,
                             alert_group=TARGET),
         "cut_off": CauseMessage("Misplaced target: a part of its spectrum is beyond the edge of the CCD",
                            Advice.ACQUIRE_TARGET, BAD, role=Role.SPECIFIC,
                             alert_group=TARGET),
         "far": CauseMessage("Pointing error: the field is offset by {offset:size}, {fraction:percent} of its width",
                        Advice.ACQUIRE_FIELD, BAD, role=Role.SPECIFIC),
         "offset": CauseMessage("Pointing offset: {offset:size}, {fraction:percent} of the field's width",
                           "Check whether the target is too close to the edge; if so, re-centre it.", role=Role.SPECIFIC)},
        is_actionable=True, role=Role.CONSEQUENCE)
    WRONG_FILTER = "wrong_filter", CauseSpec(
        "Wrong filter", "The flux of stars does not match the filter that the header names.",
        {"bright": CauseMessage("Wrong filter or exposure time: stars are {mag:mag} brighter than the header allows",
                           Advice.CHECK_FILTER, BAD),
         "unchanged": CauseMessage("Wrong filter: the header says {named}, but stars and sky are exactly as in {seen}",
                              Advice.CHECK_FILTER, BAD)},
        explains=(TRANSPARENCY,), is_actionable=True)
    LIGHT_MISSING = "light_missing", CauseSpec(
        "Loss of light", "Something blocks the beam, the shutter closed early, or dew scatters the light.",
        {"obstruction": CauseMessage("Stars and sky are both fainter: {mag:mag} lost to an obstruction or to cloud",
                                "Check whether the sky is clear; if so, check the dome, the covers and the shutter."),
         "vignetted": CauseMessage("Dome vignetting: the header says that the dome is in the beam, and stars are {mag:mag} fainter",
                              Advice.CHECK_DOME),
         "reported": CauseMessage("Dome vignetting: the header says that the dome is in the beam", Advice.CHECK_DOME),
         "dew": CauseMessage("Dew, frost or haze: stars have halos and are {mag:mag} fainter",
                        "Check the humidity, and have the optics inspected for dew.")},
        explains=(TRANSPARENCY, TIME), is_actionable=True, group=LIGHT)
    PATCHY_CLOUDS = "patchy_clouds", CauseSpec(
        "Patchy cloud", "The extinction varies across the field, which makes the exposure hard to calibrate.",
        {"field": CauseMessage("Patchy cloud: {low:.1f} to {high:.1f} mag extinction", Advice.CHANGE_FIELD),
         "region": CauseMessage("Patchy cloud: it dims {extent:percent} of the field{place}")},
        explains=(TRANSPARENCY, USABLE, TIME), group=LIGHT, role=Role.GENERAL)
    CLOUDS = "clouds", CauseSpec(
        "Cloud", "Stars are fainter than under a clear sky at this airmass.",
        {"thin": CauseMessage("Thin cloud: {mag:mag} extinction"),
         "thick": CauseMessage("Cloud: {mag:mag} extinction", Advice.CHANGE_FIELD),
         "uneven": CauseMessage("Cloud: {mag:mag} extinction, uneven over the field", Advice.CHANGE_FIELD, explains=(USABLE,))},
        explains=(TRANSPARENCY, TIME), group=LIGHT, role=Role.GENERAL)
    UNNAMED_FILTER = "unnamed_filter", CauseSpec(
        "Unnamed filter", "No header names a filter, and the stars are steadily fainter than in another night. The night gets "
        "its own reference for clouds, and its own stack.",
        {"steady": CauseMessage("Probably another filter: stars are steadily {mag:mag} fainter than in another night, so this "
                           "night is graded and stacked separately")},
        is_always_reported=True)
    THROUGHPUT_DRIFT = "throughput_drift", CauseSpec(
        "Throughput drift", "The clear-sky zero point has declined over weeks or months, as it does when mirrors age.",
        {"months": CauseMessage("Throughput drift: the clear-sky zero point has declined by {mag:mag} since {since:%Y-%m-%d}",
                           "Consider cleaning the optics.")},
        is_always_reported=True)
    DARK_PART = "dark_part", CauseSpec(
        "Shadow", "Stars and sky are both fainter in one part of the field, because something is in the beam.",
        {"edge": CauseMessage("Shadow on {extent:percent} of the field{place}: probably the dome", Advice.CHECK_DOME),
         "or_cloud": CauseMessage("Shadow or patchy cloud: stars are faint or missing in {extent:percent} of the field{place}",
                             Advice.IF_DOME_SHADES),
         "background": CauseMessage("Shadow: a part of the background has become darker", Advice.IF_DOME_SHADES),
         "centre": CauseMessage("Shadow on {extent:percent} of the field{place}: ice, dew or dirt",
                           Advice.IF_WINDOW_SHADES)},
        explains=(TRANSPARENCY, USABLE, TIME), is_actionable=True, group=LIGHT)
    STARS_MISSING = "stars_missing", CauseSpec(
        "Missing stars", "Stars that the catalogue or an earlier exposure shows are absent, though light arrives.",
        {"region": CauseMessage("Missing stars: {lost:percent} of the known stars are not found{place}", Advice.IF_FROSTED),
         "field": CauseMessage("Missing stars: most stars of this field are not found, from cloud, frost or motion",
                          Advice.IF_STARLESS, BAD)},
        explains=(USABLE, TIME), group=LIGHT, role=Role.CONSEQUENCE)
    FADED_STARS = "faded_stars", CauseSpec(
        "Faded stars", "Some stars are fainter or wider than in an earlier exposure, while the others have not changed.",
        {"some": CauseMessage("Faded stars: {n} of {total} are fainter or wider than before, from cloud, frost or motion",
                         Advice.IF_FADED),
         "on_target": CauseMessage("Faded stars: stars in front of the target are fainter, wider or missing", Advice.IF_FADED)},
        group=LIGHT, role=Role.CONSEQUENCE)

    # The sky background.

    TWILIGHT = "twilight", CauseSpec(
        "Twilight", "The sun is not far enough below the horizon for this exposure.",
        {"sun": CauseMessage("Twilight: the sky is {ratio:ratio} times as bright as at night", Advice.SHORTEN_EXPOSURES),
         "predicted": CauseMessage("Twilight: the sun is only {depression:.0f}° below the horizon", Advice.SHORTEN_EXPOSURES)},
        explains=(SKY, TIME), group=BACKGROUND)
    STRAY_LIGHT = "stray_light", CauseSpec(
        "Stray light", "Light from outside the field, such as a lamp or a reflection, falls on a part of it.",
        {"gradient": CauseMessage("Stray light: the sky is uneven, and {ratio:ratio} times brighter than expected", Advice.FIND_LIGHT),
         "new": CauseMessage("Stray light on {extent:percent} of the field{place}, which earlier exposures did not show", Advice.IF_LIT),
         "or_target": CauseMessage("Stray light or a very large target covers {extent:percent} of the field{place}")},
        explains=(SKY, USABLE, TIME), is_actionable=True, group=BACKGROUND, role=Role.GENERAL)
    BRIGHT_SKY = "bright_sky", CauseSpec(
        "Bright sky", "The sky background is higher than the sun, the moon and earlier exposures predict.",
        {"unexplained": CauseMessage("Bright sky: the background is {ratio:ratio} times what the sun and moon explain", Advice.FIND_LIGHT),
         "sudden": CauseMessage("Brighter sky: the background is {ratio:ratio} times the highest that this night's other exposures explain", Advice.IF_LIT),
         "flooded": CauseMessage("Much brighter sky: the background is {ratio:ratio} times the highest that this night's other exposures explain",
                            Advice.IF_LIT, Judgement.USABLE),
         "lit_cloud": CauseMessage("Brighter sky: the cloud is lit, and the background is {ratio:ratio} times what was expected")},
        explains=(SKY, TIME), is_actionable=True, group=BACKGROUND, role=Role.GENERAL)
    MOON = "moon", CauseSpec(
        "Moonlight", "The sky is as bright as the phase and distance of the moon predict.",
        {"moon": CauseMessage("Moonlight: the sky background is {ratio:ratio} times that of a dark sky",
                         "Move farther from the moon, or use a redder filter.")},
        explains=(SKY,), group=BACKGROUND, role=Role.GENERAL)
    STREAKS = "streaks", CauseSpec(
        "Streak", "A satellite, aircraft or meteor crossed the field. Sources under its track cannot be measured.",
        {"streak": CauseMessage("Streak: a satellite or aircraft crossed the field",
                           "Check whether the streak crosses your target; if so, repeat the exposure.")},
        explains=(USABLE,), is_always_reported=True)

    # The camera and its data.

    DEAD_AMPS = "dead_amps", CauseSpec(
        "Dead amplifier", "An amplifier gives no signal.",
        {"one": CauseMessage("Dead amplifier: {names:names}", Advice.REPORT_AMPLIFIERS),
         "several": CauseMessage("{n} dead amplifiers: {names:names}", Advice.REPORT_AMPLIFIERS),
         "most": CauseMessage("Dead amplifiers: more than half of the camera gives no signal", Advice.IF_CAMERA_FAILS)},
        explains=(USABLE, TIME), is_always_reported=True, group=CAMERA)
    NOISY_AMPS = "noisy_amps", CauseSpec(
        "Noisy amplifier", "The read noise of an amplifier is several times its usual value.",
        {"one": CauseMessage("Noisy amplifier: {names:names}", Advice.REPORT_AMPLIFIERS),
         "several": CauseMessage("{n} noisy amplifiers: {names:names}", Advice.REPORT_AMPLIFIERS),
         "most": CauseMessage("The camera's read noise is several times its usual value", Advice.IF_CAMERA_FAILS)},
        explains=(USABLE, TIME), is_always_reported=True, group=CAMERA)
    UNSTABLE_BIAS = "unstable_bias", CauseSpec(
        "Unstable bias", "The bias level of an amplifier jumps during the readout, which leaves steps in the image.",
        {"one": CauseMessage("Unstable bias in amplifier {names:names}", Advice.REPORT_AMPLIFIERS),
         "several": CauseMessage("Unstable bias in {n} amplifiers: {names:names}", Advice.REPORT_AMPLIFIERS),
         "most": CauseMessage("The camera's bias level jumps during the readout", Advice.IF_CAMERA_FAILS)},
        explains=(USABLE, TIME), is_always_reported=True, group=CAMERA)
    CHANGED_GAIN = "changed_gain", CauseSpec(
        "Changed gain", "The signal and the noise of an amplifier differ from those of the others by the same factor.",
        {"one": CauseMessage("Changed gain in amplifier {names:names}", Advice.REPORT_AMPLIFIERS),
         "several": CauseMessage("Changed gain in {n} amplifiers: {names:names}", Advice.REPORT_AMPLIFIERS),
         "most": CauseMessage("The gains of most amplifiers have changed", Advice.IF_CAMERA_FAILS)},
        explains=(USABLE, TIME), is_always_reported=True, group=CAMERA)
    WRONG_PIXELS = "wrong_pixels", CauseSpec(
        "Wrong pixels", "A CCD shows other stars than it should, a shifted image, or its earlier pixels.",
        {"foreign": CauseMessage("Wrong stars on {names:names}: the readout may be swapped or shifted", Advice.REPORT_AMPLIFIERS),
         "shifted": CauseMessage("Shifted readout of {names:names}", Advice.REPORT_AMPLIFIERS),
         "repeated": CauseMessage("An earlier image was sent again by {names:names}", Advice.REPORT_AMPLIFIERS)},
        explains=(USABLE, TIME), is_always_reported=True, group=CAMERA)
    EXCESS_NOISE = "excess_noise", CauseSpec(
        "Excess noise", "The pixels scatter more than the sky level and this night's other exposures explain.",
        {"moderate": CauseMessage("Excess noise: {growth:percent} more than the sky background explains", Advice.IF_NOISY),
         "severe": CauseMessage("Excess noise: {ratio:ratio} times what the sky background explains",
                           Advice.CHECK_TEMPERATURE),
         "speckled": CauseMessage("Excess noise: bright speckles cover {fraction:percent} of the pixels", Advice.IF_CAMERA_FAILS,
                             Judgement.USABLE, role=Role.SPECIFIC)},
        explains=(TIME,), group=CAMERA, role=Role.CONSEQUENCE)
    UNFIT_CALIB = "unfit_calib", CauseSpec(
        "Calib does not fit", "A master bias, dark or flat makes the sky negative, or adds structure to it.",
        {"some": CauseMessage("{problem}", "Take new calibration exposures with the present set-up. `rapid calib show` with the "
                                      "exposure's id gives the details.")},
        is_always_reported=True)
    MISSING_DARK = "missing_dark", CauseSpec(
        "No dark applied", "Without a master dark, warm pixels raise the scatter of long exposures.",
        {"long": CauseMessage("No dark is applied: warm pixels raise the background scatter by {growth:percent}",
                         "Take darks with this exposure time.")},
        is_actionable=True, role=Role.CONSEQUENCE)
    MISSING_DETECTORS = "missing_detectors", CauseSpec(
        "Missing CCDs", "Some CCDs were not read out, their raws did not arrive, or they could not be processed.",
        {"not_read": CauseMessage("Missing CCDs: {n} of {total} not read out", "Continue, and tell camera support."),
         "not_arrived": CauseMessage("Missing CCDs: the raws of {n} of {total} did not arrive in time",
                                "Continue, and tell support that files are missing."),
         "not_processed": CauseMessage("Missing CCDs: {n} of {total} could not be processed",
                                  "Continue, and tell support that processing failed.")},
        explains=(USABLE, TIME), is_always_reported=True, group=CAMERA)
    HEADER_CONFLICT = "header_conflict", CauseSpec(
        "Inconsistent header", "Header values contradict each other or the sky. The consistent ones are used.",
        {"conflict": CauseMessage("Inconsistent header: {details}")},
        is_always_reported=True)
    CALIBRATION = "calibration", CauseSpec(
        "Failed verification", "A bias, dark or flat failed a test. The Calibrations page shows the test and the amplifier.",
        {"electronics": CauseMessage("{finding}", Advice.IF_CAMERA_FAILS, BAD)})

    # The site's own requirements.

    SITE_LIMIT = "site_limit", CauseSpec(
        "Limit of the site", "A metric misses a limit in the site's file of requirements, which has the title and the action.",
        is_actionable=True)

    # fmt: on

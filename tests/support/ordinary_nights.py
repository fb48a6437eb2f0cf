"""Successive exposures of a night on which nothing is wrong, for `tests.support.small_field.SmallField`."""

from collections.abc import Sequence
from typing import Any

from payloads.focal_plane.sky_angles import moon_metrics
from replay.simulated.plan import NightPlan
from tests.support.faulty_exposures import DARK_SKY_E_S, MIN_SHAKE_ARCSEC, STARS_PER_DETECTOR, FaultyExposure
from tests.support.small_field import small_lsstcam

NEW_MOON, QUARTER_MOON, FULL_MOON = 20261109, 20261117, 20261124
"""Observing days. The quarter moon is up at dusk and sets around midnight."""


def ordinary_night(
    n: int,
    *,
    seed: int = 1,
    day_obs: int = QUARTER_MOON,
    detectors: Sequence[int] = (),
    seeing_arcsec: float = 0.7,
    **sky: Any,
) -> list[FaultyExposure]:
    """Return exposures without any injected fault, each with its moon and sun.

    Parameters
    ----------
    detectors
        Detectors of `small_lsstcam` to read out; all 25 if empty.
    seeing_arcsec
        Median seeing at the zenith and 500 nm.
    sky
        Fields of `replay.simulated.ordinary_sky.OrdinarySky`. The filters are r, i and g by default.
    """
    camera = small_lsstcam()
    block = {
        "kind": "science",
        "n": n,
        "physical_filter": "r_57",
        "seeing_arcsec": seeing_arcsec,
        "sky_e_s": DARK_SKY_E_S,
        "causes": {"shake_arcsec": (MIN_SHAKE_ARCSEC, MIN_SHAKE_ARCSEC)},
    }
    plan = NightPlan(
        camera="LSSTCam",
        telescope="ideal",
        day_obs=day_obs,
        seed=seed,
        stars_per_detector=STARS_PER_DETECTOR,
        detectors=sorted(detectors or camera.by_id),
        sky={"filters": ("r_57", "i_39", "g_6")} | sky,
        blocks=[block],
    )
    return [
        FaultyExposure(
            exposure, (), sun_and_moon=moon_metrics(exposure.model_dump(include={"begin", "ra_deg", "dec_deg"}), camera)
        )
        for exposure in plan.exposures()
    ]

"""A series of ordinary exposures."""

from tests.support.features import make_features

STARLESS = {"fwhm": None, "dimming": None, "sources": {"n_sources": 3, "n_stars": 0}}
SIDEREAL_STEP_DEG = 0.5


def make_elongated(*ellipticities):
    times_s = (60.0, 240.0) * 2
    return [
        make_features(6 + index, fwhm=2.9, ellipticity=ellipticity, setup={"exposure_time_s": time_s})
        for index, (ellipticity, time_s) in enumerate(zip(ellipticities, times_s, strict=True))
    ]


SERIES = {
    "tracking.stopped": [make_features(6, **STARLESS, setup={"ra_deg": 60.0 + SIDEREAL_STEP_DEG})],
    "no_stars.empty": [make_features(6, **STARLESS, setup={"ra_deg": 60.0 + 3 * SIDEREAL_STEP_DEG})],
    "no_stars.cloud": [make_features(6, dimming=2.0, sky=3500.0), make_features(7, **STARLESS, sky=9000.0)],
    "bright_sky.sudden": [make_features(6, **STARLESS, sky=9000.0)],
    "bright_sky.flooded": [make_features(6, sky=5000.0, noise=38.0)],
    "motion.constant": make_elongated(0.5, 0.52, 0.5, 0.52),
    "motion.persistent": [make_features(n, ellipticity=0.5) for n in (6, 7, 8)],
    "motion.once": make_elongated(0.1, 0.55, 0.1, 0.55),
    "motion.oval": [make_features(6, fwhm=4.1, ellipticity=0.55, kurtosis=1.9)],
}

"""Full-size raws of a sky with stars, for the benchmarks: what `replay` renders, with any number of stars."""

from replay.simulated.fits_writer import header, raw_bytes
from replay.simulated.night import primary_header
from replay.simulated.plan import NightPlan, PlannedExposure
from replay.simulated.render import Renderer

CAMERA_NAME = "LSSTCam"
DAY_OBS = 20261120


def plan_exposure(
    *, stars_per_detector: int = 2000, n: int = 1, detectors: tuple[int, ...] = ()
) -> list[PlannedExposure]:
    """Return exposures of 30 s in r with so many stars on a CCD; of all science CCDs if none are named."""
    plan = NightPlan.model_validate(
        {
            "camera": CAMERA_NAME,
            "day_obs": DAY_OBS,
            "stars_per_detector": stars_per_detector,
            "detectors": detectors,
            "blocks": [{"kind": "science", "n": n, "physical_filter": "r_57", "seeing_arcsec": 0.8}],
        }
    )
    return plan.exposures()


def make_sky_raw(detector_id: int = 94, *, stars_per_detector: int = 2000) -> bytes:
    """Return the raw of one CCD of 16 Rice-compressed amps."""
    return render_sky(detector_id, stars_per_detector=stars_per_detector)[0]


def render_sky(detector_id: int, *, stars_per_detector: int):
    """Return that raw, and the truth about its stars."""
    exposure = plan_exposure(stars_per_detector=stars_per_detector)[0]
    detector = _camera().by_id[detector_id]
    stack, stars = Renderer(_camera(), 1).render(exposure, detector)
    return raw_bytes(primary_header(exposure, _camera(), detector), stack, detector), stars


class SkyRaws:
    """Raws of a whole focal plane from the pixels of a few CCDs: each has its own primary header.

    Parameters
    ----------
    n_distinct
        CCDs that are really rendered, of each vendor in proportion.
    n_detectors
        CCDs that are read out, spread over the focal plane.
    place
        Of the exposure in the night, from 0.
    """

    def __init__(
        self, n_distinct: int, *, stars_per_detector: int = 2000, n_detectors: int | None = None, place: int = 0
    ) -> None:
        self.camera = _camera()
        numbers = sorted(self.camera.science_ids)
        n_detectors = min(n_detectors or len(numbers), len(numbers))
        chosen = tuple(numbers[place * len(numbers) // n_detectors] for place in range(n_detectors))
        self.exposure = plan_exposure(stars_per_detector=stars_per_detector, n=place + 1, detectors=chosen)[-1]
        renderer = Renderer(self.camera, 1)
        science = [self.camera.by_id[number] for number in self.exposure.detectors]
        by_vendor: dict[str, list] = {}
        for detector in science:
            by_vendor.setdefault(detector.vendor, []).append(detector)
        self._bodies: dict[str, list[bytes]] = {}
        for vendor, detectors in by_vendor.items():
            n = max(1, round(n_distinct * len(detectors) / len(science)))
            self._bodies[vendor] = []
            for detector in detectors[:: max(1, len(detectors) // n)][:n]:
                stack, _ = renderer.render(self.exposure, detector)
                whole = raw_bytes({}, stack, detector)
                self._bodies[vendor].append(whole[len(_primary({})) :])
        self.n_distinct = sum(len(bodies) for bodies in self._bodies.values())

    def raw(self, detector_id: int) -> bytes:
        """Return one CCD's raw."""
        detector = self.camera.by_id[detector_id]
        bodies = self._bodies[detector.vendor]
        return _primary(primary_header(self.exposure, self.camera, detector)) + bodies[detector_id % len(bodies)]


def _primary(keys) -> bytes:
    mandatory = (
        ("SIMPLE", True, "conforms to FITS standard"),
        ("BITPIX", 8, ""),
        ("NAXIS", 0, ""),
        ("EXTEND", True, ""),
    )
    return header((*mandatory, *((key, value, "") for key, value in keys.items())))


def _camera():
    from rapid.definitions.camera.store import load_camera

    return load_camera(CAMERA_NAME)

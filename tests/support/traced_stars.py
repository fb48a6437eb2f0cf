"""Focus sweeps whose stars batoid traces through a telescope with a tilted sensor. They use nothing of our simulator."""

from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from pathlib import Path

import batoid
import numpy as np
from astropy.io import fits

FOCAL_LENGTH_M, APERTURE_M, OBSCURATION = 1.5, 0.3, 0.35
PIXEL_M, GAP_PX = 5e-6, 40
PIXEL_ARCSEC = np.degrees(PIXEL_M / FOCAL_LENGTH_M) * 3600
N_PHOTONS = 6000
FOCUS_UM = 5000


@dataclass(frozen=True)
class Rig:
    """A paraboloid, whose coma and curvature are real, and a grid of CCDs in a plane that is tilted [µm/mm].

    The images of a rig that ``is_mirrored`` have their columns reversed, and are then turned by ``n_turns`` quarter turns.
    """

    tilt: tuple[float, float]
    shape: tuple[int, int] = (1, 1)
    side_px: int = 900
    is_mirrored: bool = False
    n_turns: int = 0
    n_stars: int = 130

    def orient(self, x, y):
        """Convert a vector in the sensor's plane to the axes of the stored images."""
        turned = complex(1j**self.n_turns) * ((-x if self.is_mirrored else x) + 1j * y)
        return turned.real, turned.imag

    @property
    def true_tilt(self):
        """The change of the focuser's best position per mm of the stored images. A raised side needs a lower position."""
        return self.orient(-self.tilt[0], -self.tilt[1])

    def make_telescope(self, defocus_um):
        mirror = batoid.Mirror(batoid.Paraboloid(2 * FOCAL_LENGTH_M), name="mirror")
        rotation = batoid.RotY(-self.tilt[0] * 1e-3) @ batoid.RotX(self.tilt[1] * 1e-3)
        place = batoid.CoordSys(origin=[0.0, 0.0, FOCAL_LENGTH_M + defocus_um * 1e-6], rot=rotation)
        return batoid.CompoundOptic([mirror, batoid.Detector(batoid.Plane(), name="sensor", coordSys=place)])

    def trace(self, defocus_um, seeing_arcsec, transparency, rng, drift_px=0.0):
        """Return the image of the whole focal plane [electron]."""
        height, width = (n * (self.side_px + GAP_PX) - GAP_PX for n in self.shape)
        field = np.random.default_rng(self.n_stars)
        n_stars = self.n_stars * self.shape[0] * self.shape[1]
        reach = max(height, width) / 2 * PIXEL_M / FOCAL_LENGTH_M
        n_stars = round(n_stars * max(height, width) ** 2 / (height * width))
        angles = np.repeat(field.uniform(-reach, reach, (2, n_stars)), N_PHOTONS, axis=1)
        fluxes = np.repeat(10 ** field.uniform(4.3, 5.3, n_stars), N_PHOTONS) / N_PHOTONS

        # The seeing is a Moffat profile of the index 3.5.
        n = len(fluxes)
        alpha = np.radians(seeing_arcsec / 3600) / 2 / np.sqrt(2 ** (1 / 3.5) - 1)
        kicks = alpha * np.sqrt(rng.random(n) ** (-1 / 2.5) - 1) * np.exp(2j * np.pi * rng.random(n))
        directions = np.array([angles[0] + kicks.real, angles[1] + kicks.imag, -np.ones(n)])
        directions /= np.linalg.norm(directions, axis=0)
        pupil = APERTURE_M / 2 * np.sqrt(rng.uniform(OBSCURATION**2, 1, n)) * np.exp(2j * np.pi * rng.random(n))
        rays = batoid.RayVector(pupil.real, pupil.imag, 0.1, *directions, t=0.0, wavelength=600e-9)
        rays = self.make_telescope(defocus_um).trace(rays)

        x, y = self.orient(rays.x / PIXEL_M, rays.y / PIXEL_M)
        x = x + drift_px * rng.uniform(-0.5, 0.5, n)
        bounds = ((-height / 2, height / 2), (-width / 2, width / 2))
        image = np.histogram2d(y, x, (height, width), bounds, weights=fluxes)[0]
        return 300.0 + image * transparency(np.linspace(-1, 1, width))

    def write(self, path: Path, number: int, image, rng, **cards):
        """Write an exposure as one file, with an extension for each CCD of a mosaic."""
        begin = datetime(2026, 6, 15, 3, tzinfo=UTC) + timedelta(seconds=40 * number)
        header = fits.Header(
            {
                "INSTRUME": "Traced",
                "IMAGETYP": "LIGHT",
                "EXPTIME": 10.0,
                "FILTER": "r",
                "DATE-OBS": f"{begin:%Y-%m-%dT%H:%M:%S}",
            }
            | {
                "XPIXSZ": PIXEL_M * 1e6,
                "FOCALLEN": FOCAL_LENGTH_M * 1e3,
                "EGAIN": 1.0,
                "RA": 250.0,
                "DEC": 30.0,
                **cards,
            }
        )
        counts = rng.normal(rng.poisson(image) + 500, 5).round().clip(0, 65535).astype(np.uint16)
        if self.shape == (1, 1):
            fits.writeto(path, counts, header)
            return

        hdus, side = fits.HDUList([fits.PrimaryHDU(header=header)]), self.side_px
        for index, (row, column) in enumerate(np.ndindex(self.shape)):
            low, left = row * (side + GAP_PX), column * (side + GAP_PX)
            hdu = fits.ImageHDU(counts[low : low + side, left : left + side], name=f"ccd{index + 1}")
            section = f"[{left + 1}:{left + side},{low + 1}:{low + side}]"
            hdu.header.update(CCDNAME=f"ccd{index + 1}", DETSEC=section, GAIN=1.0, RDNOISE=5.0)
            hdus.append(hdu)
        hdus.writeto(path)


def write_sweep(folder: Path, rig: Rig, *, seed: int, seeing_scatter=0.03, has_cloud=False, n_positions=9, **cards):
    """Write a sweep of ±200 µm that is not centred on best focus. The focuser's step is 1 µm."""
    rng = np.random.default_rng(seed)
    folder.mkdir(parents=True, exist_ok=True)
    for number, defocus_um in enumerate(np.linspace(-200, 200, n_positions).round() + rng.integers(-25, 25)):
        seeing_arcsec = 2.0 * np.exp(rng.normal(0, seeing_scatter))
        level, slope = (rng.uniform(0.15, 0.6), rng.uniform(-0.9, 0.9)) if has_cloud else (1.0, 0.0)
        image = rig.trace(defocus_um, seeing_arcsec, lambda x, level=level, slope=slope: level * (1 + slope * x), rng)
        rig.write(folder / f"sweep_{number}.fits", number, image, rng, FOCUSPOS=int(FOCUS_UM + defocus_um), **cards)

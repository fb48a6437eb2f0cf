"""Measure adaptive moments of sources, and select the stars.

Moments follow Hirata & Seljak (2003). They are measured on full-resolution stamps with a local background
(`payloads.quality.adaptive`), so no full-size arrays are needed. The *locus* is the cluster that stars form in the
space of size and ellipticity.
"""

import math
from dataclasses import dataclass, fields
from functools import cached_property

import numpy as np
from numpy.typing import NDArray

from payloads.gaussian import MAD_TO_SIGMA
from payloads.mask import CR, EDGE, NOT_FOR_STATISTICS, SUSPECT
from payloads.quality.adaptive import measure_stamps
from payloads.quality.sky import NO_MASK, Sources
from payloads.quantiles import medians, percentiles

STAR_REJECT_PLANES = NOT_FOR_STATISTICS | CR | EDGE | SUSPECT
"""Mask planes not allowed in a star's core. Near saturation, a star's profile is already too flat."""
LOCUS_REFERENCE_SNR = 50.0
"""Signal-to-noise ratio below which the widths of the locus grow in proportion; moments scatter by about 2 / (S/N)."""
LOCUS_SIZE_WIDTH = 0.12
"""Half-width of the star locus in ln(size) in the search: the PSF varies less than this over one CCD."""
LOCUS_ELLIPTICITY_WIDTH = 0.12
"""Half-width of the star locus in e1 and e2: three times their noise at S/N 50."""
LOCUS_WIDTHS = np.array([LOCUS_SIZE_WIDTH, LOCUS_ELLIPTICITY_WIDTH, LOCUS_ELLIPTICITY_WIDTH])
N_LOCAL_SOURCES, MIN_LOCAL_STARS = 5, 4
"""Number of nearest sources, with the source itself, and how many of them must have one shape to form a local locus."""
MAX_LOCAL_DISTANCE = 1.5
"""Maximum distance of those from their median, in half-widths."""
MIN_LOCAL_WIDTH = 0.75
"""Minimum width of its members along their shorter axis, relative to the PSF stars. Narrower ones may be hits."""
MIN_SOURCES_FOR_GRADIENT, MAX_SOURCES_FOR_GRADIENT = 12, 60
"""Numbers of sources between which neighbours are too far apart to be alike, but a gradient of the shape can be fitted."""
MIN_FRACTION_ON_GRADIENT = 0.85
N_LOCUS_SOURCES = 100
"""Number of brightest stars among which the locus is searched."""
MAX_DISTANCE = 2.2
"""Maximum distance of a star from the locus, in half-widths. Without this cap, galaxies would keep widening the locus."""
GALAXY_FRACTION, MIN_LOCUS_FOR_GALAXY_CUT, GALAXY_CUT_DISTANCE = 0.3, 10, 1.8
"""If more than this fraction of the sources are larger than a locus with at least this many members, small galaxies
contaminate the locus. Its sizes are then cut at `GALAXY_CUT_DISTANCE` half-widths above their 10th percentile."""
MIN_NARROW_DENSITY, MIN_NARROW_SIZE = 0.4, 0.5
"""Minimum density and size of a locus of smaller sources, relative to the densest locus, for it to be chosen instead.
In a field of galaxies, the densest locus may be theirs."""
MIN_NARROW_SNR = 20.0
"""Minimum signal-to-noise ratio of a source at which such a locus of smaller sources may be centred."""
UNDERSAMPLED_PX, UNDERSAMPLED_WEIGHT = 0.75, 0.3
"""Sources narrower than this width get this reduced weight in the locus search: they may be hot pixels or cosmic rays."""
MIN_SCATTER = 0.02
"""Minimum scatter of the locus for clipping outliers, so that a noiseless image keeps its stars."""
CLIP_SIGMA = 5.0
"""Maximum distance of stars from the locus in standard deviations."""
MAX_WING_FRACTION = 0.02
"""Excess of the background annulus above the sky, as a fraction of the peak, that a star's own wings can cause. It is
that of a Moffat profile of index 2.5 at two widths."""
MIN_UNBLENDED = 30
"""With fewer isolated candidates, those that touch only faint or distant sources are used too."""
MAX_NEIGHBOUR_FLUX = 0.02
"""Maximum relative flux of a neighbour in the stamp. With more, the moments change by more than 1 %."""


@dataclass(frozen=True)
class Stars:
    """Measured sources, arrays of shape (n,), float64, brightest first.

    Attributes
    ----------
    x, y
        Adaptive centroid [px], (0, 0) the centre of the lower left pixel.
    background
        Subtracted local level [unit of the image].
    peak
        Height of the brightest pixel above it.
    ixx, iyy, ixy
        Adaptive second moments [px^2].
    higher_moments : ndarray of shape (n, 9)
        As from `payloads.quality.kernels.weighted_moments`.
    is_psf
        Whether it is consistent with the image's star locus.
    """

    x: NDArray[np.float64]
    y: NDArray[np.float64]
    background: NDArray[np.float64]
    peak: NDArray[np.float64]
    ixx: NDArray[np.float64]
    iyy: NDArray[np.float64]
    ixy: NDArray[np.float64]
    higher_moments: NDArray[np.float64]
    is_psf: NDArray[np.bool_]

    def __len__(self) -> int:
        return len(self.x)

    def select(self, keep: NDArray[np.bool_]) -> "Stars":
        """Return the stars that a boolean array selects."""
        return Stars(*(getattr(self, column.name)[keep] for column in fields(self)))

    @cached_property
    def major_px(self) -> NDArray[np.float64]:
        """Standard deviation along the longer axis [px]."""
        return np.sqrt(0.5 * (self.ixx + self.iyy) + np.hypot(0.5 * (self.ixx - self.iyy), self.ixy))

    @cached_property
    def sigma_px(self) -> NDArray[np.float64]:
        """Size det(I)^(1/4) [px]: the width of a round Gaussian of the same area."""
        return np.maximum(self.ixx * self.iyy - self.ixy**2, 0.0) ** 0.25

    @property
    def e1(self) -> NDArray[np.float64]:
        """Distortion (Ixx - Iyy) / (Ixx + Iyy)."""
        return (self.ixx - self.iyy) / (self.ixx + self.iyy)

    @property
    def e2(self) -> NDArray[np.float64]:
        """Distortion 2 Ixy / (Ixx + Iyy)."""
        return 2.0 * self.ixy / (self.ixx + self.iyy)

    def named_higher_moments(self) -> dict[str, NDArray[np.float64]]:
        """Return the higher moments as coma, trefoil, kurtosis and fourth-order ellipticity; arrays of shape (n,)."""
        m30, m21, m12, m03, m40, m31, m22, m13, m04 = self.higher_moments.T
        return {
            "coma1": m30 + m12,
            "coma2": m21 + m03,
            "trefoil1": m30 - 3.0 * m12,
            "trefoil2": 3.0 * m21 - m03,
            "kurtosis": m40 + 2.0 * m22 + m04,
            "e4_1": m40 - m04,
            "e4_2": 2.0 * (m31 + m13),
        }


def close_pairs(x: NDArray[np.float64], y: NDArray[np.float64], radius: float) -> NDArray[np.intp]:
    """Return the pairs of points at most ``radius`` apart. SciPy's trees are no faster, and take long to load.

    Returns
    -------
    pairs : ndarray of shape (n, 2)
        Indices of the points.

    Examples
    --------
    >>> close_pairs(np.array([0.0, 9.0, 3.0]), np.array([0.0, 0.0, 4.0]), 5.0).tolist()
    [[0, 2]]
    """
    order = np.argsort(x, kind="stable")
    x, y = x[order], y[order]
    pairs = [np.empty((0, 2), dtype=np.intp)]
    for step in range(1, len(x)):
        dx = x[step:] - x[:-step]
        if dx.min() > radius:
            break
        first = np.flatnonzero(dx**2 + (y[step:] - y[:-step]) ** 2 <= radius**2)
        pairs.append(np.column_stack((order[first], order[first + step])))
    return np.concatenate(pairs)


def choose_candidates(
    sources: Sources, *, min_snr: float, pixel_noise: float, n_max: int, half_size_px: int, shape: tuple[int, int]
) -> NDArray[np.intp]:
    """Return the indices of bright, isolated sources whose stamps are inside the image.

    Parameters
    ----------
    min_snr
        Minimum signal-to-noise ratio, estimated from the isophotal flux and size.
    pixel_noise
        Noise of a full-resolution pixel, unit of the flux.
    half_size_px
        Distance from the central pixel to the edge of a stamp.
    shape
        Height and width of the image, or of each of its strips [px].

    Returns
    -------
    indices : ndarray of shape (<= n_max,), intp
        Brightest first.
    """
    if len(sources) == 0:
        return np.zeros(0, dtype=np.intp)
    height, width = shape
    effective_px = 4.0 * math.pi * np.maximum(sources.sigma_px, 1.0) ** 2
    variance = np.maximum(sources.flux, 0.0) + effective_px * pixel_noise**2
    snr = np.where(variance > 0.0, sources.flux / np.sqrt(np.maximum(variance, 1e-30)), 0.0)
    inside = (
        (np.rint(sources.x) >= half_size_px)
        & (np.rint(sources.y) % height >= half_size_px)
        & (np.rint(sources.x) < width - half_size_px)
        & (np.rint(sources.y) % height < height - half_size_px)
    )
    keep = inside & (snr >= min_snr)
    # Sources are in order of flux, so the lower index of a pair is the brighter source. The fainter one is always
    # rejected. The brighter one is rejected only if its neighbour is bright enough to change its moments.
    pairs = close_pairs(sources.x, sources.y, half_size_px)
    if len(pairs):
        brighter, fainter = pairs.min(axis=1), pairs.max(axis=1)
        keep[fainter] = False
        keep[brighter[sources.flux[fainter] > MAX_NEIGHBOUR_FLUX * sources.flux[brighter]]] = False
    unblended = np.flatnonzero(keep & ~sources.is_blended)
    return (unblended if len(unblended) >= MIN_UNBLENDED else np.flatnonzero(keep))[:n_max]


def measure_moments(
    image: NDArray[np.float32],
    mask: NDArray[np.int32] | None,
    x: NDArray[np.float64],
    y: NDArray[np.float64],
    *,
    half_size_px: int,
    guess_sigma_px: float,
    level: NDArray[np.float64] | None = None,
    pixel_noise: float = 0.0,
) -> Stars:
    """Measure the adaptive moments of sources at given positions.

    Parameters
    ----------
    image : ndarray of shape (height, width), float32
        With its sky; not modified.
    x, y : ndarray of shape (n,)
        Positions whose stamps are inside the image [px].
    guess_sigma_px
        Initial value of the iteration.
    level : ndarray of shape (n,)
        The sky level there, from a map of the background; None or NaN if unknown.
    pixel_noise
        Noise of a pixel of sky.

    Returns
    -------
    stars
        Sources whose moments converged near the given position and whose core has no bad pixels. ``is_psf`` is True for
        all; `mark_star_locus` sets it.

    Notes
    -----
    The ring around a star contains its wings. Subtracting them as sky would make stars in bad seeing 2 % too narrow. So
    the map's level is used, unless the ring differs from it by more than noise and wings can explain. Then the star is
    on top of a galaxy or a step between uncalibrated amps, and the ring gives the better sky level.
    """
    size = 2 * half_size_px + 1
    core_px = min(3.0 * guess_sigma_px + 1.0, float(half_size_px))
    annulus_px = 0.75 * half_size_px
    annulus_noise = 5.0 * 1.25 * pixel_noise / math.sqrt(size * size - math.pi * annulus_px**2)
    table = np.empty((len(x), 16))
    n = measure_stamps(
        image,
        NO_MASK if mask is None else mask,
        STAR_REJECT_PLANES,
        np.ascontiguousarray(x),  # Numba would compile the kernel again for a strided array.
        np.ascontiguousarray(y),
        np.full(len(x), np.nan) if level is None else np.ascontiguousarray(level),
        half_size_px,
        float(guess_sigma_px),
        np.array([core_px, annulus_px, annulus_noise, MAX_WING_FRACTION]),
        table,
    )
    table = table[:n]
    return Stars(
        x=table[:, 0],
        y=table[:, 1],
        background=table[:, 2],
        peak=table[:, 3],
        ixx=table[:, 4],
        iyy=table[:, 5],
        ixy=table[:, 6],
        higher_moments=table[:, 7:],
        is_psf=np.ones(len(table), dtype=bool),
    )


def estimate_snr(stars: Stars, pixel_noise: float) -> NDArray[np.float64]:
    """Return the signal-to-noise ratio of Gaussians with the stars' peaks and sizes against the noise of the sky."""
    height = np.maximum(stars.peak - pixel_noise, 0.0)  # the brightest pixel is raised by noise
    return math.sqrt(math.pi) * stars.sigma_px * height / max(pixel_noise, 1e-30)


def _locate_shapes(stars: Stars, pixel_noise: float) -> tuple[NDArray[np.float64], NDArray[np.float64]]:
    """Return each source's ln(size), e1 and e2 in half-widths of the locus, and the factor by which noise widens those."""
    points = np.column_stack((np.log(np.maximum(stars.sigma_px, 1e-3)), stars.e1, stars.e2)) / LOCUS_WIDTHS
    return points, np.clip(LOCUS_REFERENCE_SNR / np.maximum(estimate_snr(stars, pixel_noise), 1.0), 1.0, 5.0)


def _find_locus(
    points: NDArray[np.float64], noise_scales: NDArray[np.float64], weights: NDArray[np.float64]
) -> NDArray[np.float64]:
    """Return the centre of the densest locus, or of a nearly as dense one of smaller sources.

    The arrays have one entry per source: its ln(size), e1 and e2 in half-widths of the locus; the factor by which noise
    widens the locus for it; and its weight.
    """
    is_near = sum((coordinate[:, None] - coordinate) ** 2 for coordinate in points.T) <= noise_scales**2
    density = np.asarray(is_near) @ weights * np.sqrt(1.0 / noise_scales)
    # The brightest source wins a tie: argmax takes the first, and sources are in order of brightness.
    best = int(np.argmax(density))
    size = points[:, 0]
    is_smaller_locus = (density >= MIN_NARROW_DENSITY * density[best]) & (
        noise_scales <= LOCUS_REFERENCE_SNR / MIN_NARROW_SNR
    )
    is_smaller_locus &= size < size[best] - MAX_DISTANCE
    if np.count_nonzero(np.asarray(is_near)[best]) > 2:
        is_smaller_locus &= (size > size[best] + math.log(MIN_NARROW_SIZE) / LOCUS_SIZE_WIDTH) & (
            np.sum(is_near, axis=1) > 2
        )
    return np.asarray(points[int(np.argmax(density * is_smaller_locus)) if is_smaller_locus.any() else best])


def mark_star_locus(stars: Stars, *, pixel_noise: float = 0.0) -> NDArray[np.bool_]:
    """Distinguish stars from cosmic rays, galaxies and blends: all stars have the same size and shape.

    Parameters
    ----------
    pixel_noise
        Noise of a sky pixel. Faint sources have less weight, and may be further from the locus.

    Returns
    -------
    is_psf : ndarray of shape (n,), bool

    Notes
    -----
    The locus is the densest point in (ln size, e1, e2), unless a clearly narrower one is nearly as dense. Any ellipticity
    is allowed, so that a trailed image keeps its stars. Then outliers from its median are clipped at 5 robust standard
    deviations, or at `MAX_DISTANCE` if that is less.
    """
    if len(stars) < 2:
        return np.ones(len(stars), dtype=bool)
    sigma_px = stars.sigma_px
    points, noise_scales = _locate_shapes(stars, pixel_noise)
    weights = np.where(sigma_px < UNDERSAMPLED_PX, UNDERSAMPLED_WEIGHT, 1.0) / np.sqrt(noise_scales)
    densest = _find_locus(points[:N_LOCUS_SOURCES], noise_scales[:N_LOCUS_SOURCES], weights[:N_LOCUS_SOURCES])
    keep = np.asarray(((points - densest) ** 2).sum(axis=1) <= (1.5 * np.sqrt(noise_scales)) ** 2, dtype=bool)
    min_scatter = noise_scales[:, None] * (MIN_SCATTER / LOCUS_WIDTHS)
    for _ in range(3):
        centre = medians(points[keep].T)
        scatter = MAD_TO_SIGMA * medians(np.abs(points[keep] - centre).T)
        limits = np.minimum(
            CLIP_SIGMA * np.maximum(scatter, min_scatter), MAX_DISTANCE * np.sqrt(noise_scales)[:, None]
        )
        is_within_limits = np.asarray((np.abs(points - centre) <= limits).all(axis=1), dtype=bool)
        if not is_within_limits.any() or (is_within_limits == keep).all():
            break
        keep = is_within_limits
    size = points[:, 0]
    if np.count_nonzero(keep) >= MIN_LOCUS_FOR_GALAXY_CUT and np.mean(size > size[keep].max()) > GALAXY_FRACTION:
        keep &= size <= percentiles(size[keep], 10.0)[0] + GALAXY_CUT_DISTANCE * np.sqrt(noise_scales)
    return keep


def mark_local_loci(stars: Stars, *, pixel_noise: float = 0.0) -> NDArray[np.bool_]:
    """Return the PSF stars together with the sources that have the shape of most of their neighbours.

    A tilted sensor or coma gives each part of the field its own locus, of which `mark_star_locus` finds only one. Galaxies
    and hits are spread among the stars, and their shapes do not agree.

    Returns
    -------
    is_psf : ndarray of shape (n,), bool
    """
    is_psf = stars.is_psf
    if len(stars) < N_LOCAL_SOURCES or not is_psf.any():
        return is_psf
    minor_px = stars.sigma_px**2 / stars.major_px
    others = np.flatnonzero(~is_psf & (minor_px > MIN_LOCAL_WIDTH * medians(minor_px[is_psf])))
    distances = (stars.x[others, None] - stars.x) ** 2 + (stars.y[others, None] - stars.y) ** 2
    nearest = np.argpartition(distances, N_LOCAL_SOURCES - 1, axis=1)[:, :N_LOCAL_SOURCES]

    points, noise_scales = _locate_shapes(stars, pixel_noise)
    centres = medians(points[nearest].swapaxes(1, 2))
    limits = MAX_LOCAL_DISTANCE * np.sqrt(noise_scales)
    n_alike = (np.linalg.norm(points[nearest] - centres[:, None], axis=2) <= limits[nearest]).sum(axis=1)
    is_alike = np.linalg.norm(points[others] - centres, axis=1) <= limits[others]

    # Where the PSF stars are among the neighbours, they show the local shape, and the others are wider for another reason.
    n_psf_stars = is_psf[nearest].sum(axis=1)
    with_local = is_psf.copy()
    with_local[others] = is_alike & (n_alike >= MIN_LOCAL_STARS) & (n_psf_stars <= N_LOCAL_SOURCES - MIN_LOCAL_STARS)

    if MIN_SOURCES_FOR_GRADIENT <= len(stars) <= MAX_SOURCES_FOR_GRADIENT and not with_local[others].all():
        with_local[others] |= _mark_gradient(stars, points, limits)[others]
    return with_local


def _mark_gradient(stars: Stars, points: NDArray[np.float64], limits: NDArray[np.float64]) -> NDArray[np.bool_]:
    """Mark the sources whose shape changes linearly over the field, if nearly all do so and no single shape fits them."""
    design = np.column_stack([np.ones(len(stars)), stars.x, stars.y])
    weights = 1.0 / limits
    for _ in range(5):
        terms = np.linalg.lstsq(design * weights[:, None], points * weights[:, None])[0]
        distances = np.linalg.norm(points - design @ terms, axis=1) / limits
        weights = 1.0 / (limits * np.sqrt(1.0 + distances**2))

    is_on_gradient: NDArray[np.bool_] = distances <= 1.0
    is_uniform = np.linalg.norm(points - medians(points.T), axis=1) <= limits
    return is_on_gradient & bool(is_on_gradient.mean() >= MIN_FRACTION_ON_GRADIENT > is_uniform.mean())

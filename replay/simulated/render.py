"""Render a raw, with the effects of sky, optics, CCD and electronics.

The effects are applied in their physical order, which instrument signature removal has to undo in reverse: sources and
sky, vignetting and pixel response, dark current and defects, photon and read noise, saturation, non-linearity, bias
structure, crosstalk, rounding.
"""

import threading
from dataclasses import dataclass, replace
from functools import lru_cache, partial
from typing import Any

import numpy as np
from numpy.typing import NDArray

from payloads.focus.pairs import DEFOCUS_PER_FOCUSZ
from rapid.definitions.camera.geometry import focal_plane_to_detector
from rapid.definitions.camera.models import Camera, Detector
from rapid.definitions.exposure.dispersers import is_dispersed
from rapid.definitions.exposure.header_values import HeaderValues
from replay.simulated import colour_sensor, extended_sources, kernels, real_sensors, standard_star
from replay.simulated.as_built import vignette
from replay.simulated.bleeds import add_bleeds, add_edge_bleed
from replay.simulated.blurred_moffat_stars import add_blurred_moffat_stars
from replay.simulated.causes import stray_light_at, transparency_at, unblocked_fraction_at
from replay.simulated.corner_donuts import add_corner_donuts, has_corner_donuts
from replay.simulated.moffat_stars import add_moffat_stars, compute_psf
from replay.simulated.moving_stars import DrawStars, move_stars
from replay.simulated.plan import PlannedExposure
from replay.simulated.scene import Scene, Target
from replay.simulated.star_image import OVERSAMPLING
from replay.simulated.traced_stars import measure_psf, render_psf
from replay.simulated.truth import (
    FIXED_PATTERN_E,
    NONLINEARITY,
    PIXEL_RESPONSE_SCATTER,
    DetectorTruth,
    detector_truth,
    make_rng,
    vignetting_coefficients,
)

ADC_MAX = (1 << 18) - 1
BAD_COLUMN_RESPONSE = np.float32(0.3)
CROSSTALK_CHUNK_PX = 1000
"""Number of pixels of each amplifier to which crosstalk is added at a time."""
ZERO_POINT = 28.2
"""Magnitude that gives one electron per second in an ideal telescope."""

OBSCURATION = 0.61
WRONG_FIELD_SEED_OFFSET = 1_000_003
"""Added to a field's seed if the telescope points to another field."""
DEAD_NOISE_ADU = 0.3
JUMP_ADU, N_JUMPS = 25, 5
"""Size of the bias jumps of a faulty amplifier, and the number of bands of rows into which they divide it."""
N_DONUTS = 12
"""Number of donuts on a CCD. They are the brightest stars of the field that do not overlap."""
PSF_STAMP_PX = 49
"""Side of the PSF with which galaxies are convolved; odd, so that it has a middle pixel."""

Array = NDArray[np.float64]


@dataclass(frozen=True)
class StarTruth:
    """Stars of one CCD, as rendered.

    Attributes
    ----------
    fwhm_px, e1, e2
        FWHM and ellipticity components along the detector's axes. For donuts, they are those of the atmosphere.
    image
        The PSF, oversampled by `replay.simulated.star_image.OVERSAMPLING`; None unless it was ray-traced.
    """

    x: NDArray[np.float64]
    y: NDArray[np.float64]
    flux_e: NDArray[np.float64]
    fwhm_px: float
    e1: float
    e2: float
    image: NDArray[np.float32] | None = None


@lru_cache(maxsize=1)
def normal_pool() -> NDArray[np.float32]:
    """Return the pool of normal deviates, with exactly zero mean and unit variance."""
    pool = np.random.default_rng(20260101).standard_normal(kernels.POOL_SIZE, dtype=np.float32)
    pool -= pool.mean(dtype=np.float64)
    pool /= pool.std(dtype=np.float64)
    return pool


def _draw_offsets(rng: np.random.Generator, n: int, width: int) -> NDArray[np.int64]:
    return rng.integers(0, kernels.POOL_SIZE - width - 1, n)


def catalogue(camera: Camera, detector: Detector, field_seed: int, stars_per_detector: int) -> tuple[NDArray[Any], ...]:
    """Return x, y [px] and magnitude of a field's stars on one CCD; the same in every exposure of the field."""
    rng = make_rng(field_seed, detector.id, 2)
    n = max(int(rng.poisson(stars_per_detector)), 1)
    del camera
    x = rng.uniform(0, detector.width, n)
    y = rng.uniform(0, detector.height, n)
    # dlogN/dm = 0.3 between the bright and the faint limit.
    magnitude = extended_sources.draw_magnitudes(rng, n, (16.5, 22.5), slope=0.3)
    return x, y, magnitude


def list_field_stars(
    exposure: PlannedExposure, camera: Camera, detector: Detector, field_seed: int
) -> tuple[Array, ...]:
    """Return the stars of `catalogue`, and those of the field that are brighter."""
    stars = catalogue(camera, detector, field_seed, exposure.stars_per_detector)
    if not exposure.bright_stars_per_deg2:
        return stars
    rng = make_rng(field_seed, detector.id, 10)
    area_deg2 = np.prod(detector.focal_plane_size_mm) * (camera.plate_scale_arcsec_per_mm / 3600.0) ** 2
    # The density counts the stars down to 16 mag, and the catalogue begins half a magnitude fainter.
    n = int(rng.poisson(exposure.bright_stars_per_deg2 * area_deg2 * 10 ** (0.3 * 0.5)))
    bright_stars = (
        rng.uniform(0, detector.width, n),
        rng.uniform(0, detector.height, n),
        extended_sources.draw_magnitudes(rng, n, (11.0, 16.5), slope=0.3),
    )
    return tuple(np.concatenate(pair) for pair in zip(stars, bright_stars, strict=True))


def donut_radius_px(defocus_mm: float, f_ratio: float, pixel_mm: float) -> float:
    """Return the outer radius of a donut [px]: the beam's cone cut at a height, r = dz / sqrt(4 N^2 - 1)."""
    return abs(defocus_mm) / float(np.sqrt(4 * f_ratio**2 - 1)) / pixel_mm


def _select_isolated(x: NDArray[Any], y: NDArray[Any], order: NDArray[Any], distance: float, n: int) -> NDArray[Any]:
    """Return the first ``n`` stars, in the given order, that are at least ``distance`` from all those chosen before."""
    accepted: list[int] = []
    for star in order:
        if all((x[star] - x[other]) ** 2 + (y[star] - y[other]) ** 2 > distance**2 for other in accepted):
            accepted.append(int(star))
        if len(accepted) == n:
            break
    return np.array(accepted, dtype=np.int64)


@lru_cache(maxsize=32)
def donut_template(
    defocus_mm: float, blur_px: float, f_ratio: float, pixel_mm: float, zernikes: tuple[float, ...]
) -> NDArray[np.float32]:
    """Return the image of a defocused star, summing to one.

    A regular grid of rays fills the obscured pupil; each lands where defocus and the gradient of the
    aberrations send it (paraxial), and is spread over four pixels; then the seeing blurs the whole.

    Parameters
    ----------
    zernikes
        Coefficients [um] of coma x, coma y and astigmatism, each as annular gradients in that order.
    """
    import cv2

    radius_px = donut_radius_px(defocus_mm, f_ratio, pixel_mm)
    n = 2 * int(np.ceil(radius_px * 1.15 + 4 * blur_px)) + 1
    grid = np.linspace(-1, 1, max(int(radius_px * 5), 200))
    u, v = np.meshgrid(grid, grid)
    rho = np.hypot(u, v)
    inside = (rho <= 1) & (rho >= OBSCURATION)
    u, v = u[inside], v[inside]
    coma_x, coma_y, astigmatism = (*zernikes, 0.0, 0.0, 0.0)[:3]
    # dx = 2 N dW/du; micrometres of wavefront to pixels.
    scale = 2 * f_ratio / (pixel_mm * 1000)
    gx = (
        coma_x * np.sqrt(8) * (9 * u * u + 3 * v * v - 2)
        + coma_y * np.sqrt(8) * 6 * u * v
        + astigmatism * np.sqrt(6) * 2 * u
    )
    gy = (
        coma_x * np.sqrt(8) * 6 * u * v
        + coma_y * np.sqrt(8) * (3 * u * u + 9 * v * v - 2)
        - astigmatism * np.sqrt(6) * 2 * v
    )
    sign = 1.0 if defocus_mm > 0 else -1.0
    # Beyond focus the rays have crossed, so the pupil appears turned by 180 degrees.
    x = n // 2 - sign * radius_px * u - scale * gx
    y = n // 2 - sign * radius_px * v - scale * gy
    image = np.zeros((n, n), dtype=np.float64)
    left, bottom = np.floor(x).astype(int), np.floor(y).astype(int)
    fx, fy = x - left, y - bottom
    for dy, wy in ((0, 1 - fy), (1, fy)):
        for dx, wx in ((0, 1 - fx), (1, fx)):
            good = (left + dx >= 0) & (left + dx < n) & (bottom + dy >= 0) & (bottom + dy < n)
            np.add.at(image, ((bottom + dy)[good], (left + dx)[good]), (wx * wy)[good])
    blurred = cv2.GaussianBlur(image, (0, 0), blur_px)
    return np.asarray(blurred / blurred.sum(), dtype=np.float32)


def _pointing_shift_px(scene: Scene, camera: Camera, detector: Detector) -> tuple[float, float]:
    """Return how far the pointing error moves the sources along a detector's axes."""
    x_mm, y_mm = (error / camera.plate_scale_arcsec_per_mm for error in scene.pointing_error_arcsec)
    x, y = focal_plane_to_detector(detector, [0.0, x_mm], [0.0, y_mm])
    return float(x[1] - x[0]), float(y[1] - y[0])


def _shifted_target(scene: Scene, camera: Camera) -> Target | None:
    """Return the extended target where the pointing error puts it."""
    if scene.target is None:
        return None
    x_mm, y_mm = (error / camera.plate_scale_arcsec_per_mm for error in scene.pointing_error_arcsec)
    return scene.target.model_copy(update={"x_mm": scene.target.x_mm + x_mm, "y_mm": scene.target.y_mm + y_mm})


def _visible_stars(exposure: PlannedExposure, camera: Camera, detector: Detector, field_seed: int) -> tuple[Array, ...]:
    """Return x, y [px] and magnitude of the stars on a detector, with the pointing error and any globular cluster."""
    x, y, magnitude = list_field_stars(exposure, camera, detector, field_seed)
    if exposure.scene is None:
        return x, y, magnitude
    # Wrap positions around the detector, because there is no catalogue of the stars that would shift in from outside.
    shift_x, shift_y = _pointing_shift_px(exposure.scene, camera, detector)
    stars = (x + shift_x) % detector.width, (y + shift_y) % detector.height, magnitude
    target = _shifted_target(exposure.scene, camera)
    if target is None or exposure.causes.wrong_field:
        return stars
    cluster_members = extended_sources.cluster_stars(
        target, detector, field_seed=field_seed, stars_per_detector=exposure.stars_per_detector
    )
    return tuple(np.concatenate(pair) for pair in zip(stars, cluster_members, strict=True))


def _add_extended_sources(
    image: NDArray[np.float32],
    exposure: PlannedExposure,
    camera: Camera,
    detector: Detector,
    *,
    field_seed: int,
    effective_time_s: float,
    draw_stars: DrawStars,
) -> None:
    """Add the galaxies, bright stars and diffuse target of a scene; ``effective_time_s`` includes all losses of light."""
    scene = exposure.scene
    if scene is None:
        return
    if (target := _shifted_target(scene, camera)) and not exposure.causes.wrong_field:
        image += np.float32(effective_time_s) * extended_sources.diffuse_light(target, detector, field_seed=field_seed)
    psf, middle = np.zeros((PSF_STAMP_PX, PSF_STAMP_PX), dtype=np.float32), np.array([float(PSF_STAMP_PX // 2)])
    draw_stars(psf, middle, middle, np.array([1e6]))  # use a high flux, because the stamp radius grows with the flux
    rng, n = make_rng(field_seed, detector.id, 6), scene.galaxies_per_detector
    shift_x, shift_y = _pointing_shift_px(scene, camera, detector)
    magnitude = extended_sources.draw_magnitudes(rng, n, extended_sources.GALAXY_MAGNITUDES, slope=0.45)
    extended_sources.add_galaxies(
        image,
        (rng.uniform(0, detector.width, n) + shift_x) % detector.width,
        (rng.uniform(0, detector.height, n) + shift_y) % detector.height,
        _convert_to_flux_e(magnitude, effective_time_s),
        psf=psf / np.float32(1e6),
        pixel_scale_arcsec=camera.plate_scale_arcsec_per_mm * detector.pixel_mm,
        rng=rng,
    )
    if n := scene.bright_stars_per_detector:
        x, y = rng.uniform(0, detector.width, n), rng.uniform(0, detector.height, n)
        magnitude = extended_sources.draw_magnitudes(rng, n, extended_sources.BRIGHT_STAR_MAGNITUDES, slope=0.25)
        flux = _convert_to_flux_e(magnitude, effective_time_s)
        draw_stars(image, x, y, flux)
        extended_sources.add_aureoles(
            image, x, y, flux, pixel_scale_arcsec=camera.plate_scale_arcsec_per_mm * detector.pixel_mm
        )


def _add_sources(
    exposure: PlannedExposure, camera: Camera, detector: Detector, image: NDArray[np.float32]
) -> StarTruth:
    pixel_arcsec = camera.plate_scale_arcsec_per_mm * detector.pixel_mm
    field_seed = exposure.field_seed + (WRONG_FIELD_SEED_OFFSET if exposure.causes.wrong_field else 0)
    x, y, magnitude = _visible_stars(exposure, camera, detector, field_seed)
    transparency = transparency_at(exposure.transparency, exposure.causes, camera, detector, seed=exposure.field_seed)
    effective_time_s = exposure.causes.light_factor * transparency * exposure.exposure_time_s
    effective_time_s *= unblocked_fraction_at(exposure.causes, camera, detector)
    if exposure.scene is not None:
        effective_time_s *= exposure.scene.flux_factor
    if exposure.as_built is not None:
        effective_time_s *= 10 ** (0.4 * (exposure.as_built.zero_point_mag - ZERO_POINT))
    flux = _convert_to_flux_e(magnitude, effective_time_s)
    fwhm, e1, e2 = compute_psf(exposure, detector, camera)
    fwhm_px = max(fwhm / pixel_arcsec, 1.2)
    if exposure.standard_star:
        if not exposure.causes.wrong_field:
            x = np.append(x, standard_star.POSITION[0] * detector.width)
            y = np.append(y, standard_star.POSITION[1] * detector.height)
            flux = np.append(flux, effective_time_s * exposure.standard_star.rate_e_s)
        _add_target_field(image, StarTruth(x, y, flux, fwhm_px, 0.0, 0.0), exposure, camera, detector)
    elif exposure.defocus_mm:
        template = donut_template(
            exposure.defocus_mm,
            max(fwhm_px / 2.355, 0.6),
            camera.f_ratio,
            detector.pixel_mm,
            tuple(exposure.zernikes_um),
        )
        # Defocused faint stars are below the noise of the sky, and overlapping donuts cannot be measured.
        donut_px = donut_radius_px(exposure.defocus_mm, camera.f_ratio, detector.pixel_mm)
        selected = _select_isolated(x, y, np.argsort(magnitude), 2.6 * donut_px, N_DONUTS)
        x, y, flux = x[selected], y[selected], flux[selected]
        kernels.add_templates(image, x, y, flux, template)
    elif has_corner_donuts(exposure, camera, detector):
        donut_px = donut_radius_px(detector.z_mm, camera.f_ratio, detector.pixel_mm)
        selected = _select_isolated(x, y, np.argsort(magnitude), 2.6 * donut_px, N_DONUTS)
        x, y, flux = np.round(x[selected]), np.round(y[selected]), flux[selected]
        add_corner_donuts(
            image, x, y, flux, exposure=exposure, camera=camera, detector=detector, fwhm_arcsec=exposure.seeing_arcsec
        )
    else:
        draw_stars, traced_psf = _choose_psf(exposure, camera, detector, fwhm_px=fwhm_px, e1=e1, e2=e2)
        if exposure.causes.moves_stars:
            draw_after_jump = draw_stars
            if (jump := exposure.causes.hexapod_jump) and jump.focus_um:
                defocused = exposure.model_copy(update={"focus_z_mm": exposure.focus_z_mm + jump.focus_um / 1000.0})
                draw_after_jump, _ = _choose_psf(defocused, camera, detector, fwhm_px=fwhm_px, e1=e1, e2=e2)
            draw_field = move_stars(draw_stars, draw_after_jump, exposure.causes, camera, detector)
        else:
            draw_field = draw_stars
        (colour_sensor.colour_stars(draw_field) if exposure.has_colour_filters else draw_field)(image, x, y, flux)
        _add_extended_sources(
            image,
            exposure,
            camera,
            detector,
            field_seed=field_seed,
            effective_time_s=effective_time_s,
            draw_stars=draw_stars,
        )
        if traced_psf is not None:
            return StarTruth(x, y, flux, *measure_psf(traced_psf), image=traced_psf)
    return StarTruth(x=x, y=y, flux_e=flux, fwhm_px=fwhm_px, e1=e1, e2=e2)


def _add_target_field(
    image: NDArray[np.float32], stars: StarTruth, exposure: PlannedExposure, camera: Camera, detector: Detector
) -> None:
    """Add the field of a standard star. Its focus offsets are those of the secondary mirror, which magnifies them."""
    offset_mm = exposure.focus_z_mm - exposure.best_focus_mm + exposure.causes.focus_offset_um / 1000.0
    defocus_mm = offset_mm * DEFOCUS_PER_FOCUSZ.get(camera.name, 1.0)
    psf = standard_star.make_psf(stars.fwhm_px, donut_radius_px(defocus_mm, camera.f_ratio, detector.pixel_mm))
    has_grating = is_dispersed(HeaderValues({}), exposure.physical_filter)
    add_stars = standard_star.add_spectra if has_grating else kernels.add_templates
    add_stars(image, stars.x, stars.y, stars.flux_e, psf)


def _choose_psf(
    exposure: PlannedExposure, camera: Camera, detector: Detector, *, fwhm_px: float, e1: float, e2: float
) -> tuple[DrawStars, NDArray[np.float32] | None]:
    """Return the function that draws an exposure's stars, and their oversampled PSF if it is ray-traced."""
    if exposure.air is None and not exposure.causes.changes_psf:
        return partial(add_moffat_stars, fwhm_px=fwhm_px, e1=e1, e2=e2), None
    if exposure.air is None and not (exposure.causes.mirror_um or any(exposure.causes.coma_um)):
        seeing = max(exposure.seeing_arcsec, 1.2 * (camera.plate_scale_arcsec_per_mm * detector.pixel_mm))
        optics: dict[str, Any] = {"exposure": exposure, "camera": camera, "detector": detector}
        return partial(add_blurred_moffat_stars, seeing_arcsec=seeing, **optics), None
    star = np.ascontiguousarray(np.rot90(render_psf(exposure, camera, detector), k=detector.n_quarter))
    return lambda image, x, y, flux: kernels.add_sampled(image, x, y, flux, star, OVERSAMPLING), star


def _add_cosmic_rays(rng: np.random.Generator, image: NDArray[np.float32], rate: float) -> None:
    for _ in range(int(rng.poisson(rate))):
        x, y = rng.uniform(0, image.shape[1]), rng.uniform(0, image.shape[0])
        length, angle = rng.exponential(12.0) + 1.0, rng.uniform(0, np.pi)
        steps = np.arange(0, length, 0.5)
        xs = (x + steps * np.cos(angle)).astype(int)
        ys = (y + steps * np.sin(angle)).astype(int)
        good = (xs >= 0) & (xs < image.shape[1]) & (ys >= 0) & (ys < image.shape[0])
        np.add.at(image, (ys[good], xs[good]), np.float32(rng.uniform(200, 3000)))


class _Buffers(threading.local):
    """Large arrays that each thread reuses, because allocating new memory is slow."""

    def __init__(self) -> None:
        self._arrays: dict[str, NDArray[np.float32]] = {}

    def get(self, name: str, shape: tuple[int, ...]) -> NDArray[np.float32]:
        """Return an array with undefined content."""
        array = self._arrays.get(name)
        if array is None or array.shape != shape:
            array = self._arrays[name] = np.empty(shape, dtype=np.float32)
        return array


def _apply_noisy_amps(truth: DetectorTruth, exposure: PlannedExposure, detector: Detector) -> DetectorTruth:
    noisy = exposure.causes.noisy_amps.get(detector.id)
    if not noisy:
        return truth
    factor = exposure.causes.noise_factor
    amps = tuple(
        replace(electronics, read_noise=electronics.read_noise * (factor if amp.name in noisy else 1.0))
        for amp, electronics in zip(detector.amps, truth.amps, strict=True)
    )
    return replace(truth, amps=amps)


def _make_bias_jumps(n_rows: int) -> NDArray[np.int32]:
    """Return the offset of each row for a bias level that jumps up and down [ADU]."""
    return JUMP_ADU * (np.arange(n_rows, dtype=np.int32) * N_JUMPS // n_rows % 2)


class Renderer:
    """Renders the raws of one simulated camera. It is thread-safe."""

    def __init__(self, camera: Camera, seed: int) -> None:
        self.camera = camera
        self.seed = seed
        self._truth: dict[int, DetectorTruth] = {}
        self._buffers = _Buffers()

    def get_truth(self, detector: Detector) -> DetectorTruth:
        """Return the true parameters of a CCD."""
        if detector.id not in self._truth:
            self._truth[detector.id] = detector_truth(detector, self.seed, adc_max=self.camera.adc_max)
        return self._truth[detector.id]

    def render(self, exposure: PlannedExposure, detector: Detector) -> tuple[NDArray[np.int32], StarTruth | None]:
        """Render one CCD's exposure.

        Returns
        -------
        stack : ndarray of shape (n_amps, raw_height, raw_width), int32, ADU
        stars : StarTruth or None
            None for a bias, dark or flat, or if the cover is closed.
        """
        truth = self.get_truth(detector)
        rng = make_rng(self.seed, exposure.exposure_id, detector.id, 3)
        fixed_pattern_rng = make_rng(truth.pattern_seed, detector.id, 4)
        shape = (detector.height, detector.width)
        response_offsets = _draw_offsets(fixed_pattern_rng, detector.height, detector.width)
        stars: StarTruth | None = None
        source_light = np.empty((0, 0), dtype=np.float32)
        level_e = 0.0 if exposure.causes.cover_closed else exposure.level_e * exposure.causes.light_factor
        level_e *= unblocked_fraction_at(exposure.causes, self.camera, detector)
        if exposure.sees_sky and not exposure.causes.cover_closed:
            source_light = self._buffers.get("light", shape)
            source_light.fill(0.0)
            stars = _add_sources(exposure, self.camera, detector, source_light)
            level_e += stray_light_at(exposure.causes, self.camera, detector) * exposure.exposure_time_s
        is_lit = bool(level_e)
        if exposure.has_colour_filters:
            even_light = colour_sensor.make_even_light(shape, level_e, is_sky=exposure.sees_sky)
            source_light, level_e = even_light + source_light if source_light.size else even_light, 0.0
        signal = self._buffers.get("signal", shape)
        dark_e = (truth.dark_current_e_s + exposure.causes.light_leak_e_s) * exposure.dark_time_s
        self._expose(signal, exposure, detector, source_light, response_offsets, level_e=level_e, dark_e=dark_e)
        self._add_imperfections(signal, exposure, detector)
        signal[truth.hot_y, truth.hot_x] += truth.hot_rate_e_s * np.float32(exposure.dark_time_s)
        if is_lit:
            signal[:, truth.bad_columns] *= BAD_COLUMN_RESPONSE
        if exposure.dark_time_s > 0:
            area_cm2 = shape[0] * shape[1] * (detector.pixel_mm / 10) ** 2
            # A little more than one muon per square centimetre and minute at the site's altitude.
            _add_cosmic_rays(rng, signal, 0.03 * area_cm2 * exposure.dark_time_s)
        if exposure.bleeds:
            add_bleeds(signal, detector, exposure.bleeds)
        stack = self._read_out(signal, detector, _apply_noisy_amps(truth, exposure, detector), rng, fixed_pattern_rng)
        known_faults = self.camera.known_faults if exposure.as_built else ()
        known_dead = [
            fault.amp for fault in known_faults if fault.detector == detector.name and not fault.is_intermittent
        ]
        for index, amp in enumerate(detector.amps):
            if exposure.bleeds and amp.name in exposure.bleeds.edge_amps:
                add_edge_bleed(stack[index], amp, exposure.bleeds)
            if amp.name in (*known_dead, *exposure.causes.dead_amps.get(detector.id, ())):
                stack[index] = np.rint(rng.normal(truth.amps[index].bias_level_adu, DEAD_NOISE_ADU, stack[index].shape))
            if amp.name in exposure.causes.jumping_amps.get(detector.id, ()):
                stack[index] += _make_bias_jumps(stack.shape[1])[:, None]
        return stack, stars

    def render_masters(
        self, exposure: PlannedExposure, detector: Detector
    ) -> tuple[NDArray[np.float32], NDArray[np.float32]]:
        """Return the master bias [electron] and the master flat for an exposure, without noise and for the nominal gains.

        The bias has only the rise along the rows. The flat is 1 on the optical axis, so that all CCDs are on one scale.
        """
        truth = self.get_truth(detector)
        response_offsets = _draw_offsets(make_rng(truth.pattern_seed, detector.id, 4), detector.height, detector.width)
        flat = np.empty((detector.height, detector.width), dtype=np.float32)
        self._expose(flat, exposure, detector, flat[:0], response_offsets, level_e=1.0, dark_e=0.0)

        flat[:, truth.bad_columns] *= BAD_COLUMN_RESPONSE
        bias = np.empty_like(flat)
        for amp, electronics in zip(detector.amps, truth.amps, strict=True):
            flat[amp.trimmed.slices] *= amp.gain / electronics.gain
            rise_e = np.linspace(0.0, amp.gain * electronics.bias_slope_adu, amp.data.width, endpoint=False)
            bias[amp.trimmed.slices] = rise_e[::-1] if amp.flip_x else rise_e
        return bias, flat

    def _expose(
        self,
        signal: NDArray[np.float32],
        exposure: PlannedExposure,
        detector: Detector,
        source_light: NDArray[np.float32],
        response_offsets: NDArray[np.int64],
        *,
        level_e: float,
        dark_e: float,
    ) -> None:
        """Fill ``signal`` with the mean charge of each pixel, after the vignetting and the pixels' response."""
        vig_a, vig_b = vignetting_coefficients(self.camera, is_as_built=exposure.as_built is not None)
        has_real_vignetting = exposure.as_built is not None and exposure.as_built.has_real_camera
        if has_real_vignetting:
            vig_a = vig_b = 0.0
        w_mm, h_mm = detector.focal_plane_size_mm
        kernels.expose(
            source_light,
            level_e,
            dark_e,
            detector.x_mm - w_mm / 2,
            detector.y_mm - h_mm / 2,
            detector.pixel_mm,
            vig_a,
            vig_b,
            PIXEL_RESPONSE_SCATTER,
            normal_pool(),
            response_offsets,
            signal,
        )
        if has_real_vignetting and (level_e or source_light.size):
            signal -= np.float32(dark_e)
            vignette(signal, detector)
            signal += np.float32(dark_e)

    def _add_imperfections(self, signal: NDArray[np.float32], exposure: PlannedExposure, detector: Detector) -> None:
        if exposure.causes.shade:
            signal *= np.linspace(1.0, 1.0 - exposure.causes.shade, detector.width, dtype=np.float32)
        if exposure.has_real_sensors:
            seeds = {"seed": self.seed, "exposure_id": exposure.exposure_id}
            real_sensors.dim_edges(signal)
            real_sensors.add_stray_charge(signal, detector, dark_time_s=exposure.dark_time_s, **seeds)
            for amp, offset_e in zip(detector.amps, real_sensors.draw_bias_offsets_e(detector, **seeds), strict=True):
                signal[amp.trimmed.slices] += np.float32(offset_e)

    def _read_out(
        self,
        signal: NDArray[np.float32],
        detector: Detector,
        truth: DetectorTruth,
        rng: np.random.Generator,
        fixed_pattern_rng: np.random.Generator,
    ) -> NDArray[np.int32]:
        pool = normal_pool()
        first_amp = detector.amps[0]
        counts = self._buffers.get("counts", (len(detector.amps), first_amp.raw_height, first_amp.raw_width))
        for index, (amp, electronics) in enumerate(zip(detector.amps, truth.amps, strict=True)):
            pattern = _draw_offsets(fixed_pattern_rng, amp.data.height + 1, amp.data.width)
            pattern[-1] = amp.data.width
            kernels.read_out(
                signal,
                amp.flip_x,
                amp.flip_y,
                amp.trimmed.x0,
                amp.trimmed.y0,
                amp.data.x0,
                electronics.gain,
                electronics.read_noise,
                electronics.bias_level_adu,
                electronics.bias_slope_adu,
                electronics.row_slope_adu,
                electronics.saturation_e,
                NONLINEARITY,
                FIXED_PATTERN_E,
                pattern,
                pool,
                _draw_offsets(rng, amp.raw_height, amp.raw_width),
                counts[index],
            )
        self._add_crosstalk(counts, truth)
        rounded = np.empty(counts.shape, dtype=np.int32)
        kernels.to_counts(counts, ADC_MAX, rounded)
        return rounded

    @staticmethod
    def _add_crosstalk(counts: NDArray[np.float32], truth: DetectorTruth) -> None:
        """Add the crosstalk of the other amps to each amp, in counts above their bias."""
        levels = np.array([amp.bias_level_adu for amp in truth.amps], dtype=np.float32)
        flat = counts.reshape(len(counts), -1)
        # The true coefficients apply to electrons, so convert them to ADU with the gains of both amps.
        gains = np.array([amp.gain for amp in truth.amps], dtype=np.float32)
        matrix = truth.crosstalk * gains[None, :] / gains[:, None]
        # Small chunks stay in the CPU cache, and BLAS starts no threads for them, which would compete with the system
        # under test.
        for first_pixel in range(0, flat.shape[1], CROSSTALK_CHUNK_PX):
            chunk = flat[:, first_pixel : first_pixel + CROSSTALK_CHUNK_PX]
            chunk += matrix @ (chunk - levels[:, None])


def _convert_to_flux_e(magnitude: NDArray[np.float64], effective_time_s: float) -> NDArray[np.float64]:
    return effective_time_s * 10 ** (0.4 * (ZERO_POINT - magnitude))

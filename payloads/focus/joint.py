"""Fit intra- and extra-focal donuts together at each site, then the wavefront over the field.

A *site* is a field position with donuts from both sides of focus: a corner of the focal plane (the two halves of a wavefront
sensor, in one exposure) or a detector (in two exposures, with the camera on either side of focus). The fits are
CPU-bound, so the gather role runs them in a child process.
"""

import io
import itertools
import math
import os
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace

import cv2
import numpy as np
from numpy.typing import NDArray

from payloads.focus.field import fit_field
from payloads.focus.intended_defocus import DEFOCUS_TOLERANCE
from payloads.focus.joint_documents import (
    DONUTS_PRODUCT,
    NOLL_INDICES,
    FieldWavefront,
    JointInput,
    JointReport,
    SiteWavefront,
)
from payloads.focus.joint_documents import (
    SiteInput as SiteInput,  # re-exported for code that imports it from this module
)
from payloads.focus.model_errors import add_model_errors
from payloads.focus.optics import z4_um_per_mm, zernikes_to_fwhm
from payloads.focus.stamps import DonutFile, FittedDonut, FittedPair, from_fits
from payloads.focus.wavefront import fit_wavefront, warm_up_fit
from payloads.focus.wavefront_payload import mean_wavefront
from payloads.quantiles import median
from rapid.base.runtime.line_process import serve_lines
from rapid.base.text.plurals import pluralize
from rapid.errors import PayloadError

SAME_STAR_RADIUS_PX = 200.0
"""Donuts closer than this in two exposures of a detector count as one star: pointing and distortion move it less."""
MAX_THREADS = 4
"""Maximum number of pairs that are fitted at once. More threads would wait for Python's interpreter lock."""
N_PICTURED_SITES = 4
MAX_PICTURED_SIGMA = 5.0
"""Residual that gets the strongest colour, in units of the noise."""
NICENESS = 5
"""Niceness of the process, which gives the workers' jobs priority."""


def pair_donuts(
    extra: tuple[FittedDonut, ...], intra: tuple[FittedDonut, ...], n_pairs: int
) -> list[tuple[FittedDonut, FittedDonut]]:
    """Return which donuts to fit together, brightest first.

    Pairs are two images of the same star if possible, as in two exposures of one detector. Otherwise the next brightest
    donuts are paired. That works because the stars of one site share the aberrations, and the model accounts for the
    difference in intrinsic aberrations between their field angles.
    """
    unpaired = list(intra)
    pairs = []
    for donut in extra[:n_pairs]:
        if not unpaired:
            break
        nearest = min(unpaired, key=lambda other: math.hypot(other.x - donut.x, other.y - donut.y))
        partner = nearest if math.hypot(nearest.x - donut.x, nearest.y - donut.y) < SAME_STAR_RADIUS_PX else unpaired[0]
        unpaired = [other for other in unpaired if other is not partner]  # == is ambiguous for arrays
        pairs.append((donut, partner))
    return pairs


def fit_pair(site: str, extra: FittedDonut, intra: FittedDonut, *, optics: str, band: str) -> FittedPair:
    """Fit one wavefront to two donuts, starting from their single fits."""
    fit = fit_wavefront(
        [extra.stamp, intra.stamp],
        camera=optics,
        band=band,
        seeing_arcsec=0.5 * (extra.fwhm_arcsec + intra.fwhm_arcsec),
        start_um=0.5 * (extra.zernikes_um + intra.zernikes_um),
    )
    return FittedPair(site, extra, intra, fit)


def interleave(names: list[str]) -> list[str]:
    """Return names in a new order, so that the first few are spread over the whole list.

    Examples
    --------
    >>> interleave(list("abcdefgh"))
    ['a', 'e', 'c', 'g', 'b', 'f', 'd', 'h']
    """
    bits = max(len(names) - 1, 1).bit_length()
    return [names[k] for k in sorted(range(len(names)), key=lambda k: int(f"{k:0{bits}b}"[::-1], 2))]


def _round_robin(
    pairs: dict[str, list[tuple[FittedDonut, FittedDonut]]],
) -> Iterator[tuple[str, FittedDonut, FittedDonut]]:
    """Yield the first pair of every site, then the second of every site, ..."""
    site_names = interleave(sorted(pairs))
    for index in itertools.count():
        if all(index >= len(site_pairs) for site_pairs in pairs.values()):
            return
        for name in site_names:
            if index < len(pairs[name]):
                yield (name, *pairs[name][index])


def average_site(name: str, pairs: list[FittedPair]) -> SiteWavefront:
    """Return the mean wavefront of a site's pairs."""
    zernikes, errors = mean_wavefront([pair.fit for pair in pairs])
    stamps = [donut.stamp for pair in pairs for donut in (pair.extra, pair.intra)]
    return SiteWavefront(
        name=name,
        thx_deg=math.degrees(sum(stamp.thx_rad for stamp in stamps) / len(stamps)),
        thy_deg=math.degrees(sum(stamp.thy_rad for stamp in stamps) / len(stamps)),
        n_pairs=len(pairs),
        zernikes_um=zernikes.tolist(),
        errors_um=add_model_errors(errors, is_pair=True).tolist(),
        chi2_per_dof=median([pair.fit.chi2_per_dof for pair in pairs]),
        blur_arcsec=median([fwhm for pair in pairs for fwhm in pair.fit.fwhm_arcsec]),
        aberration_fwhm_arcsec=zernikes_to_fwhm(NOLL_INDICES, zernikes),
    )


def fit_field_wavefront(sites: list[SiteWavefront], *, optics: str, band: str) -> FieldWavefront:
    """Fit the wavefront over the field to the wavefronts of the sites."""
    fit = fit_field(
        np.array([site.thx_deg for site in sites]),
        np.array([site.thy_deg for site in sites]),
        np.array([site.zernikes_um for site in sites]),
        np.array([site.errors_um for site in sites]),
    )
    mean: NDArray[np.float64] = fit.coefficients_um[0]
    fit.errors_um[0] = np.maximum(fit.errors_um[0], add_model_errors(np.zeros_like(mean), is_pair=True))
    z4_per_defocus_um = z4_um_per_mm(optics, band) / 1000.0
    return FieldWavefront(
        coefficients_um=fit.coefficients_um.tolist(),
        errors_um=fit.errors_um.tolist(),
        rms_um=[float(value) if math.isfinite(value) else None for value in fit.rms_um],
        focus_offset_um=float(mean[0] / z4_per_defocus_um),
        focus_offset_error_um=float(fit.errors_um[0, 0] / z4_per_defocus_um),
        aberration_fwhm_arcsec=zernikes_to_fwhm(NOLL_INDICES, mean),
    )


def fit_sites(
    files: dict[str, tuple[DonutFile, DonutFile]], *, n_pairs: int = 3, budget_s: float = 120.0
) -> tuple[JointReport, list[FittedPair]]:
    """Fit the pairs of all sites within the time budget, then the field.

    Parameters
    ----------
    files
        By site, the extra- and the intra-focal donuts.
    n_pairs
        Pairs per site.
    budget_s
        Time after which no further pair is started. All sites' first pairs come before any second pair.

    Raises
    ------
    ValueError
        Raised if files are of different optics or filters.
    """
    optics_and_bands = {(file.optics, file.band) for sides in files.values() for file in sides}
    if len(optics_and_bands) != 1:
        raise ValueError(f"donuts of different optics or filters: {sorted(optics_and_bands)}")
    ((optics, band),) = optics_and_bands
    pairs = {name: pair_donuts(extra.donuts, intra.donuts, n_pairs) for name, (extra, intra) in files.items()}
    n_possible = sum(len(site_pairs) for site_pairs in pairs.values())
    begin = time.monotonic()

    def try_fit(task: tuple[str, FittedDonut, FittedDonut]) -> FittedPair | str | None:
        """Return the fitted pair, the reason for a failure, or None if the time is up."""
        if time.monotonic() - begin > budget_s:
            return None
        try:
            pair = fit_pair(*task, optics=optics, band=band)
        except (PayloadError, ArithmeticError, np.linalg.LinAlgError) as error:
            return f"{task[0]}: {error}"
        return pair if pair.fit.converged else f"{task[0]}: a fit did not converge"

    with ThreadPoolExecutor(min(os.cpu_count() or 1, MAX_THREADS)) as threads:
        outcomes = list(threads.map(try_fit, _round_robin(pairs)))
    fitted = [outcome for outcome in outcomes if isinstance(outcome, FittedPair)]
    notes = [outcome for outcome in outcomes if isinstance(outcome, str)]
    if n_skipped := n_possible - len(fitted) - len(notes):
        notes.append(f"{pluralize(n_skipped, 'pair')} skipped after the timeout of {budget_s:g} s")
    sites = [
        average_site(name, site_fits)
        for name in sorted(files)
        if (site_fits := [pair for pair in fitted if pair.site == name])
    ]
    return (
        JointReport(
            optics=optics,
            band=band,
            sites=sites,
            field=fit_field_wavefront(sites, optics=optics, band=band) if sites else None,
            n_pairs=len(fitted),
            n_pairs_possible=n_possible,
            notes=notes,
        ),
        fitted,
    )


def pack_pictures(pairs: list[FittedPair]) -> bytes:
    """Return the content of `DONUTS_PRODUCT`, for the first pair of some sites."""
    first_pairs = {pair.site: pair for pair in reversed(pairs)}
    pictures = []
    for site, pair in sorted(first_pairs.items())[:N_PICTURED_SITES]:
        sides = (
            (pair.extra.stamp, "extra", f"residual, χ²/ν {pair.fit.chi2_per_dof:.2f}"),
            (pair.intra.stamp, "intra", "residual [σ]"),
        )
        for (stamp, side, label), model, fwhm in zip(sides, pair.fit.models, pair.fit.fwhm_arcsec, strict=True):
            residual = (stamp.image - model) / np.sqrt(np.maximum(model, 0.0) + stamp.sky_variance)
            levels = np.array([-0.05, 1.0]) * np.percentile(model, 99.5)
            pictures += [
                (f"{site} {side}", stamp.image, levels),
                (f"model, {fwhm:.2f}″", model, levels),
                (label, residual, np.array([-MAX_PICTURED_SIGMA, MAX_PICTURED_SIGMA])),
            ]
    images = [np.interp(image, levels, [0, 255]).round().astype(np.uint8) for _, image, levels in pictures]
    np.savez(file := io.BytesIO(), *images, labels=[label for label, _, _ in pictures])
    return file.getvalue()


def _set_defocus(file: DonutFile, defocus_mm: float) -> DonutFile:
    """Return the donuts of one half of a pair with the defocus that only the pair's two focus positions can give.

    A defocus that the size of the donuts contradicts comes from a stale position, so only its sign is used.
    """
    donuts = []
    for donut in file.donuts:
        camera_mm = math.copysign(donut.stamp.camera_mm, defocus_mm)
        if math.isclose(camera_mm, defocus_mm, rel_tol=DEFOCUS_TOLERANCE):
            camera_mm = defocus_mm
        donuts.append(replace(donut, stamp=replace(donut.stamp, camera_mm=camera_mm)))
    return replace(file, donuts=tuple(donuts))


def handle_request(line: str) -> str:
    """Return the `JointReport` for a `JointInput`, both as JSON. An empty request only prepares for the first fit."""
    if not line.strip():
        warm_up_fit()
        return "ready"
    request = JointInput.model_validate_json(line)
    files = {
        site.name: (from_fits(site.extra.read_bytes()), from_fits(site.intra.read_bytes())) for site in request.sites
    }
    if defocus_mm := request.pair_defocus_mm:
        files = {
            name: (_set_defocus(extra, defocus_mm), _set_defocus(intra, -defocus_mm))
            for name, (extra, intra) in files.items()
        }
    report, pairs = fit_sites(files, n_pairs=request.n_pairs, budget_s=request.budget_s)
    if pairs:
        (request.folder / DONUTS_PRODUCT).write_bytes(pack_pictures(pairs))
    return report.model_dump_json()


if __name__ == "__main__":
    cv2.setNumThreads(1)
    serve_lines(handle_request, niceness=NICENESS)

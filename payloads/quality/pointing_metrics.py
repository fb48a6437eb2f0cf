"""Report what a match to a catalogue says about the pointing."""

import math

import erfa
import numpy as np

from payloads.astrometry.matching import AstrometricSolution
from payloads.astrometry.projections import CoordinateArray, Pointing, pixels_to_field_angle, unproject
from payloads.plugin import Frame, Metric
from rapid.base.runtime.numbers import wrap_to_180_deg


def describe_discrepancy(solution: AstrometricSolution, frame: Frame) -> str | None:
    """Return a note on the error that a solution reveals in the header or in the camera's definition."""
    if solution.pointing.parity != frame.camera.parity:
        return f"stars are mirrored: parity of camera {frame.camera.name} is {solution.pointing.parity}"
    if abs(solution.match.scale - 1.0) > 0.02:
        return f"the pixel scale is {solution.match.scale * frame.camera.pixel_scale_arcsec:.4g} arcsec"
    return f"header orientation was {solution.orientation_change}" if solution.orientation_change else None


def _offset_arcsec(header_pointing: Pointing, ra_deg: CoordinateArray, dec_deg: CoordinateArray) -> CoordinateArray:
    """Return the offset from the header's pointing to a position, east and north, valid for any distance."""
    ends = np.radians([header_pointing.ra_deg, header_pointing.dec_deg, ra_deg[0], dec_deg[0]])
    bearing = erfa.pas(*ends)
    return 3600.0 * math.degrees(erfa.seps(*ends)) * np.array([math.sin(bearing), math.cos(bearing)])


def make_plate_solver_metrics(solution: AstrometricSolution, header_pointing: Pointing | None) -> dict[str, Metric]:
    """Return the position and angle that the plate solver has found, and the offset from the header's pointing."""
    pointing = solution.pointing
    boresight = solution.match.apply(np.zeros((1, 2)))
    ra_deg, dec_deg = unproject(boresight, centre_ra_deg=pointing.ra_deg, centre_dec_deg=pointing.dec_deg)
    east, north = (None, None) if header_pointing is None else _offset_arcsec(header_pointing, ra_deg, dec_deg).tolist()
    return {
        "solved_ra_deg": float(ra_deg[0]),
        "solved_dec_deg": float(dec_deg[0]),
        "solved_angle_deg": (pointing.angle_deg - solution.match.rotation_deg) % 360.0,
        "pointing_offset_ra_arcsec": east,
        "pointing_offset_dec_arcsec": north,
    }


def make_astrometry_metrics(frame: Frame, solution: AstrometricSolution) -> dict[str, Metric]:
    """Return the offset and rotation of the detector's stars from the pointing, and the quality of their match."""
    match, camera, detector = solution.match, frame.camera, frame.detector
    detector_centre = pixels_to_field_angle(camera, detector, (detector.width - 1) / 2, (detector.height - 1) / 2)
    point = solution.pointing.to_plane(*detector_centre)
    shift = (match.apply(point) - point)[0]
    stars, references, catalogue = match.point_indices, match.reference_indices, solution.catalogue
    dec_deg = catalogue.dec_deg[references]
    east_deg = wrap_to_180_deg(solution.ra_deg[stars] - catalogue.ra_deg[references])
    offsets_arcsec = 3600.0 * np.hypot(east_deg * np.cos(np.radians(dec_deg)), solution.dec_deg[stars] - dec_deg)
    return {
        "astrometry_offset_mean_arcsec": float(offsets_arcsec.mean()) if len(stars) else None,
        "astrometry_offset_std_arcsec": float(offsets_arcsec.std()) if len(stars) else None,
        "pointing_offset_ra_arcsec": float(shift[0]),
        "pointing_offset_dec_arcsec": float(shift[1]),
        "pointing_rotation_deg": match.rotation_deg,
        "astrometry_rms_arcsec": match.rms_arcsec,
        "n_astrometry_stars": len(match.point_indices) + solution.n_unmeasured_stars,
    }

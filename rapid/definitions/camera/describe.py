"""Describe a camera as a table or JSON."""

from typing import Any

from rapid.base.runtime.iterables import group_by
from rapid.base.text.plurals import pluralize
from rapid.definitions.camera.geometry import corners_mm, extent_mm
from rapid.definitions.camera.models import Camera, DetectorPurpose


def camera_to_json(camera: Camera) -> dict[str, Any]:
    """Return the whole camera, every detector with its amps and corners, ready for JSON."""
    document = camera.model_dump(mode="json", exclude={"variants"})
    document["n_detectors"] = len(camera.detectors)
    document["pixel_scale_arcsec"] = camera.pixel_scale_arcsec
    for entry, detector in zip(document["detectors"], camera.detectors, strict=True):
        entry["corners_mm"] = [[round(float(value), 6) for value in corner] for corner in corners_mm(detector)]
    return document


def describe(camera: Camera) -> str:
    """Return a summary for a terminal: the camera's properties, then a line per raft.

    Examples
    --------
    >>> from rapid.definitions.camera.store import load_camera
    >>> print(describe(load_camera("LATISS")).splitlines()[0])
    LATISS: 1 detector, 1 raft, 16 amplifiers
    """
    rafts = group_by(camera.detectors, lambda detector: detector.raft)
    n_amps = sum(len(detector.amps) for detector in camera.detectors)
    x_min, x_max, y_min, y_max = extent_mm(camera)
    lines = [
        f"{camera.name}: {pluralize(camera.detectors, 'detector')}, {pluralize(rafts, 'raft')}, {pluralize(n_amps, 'amplifier')}",
        f"  aliases           {', '.join(camera.aliases) or 'none'}",
        f"  obs id prefix     {camera.code}_",
        f"  focal plane       {x_max - x_min:.1f} x {y_max - y_min:.1f} mm, f/{camera.f_ratio:g}",
        f"  pixel scale       {f'{camera.pixel_scale_arcsec:.4f} arcsec/px' if camera.has_pixel_scale else 'unknown'}",
        f"  parity            {camera.parity}: with +y to the north, +x is to the {'east' if camera.parity == 1 else 'west'}",
        f"  witness detector  {camera.witness_detector} ({camera.by_id[camera.witness_detector].name})",
        f"  filters           {', '.join(camera.filters) or 'not listed'}",
        "",
        "  raft  detectors  purpose    type     pixels       names",
    ]
    for raft, raft_detectors in rafts.items():
        for purpose in DetectorPurpose:
            detectors = [detector for detector in raft_detectors if detector.purpose is purpose]
            if not detectors:
                continue
            ids = f"{detectors[0].id}-{detectors[-1].id}" if len(detectors) > 1 else f"{detectors[0].id}"
            if len(detectors) > 1 and detectors[-1].id - detectors[0].id != len(detectors) - 1:
                ids = ",".join(str(detector.id) for detector in detectors)
            ccd_types = "/".join(sorted({detector.physical_type for detector in detectors}))
            size_text = f"{detectors[0].width}x{detectors[0].height}"
            slots = " ".join(detector.slot for detector in detectors)
            lines.append(f"  {raft:<5} {ids:<10} {purpose.value.lower():<10} {ccd_types:<8} {size_text:<12} {slots}")
    return "\n".join(lines)

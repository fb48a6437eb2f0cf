"""Read the metadata of a raw from its headers and its name.

`read_info` is the main function of this package; `rapid.outside.arrival` and the workers call it. It returns the metadata
or raises a specific error.
"""

from rapid.base.text.plurals import pluralize
from rapid.definitions.camera.models import Camera
from rapid.definitions.camera.readout_modes import camera_in_mode
from rapid.definitions.camera.store import load_camera
from rapid.definitions.exposure.detector_files import find_detector_hdus, split_uri
from rapid.definitions.exposure.mistyped_darks import find_named_type, retype_dark
from rapid.definitions.exposure.mistyped_flats import is_named_as_flat, retype_flat
from rapid.definitions.exposure.models import ExposureInfo
from rapid.definitions.exposure.naming import parse_raw_name
from rapid.definitions.exposure.translate import translate
from rapid.errors import CorruptRawError
from rapid.image_files.byte_ranges import Content
from rapid.image_files.fits_header import FitsStructure, scan


def read_info(data: Content, *, uri: str, camera: Camera | None = None) -> tuple[ExposureInfo, FitsStructure]:
    """Return the metadata of a raw, and the positions of its headers and pixels.

    Parameters
    ----------
    data
        The whole file, gzipped or not.
    uri
        Address of the file. Its name supplies metadata that the header lacks.
    camera
        The camera that is expected; chosen by the header if not given.

    Returns
    -------
    info : ExposureInfo
        The metadata of the first detector, if the file has several.
    structure : FitsStructure
        Its ``data`` are the bytes with the pixels, decompressed if the file was gzipped.

    Raises
    ------
    RawError
        Raised as the subclass for the fault: empty, not FITS, truncated, corrupt, of the wrong
        camera, or a needed header key missing.
    """
    structure = scan(data)
    images = structure.images
    info = translate(
        structure.primary,
        segment=images[0].header if images else None,
        camera=camera,
        name=parse_raw_name(uri),
        file_name=split_uri(uri)[0],
    )
    if not images:
        raise CorruptRawError(f"no image among {pluralize(structure.hdus, 'HDU')}", n_hdus=len(structure.hdus))
    path = split_uri(uri)[0]
    if image_type := find_named_type(info, path):
        camera = camera_in_mode(camera or load_camera(info.camera), info.readout_mode)
        info = retype_dark(info, structure, camera, image_type)
    elif is_named_as_flat(info, path):
        info = retype_flat(info, structure, camera_in_mode(camera or load_camera(info.camera), info.readout_mode))
    return info, structure


def read_parts(structure: FitsStructure, *, uri: str, camera: Camera) -> dict[str, ExposureInfo]:
    """Return the metadata of each detector by URI for a multi-detector file; an empty mapping for any other raw.

    Raises
    ------
    RawError
        Raised as by `read_info`.
    """
    if split_uri(uri)[1] is not None:
        return {}
    info_by_uri = {}
    for detector_hdus in find_detector_hdus(structure, camera):
        detector_uri = detector_hdus.uri(uri)
        name = parse_raw_name(detector_uri)
        info_by_uri[detector_uri] = translate(
            structure.primary, segment=detector_hdus.hdus[0].header, camera=camera, name=name
        )
    return info_by_uri

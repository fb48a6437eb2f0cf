"""Translate the headers of a raw into an `ExposureInfo`.

Each translator serves a family of cameras, and a camera definition names one in ``translator``. All of them use
`rapid.definitions.exposure.identity` and `rapid.definitions.exposure.header_values`. If the exposure or the detector is missing,
they raise `HeaderError`; any other missing or impossible value becomes None.

Units: FOCUSZ, the position of the hexapod or the focuser, is in millimetres. PRESSURE is in hectopascal if it is below 10000, and in
pascal otherwise. Dates are TAI.
"""

from collections.abc import Callable, Mapping
from typing import Any

from pydantic import ValidationError

from rapid.definitions.camera.models import Camera
from rapid.definitions.camera.purposes import match_purpose
from rapid.definitions.exposure.common_keys import (
    describe_early_date,
    has_rubin_headers,
    with_filter_from_path,
    with_standard_keys,
)
from rapid.definitions.exposure.focuser_keys import with_focuser_keys
from rapid.definitions.exposure.header_values import HeaderValues
from rapid.definitions.exposure.header_words import NO_TARGET, find_type_key, parse_image_type
from rapid.definitions.exposure.identity import choose_camera
from rapid.definitions.exposure.masters import as_master_header, find_master_type
from rapid.definitions.exposure.models import ExposureInfo, ImageType
from rapid.definitions.exposure.naming import RawName
from rapid.definitions.exposure.ordinary_translator import OrdinaryTranslator
from rapid.definitions.exposure.processed_files import find_origin
from rapid.definitions.exposure.purpose import read_labels
from rapid.definitions.exposure.raw_wcs import WCS_KEY
from rapid.definitions.exposure.rubin_translators import LatissTranslator, RubinTranslator, Ts8Translator
from rapid.definitions.exposure.translator import Translator
from rapid.errors import ConfigurationError, HeaderError

_TYPE_REMEDY = "To correct that, write IMAGETYP, or name its key in the camera's definition (headers.image_type)."
_UNTYPED_ASSUMPTION = (
    "The image type (IMAGETYP) is missing or unknown, so it is judged as an exposure of the sky. Calibration frames "
    "without a type are recognised in folders called biases, darks and flats."
)
_STACK_ASSUMPTION = (
    "It is taken for a stack whose sub-frames are not there, so it counts with its total time, and gets no calibs. "
    "Add the sub-frames to have them judged instead. If it is a single exposure, rename it."
)


TRANSLATORS: dict[str, Callable[[], Translator]] = {
    "lsst": RubinTranslator,
    "latiss": LatissTranslator,
    "ts8": Ts8Translator,
}
"""The translators of the Rubin Observatory's headers, by the name that a camera definition gives."""


def merge_headers(primary: Mapping[str, Any], segment: Mapping[str, Any]) -> dict[str, Any]:
    """Merge the primary header with that of the first image, which supplies its WCS and any missing or blank keys."""
    non_blank = {key: value for key, value in primary.items() if value is not None and value != ""}
    return {**segment, **non_blank, **{key: value for key, value in segment.items() if WCS_KEY.fullmatch(key)}}


def translate(
    primary: Mapping[str, Any],
    *,
    segment: Mapping[str, Any] | None = None,
    camera: Camera | None = None,
    name: RawName | None = None,
    file_name: str = "",
) -> ExposureInfo:
    """Return the metadata of one raw.

    Parameters
    ----------
    segment
        Header of the first image, where some test stands wrote a few of their keys; the primary header has precedence.
    camera
        The camera that is expected; chosen by the header if not given.
    name
        Metadata from the file's name, used where the header has none.
    file_name
        The name itself, with or without its folders. It may show what another program has made of the file.

    Raises
    ------
    WrongCameraError
        Raised if the raw is from another camera, or from one that is not defined.
    HeaderError
        Raised, naming the key, if the exposure or the detector cannot be determined.
    ConfigurationError
        Raised if the camera names a translator that does not exist.
    """
    if segment is not None and not primary.get("INSTRUME") and "INSTRUME" in segment:
        primary = {**primary, "INSTRUME": segment["INSTRUME"]}
    camera = choose_camera(primary, camera=camera, name=name)
    if camera.translator not in TRANSLATORS:
        raise ConfigurationError(f"{camera.name}: translator", f"no translator named {camera.translator}")

    header = _combine_headers(primary, segment, camera)
    early_date_warning = describe_early_date(header, camera)
    header = with_focuser_keys(header, camera.headers.focus, file_name.rpartition("/")[2])
    header = with_filter_from_path(header, camera.headers.physical_filter, file_name)
    header = with_standard_keys(header, camera, name)

    changes: dict[str, Any] = {}
    if has_rubin_headers(camera):
        info = _run_translator(TRANSLATORS[camera.translator](), header, camera, name)
    else:
        info, changes = _translate_ordinary(header, camera, name, path=file_name)

    if declared := match_purpose(camera.purposes, read_labels(info.image_type.value, vars(info))):
        changes["declared_purpose"] = declared
    if early_date_warning is not None:
        changes["header_conflicts"] = {"early_date": early_date_warning, **info.header_conflicts}
    return info.model_copy(update=changes) if changes else info


def _combine_headers(
    primary: Mapping[str, Any], segment: Mapping[str, Any] | None, camera: Camera
) -> Mapping[str, Any]:
    if segment is None:
        return primary
    if has_rubin_headers(camera):
        return {**{key: segment[key] for key in ("LSST_NUM", "FILTER") if key in segment}, **primary}
    return merge_headers(primary, segment)  # primary headers of other observatories may be almost empty


def _run_translator(
    translator: Translator, header: Mapping[str, Any], camera: Camera, name: RawName | None
) -> ExposureInfo:
    try:
        return translator.translate(header, camera=camera, name=name)
    except ValidationError as error:
        # Each value was checked as it was read, so only an id out of range can fail here.
        first_error = error.errors()[0]
        raise HeaderError(
            str(first_error["loc"][0]), f"{first_error['input']!r} is impossible: {first_error['msg']}"
        ) from error


def _translate_ordinary(
    header: Mapping[str, Any], camera: Camera, name: RawName | None, *, path: str
) -> tuple[ExposureInfo, dict[str, Any]]:
    """Return the metadata in a header, and the changes to them if the file is a stack or a master, or lacks a type."""
    header, changes = _apply_origin(header, path, camera)
    info = _run_translator(OrdinaryTranslator(), header, camera, name)

    if "n_stacked" in changes:  # a mode of their own keeps stacks out of the baselines of single exposures
        changes["readout_mode"] = f"stack,{info.readout_mode}".removesuffix(",")
    elif conflict := info.header_conflicts.get("image_type"):
        changes["assumption"] = conflict
    elif info.image_type is ImageType.UNKNOWN:
        changes["assumption"] = f"{_UNTYPED_ASSUMPTION} {_describe_type_remedy(header)}"

    if header.get("PEDESTAL") not in (None, "") and HeaderValues(header).number("PEDESTAL") is None:
        note = f"PEDESTAL is {header['PEDESTAL']!r:.40}, which is not a number, so no pedestal is subtracted."
        changes["assumption"] = f"{changes.get('assumption', '')} {note}".lstrip()
    return info, changes


def _describe_type_remedy(header: Mapping[str, Any]) -> str:
    if (key := find_type_key(header)) is None:
        return _TYPE_REMEDY
    return (
        f"{key} is {header[key]!r}. If that is the type, add the line `image_type: {key}` below `headers:` in the "
        "camera's definition."
    )


def _apply_origin(header: Mapping[str, Any], path: str, camera: Camera) -> tuple[Mapping[str, Any], dict[str, Any]]:
    """Return the header of a file that another program may have made, and the changes to its `ExposureInfo`."""
    origin = find_origin(header, path)
    values = HeaderValues(header := {**header, **origin.keys})
    image_type = parse_image_type(*(values.text(key) for key in Translator.image_type_keys))
    if not (origin.is_stack or (origin.is_coadd and camera.headers.skip_stacks)):
        guess = f"The header has no image type (IMAGETYP), so a name makes it a {image_type.value}. {_TYPE_REMEDY}"
        return header, {"assumption": guess} if origin.is_guess else {}
    file_name, target = path.rpartition("/")[2], values.text("OBJECT") or ""
    has_target = not NO_TARGET.fullmatch(target) and len(target) > len("flat") and target.lower() in file_name.lower()
    if master_type := find_master_type(image_type, file_name, has_target=has_target):
        guess = "Its name makes it a master calibration. If it is a single exposure, rename it."
        return as_master_header(header, master_type, camera), {"is_master": True, "applied_calibs": ()} | (
            {"assumption": guess} if origin.is_guess else {}
        )
    changes: dict[str, Any] = {"n_stacked": origin.n_stacked or 1, "assumption": _STACK_ASSUMPTION}
    return header, changes | ({"exposure_time_s": origin.total_s} if origin.total_s else {})

"""Write a raw's metadata under the header keys that its camera's definition names."""

from datetime import datetime

from rapid.definitions.camera.headers import MappedKey, TimeKey
from rapid.definitions.camera.models import Camera, Detector
from rapid.definitions.exposure.common_keys import has_rubin_headers
from rapid.definitions.exposure.detector_files import DETECTOR_KEYS, read_detector_key
from replay.simulated.fits_writer import CardValue
from replay.simulated.plan import PlannedExposure


def make_site_cards(exposure: PlannedExposure, camera: Camera, detector: Detector) -> dict[str, CardValue]:
    """Return the cards that are added to the common ones or replace them."""
    keys = camera.headers
    ra = exposure.ra_deg
    if ra is not None and keys.ra and keys.ra.unit == "hour":
        ra /= 15.0
    focus_mm = exposure.hexapod_mm + exposure.focus_z_mm
    time_of_day = exposure.begin.time().isoformat(timespec="milliseconds")
    values = (
        (keys.seq_num, exposure.seq_num),
        (keys.physical_filter, exposure.physical_filter),
        (keys.filter_wheels, exposure.physical_filter),
        (keys.exposure_time_s, float(exposure.exposure_time_s)),
        (keys.object_name, exposure.object_name),
        (keys.image_type, exposure.image_type.value),
        (keys.ra, ra),
        (keys.dec, exposure.dec_deg),
        (keys.focus, focus_mm / keys.focus.unit_mm if keys.focus else None),
        (keys.day_obs, _format_date(datetime.fromisoformat(str(exposure.day_obs)), keys.day_obs)),
        (keys.time, time_of_day),
        (keys.begin, _format_date(exposure.begin, keys.begin)),
    )

    cards: dict[str, CardValue] = {}
    if keys.begin:
        cards["TIME-OBS"] = time_of_day  # for a format without a time
    for key, value in values:
        if key and key.keys:
            words = {meaning: word for word, meaning in key.values.items()} if isinstance(key, MappedKey) else {}
            cards[key.keys[0]] = words.get(str(value), value)

    for name, accepted in (("TELESCOP", camera.rig.telescopes), ("CAMERAID", camera.rig.camera_ids)):
        if accepted:
            cards[name] = accepted[0]
    return cards | _name_detector(camera, detector)


def _format_date(time: datetime, key: TimeKey | None) -> str:
    return time.strftime(key.format) if key and key.format else time.isoformat(timespec="milliseconds")


def _name_detector(camera: Camera, detector: Detector) -> dict[str, CardValue]:
    """Return the card by which a mosaic of another observatory names a detector."""
    if has_rubin_headers(camera) or len(camera.detectors) == 1:
        return {}
    key = camera.headers.detector or MappedKey(keys=DETECTOR_KEYS)
    number = str(detector.id) if key.keys[0] == "EXTNAME" else detector.id  # FITS allows only text there.
    words: list[CardValue] = [*key.values, number, detector.name]
    cards = ({key.keys[0]: word} for word in words)
    return next((card for card in cards if read_detector_key(card, camera) == detector), {})

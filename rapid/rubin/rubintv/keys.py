r"""Build the object keys of RubinTV's S3 bucket, exactly as its pollers and proxies parse them.

Sources in lsst-ts/rubintv: ``models/models.py`` (``Event``, ``NightReportData``),
``handlers/proxies.py`` (builds a key from a file's name), ``background/currentpoller.py`` (recognises metadata and
night reports). Keys that these would misread are refused here before an upload:

* camera and channel are ``\w+``, and a channel's name must not contain ``night_report`` nor the file's name end in
  ``metadata.json``;
* an image is ``{camera}_{channel}_{date}_{seq}.{ext}``: the proxies remove the prefix and split the rest at its only
``_`` and its only ``.``;
* a movie of a whole night has ``final`` instead of a number.
"""

import re

from rapid.definitions.exposure.ids import day_obs_to_date

WHOLE_NIGHT_SEQ = "final"
"""Used instead of a sequence number for products of a whole night."""

MAX_SEQ = 999_999
"""The largest sequence number, because RubinTV expects six digits."""

_WORD = re.compile(r"[A-Za-z0-9_]+")
_NAME = re.compile(r"[A-Za-z0-9_-]+")
_EXTENSION = re.compile(r"[A-Za-z0-9]+")


def format_day_obs(day_obs: int) -> str:
    """Return an observing day as RubinTV writes it.

    Examples
    --------
    >>> format_day_obs(20261120)
    '2026-11-20'

    Raises
    ------
    ValueError
        Raised if it is not a date.
    """
    return day_obs_to_date(day_obs).isoformat()


def _require_match(pattern: re.Pattern[str], text: str, description: str) -> str:
    if not pattern.fullmatch(text):
        raise ValueError(f"RubinTV cannot read {text!r} as {description}")
    return text


def image_key(camera: str, day_obs: int, channel: str, seq_num: int | str, extension: str) -> str:
    """Return the key of a channel's image or movie.

    Parameters
    ----------
    seq_num
        Number of the exposure, or `WHOLE_NIGHT_SEQ`.

    Examples
    --------
    >>> image_key("lsstcam", 20261120, "focal_plane_mosaic", 12, "jpg")
    'lsstcam/2026-11-20/focal_plane_mosaic/000012/lsstcam_focal_plane_mosaic_2026-11-20_000012.jpg'

    Raises
    ------
    ValueError
        Raised for a part that RubinTV would misread.
    """
    _require_match(_WORD, camera, "a camera")
    _require_match(_WORD, channel, "a channel")
    _require_match(_EXTENSION, extension, "a file extension")
    if "night_report" in channel:
        raise ValueError(f"RubinTV would mistake this channel for a night report: {channel!r}")
    if isinstance(seq_num, int):
        if not 0 <= seq_num <= MAX_SEQ:
            raise ValueError(f"RubinTV cannot read {seq_num} as a sequence number")
        number = f"{seq_num:06d}"
    else:
        number = _require_match(re.compile(WHOLE_NIGHT_SEQ), seq_num, "a sequence number")
    day = format_day_obs(day_obs)
    return f"{camera}/{day}/{channel}/{number}/{camera}_{channel}_{day}_{number}.{extension}"


def metadata_key(camera: str, day_obs: int) -> str:
    """Return the key of a camera's metadata document for a day.

    Examples
    --------
    >>> metadata_key("lsstcam", 20261120)
    'lsstcam/2026-11-20/metadata.json'
    """
    return f"{_require_match(_WORD, camera, 'a camera')}/{format_day_obs(day_obs)}/metadata.json"


def report_text_key(camera: str, day_obs: int) -> str:
    """Return the key of a night report's texts; only one per day is allowed.

    Examples
    --------
    >>> report_text_key("lsstcam", 20261120)
    'lsstcam/2026-11-20/night_report/lsstcam_night_report_2026-11-20_md.json'
    """
    day = format_day_obs(day_obs)
    return f"{_require_match(_WORD, camera, 'a camera')}/{day}/night_report/{camera}_night_report_{day}_md.json"


def report_plot_key(camera: str, day_obs: int, group: str, name: str) -> str:
    """Return the key of a night report's plot.

    Parameters
    ----------
    group
        The tab in which it is shown.

    Examples
    --------
    >>> report_plot_key("lsstcam", 20261120, "Seeing", "fwhm")
    'lsstcam/2026-11-20/night_report/Seeing/lsstcam_night_report_2026-11-20_fwhm.png'

    Raises
    ------
    ValueError
        Raised for a part that RubinTV would misread.
    """
    _require_match(_WORD, camera, "a camera")
    _require_match(_NAME, group, "a group of plots")
    _require_match(_NAME, name, "a plot's name")
    day = format_day_obs(day_obs)
    return f"{camera}/{day}/night_report/{group}/{camera}_night_report_{day}_{name}.png"

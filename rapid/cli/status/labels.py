"""The words in which `rapid status` describes the states of detectors."""

from rapid.base.text.plain_text import one_line

_LABELS = {"finished": "processed", "waiting": "not arrived yet", "superseded": "in the backlog"}


def label_detector_state(state: str) -> str:
    """Return the label of a detector state. States whose names in the API explain themselves keep them."""
    return _LABELS.get(state, state)


def label_exposure(exposure_id: int, file_name: str | None, name: str = "") -> str:
    """Return an exposure's id, followed by its file name if one is given; only the latter if that is its ``name``.

    Examples
    --------
    >>> [label_exposure(2026112000007, name) for name in ("m31.fits", None)]
    ['2026112000007 (m31.fits)', '2026112000007']
    >>> label_exposure(2026112040513, "m31.fits", "m31.fits")
    'm31.fits'
    """
    if file_name and one_line(file_name) == name:
        return name
    return f"{exposure_id} ({one_line(file_name)})" if file_name else str(exposure_id)

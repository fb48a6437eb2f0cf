"""Find what was left out of an exposure: CCDs that the camera did not read out, and rows that were not measured.

``control`` is the operators' settings under which an exposure was processed. Its ``pattern`` is the selection of
detectors. Under overload, the system processes less (load shedding): ``shed_level`` is then above 0, ``shed_to`` is the
reduced selection of detectors, and ``row_fraction`` is the fraction of the rows that is measured.
"""

from collections.abc import Iterable, Mapping
from typing import Any

from rapid.definitions.camera.models import Camera


def expects_all_detectors(control: Mapping[str, Any]) -> bool:
    """Whether a batch lists every detector that was read out, as all do except the requests for certain detectors.

    A pattern and load shedding only leave detectors for the backlog.
    """
    return "pattern" in control


def describe_measured_rows(fraction: object, control: Mapping[str, Any]) -> str:
    """Describe the fraction of the rows that was measured, and why; return an empty text if all rows were measured.

    Examples
    --------
    >>> describe_measured_rows(0.256, {"row_fraction": 0.25}), describe_measured_rows(0.5, {}), describe_measured_rows(None, {})
    ('26 % of the rows measured to keep up', '50 % of the rows measured', '')
    """
    if not isinstance(fraction, float) or not 0 < fraction < 1:
        return ""
    return f"{100 * fraction:.0f} % of the rows measured{' to keep up' if control.get('row_fraction') else ''}"


def detectors_not_read_out(camera: Camera, control: Mapping[str, Any], recorded_ids: Iterable[int]) -> list[int]:
    """Return the science CCDs that the camera did not read out in an exposure, except those known to be dead.

    Parameters
    ----------
    control
        Control settings of the exposure. A missing detector counts as not read out unless a request has left it out.
    recorded_ids
        Detectors for which the exposure has a record, whether they were processed or not.

    Examples
    --------
    >>> from rapid.definitions.camera.store import load_camera
    >>> control = {"pattern": "minimal"}
    >>> detectors_not_read_out(load_camera("LSSTComCam"), control, range(7))
    [7, 8]
    """
    accounted_for = set(recorded_ids)
    if not expects_all_detectors(control) or not accounted_for & camera.science_ids:
        return []
    return sorted(camera.science_ids - camera.known_dead_ids - accounted_for)

"""Decide which CCDs an exposure should have, and find what was left out of it.

``control`` is the operators' settings under which an exposure was processed. Its ``pattern`` is the selection of
detectors. Under overload, the system processes less (load shedding): ``shed_level`` is then above 0, ``shed_to`` is the
reduced selection of detectors, and ``row_fraction`` is the fraction of the rows that is measured.
"""

from collections.abc import Collection, Iterable, Mapping
from typing import Any

from rapid.definitions.camera.models import Camera

ALL_DETECTORS = {"pattern": "all"}
"""The control settings of a batch that is to cover the whole focal plane."""


def expected_detectors(
    camera: Camera,
    *,
    selected: Collection[int] | None = None,
    delivered: Collection[int] = (),
    excluded: Collection[int] = (),
) -> frozenset[int]:
    """Return the science CCDs that an exposure should have.

    Parameters
    ----------
    selected
        The detectors that were asked for, or that the camera has announced; None for the whole focal plane.
    delivered
        The detectors that are known to have a raw. A CCD that is known to be dead is expected only if it is among them.
    excluded
        The detectors that are excluded for this exposure.

    Examples
    --------
    >>> from rapid.definitions.camera.store import load_camera
    >>> sorted(expected_detectors(load_camera("LSSTComCam"), selected=[1, 2, 3], excluded=[2]))
    [1, 3]
    """
    detectors = camera.science_ids if selected is None else camera.science_ids.intersection(selected)
    return frozenset(detectors - camera.known_dead_ids.difference(delivered)).difference(excluded)


def awaited_detectors(camera: Camera, *, read_out_names: frozenset[str] | None = None) -> frozenset[int]:
    """Return the science CCDs whose raws are waited for, given the names that the camera has announced, if any."""
    if read_out_names is None:
        return expected_detectors(camera)
    read_out = {camera.by_name[name].id for name in read_out_names & camera.by_name.keys()}
    return expected_detectors(camera, selected=read_out, delivered=read_out)


def expects_all_detectors(control: Mapping[str, Any]) -> bool:
    """Whether a batch lists every detector that was read out, as all do except the requests for certain detectors.

    A pattern and load shedding only leave detectors for the backlog.
    """
    return "pattern" in control


def read_expected_detectors(camera: Camera, control: Mapping[str, Any], states: Mapping[int, str]) -> frozenset[int]:
    """Return `expected_detectors` for a summary, from its control settings and the states of its detectors."""
    return expected_detectors(
        camera,
        selected=None if expects_all_detectors(control) else states.keys(),
        delivered=[detector for detector, state in states.items() if state != "waiting"],
        excluded=[detector for detector, state in states.items() if state == "excluded"],
    )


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
    return sorted(expected_detectors(camera) - accounted_for)

"""Decide whether the exposures of a request are complete, and list the missing ones. This module has no I/O.

Completeness compares sets, not counts: the indices of a group's exposures (header key CURINDEX), the ids of a list, and the
detectors of an exposure. So an exposure that is repeated with the same index does not count for another index.
"""

from collections.abc import Collection, Iterable
from enum import StrEnum

from pydantic import Field

from rapid.base.text.name_lists import join_first
from rapid.base.text.plurals import pluralize
from rapid.documents import FrozenModel

MAX_NAMES_SHOWN = 8
"""Maximum number of names in a description. The answer has them all."""

MAX_LISTED = 1000
"""Maximum number of missing ids or indices in an answer."""


class OnMissing(StrEnum):
    """What to do with a request whose exposures have not all arrived in time."""

    ANSWER = "answer"
    """End it; the answer lists the missing exposures and raws."""

    PROCESS = "process"
    """Process the exposures that are there; the answer lists the missing ones."""


class MissingInputs(FrozenModel):
    """The missing exposures and raws of a request."""

    exposures: tuple[int, ...] = Field(default=(), description="Ids of missing exposures; the first 1000.")
    indices: tuple[int, ...] = Field(default=(), description="CURINDEX values without an exposure.")
    n_exposures: int | None = Field(default=0, description="Number of missing exposures; None if the total is unknown.")
    raws: dict[str, tuple[str, ...]] = Field(
        default_factory=dict, description="Detectors that were read out but have no raw, by exposure."
    )

    @property
    def is_empty(self) -> bool:
        """Whether nothing is missing."""
        return self.n_exposures == 0 and not self.raws

    def describe(self) -> str:
        """Describe what is missing; return an empty string if nothing is."""
        parts = []
        if self.n_exposures is None:
            parts.append("exposures (their number is unknown)")
        elif self.n_exposures:
            names_text = join_first(self.exposures, MAX_NAMES_SHOWN) if self.exposures else ""
            if self.indices:
                names_text = f"CURINDEX {join_first(self.indices, MAX_NAMES_SHOWN)}"
            parts.append(pluralize(self.n_exposures, "exposure") + (f" ({names_text})" if names_text else ""))
        parts += [
            f"{pluralize(names, 'raw')} of {exposure_id} ({join_first(names, MAX_NAMES_SHOWN)})"
            for exposure_id, names in list(self.raws.items())[:3]
        ]
        if len(self.raws) > 3:
            parts.append(f"raws of {pluralize(len(self.raws) - 3, 'more exposure')}")
        return ", ".join(parts)


def missing_indices(indices: Iterable[int | None], size: int) -> tuple[int, ...]:
    """Return the indices from 1 to ``size`` that no exposure of the group has.

    Examples
    --------
    >>> missing_indices([1, 3, 3, None], 4)
    (2, 4)
    """
    present = set(indices)
    return tuple(index for index in range(1, size + 1) if index not in present)


def missing_raws(
    wanted: Collection[str], *, read_out: Collection[str] | None, arrived: Collection[str], are_named: bool
) -> tuple[str, ...]:
    """Return the detectors whose raw has not arrived.

    Parameters
    ----------
    wanted
        Detectors of the request.
    read_out
        Detectors that the camera read out; None if unknown.
    arrived
        Detectors with a raw, or with one that cannot be read.
    are_named
        Whether the request names its detectors. Then it waits for them, even if the camera does not list them.
    """
    if read_out is not None:
        expected = set(wanted) & set(read_out)
    elif are_named:
        expected = set(wanted)
    else:
        return ()  # unknown detectors cannot be missing
    return tuple(sorted(expected - set(arrived)))

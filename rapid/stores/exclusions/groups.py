"""Group the CCDs and amplifiers that a user has excluded in one step. The store has a record for each of them."""

from collections import defaultdict
from collections.abc import Iterable, Sequence

from payloads.verdict.formatting import format_names
from rapid.stores.exclusions.models import GROUP_FIELDS, Exclusion, ExclusionTarget


def group_exclusions(exclusions: Iterable[Exclusion]) -> list[list[Exclusion]]:
    """Return the groups in the order of their first members. A member that was ended alone leaves its group."""
    groups: defaultdict[tuple[object, ...], list[Exclusion]] = defaultdict(list)
    for exclusion in exclusions:
        shared_fields = tuple(getattr(exclusion, name) for name in GROUP_FIELDS)
        groups[shared_fields].append(exclusion)
    return list(groups.values())


def name_group(group: Sequence[ExclusionTarget]) -> str:
    """Return the names of a group's members, with ranges of amplifiers such as ``R22_S12 C00–C07``."""
    if len(group) == 1:
        return group[0].name
    return format_names(sorted(f"{member.detector_name} {member.amp or ''}".strip() for member in group), limit=None)

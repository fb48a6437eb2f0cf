"""Say what `--by-target` has added, left out, merged and kept apart."""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence

from payloads.night.season import GradedExposure
from payloads.night.stacks import StackKey, StackPlan
from payloads.night.wording import join_with_and
from rapid.base.text.plurals import pluralize

Lights = Mapping[StackKey, Sequence[GradedExposure]]


def describe_stacks(plan: StackPlan, lights: Lights, folders: Mapping[StackKey, str]) -> Iterator[str]:
    """Yield the notes on the folders of lights."""
    for key, exposures in lights.items():
        yield from _describe_fainter(plan, exposures, folders[key])
        yield from _describe_merged((exposure.target for exposure in exposures), "target", folders[key])
        yield from _describe_merged((exposure.physical_filter for exposure in exposures), "filter", folders[key])
    yield from _describe_separated(folders)

    n_for_focus = sum(exposure.is_for_focus for exposures in plan.stacks.values() for exposure in exposures)
    if n_for_focus:
        yield f"the lights leave out {pluralize(n_for_focus, 'exposure')} of focus sweeps"
    if n_snapshots := sum(exposure.is_snapshot for exposures in plan.stacks.values() for exposure in exposures):
        yield f"the lights leave out {pluralize(n_snapshots, 'snapshot')}"


def _describe_fainter(plan: StackPlan, exposures: Sequence[GradedExposure], folder: str) -> Iterator[str]:
    weights = {exposure.exposure_id: plan.weights.get(exposure.exposure_id, 0.0) for exposure in exposures}
    fainter = weights.keys() & plan.useful_rejects
    if fainter:
        share = sum(weights[exposure_id] for exposure_id in fainter) / sum(weights.values())
        yield (
            f"{folder} includes {pluralize(len(fainter), 'Bad exposure')} whose stars are only fainter, with "
            f"{100 * share:.0f} % of the stack's weight; --keep takes only the Good and Usable ones"
        )


def _describe_merged(names: Iterable[str | None], noun: str, folder: str) -> Iterator[str]:
    spellings = [repr(name) for name in dict.fromkeys(names) if name]
    if len(spellings) > 1:
        yield f"{join_with_and(spellings)} count as one {noun} in {folder}"


def _describe_separated(folders: Mapping[StackKey, str]) -> Iterator[str]:
    """Yield a note on each group of folders that differ in only one respect."""
    alike = defaultdict(list)
    for key, folder in folders.items():
        letters = "".join(filter(str.isalpha, key.physical_filter)).casefold()
        alike["they are different fields", key._replace(field=None)].append(folder)
        alike["their binning, size or optics differ", key._replace(geometry="")].append(folder)
        alike["their filters may differ", key._replace(physical_filter=letters)].append(folder)
        if key.field is not None:
            alike["their targets have different names, at one position", key._replace(target="")].append(folder)

    for (reason, _), names in alike.items():
        if len(names) > 1:
            yield f"{join_with_and(names)} are kept apart: {reason}"

"""Choose the raws for one run of a pipeline, whose tasks may combine several.

Tasks combine the snaps of a visit, the exposures of a group such as an intra/extra pair, or the halves of a corner
wavefront sensor. Raws that are combined are *partners*. One job of each set runs these tasks: that of the last exposure,
or of the extra-focal half. It also runs its partners' earlier tasks if their outputs are missing, so no job waits for
another.
"""

from collections import defaultdict
from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass, field, replace
from typing import Any

from payloads.focus.pairs import FocusSide, focus_side
from payloads.lsst_pipeline.pipeline import import_middleware
from rapid.definitions.camera.models import Camera, Detector, DetectorPurpose
from rapid.definitions.exposure.models import ImageType
from rapid.definitions.exposure.stored_metadata import StoredMetadata

OBSERVATION_DIMENSIONS = frozenset({"exposure", "visit", "group"})
"""The dimensions that limit a task or a dataset to one set of partners."""


@dataclass(frozen=True)
class PipelineTarget:
    """What a pipeline is run for: one detector of an exposure in a worker, or the whole exposure in the gather role.

    Attributes
    ----------
    info
        The header values of the exposure, named as the fields of `ExposureInfo`.
    other_half
        The other detector of a corner wavefront sensor.
    max_snaps
        Visits with more exposures are processed one exposure at a time.
    has_other_jobs
        Whether other jobs process other detectors of the exposure.
    """

    instrument: str
    exposure: int
    info: Mapping[str, Any] = field(default_factory=dict)
    detector: Detector | None = None
    other_half: Detector | None = None
    max_snaps: int = 2
    has_other_jobs: bool = False

    @property
    def side(self) -> FocusSide | None:
        """The exposure's side of focus; None unless it is defocused."""
        return focus_side(self.info, camera=self.instrument)

    def __str__(self) -> str:
        detector = "" if self.detector is None else f", detector {self.detector.id}"
        return f"{self.instrument} exposure {self.exposure}{detector}"


@dataclass(frozen=True)
class RunScope:
    """The data that one run of a pipeline reads, and the tasks that it runs or skips.

    Attributes
    ----------
    values
        The ids of the dimension ``exposure``, and if needed of ``visit`` and ``detector``. The target's own id is last.
    combining_tasks
        Labels of the tasks that combine partners, and of those that follow them.
    skipped_tasks
        Labels of the tasks that do not run: a partner's job runs them, or a partner is missing.
    missing_partner
        A description of a partner that the repository lacks.
    is_snap
        Whether the exposure is one of several snaps of a visit.
    """

    instrument: str
    values: Mapping[str, tuple[int, ...]]
    combining_tasks: frozenset[str] = frozenset()
    skipped_tasks: frozenset[str] = frozenset()
    missing_partner: str | None = None
    is_snap: bool = False

    @property
    def where(self) -> str:
        """The Butler's query for its data."""
        lists = (f"{name} IN ({', '.join(map(str, values))})" for name, values in self.values.items())
        return " AND ".join([f"instrument = {self.instrument!r}", *lists])

    @property
    def note(self) -> str | None:
        """The missing partner and its consequence, in a sentence."""
        tasks = f", so these tasks did not run: {', '.join(sorted(self.skipped_tasks))}" if self.skipped_tasks else ""
        return self.missing_partner and f"the repository lacks {self.missing_partner}{tasks}"

    @property
    def n_snaps(self) -> int:
        """The number of exposures in the target's visit."""
        return len(self.values["exposure"]) if len(self.values.get("visit", ())) == 1 else 1

    @property
    def has_partners(self) -> bool:
        """Whether another job may work on the same raws."""
        return bool(self.combining_tasks or self.skipped_tasks or self.is_snap)

    def belongs_to_target(self, label: str, data_id: Any) -> bool:
        """Whether a quantum belongs to the target, not to a partner."""
        return label in self.combining_tasks or all(
            data_id.get(name, ids[-1]) == ids[-1] for name, ids in self.values.items()
        )


def find_other_half(detector: Detector, camera: Camera) -> Detector | None:
    """Return the half of a corner wavefront sensor on the other side of focus; None for other detectors."""
    if detector.purpose is not DetectorPurpose.WAVEFRONT:
        return None
    halves = (other for other in camera.detectors if other.raft == detector.raft and other.z_mm * detector.z_mm < 0)
    return next((other for other in halves if other.purpose is DetectorPurpose.WAVEFRONT), None)


def find_incomplete_combination(graph: Any, target: PipelineTarget, *, shares_outputs: bool) -> str | None:
    """Return why a task would get only a part of the data that it combines; None if every task gets all.

    Parameters
    ----------
    graph
        The resolved ``PipelineGraph``.
    shares_outputs
        Whether the jobs of several detectors write to the same run.
    """
    is_donut = target.side is not None

    def dimensions(edges: Mapping[str, Any]) -> list[set[str]]:
        return [set(graph.dataset_types[edge.parent_dataset_type_name].dimensions.names) for edge in edges.values()]

    for label, task in graph.tasks.items():
        inputs, outputs = dimensions(task.inputs), dimensions(task.outputs)
        if OBSERVATION_DIMENSIONS.isdisjoint(task.dimensions.names) and any(
            OBSERVATION_DIMENSIONS & names for names in inputs
        ):
            # The tasks that pair intra- and extra-focal exposures also lack these dimensions, but their outputs do not.
            is_pairing = is_donut and all(OBSERVATION_DIMENSIONS & names for names in outputs)
            if not is_pairing:
                return (
                    f"the task {label} combines exposures, but a job has only one visit, group or intra/extra pair: "
                    "run it with pipetask, or select the other tasks with #"
                )
        combines_detectors = any("detector" in names for names in inputs) and any(
            "detector" not in names for names in outputs
        )
        if shares_outputs and combines_detectors and "detector" not in task.dimensions.names:
            return f"the task {label} combines detectors, but a job has only one: move it to visit_pipeline"
    return None


def find_scope(butler: Any, graph: Any, target: PipelineTarget) -> RunScope | None:
    """Return what to run for a target; None while the repository lacks its exposure, or a visit that tasks need.

    Parameters
    ----------
    graph
        The resolved ``PipelineGraph``.
    """
    data_id = {"instrument": target.instrument, "exposure": target.exposure}
    records = butler.query_dimension_records("exposure", data_id=data_id, explain=False)
    if not records:
        return None
    target_only = RunScope(target.instrument, {"exposure": (target.exposure,)})
    if target.detector is not None:
        target_only = replace(target_only, values={**target_only.values, "detector": (target.detector.id,)})
    scope = _with_other_half(_with_group(target_only, butler, graph, target, records[0]), graph, target)
    with_visits = _with_visits(scope, butler, graph, target, records[0])
    if (
        with_visits is None
        or target.detector is None
        or not (missing_partner := _find_missing_raw(with_visits, butler, graph))
    ):
        return with_visits
    # If a partner's raw is missing, still run the tasks that need only the target's raw.
    target_only = replace(
        target_only,
        skipped_tasks=with_visits.skipped_tasks | with_visits.combining_tasks,
        missing_partner=missing_partner,
    )
    return _with_visits(target_only, butler, graph, replace(target, max_snaps=1), records[0])


def _with_group(scope: RunScope, butler: Any, graph: Any, target: PipelineTarget, record: Any) -> RunScope:
    """Add the earlier exposures of the group, if tasks combine them and the target is the last."""
    side = target.side

    def combines_exposures(task: Any) -> bool:
        names = set(task.dimensions.names)
        if names.isdisjoint({"exposure", "visit"}):
            return "group" in names or side is not None
        # On a corner sensor, such a task joins the two halves instead.
        return side is not None and target.other_half is None and _moves_inputs(task)

    if not (tasks := _select_with_downstream(graph, combines_exposures)):
        return scope
    group = {"instrument": target.instrument, "group": record.group}
    members = butler.query_dimension_records("exposure", data_id=group, explain=False)
    earlier = sorted((member for member in members if member.id < target.exposure), key=lambda member: member.id)
    group_index = StoredMetadata(target.info).group_index or 1
    group_size = StoredMetadata(target.info).group_size or 1
    if side is not None and group_size == 1:
        earlier = _find_other_side(earlier, side)
    exposures = (*(member.id for member in earlier), target.exposure)

    is_first_of_pair = not earlier and side is FocusSide.INTRA
    if is_first_of_pair or group_index < group_size:
        return replace(scope, skipped_tasks=tasks)
    if len(exposures) < max(group_index, 2 if side is FocusSide.EXTRA else 1):
        return replace(scope, skipped_tasks=tasks, missing_partner=f"an earlier exposure of the group {record.group}")
    return replace(scope, values={**scope.values, "exposure": exposures}, combining_tasks=tasks)


def _find_other_side(earlier: list[Any], side: FocusSide) -> list[Any]:
    """Return the record of a defocused exposure's partner in a list, which is empty if the partner is not among these.

    A script may take several pairs in one group, and exposures in focus between them.
    """
    defocused = [record for record in earlier if record.observation_type == ImageType.CWFS.value]
    reasons = [(record.observation_reason or "").lower() for record in defocused]
    if not defocused or side.value in reasons[-1]:
        return []

    # The intra-focal exposure usually comes first. It ends a pair only in a group that has the other order.
    has_reverse_order = len(defocused) % 2 == 1 and FocusSide.INTRA.value not in reasons[0]
    if side is FocusSide.INTRA and not has_reverse_order:
        return []
    return defocused[-1:]


def _moves_inputs(task: Any) -> bool:
    """Whether a task may combine raws whatever its dimensions, by moving inputs from one quantum to another."""
    default_method = import_middleware().pipe.base.PipelineTaskConnections.adjust_all_quanta
    return type(task.get_connections()).adjust_all_quanta is not default_method


def _with_other_half(scope: RunScope, graph: Any, target: PipelineTarget) -> RunScope:
    """Add the intra-focal half of a corner to the extra-focal one, if tasks combine detectors."""
    if target.detector is None or target.other_half is None:
        return scope

    def combines_detectors(task: Any) -> bool:
        return "detector" not in task.dimensions.names or _moves_inputs(task)

    if not (tasks := _select_with_downstream(graph, combines_detectors) - scope.skipped_tasks):
        return scope
    if target.detector.z_mm > 0:  # a positive height is towards the incoming light, so this half is intra-focal
        return replace(scope, skipped_tasks=scope.skipped_tasks | tasks)
    halves = target.other_half.id, target.detector.id
    return replace(scope, values={**scope.values, "detector": halves}, combining_tasks=scope.combining_tasks | tasks)


def _with_visits(scope: RunScope, butler: Any, graph: Any, target: PipelineTarget, record: Any) -> RunScope | None:
    """Add one visit for each exposure. A snap can belong to two visits: one with itself alone, and one with all snaps."""
    if not (
        tasks := _select_with_downstream(graph, lambda task: "visit" in task.dimensions.names) - scope.skipped_tasks
    ):
        return scope
    exposures = scope.values["exposure"]
    max_snaps = target.max_snaps if len(exposures) == 1 and _takes_snaps(graph) else 1
    n_snaps = (record.seq_end or 0) - (record.seq_start or 0) + 1
    first_snap_id = (
        target.exposure - n_snaps + 1 if record.seq_num == record.seq_end and n_snaps <= max_snaps else exposures[0]
    )
    snaps_by_visit = _query_visit_members(butler, target.instrument, {first_snap_id, *exposures})
    scope = replace(scope, is_snap=n_snaps > 1 or any(len(snaps) > 1 for snaps in snaps_by_visit.values()))
    if not any(target.exposure in snaps for snaps in snaps_by_visit.values()):
        return None
    visits = []
    for exposure in exposures:
        visits_ending_here = [
            visit for visit, snaps in snaps_by_visit.items() if snaps[-1] == exposure and len(snaps) <= max_snaps
        ]
        if not visits_ending_here:
            missing_partner = None if exposure == target.exposure else f"the visit of exposure {exposure}"
            return replace(
                scope,
                skipped_tasks=scope.skipped_tasks | tasks,
                missing_partner=scope.missing_partner or missing_partner,
            )
        # Prefer the visit with the most snaps. The id of a first snap's single-snap visit has the prefix 9, because the
        # plain exposure id is used by the visit of all snaps.
        visits.append(max(visits_ending_here, key=lambda visit: (len(snaps_by_visit[visit]), visit)))
    snaps = snaps_by_visit[visits[-1]]
    values = {**scope.values, "exposure": tuple(sorted({*exposures, *snaps})), "visit": tuple(visits)}
    has_only_single_visits = [visit for visit, member_ids in snaps_by_visit.items() if first_snap_id in member_ids] == [
        first_snap_id
    ]
    if first_snap_id < exposures[0] and len(snaps) < n_snaps and not has_only_single_visits:
        return replace(scope, values=values, missing_partner=scope.missing_partner or "an earlier snap of the visit")
    return replace(scope, values=values)


def _query_visit_members(butler: Any, instrument: str, exposures: Iterable[int]) -> dict[int, list[int]]:
    """Return the sorted exposure ids of each visit that contains one of ``exposures``."""

    def query_visit_definitions(name: str, values: Iterable[int]) -> Any:
        where = RunScope(instrument, {name: tuple(values)}).where
        return butler.query_dimension_records("visit_definition", where=where, explain=False)

    visits = {link.visit for link in query_visit_definitions("exposure", exposures)}
    members = defaultdict(list)
    for link in query_visit_definitions("visit", visits) if visits else ():
        members[link.visit].append(link.exposure)
    return {visit: sorted(snaps) for visit, snaps in members.items()}


def _takes_snaps(graph: Any) -> bool:
    """Whether the tasks of visits accept several exposures, as ``calibrateImage`` does."""
    return all(
        getattr(task.get_connections(), edge.connection_name).multiple
        for task in graph.tasks.values()
        if "exposure" not in task.dimensions.names
        for edge in task.inputs.values()
        if "exposure" in graph.dataset_types[edge.parent_dataset_type_name].dimensions.names
    )


def _find_missing_raw(scope: RunScope, butler: Any, graph: Any) -> str | None:
    """Describe a partner's input that is missing from the collections; None if nothing is missing."""
    expected = {(exposure, detector) for exposure in scope.values["exposure"] for detector in scope.values["detector"]}
    if len(expected) == 1:
        return None
    where = RunScope(scope.instrument, {name: scope.values[name] for name in ("exposure", "detector")}).where
    for name, node in graph.iter_overall_inputs():
        if not node.is_prerequisite and {"exposure", "detector"} <= set(node.dimensions.required):
            refs = butler.query_datasets(name, where=where, explain=False)
            if absent := expected - {(ref.dataId["exposure"], ref.dataId["detector"]) for ref in refs}:
                return "the {} of exposure {}, detector {}".format(name, *min(absent))
    return None


def _select_with_downstream(graph: Any, matches: Callable[[Any], bool]) -> frozenset[str]:
    """Return the labels of the tasks that match a predicate, and of all tasks downstream of them."""
    labels: set[str] = set()
    for label, task in graph.tasks.items():  # producers come first
        producers = (graph.producer_of(edge.parent_dataset_type_name) for edge in task.inputs.values())
        if matches(task) or any(producer is not None and producer.label in labels for producer in producers):
            labels.add(label)
    return frozenset(labels)

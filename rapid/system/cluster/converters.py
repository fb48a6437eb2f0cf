"""Convert objects of the Kubernetes client to our models. Any of their attributes may be None."""

from typing import Any

from rapid.system.cluster.models import Pod, Workload, WorkloadKind

COMPONENT_LABEL = "app.kubernetes.io/component"
FORMATS_LABEL = "rapid/formats"
FOLLOWS_LABEL = "rapid/follows"
"""The label with the formats that a pod takes back after a rollback."""
REVISION_LABEL, TEMPLATE_LABEL = "controller-revision-hash", "pod-template-hash"
"""The labels that name the template of a StatefulSet's pod, and of a Deployment's."""
UNREACHABLE_NODE_REASON = "DeletionByTaintManager"
"""Reason of the condition ``DisruptionTarget`` of a pod whose node is unreachable."""


def read_workload(api_object: Any, kind: WorkloadKind) -> Workload:
    """Convert a Deployment or StatefulSet."""
    status = api_object.status
    container = _find_rapid_container(api_object.spec.template.spec.containers)
    settings = {variable.name: variable.value or "" for variable in (container.env or [])} if container else {}
    rolling_update = getattr(getattr(api_object.spec, "update_strategy", None), "rolling_update", None)
    return Workload(
        name=api_object.metadata.name,
        kind=kind,
        component=(api_object.metadata.labels or {}).get(COMPONENT_LABEL, ""),
        image=container.image if container else "",
        n_desired=1 if api_object.spec.replicas is None else api_object.spec.replicas,
        ready=(status.ready_replicas if status else 0) or 0,
        updated=(status.updated_replicas if status else 0) or 0,
        partition=(rolling_update.partition or 0) if rolling_update is not None else 0,
        generation=api_object.metadata.generation or 0,
        observed_generation=(status.observed_generation if status else 0) or 0,
        revision=getattr(status, "update_revision", "") or "",
        former_revision=getattr(status, "current_revision", "") or "",
        formats=(api_object.spec.template.metadata.labels or {}).get(FORMATS_LABEL, ""),
        pools=settings.get("RAPID_POOLS", ""),
        pinned=settings.get("RAPID_PINNED", ""),
    )


def read_pod(api_object: Any) -> Pod:
    """Convert a pod."""
    labels = api_object.metadata.labels or {}
    status = api_object.status
    container_statuses = [*(status.container_statuses or ()), *(status.init_container_statuses or ())] if status else []
    conditions = {condition.type: condition for condition in ((status.conditions if status else None) or [])}
    ready, disrupted = conditions.get("Ready"), conditions.get("DisruptionTarget")
    container = _find_rapid_container(api_object.spec.containers) if api_object.spec else None
    return Pod(
        name=api_object.metadata.name,
        uid=api_object.metadata.uid or "",
        group=_find_owner(api_object),
        component=labels.get(COMPONENT_LABEL, ""),
        node=(api_object.spec.node_name if api_object.spec else "") or "",
        phase=(status.phase if status else "") or "",
        is_ready=ready is not None and ready.status == "True",
        is_terminating=api_object.metadata.deletion_timestamp is not None,
        termination_deadline=api_object.metadata.deletion_timestamp,
        is_node_unreachable=disrupted is not None and disrupted.reason == UNREACHABLE_NODE_REASON,
        restarts=sum(state.restart_count or 0 for state in container_statuses),
        image=container.image if container else "",
        revision=labels.get(REVISION_LABEL, ""),
        template_hash=labels.get(TEMPLATE_LABEL, ""),
        formats=labels.get(FORMATS_LABEL, ""),
        started_at=status.start_time if status else None,
        reason=_find_failure_reason(container_statuses),
    )


def _find_owner(api_object: Any) -> str:
    for owner in api_object.metadata.owner_references or []:
        if owner.kind == "ReplicaSet":  # named after its Deployment, followed by a hash
            return str(owner.name).rpartition("-")[0]
        return str(owner.name)
    return ""


def _find_rapid_container(containers: Any) -> Any:
    return next((container for container in containers or [] if container.name == "rapid"), None)


def _find_failure_reason(container_statuses: list[Any]) -> str:
    for state in container_statuses:
        waiting = getattr(state.state, "waiting", None)
        if waiting is not None and waiting.reason not in {None, "ContainerCreating", "PodInitializing"}:
            return str(waiting.reason)
        last_termination = getattr(state.last_state, "terminated", None)
        if last_termination is not None and not state.ready:
            return str(last_termination.reason or f"exit status {last_termination.exit_code}")
    return ""

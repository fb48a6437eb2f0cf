"""`rapid cluster`: show, scale, restart, drain, update and size the Kubernetes pods that run the system."""

import contextlib
import math
import signal
import sys
import threading
from contextlib import AbstractContextManager, nullcontext
from datetime import UTC, datetime
from functools import partial
from pathlib import Path
from typing import Annotated, Any

import typer

from rapid.base.text.plurals import pluralize
from rapid.base.text.tables import format_table
from rapid.cli.options import AsJson, CameraName
from rapid.cli.output import print_json
from rapid.cli.output_files import ForceOption, write_output
from rapid.cli.shared_options import CommandGroup, OpenedBy
from rapid.cli.stores import LiveStores, Stores
from rapid.errors import ConfigurationError, RapidError, StoreError

Namespace = Annotated[str, typer.Option(help="Namespace of the pods; the pod's own or the kubeconfig's by default.")]
Context = Annotated[str, typer.Option(help="Context of the kubeconfig.")]
GroupName = Annotated[str, typer.Argument(help="Worker group: science, backlog, wavefront, or a StatefulSet.")]
Timeout = Annotated[float, typer.Option(help="Timeout [s].", min=1)]

cluster_app = CommandGroup("Manage the roles as pods on Kubernetes.")


def _connect_cluster(namespace: Namespace = "", context: Context = "") -> AbstractContextManager[Any]:
    from rapid.system.cluster.api import Cluster, connect, find_namespace

    return nullcontext(Cluster(namespace or find_namespace(context), connect(context)))


OpenCluster = Annotated[Any, OpenedBy(_connect_cluster)]


def _print_progress(text: str) -> None:
    print(text, file=sys.stderr, flush=True)


def _find_group(cluster: Any, name: str) -> Any:
    """Return the worker group with this name. The prefix ``rapid-worker-`` or ``rapid-`` may be omitted."""
    groups = {group.name: group for group in cluster.groups()}
    for candidate in (name, f"rapid-worker-{name}", f"rapid-{name}"):
        if (group := groups.get(candidate)) is None:
            continue
        if group.kind.value != "StatefulSet":
            raise ConfigurationError("group", f"{group.name} is a {group.kind.value}; worker groups are StatefulSets")
        return group
    raise ConfigurationError("group", f"{name} does not exist; the groups are {', '.join(sorted(groups)) or 'none'}")


@cluster_app.command()
def status(cluster: OpenCluster, stores: LiveStores, as_json: AsJson = False) -> None:
    """Show groups, pods, and the state of their workers.

    Example: rapid cluster status --camera LSSTCam --redis redis://rapid-valkey:6379/0

    The exit status is 1 if a pod is not ready, a worker sends no heartbeats, or a detector has no worker.
    """
    from rapid.definitions.patterns.pattern import parse_pattern
    from rapid.system.cluster.status import make_cluster_status

    camera_definition = stores.camera
    queue_status, redis_error = None, ""
    try:
        queue_status = stores.job_queue.status()
    except RapidError as error:
        redis_error = error.message
    cluster_status = make_cluster_status(
        cluster.namespace,
        camera_definition.name,
        cluster.groups(),
        cluster.pods(),
        queue_status,
        parse_pattern("all").detectors(camera_definition),
        board_error=redis_error,
    )
    if as_json:
        print_json(cluster_status)
    else:
        detector_names = {detector.id: detector.name for detector in camera_definition.detectors}
        print("\n".join(_format_status(cluster_status, detector_names)))
    detectors_without_worker = cluster_status.unowned
    if redis_error or detectors_without_worker or any(row.has_problem for row in cluster_status.pods):
        raise typer.Exit(1)


def _format_status(cluster_status: Any, detector_names: dict[int, str]) -> list[str]:
    groups = [
        (group.name, f"{group.ready}/{group.n_desired}", group.updated, group.image) for group in cluster_status.groups
    ]
    pods = []
    for row in cluster_status.pods:
        heartbeat_age = "" if row.heartbeat_age_s is None else f"{row.heartbeat_age_s:.1f} s"
        pinned_detectors = ",".join(detector_names.get(detector_id, str(detector_id)) for detector_id in row.pinned[:4])
        details = " ".join(
            filter(None, [pinned_detectors, *row.jobs[:1], row.pod.reason, "leaving" if row.pod.is_terminating else ""])
        )
        ready = "yes" if row.pod.is_ready else "NO"
        state = row.worker_state or ("UNKNOWN" if row.pod.component == "worker" else "")
        pods.append((row.pod.name, row.pod.phase, ready, row.pod.restarts, state, heartbeat_age, details))
    lines = [*format_table(("group", "ready", "new", "image"), groups, align="<>>"), ""]
    lines += format_table(
        ("pod", "phase", "ready", "restarts", "worker", "heartbeat", "detectors, job"), pods, align="<<<><>"
    )
    if workers_without_pod := cluster_status.strangers:
        lines.append(f"registered workers without a pod here: {', '.join(workers_without_pod)}")
    if detectors_without_worker := cluster_status.unowned:
        lines.append(
            f"detectors without a worker: {', '.join(detector_names.get(n, str(n)) for n in detectors_without_worker)}"
        )
    if cluster_status.board_error:
        lines.append(f"Redis did not respond: {cluster_status.board_error}")
        lines.append(
            f"from outside the cluster: kubectl -n {cluster_status.namespace} port-forward service/rapid-valkey 6379, and --redis"
        )
    return lines


@cluster_app.command()
def scale(
    cluster: OpenCluster,
    group: GroupName,
    replicas: Annotated[int, typer.Argument(min=0, help="Number of pods.")],
    timeout: Timeout = 300.0,
) -> None:
    """Set the number of workers of a group, and wait until they are ready.

    Example: rapid cluster scale backlog 12
    """
    from rapid.system.cluster.rollout import wait_until_settled

    worker_group = _find_group(cluster, group)
    # "ordinal/N" divides the detectors among N pods by their StatefulSet ordinal.
    pinning_rule = worker_group.pinned.partition(" ")[0]
    if pinning_rule.startswith("ordinal/") and pinning_rule != f"ordinal/{replicas}":
        _print_progress(
            f"{worker_group.name} is pinned by {worker_group.pinned}: {replicas} pods will not share its detectors; set replicas "
            "and RAPID_PINNED together in the overlay"
        )
    cluster.scale(worker_group.name, replicas)
    wait_until_settled(cluster, worker_group.name, timeout_s=timeout)
    print(f"{worker_group.name}: {worker_group.n_desired} -> {replicas}")


@cluster_app.command()
def restart(
    cluster: OpenCluster,
    group: GroupName,
    timeout: Timeout = 1800.0,
) -> None:
    """Replace a group's pods, a few at a time; each first finishes or releases its job.

    Example: rapid cluster restart science
    """
    from rapid.system.cluster.rollout import restart as restart_group

    worker_group = _find_group(cluster, group)
    restart_group(
        cluster, worker_group.name, restarted_at=datetime.now(UTC).isoformat(timespec="seconds"), timeout_s=timeout
    )
    print(f"{worker_group.name}: {worker_group.n_desired} pods restarted")


@cluster_app.command()
def drain(
    cluster: OpenCluster,
    pods: Annotated[list[str] | None, typer.Argument(help="Pods to drain.")] = None,
    node: Annotated[str, typer.Option(help="Drain all pods of this node.")] = "",
    timeout: Timeout = 300.0,
) -> None:
    """Evict pods, as their disruption budgets allow; each first finishes or releases its job.

    Example: rapid cluster drain --node summit-node-7

    Run `kubectl cordon` first, or pods will return to the node.
    """
    from rapid.system.cluster.rollout import drain as drain_pods

    if bool(pods) == bool(node):
        raise ConfigurationError("pods", "specify pods, or one node with --node")
    all_pods = cluster.pods()
    selected = (
        [pod for pod in all_pods if pod.node == node]
        if node
        else [pod for pod in all_pods if pod.name in set(pods or ())]
    )
    missing = set(pods or ()) - {pod.name for pod in selected}
    if missing or not selected:
        raise ConfigurationError("pods", f"no such pod: {', '.join(sorted(missing)) or f'on node {node}'}")
    drain_pods(cluster, selected, timeout_s=timeout, report=_print_progress)
    print(f"{pluralize(selected, 'pod')} drained")


@cluster_app.command()
def rollout(
    cluster: OpenCluster,
    stores: LiveStores,
    group: GroupName,
    image: Annotated[str, typer.Argument(help="Container image of the new version.")],
    exposures: Annotated[int, typer.Option(min=0, help="Number of exposures to compare; 0 for no comparison.")] = 5,
    compare_timeout: Annotated[
        float, typer.Option("--compare-timeout", min=1, help="Timeout for the exposures to compare [s].")
    ] = 900.0,
    all_roles: Annotated[
        bool, typer.Option("--all-roles", help="Then update every other group and role that has the same image.")
    ] = False,
    back: Annotated[
        bool,
        typer.Option("--back", help="Take a plugin back from all roles: the head first, and without a comparison."),
    ] = False,
    changes_values: Annotated[
        bool, typer.Option("--changes-values", help="Other measurements are intended: compare only times and failures.")
    ] = False,
    timeout: Timeout = 1800.0,
) -> None:
    """Update a worker group to a new image, with a canary and automatic rollback.

    Example: rapid cluster rollout science ghcr.io/rapid-analysis/rapid:0.11.0 --exposures 5

    The workers of one raft (3 x 3 CCDs) are updated first. Their run times, failures and measurements are compared with
    those of the same detectors before the update, and with those of the other detectors. If they are as good, the other
    workers follow; otherwise the update is rolled back. For workers that are not pinned to detectors, it is enough that
    the first pod becomes ready.
    """
    from rapid.coordination.health.reports import announce_rollout
    from rapid.system.cluster.rollout import (
        DEFAULT_METRICS,
        choose_canary,
        list_followers,
        observe_exposures,
        recent_exposures,
        roll_out,
        update_followers,
    )

    if not image.strip() or any(character.isspace() for character in image):
        raise ConfigurationError("image", f"{image!r} is not the name of an image")
    worker_group = _find_group(cluster, group)
    if worker_group.image == image:
        raise ConfigurationError(
            "image", f"{worker_group.name} already has {image}; to restart it, use rapid cluster restart {group}"
        )
    camera_name = stores.camera.name
    canary = choose_canary(worker_group, stores.camera)
    is_compared = bool(exposures and canary.detectors) and not back
    earlier_exposures = recent_exposures(stores.results, camera_name, max(2 * exposures, 6)) if is_compared else []
    if is_compared and len(earlier_exposures) < 2:
        raise ConfigurationError(
            "exposures", f"{camera_name} needs two earlier exposures for a comparison; to skip it, give --exposures 0"
        )

    def observe_canary(detectors: frozenset[int]) -> Any:
        if not is_compared:
            return None
        return observe_exposures(
            stores.job_queue,
            stores.results,
            camera_name,
            earlier_exposures,
            detectors,
            n_exposures=exposures,
            timeout_s=compare_timeout,
            metrics=() if changes_values else DEFAULT_METRICS,
            report=_print_progress,
        )

    followers = list_followers(cluster, worker_group) if all_roles or back else []
    with contextlib.suppress(StoreError):  # The workers would only be named as differing from the head.
        for one in (worker_group, *followers):
            stores.job_queue.execute(announce_rollout, one.name)
    update = partial(update_followers, cluster, image=image, timeout_s=timeout, report=_print_progress)
    if back:  # The head must stop enqueueing the plugin's jobs while the workers can still run them.
        outcome = update([], [*reversed(followers), worker_group])
    else:
        outcome = roll_out(
            cluster, worker_group, image, canary, observe_canary, timeout_s=timeout, report=_print_progress
        )
        if outcome.is_done:
            outcome = update([worker_group], followers)
    if not outcome.is_done:
        print(f"{worker_group.name}: stays with {worker_group.image}: {outcome.reason}")
        raise typer.Exit(1)
    for one in (worker_group, *followers):
        print(f"{one.name}: {one.image} -> {image}")


@cluster_app.command()
def elastic(
    cluster: OpenCluster,
    stores: LiveStores,
    policy: Annotated[
        Path | None, typer.Option(help="YAML file with a list of scaling policies; a built-in one by default.")
    ] = None,
    interval: Annotated[float, typer.Option(min=1, help="Time between two decisions [s].")] = 15.0,
    dry_run: Annotated[bool, typer.Option("--dry-run", help="Explain the decisions, but change nothing.")] = False,
    once: Annotated[bool, typer.Option("--once", help="Make one decision, then exit.")] = False,
) -> None:
    """Scale the worker groups automatically, according to the cadence and the backlog.

    Example: rapid cluster elastic --dry-run --once

    The reason for each decision is printed. Nothing is changed while Redis or the Kubernetes API is unreachable.
    """
    from rapid.system.elastic import default_policies, read_policies, run_elastic

    policies = read_policies(policy) if policy else default_policies()
    stop = threading.Event()
    if not once:
        for signal_number in (signal.SIGINT, signal.SIGTERM):
            signal.signal(signal_number, lambda *_: stop.set())
    run_elastic(
        cluster,
        stores.job_queue,
        policies,
        interval_s=interval,
        dry_run=dry_run,
        once=once,
        stop=stop,
        report=print,
        metrics_port=0 if once else stores.settings.metrics_port,
        metrics_host=stores.settings.metrics_address,
    )


@cluster_app.command()
def plan(
    camera: CameraName = None,
    cadence: Annotated[float, typer.Option(min=0.1, max=86_400, help="Time between exposures [s].")] = 34.0,
    arrival: Annotated[
        float, typer.Option(min=0, max=86_400, help="Time over which the raws of an exposure arrive [s].")
    ] = 2.0,
    pattern: Annotated[str, typer.Option(help="Detectors to process, as a CCD selection expression.")] = "all",
    latency: Annotated[
        float | None,
        typer.Option(
            min=0.1,
            max=86_400,
            help="Maximum time to the summary for 99 % of the exposures [s]; half the cadence by default.",
        ),
    ] = None,
    workers: Annotated[
        int | None,
        typer.Option(min=1, max=10_000, help="Number of workers; the smallest sufficient number by default."),
    ] = None,
    node_cores: Annotated[int, typer.Option(min=1, help="Cores of a node.")] = 32,
    node_memory: Annotated[float, typer.Option(min=1, help="Memory of a node [GB].")] = 128.0,
    failover: Annotated[
        float,
        typer.Option(min=0, max=86_400, help="Time from the failure of a node until its pods run on another node [s]."),
    ] = 340.0,
    costs_from: Annotated[
        str,
        typer.Option("--costs-from", help="Results store with measured costs of jobs; built-in costs by default."),
    ] = "",
    pipeline: Annotated[
        str, typer.Option(help="Pipeline to plan for; single_frame is planned beside the quick look.")
    ] = "quicklook",
    visits: Annotated[
        int | None, typer.Option(min=1, max=1_000_000, help="Visits in a night; those of ten hours by default.")
    ] = None,
    as_json: AsJson = False,
) -> None:
    """Print the workers, cores, memory, nodes and storage that a camera needs, and the expected times to the summary.

    Example: rapid cluster plan --camera LSSTCam --cadence 34

    The plan comes from simulating a night with measured costs, both with and without the failure of a node. For a
    camera with corner sensors, it includes their wavefronts and those of a full-array pair, and it says what the
    observatory's single-frame pipeline adds.
    """
    from dataclasses import asdict

    from rapid.definitions.camera.models import DetectorPurpose
    from rapid.definitions.patterns.pattern import parse_pattern
    from replay.simulated.cluster_plan import (
        SINGLE_FRAME,
        WAVEFRONT_DEADLINE_S,
        plan_cluster,
        plan_single_frame,
        plan_wavefronts,
    )
    from replay.simulated.job_costs import load_costs, load_optional_costs
    from replay.simulated.queue_simulation import ClusterLoad, Nodes
    from replay.simulated.storage_plan import OBSERVING_S, REQUEST_NIGHTS, measure_pipeline, plan_redis, plan_storage

    camera_definition = Stores(camera).camera
    detectors = [camera_definition.by_id[number] for number in parse_pattern(pattern).detectors(camera_definition)]
    n_detectors = len(detectors)
    has_single_frame = pipeline == SINGLE_FRAME
    main_pipeline = "quicklook" if has_single_frame else pipeline
    costs = load_costs(main_pipeline, costs_from, camera_definition)
    demand = ClusterLoad(detectors=n_detectors, cadence_s=cadence, arrival_s=arrival)
    nodes = Nodes(cores=node_cores, memory_gb=node_memory, failover_s=failover)
    n_halves = sum(detector.purpose is DetectorPurpose.WAVEFRONT for detector in camera_definition.detectors)

    frame_costs = load_optional_costs(SINGLE_FRAME, costs_from, camera_definition)
    frame_workers = plan_single_frame(demand, frame_costs)
    single_frame = None
    if n_halves or has_single_frame:
        n_pods = frame_workers.pods
        single_frame = {
            "workers": n_pods,
            "cores": n_pods * frame_workers.cores,
            "memory_gb": n_pods * frame_workers.memory_gb,
        }

    more_roles = (frame_workers,) if has_single_frame else ()
    cluster_plan = plan_cluster(
        demand, costs, nodes, latency_s=latency, workers=workers, wavefront_workers=n_halves, more_roles=more_roles
    )
    wavefronts, wavefront_costs = None, load_optional_costs("wavefront", costs_from, camera_definition)
    if n_halves:
        whole = demand.model_copy(update={"detectors": len(camera_definition.science_ids)})
        wavefronts = plan_wavefronts(whole, wavefront_costs, nodes, n_halves=n_halves, workers=cluster_plan.workers)

    n_visits = visits or math.ceil(OBSERVING_S / cadence)
    measured = measure_pipeline(costs_from, camera_definition, main_pipeline) if costs_from else None
    storage = plan_storage(camera_definition, detectors, n_visits, has_single_frame=has_single_frame, measured=measured)
    redis_mb = plan_redis(camera_definition, n_detectors, n_visits, has_single_frame=has_single_frame).level_bytes / 1e6
    if as_json:
        print_json(
            {
                "costs": costs.model_dump(),
                **asdict(cluster_plan),
                "redis_mb": redis_mb,
                "night": asdict(storage),
                "wavefronts": wavefronts and asdict(wavefronts),
                "single_frame": single_frame,
            }
        )
        return
    normal_latency, latency_after_failure = cluster_plan.latency, cluster_plan.after_node_failure
    other_pods = ", ".join(f"{n} {role}" for role, n in cluster_plan.pods.items() if role != "worker")
    job_s = costs.core_s + costs.fixed_s
    print(
        f"{camera_definition.name}: {pluralize(n_detectors, 'detector')} every {cadence:g} s, {job_s:.2f} s of worker time each ({costs.source})"
    )
    print(
        f"pods        {pluralize(cluster_plan.workers, 'worker')}, {normal_latency.busy:.0%} of their time used; {other_pods}"
    )
    print(f"cores       {cluster_plan.cores:.0f}")
    print(f"memory      {cluster_plan.memory_gb:.0f} GB")
    print(f"nodes       {cluster_plan.nodes} of {node_cores} cores and {node_memory:g} GB")
    growth = (
        f"; it grows by {storage.redis_mb:.0f} MB in each of the first {REQUEST_NIGHTS} nights"
        if storage.redis_mb
        else ""
    )
    print(f"redis       {redis_mb:.0f} MB at most{growth}")
    print(f"each night  {storage.describe()}")
    print(
        f"to summary  p50 {normal_latency.p50_s:.1f} s, p90 {normal_latency.p90_s:.1f} s, p99 {normal_latency.p99_s:.1f} s after the first raw"
    )
    print(
        f"node lost   {pluralize(cluster_plan.lost_workers, 'worker')} down for {failover:g} s: the worst exposure after {latency_after_failure.worst_s:.1f} s, "
        f"{latency_after_failure.n_late} incomplete when the next one starts"
    )
    if wavefronts:
        print(
            f"corners     wavefronts after {wavefronts.corners_s:.0f} s, or {wavefronts.corners_after_loss_s:.0f} s with a "
            f"worker lost, at {wavefront_costs.core_s:.1f} s for each CCD ({wavefront_costs.source})"
        )
        needed = f"{wavefronts.pair_workers} workers" if wavefronts.pair_workers else "no number of workers"
        print(
            f"full array  a pair takes {wavefronts.pair_s:.0f} s on the workers above; {needed} (--workers) would "
            f"finish within the {WAVEFRONT_DEADLINE_S:g} s of the active optics"
        )
    if single_frame:
        share = "needs, of the above," if has_single_frame else "would add"
        print(
            f"pipeline    {SINGLE_FRAME} {share} {single_frame['cores']:.0f} cores and {single_frame['memory_gb']:.0f} GB, "
            f"at {frame_costs.core_s:.0f} s for each CCD ({frame_costs.source})"
        )
    for line in cluster_plan.advice:
        print(f"advice      {line}")


@cluster_app.command()
def monitoring(
    folder: Annotated[Path, typer.Argument(help="Folder to write alerts.yaml and dashboard.json to.")] = Path(
        "k8s/components/monitoring"
    ),
    force: ForceOption = False,
) -> None:
    """Write alert rules and a Grafana dashboard for the metrics of the roles.

    Example: rapid cluster monitoring k8s/components/monitoring
    """
    import json

    from rapid.system.cluster.monitoring import alert_rules_yaml, dashboard

    if not folder.is_dir():
        raise ConfigurationError("folder", f"{folder} is not a folder")
    write_output(
        folder / "alerts.yaml", alert_rules_yaml(), force=force, pattern=b"# Made by `rapid cluster monitoring`"
    )
    text = json.dumps(dashboard(), indent=1) + "\n"
    write_output(folder / "dashboard.json", text, force=force, pattern=rb'{\s*"uid": "rapid-analysis"')
    print(f"{folder}/alerts.yaml, {folder}/dashboard.json")

"""The pure decisions of cluster management: scaling, comparison of versions, and planning."""

from datetime import UTC, datetime, timedelta

import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st

from rapid.definitions.patterns.worker_pinning import pinned_detectors
from rapid.errors import ConfigurationError, StoreError
from rapid.job_queue.models import JobQueueStatus, WorkerMode, WorkerState
from rapid.system.camera import load_and_register_camera
from rapid.system.cluster.canary_comparison import DetectorSample, compare_versions
from rapid.system.cluster.elastic import QueueLoad, ScalingController, ScalingDecider, ScalingPolicy
from rapid.system.cluster.lost_nodes import find_lost_pods
from rapid.system.cluster.models import Pod, Workload, WorkloadKind
from rapid.system.cluster.outdated_pods import find_outdated_pods, is_updating
from rapid.system.cluster.rollout import choose_canary
from rapid.system.cluster.status import make_cluster_status
from rapid.system.elastic import read_policies
from replay.simulated.cluster_plan import plan_cluster
from replay.simulated.job_costs import JobCosts, fit_costs, load_costs
from replay.simulated.queue_simulation import ClusterLoad, Nodes, simulate_latency, simulate_queue

POLICY = ScalingPolicy(
    group="g", pools=("science",), min_workers=2, max_workers=20, drain_s=100.0, max_step=6, scale_down_after=3
)


def make_load(backlog=0, current=0, workers=4, job_s=1.0, cadence_s=None):
    return QueueLoad(backlog, current, workers, job_s, cadence_s)


def test_a_backlog_makes_a_group_grow_in_steps_within_bounds():
    sizer = ScalingDecider(POLICY)
    sizes, now = [], 2
    for _ in range(5):
        now = sizer.decide(now, make_load(backlog=5000)).size
        sizes.append(now)
    assert sizes == [8, 14, 20, 20, 20]


def test_a_group_shrinks_only_after_several_decisions_and_by_halves():
    sizer = ScalingDecider(POLICY)
    now, sizes = 18, []
    for _ in range(12):
        now = sizer.decide(now, make_load()).size
        sizes.append(now)
    assert sizes == [18, 18, 10, 10, 10, 6, 6, 6, 4, 4, 4, 3]


def test_a_burst_in_between_keeps_the_size():
    sizer = ScalingDecider(POLICY)
    for _ in range(2):
        assert sizer.decide(10, make_load()).size == 10
    assert sizer.decide(10, make_load(backlog=1000)).size == 10
    for _ in range(2):
        assert sizer.decide(10, make_load()).size == 10


def test_a_late_exposure_adds_the_workers_that_other_groups_lack():
    decision = ScalingDecider(POLICY).decide(2, make_load(current=189, workers=6, job_s=1.0, cadence_s=30.0))
    # 189 jobs of 1 s within 0.8 x 30 s need 8 workers; 4 others are there.
    assert (decision.current_size, decision.size) == (2, 4)
    assert "cadence of 30.0 s" in decision.reason


def test_without_a_measured_job_time_nothing_changes():
    assert not ScalingDecider(POLICY).decide(5, make_load(backlog=9, job_s=None)).is_change
    assert ScalingDecider(POLICY).decide(2, QueueLoad(9, 0, 0, None, None)).size == 2
    assert (
        ScalingDecider(POLICY.model_copy(update={"min_workers": 0})).decide(0, QueueLoad(9, 0, 0, None, None)).size == 1
    )


@given(
    st.lists(
        st.tuples(
            st.integers(0, 100_000), st.integers(0, 500), st.integers(0, 60), st.floats(0.01, 100), st.floats(1, 100)
        ),
        max_size=30,
    ),
    st.integers(0, 60),
)
def test_a_size_never_leaves_its_bounds_and_never_jumps(steps, now):
    sizer = ScalingDecider(POLICY)
    for backlog, current, workers, job_s, cadence_s in steps:
        size = sizer.decide(now, QueueLoad(backlog, current, workers, job_s, cadence_s)).size
        assert size <= max(now + POLICY.max_step, POLICY.min_workers)
        if size != now:
            assert size <= POLICY.max_workers
            assert size >= min(now, POLICY.min_workers)
        now = size


def test_a_controller_changes_nothing_in_a_dry_run_or_without_redis():
    changes: list[tuple[str, int]] = []
    dry = ScalingController(
        [ScalingDecider(POLICY)],
        lambda _: make_load(backlog=5000),
        lambda _: 2,
        lambda *a: changes.append(a),
        dry_run=True,
    )
    assert dry.step()[0][0].size == 8
    assert not changes

    def fail(_policy):
        raise StoreError("Redis is down")

    decisions, errors = ScalingController(
        [ScalingDecider(POLICY)], fail, lambda _: 2, lambda *a: changes.append(a)
    ).step()
    assert (decisions, [error.message for error in errors]) == ([], ["Redis is down"])
    assert not changes


def test_a_missing_group_does_not_prevent_scaling_the_others():
    changes: list[tuple[str, int]] = []

    def read_size(group: str) -> int:
        if group == "gone":
            raise StoreError("no such group")
        return 2

    policies = [POLICY.model_copy(update={"group": name}) for name in ("gone", "there")]
    controller = ScalingController(
        [ScalingDecider(item) for item in policies],
        lambda _: make_load(backlog=5000),
        read_size,
        lambda *a: changes.append(a),
    )
    decisions, errors = controller.step()
    assert changes == [("there", 8)]
    assert ([item.group for item in decisions], len(errors)) == (["there"], 1)


def test_policies_are_read_and_errors_name_their_field(tmp_path):
    path = tmp_path / "p.yaml"
    standard = "min_workers: 2, max_workers: 4, cadence_fraction: 0.5, max_step: 3, scale_down_after: 7"
    former = "least: 2, most: 4, fill: 0.5, largest_step: 3, calm: 7"
    path.write_text("".join(f"- {{group: a, pools: [science], {keys}}}\n" for keys in (standard, former)))
    policy, policy_with_former_keys = read_policies(path)
    assert (policy.min_workers, policy.max_workers, policy.max_step) == (2, 4, 3)
    assert policy_with_former_keys == policy
    for text, field in (
        ("- {group: a}", "0.pools"),
        ("- {group: a, pools: [x], min_workers: 9, max_workers: 2}", "0"),
        ("{", "policy"),
    ):
        path.write_text(text)
        with pytest.raises(ConfigurationError) as caught:
            read_policies(path)
        assert caught.value.field == field


# A version compared with the one before


def make_rows(exposures, rng, *, factor=1.0, slow=1.0, canary=range(5), fails=()):
    table = []
    for exposure in exposures:
        seeing = rng.uniform(0.6, 1.2)
        for detector in range(45):
            is_new = detector in canary
            value = seeing * rng.normal(1.0, 0.01) * (1 + 0.001 * detector) * (factor if is_new else 1.0)
            run_s = None if is_new and exposure in fails else rng.lognormal(-1, 0.1) * (slow if is_new else 1.0)
            table.append(
                DetectorSample(exposure, detector, run_s, {"psf_fwhm_arcsec": value, "e1": rng.normal(0, 0.01)})
            )
    return table


def test_an_equal_version_is_found_equal():
    wrong = 0
    for seed in range(40):
        rng = np.random.default_rng(seed)
        comparison = compare_versions(make_rows(range(10), rng), make_rows(range(10, 15), rng), range(5))
        wrong += any("fwhm" in finding for finding in comparison.findings)
    assert wrong == 0


@pytest.mark.parametrize(
    ("change", "word"), [({"factor": 1.1}, "psf_fwhm"), ({"slow": 2.5}, "as long"), ({"fails": (11, 12)}, "failed")]
)
def test_a_worse_version_is_detected(change, word):
    rng = np.random.default_rng(3)
    comparison = compare_versions(make_rows(range(10), rng), make_rows(range(10, 15), rng, **change), range(5))
    assert not comparison.is_good
    assert any(word in finding for finding in comparison.findings)


def test_too_few_exposures_are_no_proof():
    rng = np.random.default_rng(3)
    assert not compare_versions(
        make_rows(range(10), rng), make_rows(range(10, 12), rng), range(5), min_exposures=3
    ).is_good


# Which pods are the canary


def group(replicas, pinned):
    return Workload(
        name="rapid-worker-science", kind=WorkloadKind.STATEFUL_SET, component="worker", image="i", n_desired=replicas,
        ready=replicas, updated=replicas, pinned=pinned,
    )  # fmt: skip


@pytest.mark.parametrize("replicas", [2, 5, 21, 27, 95, 189])
def test_the_canary_owns_one_whole_raft_at_the_end(replicas):
    camera = load_and_register_camera("LSSTCam")
    canary = choose_canary(group(replicas, f"ordinal/{replicas}"), camera)
    assert set(range(180, 189)) <= canary.detectors
    shares = [pinned_detectors(f"ordinal/{replicas}", camera, f"w-{n}") for n in range(replicas)]
    assert canary.detectors == frozenset().union(*shares[replicas - canary.n_pods :])
    if canary.n_pods > 1:
        assert not set(range(180, 189)) <= frozenset().union(*shares[replicas - canary.n_pods + 1 :])


@pytest.mark.parametrize(("replicas", "n_pods", "n_detectors"), [(1, 1, 0), (2, 1, 5), (9, 4, 4)])
def test_a_camera_with_one_raft_keeps_detectors_to_compare_with(replicas, n_pods, n_detectors):
    canary = choose_canary(group(replicas, f"ordinal/{replicas}"), load_and_register_camera("LSSTComCam"))
    assert (canary.n_pods, len(canary.detectors)) == (n_pods, n_detectors)


def test_a_pooled_group_has_one_canary_without_detectors():
    assert choose_canary(group(4, ""), load_and_register_camera("LSSTCam")) == choose_canary(
        group(4, "3,4"), load_and_register_camera("LSSTCam")
    )
    assert choose_canary(group(4, ""), load_and_register_camera("LSSTCam")).n_pods == 1


@pytest.mark.parametrize("text", ["ordinal/0", "ordinal/x", "a,b", "ordinal/3 of nonsense", "999", "ordinal/3 of R99"])
def test_an_invalid_pinning_is_refused(text):
    with pytest.raises(ConfigurationError) as caught:
        pinned_detectors(text, load_and_register_camera("LSSTCam"), "w-1")
    assert caught.value.field in {"pinned", "pattern"}
    with pytest.raises(ConfigurationError, match="NUMBER"):
        pinned_detectors("ordinal/3", load_and_register_camera("LSSTCam"), "worker")


# The status of cluster and job queue


def test_status_names_detectors_without_a_worker_and_workers_without_a_pod():
    def worker(name, pinned, state="parked"):
        return WorkerState(worker_id=name, state=state, seen_ms=1000, pools="science", pinned=pinned)

    job_queue = JobQueueStatus(
        now_ms=3000, mode=WorkerMode.CONSUMING, running=0, delayed=0, gathers_due=0, gathers_running=0, dead_letters=0,
        workers=(worker("w-0", "0 1"), worker("w-1", "2", "silent"), worker("ghost", "3")),
    )  # fmt: skip
    pods = [Pod(name=name, component="worker", is_ready=True) for name in ("w-0", "w-1", "w-2")]
    status = make_cluster_status("ns", "cam", [], pods, job_queue, range(5))
    assert status.unowned == (2, 4)
    assert status.strangers == ("ghost",)
    assert [row.has_problem for row in status.pods] == [False, True, True]
    assert status.pods[0].heartbeat_age_s == 2.0
    pooled = job_queue.model_copy(update={"workers": (*job_queue.workers, worker("any", ""))})
    assert make_cluster_status("ns", "cam", [], pods, pooled, range(5)).unowned == ()


# The planner


def test_only_pods_of_lost_nodes_that_should_have_stopped_are_removed():
    now = datetime(2026, 11, 20, 3, 0, tzinfo=UTC)
    late = Pod(
        name="rapid-valkey-0",
        is_terminating=True,
        is_node_unreachable=True,
        termination_deadline=now - timedelta(seconds=30),
    )
    others = [
        Pod(name="at work"),
        late.model_copy(update={"name": "drained, and slow to end", "is_node_unreachable": False}),
        late.model_copy(update={"name": "may still end", "termination_deadline": now}),
    ]
    assert find_lost_pods([late, *others], now) == [late]


def test_outdated_workers_are_replaced_from_the_partition_on_and_the_failing_ones_first():
    group = Workload(
        name="g", kind=WorkloadKind.STATEFUL_SET, component="worker", image="", n_desired=13, ready=10, updated=1,
        partition=8, revision="new",
    )  # fmt: skip
    pods = [Pod(name=f"g-{ordinal}", group="g", is_ready=ordinal != 9, revision="old") for ordinal in range(11)]
    pods += [
        Pod(name="g-11", group="g", revision="old", is_terminating=True),
        Pod(name="g-12", group="g", revision="new"),
    ]
    pods += [Pod(name="other-9", group="other", revision="old")]
    assert [pod.name for pod in find_outdated_pods(group, pods)] == ["g-9", "g-10", "g-8"]

    assert is_updating(group)
    for change in ({"updated": 5}, {"generation": 1}, {"component": "valkey"}):
        assert not is_updating(group.model_copy(update=change)), change


def test_one_worker_per_job_finishes_after_the_last_arrival_and_one_job():
    latency = simulate_latency(
        ClusterLoad(detectors=9, cadence_s=30, arrival_s=0), JobCosts(core_s=1.0, spread=0, fixed_s=0, gather_s=0), 9
    )
    assert latency.p99_s == pytest.approx(1.0)
    three = simulate_latency(
        ClusterLoad(detectors=9, cadence_s=30, arrival_s=0), JobCosts(core_s=1.0, spread=0, fixed_s=0, gather_s=0), 3
    )
    assert three.p50_s == pytest.approx(3.0)
    assert three.busy == pytest.approx(0.1)


def test_raws_wait_for_the_head_only_if_they_arrive_faster_than_it_works():
    costs = JobCosts(core_s=1.0, spread=0, fixed_s=0, head_s=0.01, gather_s=0.5)
    at_once, slowly = (ClusterLoad(detectors=100, cadence_s=30, arrival_s=seconds) for seconds in (0, 10))
    assert simulate_latency(at_once, costs, 100).p50_s == pytest.approx(1.0 + 1.0 + 0.5)
    assert simulate_latency(slowly, costs, 100).p50_s == pytest.approx(10.0 + 1.0 + 0.5, abs=0.1)


def test_the_plan_has_the_fewest_sufficient_workers():
    demand, costs = ClusterLoad(detectors=189, cadence_s=34), JobCosts(core_s=0.31)
    plan = plan_cluster(demand, costs, Nodes(), latency_s=6.0)
    assert plan.latency.p99_s <= 6.1
    assert plan_cluster(demand, costs, Nodes(), workers=plan.workers - 1).latency.p99_s > 5.9
    assert not plan.sheds


def test_a_lost_node_raises_latencies_and_too_few_workers_shed_load():
    demand, costs = ClusterLoad(detectors=189, cadence_s=10), JobCosts(core_s=1.0)
    plan = plan_cluster(demand, costs, Nodes(cores=16, memory_gb=64), workers=24)
    assert (plan.nodes, plan.lost_workers) == (2, 12)
    assert plan.after_node_failure.n_late > plan.latency.n_late
    assert plan.after_node_failure.worst_s > plan.latency.worst_s + 5.0
    assert any(line.startswith("with a node lost, 12 workers do 60% of the work") for line in plan.advice)
    few = plan_cluster(demand, costs, Nodes(), workers=10)
    assert few.sheds
    assert any(line.startswith("10 workers do") for line in few.advice)
    assert plan_cluster(demand, costs, Nodes(), workers=1).advice[0].startswith("1 worker does 5% of the work")


def test_a_free_worker_takes_the_newest_exposure():
    arrivals, service = np.array([[0.0, 0.0], [1.0, 1.0]]), np.ones((2, 2))
    assert simulate_queue(arrivals, service, 1, None).tolist() == [4.0, 3.0]


def test_the_job_of_a_lost_worker_restarts_after_its_lease():
    demand = ClusterLoad(detectors=2, cadence_s=100, arrival_s=2)
    costs = JobCosts(core_s=10.0, spread=0, fixed_s=0, gather_s=0)
    latency = simulate_latency(demand, costs, 2, n_exposures=2, lost_workers=1, nodes=Nodes(lease_s=10, failover_s=500))
    assert latency.worst_s == pytest.approx(22.0), (
        "lost 2 s after the first raw, queued again 10 s later, done by the other"
    )
    gone = simulate_latency(demand, costs, 2, n_exposures=2, lost_workers=2, nodes=Nodes(lease_s=10, failover_s=500))
    assert gone.worst_s == pytest.approx(512.0)
    assert gone.n_late == 1


@pytest.mark.parametrize(
    ("demand", "nodes", "advice"),
    [
        (ClusterLoad(detectors=9, cadence_s=1, arrival_s=2), Nodes(), "with any number of workers"),
        (ClusterLoad(detectors=9, cadence_s=30), Nodes(), "all workers are on one node"),
    ],
    ids=["raws arrive too slowly", "one node"],
)
def test_the_plan_names_problems_that_more_workers_cannot_solve(demand, nodes, advice):
    assert any(advice in line for line in plan_cluster(demand, JobCosts(core_s=0.3), nodes, workers=9).advice)


def test_a_node_too_small_for_a_worker_is_refused():
    with pytest.raises(ConfigurationError, match="a worker needs 1 core and"):
        plan_cluster(ClusterLoad(detectors=9, cadence_s=30), JobCosts(core_s=0.3), Nodes(memory_gb=1))


def test_a_missing_results_store_is_not_created_to_read_costs(tmp_path):
    for url in (str(tmp_path / "none.sqlite"), f"sqlite:///{tmp_path}/none.sqlite"):
        with pytest.raises(ConfigurationError, match="there is no results store at"):
            load_costs("quicklook", url, load_and_register_camera("LSSTComCam"))
    assert not list(tmp_path.iterdir())


def test_an_impossible_latency_is_reported():
    plan = plan_cluster(
        ClusterLoad(detectors=9, cadence_s=30, arrival_s=5), JobCosts(core_s=3.0), Nodes(), latency_s=1.0
    )
    assert "is not possible" in plan.advice[0]


def test_measured_costs_replace_those_assumed():
    jobs = [{"cpu_s": cpu, "total_s": 0.25, "worker_s": busy} for cpu, busy in ((0.2, 0.29), (0.2, 0.3), (0.22, 0.31))]
    costs = fit_costs(JobCosts(core_s=1.0), jobs, [500.0, 510.0], source="here")
    assert costs.core_s == pytest.approx(0.2)
    assert costs.fixed_s == pytest.approx(0.1, abs=0.001)
    assert costs.memory_gb == pytest.approx(0.51, abs=0.01)
    assert fit_costs(costs, [], [], source="nothing").source == "here"


def test_results_of_earlier_versions_without_worker_times_still_give_costs():
    costs = fit_costs(JobCosts(core_s=1.0), [{"cpu_s": 0.2, "total_s": 0.25}] * 3, [], source="old")
    assert costs.fixed_s == pytest.approx(0.05)


def test_a_whole_exposure_takes_as_long_as_the_sum_of_its_measured_jobs():
    rng = np.random.default_rng(3)
    cpu = rng.lognormal(np.log(0.3), 0.3, 400)
    jobs = [{"cpu_s": cpu_s, "worker_s": cpu_s + 0.05 + rng.exponential(0.05)} for cpu_s in cpu]
    costs = fit_costs(JobCosts(core_s=1.0), jobs, [], source="here").model_copy(update={"gather_s": 0.0})
    latency = simulate_latency(ClusterLoad(detectors=400, cadence_s=1000, arrival_s=0), costs, 4)
    assert latency.p50_s == pytest.approx(sum(job["worker_s"] for job in jobs) / 4, rel=0.03)


def test_exposures_that_are_slow_as_a_whole_widen_the_latencies_and_keep_their_mean():
    rng = np.random.default_rng(4)
    factors = rng.lognormal(0.0, 0.3, 30)
    exposures = np.repeat(np.arange(30), 100)
    jobs = [{"cpu_s": 0.3, "worker_s": 0.4 * factors[exposure] * rng.lognormal(0, 0.1)} for exposure in exposures]
    costs = fit_costs(JobCosts(core_s=1.0, gather_s=0.0), jobs, [], source="here", exposures=exposures.tolist())
    assert costs.common == pytest.approx(np.std(np.log(factors), ddof=1), rel=0.05)
    demand = ClusterLoad(detectors=100, cadence_s=1000, arrival_s=0)
    wide = simulate_latency(demand, costs, 4, n_exposures=1000)
    assert wide.p99_s / wide.p50_s == pytest.approx(np.exp(2.33 * costs.common), rel=0.1)
    few = fit_costs(costs, jobs[:200], [], source="here", exposures=exposures[:200].tolist())
    assert few.common == 0.0
    alike = [{"cpu_s": 0.3, "worker_s": 0.4 * rng.lognormal(0, 0.1)} for _ in exposures]
    assert fit_costs(costs, alike, [], source="here", exposures=exposures.tolist()).common < 0.01

"""The judge of the workers, by a table of stories. Healthy lookalikes stand beside the odd workers."""

import pytest

from rapid.coordination.health.reports import ProcessReport
from rapid.coordination.health.worker_judge import judge_workers
from rapid.job_queue.outcomes import AttemptOutcome, OutcomeKind
from rapid.job_queue.work import OddWorker, RunningJob, Work, WorkerFacts

KINDS = {"+": OutcomeKind.FINISHED, "-": OutcomeKind.FAILED, "!": OutcomeKind.FAILED, "x": OutcomeKind.DIED}


def tell(story: str) -> list[AttemptOutcome]:
    """Return outcomes, a tenth of a second apart, from words such as ``a+1.0`` (worker, sign, exposure, detector).

    The signs are + (finished), - (failed), ! (given up), x (died), p (trial passed), f (trial failed) and * (finished
    with another raw). A word may end with a colon and a duration in seconds, and with a slash and another pipeline.
    """
    outcomes, failing = [], set()
    for place, word in enumerate(story.split()):
        word, _, pipeline = word.partition("/")
        word, _, seconds = word.partition(":")
        worker, sign, (exposure, detector) = word[0], word[1], word[2:].split(".")
        job = exposure, detector, pipeline
        has_failed = job in failing and sign != "*"
        failing = failing | {job} if sign in "-x" else failing - {job} if sign in "+*!" else failing
        sign = sign.replace("*", "+")
        outcomes.append(
            AttemptOutcome(
                kind=OutcomeKind.RESCUED if sign == "+" and has_failed else KINDS.get(sign, OutcomeKind.TRIAL),
                worker=worker,
                at_ms=100.0 * place,
                batch=f"prompt.{exposure}.{pipeline or 'quicklook'}",
                detector=int(detector),
                duration_ms=1000 * float(seconds or 0.5) if sign in "+p" else None,
                error="" if sign in "+p" else "no library",
                is_final=sign == "!",
                is_first=sign in "-x!" and not has_failed,
            )
        )
    return outcomes


def make_work(*, pinned: str = "", **fields) -> Work:
    workers = [
        WorkerFacts(id=name, host=f"node-{name}", pools=("science",), is_pinned=name in pinned) for name in "abc"
    ]
    return Work(**{"now_ms": 4000, "workers": workers, **fields})


def judge(story: str, **work) -> tuple[str, str]:
    decision = judge_workers(make_work(**work), tell(story), (), "")
    resting = "".join(ruling.worker for ruling in decision.rulings if ruling.rests)
    return resting, "".join(worker.id for worker in decision.odd_workers)


CROWDED = "b+1.1 c+1.2 a+1.0:3 ap1.2 " + " ".join(f"b+{n}.1 c+{n}.2 a+{n}.0:3" for n in range(2, 6))
OTHER_PIPELINE = " ".join(f"a+{n}.0/bias" for n in range(2, 22))
STORIES = {
    "all work": ("a+1.0 b+1.1 c+1.2", "", ""),
    "a bad raw": ("a+1.1 a-1.0 b!1.0 c+1.2", "", ""),
    "a fault of all": ("a-1.0 b-1.1 c-1.2 a!1.1 b!1.2 c!1.0", "", ""),
    "one failure that another refutes": ("a-1.0 b+1.0", "a", ""),
    "the end of an outage": ("a-1.0 a-2.0 a-3.0 b+1.0 b+2.0 b+3.0 ap3.0", "", ""),
    "a failure before its own success": ("a-1.0 a+1.1 b+1.0", "", ""),
    "a failed trial": ("a-1.0 b+1.0 af1.0", "a", "a"),
    "a failed trial while the other fails too": ("a-1.0 b+1.0 b-2.0 af1.0", "a", ""),
    "a repaired worker": ("a-1.0 b+1.0 af1.0 ap1.0", "", ""),
    "a fault that trials miss": ("a-1.0 b+1.0 ap1.0 a-2.0 b+2.0 ap2.0 a-3.0 b+3.0 ap3.0", "", "a"),
    "two pods of a node": ("a-1.0 b-1.0 c+1.0 af1.0 bf1.0", "a", "ab"),
    "repaired raws": (" ".join(f"a+{n}.1 a-{n}.0 b*{n}.0" for n in range(1, 5)), "", ""),
    "a retry by hand": ("a-1.0 b!1.0 c+1.0 a-2.0 b!2.0 c+2.0", "", ""),
    "a second series of attempts": ("a-1.0 b!1.0 b-1.0 c+1.0", "b", ""),
    "one death": ("ax1.0 b+1.0 ap1.0 a+2.0", "", ""),
    "a death in every job": ("ax1.0 b+1.0 af1.0", "a", "a"),
    "a failure in every third job": ("a+1.0 a-1.1 b+1.1 a+2.0 a+2.2 a-2.1 b+2.1 a+3.0 a+3.2 a-3.1 b+3.1 a+4.0", "", "a"),
    "a store that fails now and then for all": (
        " ".join(f"a+{n}.0 b+{n}.1 a-{n}.2 b-{n}.3 a+{n}.3 b+{n}.2" for n in range(1, 5)), "", ""),
    "a slow worker": ("b+1.1 c+1.2 a+1.0:3", "a", ""),
    "a slow trial": ("b+1.1 c+1.2 a+1.0:3 ap1.2:3", "a", "a"),
    "a slow exposure": ("a+1.0 b+1.1 c+1.2 a+2.0:4 b+2.1:4 c+2.2:4", "", ""),
    "a slow exposure of one CCD": ("a+1.0:0.4 b+2.0:0.4 c+3.0:2 c+4.0:2", "", ""),
    "a crowded CCD": (CROWDED, "", ""),
    "a delay that harms nothing": ("b+1.1:0.1 c+1.2:0.1 a+1.0:0.9", "", ""),
    "a long build": ("b+1.1/build_bias c+1.2/build_bias a+1.0:30/build_bias", "", ""),
    "successes in another pipeline": ("a-1.0 b+1.0 af1.0 a+2.0/bias", "a", "a"),
    "many successes in another pipeline": (f"a-1.0 b+1.0 af1.0 {OTHER_PIPELINE}", "", ""),
}  # fmt: skip


@pytest.mark.parametrize(("story", "resting", "named"), STORIES.values(), ids=STORIES)
def test_who_rests_and_who_is_named(story, resting, named):
    assert judge(story) == (resting, named)


@pytest.mark.parametrize(("pinned", "resting"), [("bc", ""), ("b", "a"), ("abc", "a")])
def test_a_worker_rests_only_if_another_may_take_each_of_its_jobs(pinned, resting):
    assert judge("a-1.0 b+1.0 af1.0", pinned=pinned) == (resting, "a")


def test_only_a_part_of_a_pool_rests_at_once():
    names = "abcdefghijkl"
    workers = [WorkerFacts(id=name, pools=("science",)) for name in (*names, "z")]
    story = " ".join([*(f"{name}-1.{n}" for n, name in enumerate(names)), *(f"z+1.{n}" for n in range(len(names)))])
    assert judge(story, workers=workers) == ("abc", "")


def test_a_hanging_job_lets_its_worker_rest_before_it_ends():
    job = RunningJob(batch="prompt.1.quicklook", detector=0, elapsed_ms=5000, time_limit_ms=60_000)
    first, *others = make_work().workers
    assert judge("b+1.1 c+1.2", workers=[first.model_copy(update={"job": job}), *others]) == ("a", "")


def test_a_job_runs_again_once_after_an_odd_worker_has_failed_it():
    story = "a-1.3 b!1.3 a-1.4 b!1.4 b-1.4 c!1.4 b-1.5 c!1.5 a-2.0 c+2.0 af2.0"
    assert judge_workers(make_work(), tell(story), (), "").repeated_jobs == ("prompt.1.quicklook.003",)


@pytest.mark.parametrize(("absent_ms", "is_named"), [(5000, True), (70_000, False)])
def test_a_restart_does_not_end_the_warning(absent_ms, is_named):
    odd = OddWorker(id="d", source="jobs", reason="no library", since_ms=0, left_ms=1000)
    assert judge("", odd_workers=f"[{odd.model_dump_json()}]", server_ms=1000 + absent_ms) == ("", "d" * is_named)


@pytest.mark.parametrize(("error_s", "reasons"), [(2, []), (-600, ["its clock is 10.0 min behind that of Redis"])])
def test_a_worker_with_a_wrong_clock_is_named_and_works_on(error_s, reasons):
    decision = judge_workers(make_work(), (), [ProcessReport(process="a", role="worker", clock_error_s=error_s)], "")
    assert ([worker.reason for worker in decision.odd_workers], decision.rulings) == (reasons, ())

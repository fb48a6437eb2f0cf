"""The choice of detectors and pipelines for an exposure, under each control state (I9)."""

import pytest

from rapid.coordination.control.models import ControlState, SheddingPolicy, Timeouts
from rapid.definitions.camera.store import load_camera
from rapid.definitions.exposure.models import ExposureInfo, ImageType
from rapid.definitions.patterns import VisitMode
from rapid.definitions.pipeline.store import default_pipeline_registry, load_pipeline
from rapid.head.chooser import ProcessingChooser
from rapid.head.decide import GatherTimeouts, list_shedding_steps
from rapid.job_queue.models import BatchKey, JobQueueTime, PoolLoad
from tests.support.head.choice import LSSTCAM, Control, info

LATISS = load_camera("LATISS")


class FakeJobQueue:
    """Reports a given load and the earlier posts."""

    def __init__(self, load: PoolLoad, control: dict[str, object] | None = None):
        self.load = load
        self.control = control
        self.asked: list[tuple[str, str]] = []
        self.now_s, self.rate = 0.0, 1.0

    async def time(self) -> JobQueueTime:
        return JobQueueTime(now_ms=round(self.now_s * 1000), rate=self.rate)

    async def get_load(self, pool: str, pipeline: str) -> PoolLoad:
        self.asked.append((pool, pipeline))
        return self.load

    async def recent(self, _n: int):
        return [] if self.control is None else [BatchKey(exposure_id=2026112000001, pipeline="quicklook")]

    async def state(self, _key: BatchKey):
        class State:
            control = self.control

        return State()


IDLE = PoolLoad(workers=189, running_current=0, running_backlog=0, queued_current=0, job_s=1.0)
OVERLOADED = PoolLoad(workers=4, running_current=4, running_backlog=0, queued_current=900, job_s=1.0)


def make_chooser(control: Control, load: PoolLoad = IDLE, camera=LSSTCAM, before=None) -> ProcessingChooser:
    return ProcessingChooser(camera, FakeJobQueue(load, before), default_pipeline_registry(), control, GatherTimeouts())


async def choose(selector: ProcessingChooser, exposure: ExposureInfo, header=None, at_s: float = 0.0, excluded=None):
    selector._job_queue.now_s = at_s
    return await selector.choose(exposure, header or {}, excluded=excluded or {})


async def test_by_default_every_science_detector_is_processed_now():
    choice = await choose(make_chooser(Control()), info())
    assert choice.selected == LSSTCAM.science_ids
    assert choice.backlog_reasons == {}
    assert choice.control["pattern"] == "all"
    assert choice.control["version"] == 3


async def test_detectors_outside_the_pattern_are_left_for_later_with_the_reason():
    choice = await choose(make_chooser(Control(pattern="R22")), info())
    assert len(choice.selected) == 9
    assert len(choice.backlog_reasons) == 180
    assert set(choice.backlog_reasons.values()) == {"not in pattern R22"}


async def test_other_exclusions_replace_those_of_a_choice():
    first = await choose(make_chooser(Control(pattern="R22")), info(), excluded={94: "noisy"})
    choice = first.with_exclusions({90: "dead", 0: "dead"})
    assert choice.excluded == {90: "dead", 0: "dead"}
    assert choice.selected == set(range(91, 99))
    assert choice.backlog_reasons.keys() == first.backlog_reasons.keys() - {0}


async def test_alternating_visits_take_turns_and_together_cover_the_focal_plane():
    selector = make_chooser(Control(pattern="ccd_checkerboard", visit_mode=VisitMode.ALTERNATING))
    first, second, third = [await choose(selector, info(n), at_s=34.0 * n) for n in (1, 2, 3)]
    assert first.selected == third.selected
    assert first.selected | second.selected == LSSTCAM.science_ids
    assert not first.selected & second.selected
    assert [c.control["phase"] for c in (first, second, third)] == [0, 1, 0]


async def test_a_new_leader_continues_the_phase_of_the_previous_one():
    selector = make_chooser(
        Control(pattern="ccd_checkerboard", visit_mode=VisitMode.ALTERNATING), before={"visit": 6, "shed_level": 0}
    )
    await selector.resume()
    assert (await choose(selector, info())).control["visit"] == 7


@pytest.mark.parametrize(
    ("control", "header"),
    [
        pytest.param(Control(pattern="R22", guaranteed=frozenset({2026112000012})), {}, id="by id"),
        pytest.param(Control(pattern="R22"), {"RAPIDALL": True}, id="by header"),
    ],
)
async def test_a_guaranteed_exposure_is_processed_on_every_detector_whatever_the_load(control, header):
    selector = make_chooser(control, OVERLOADED)
    for n in (1, 2, 3):
        await choose(selector, info(n), at_s=34.0 * n)
    choice = await choose(selector, info(12), header, at_s=136.0)
    assert choice.selected == LSSTCAM.science_ids
    assert choice.backlog_reasons == {}
    assert choice.control["guaranteed"] is True


async def test_an_overloaded_system_sheds_load_and_records_it():
    selector = make_chooser(Control(), OVERLOADED)
    choices = [await choose(selector, info(n), at_s=34.0 * n) for n in range(1, 6)]
    assert choices[0].control["shed_level"] == 0, "the cadence is not known yet"
    assert choices[-1].control["shed_level"] > 0
    assert len(choices[-1].selected) < 189
    assert choices[-1].control["cadence_s"] == 34.0
    assert choices[-1].control["predicted_s"] > 34.0
    assert all("shed to" in reason for reason in choices[-1].backlog_reasons.values())
    assert choices[-1].selected | choices[-1].backlog_reasons.keys() == LSSTCAM.science_ids, "nothing is lost"


def make_two_worker_load(job_s: float) -> PoolLoad:
    return PoolLoad(workers=2, running_current=0, running_backlog=0, queued_current=0, job_s=job_s)


async def test_rows_are_shed_before_detectors_and_restored_when_they_fit():
    selector = make_chooser(Control(shedding=SheddingPolicy(cadence_s=30.0)))
    fractions = []
    # Jobs on a fraction of the rows are quick enough for a step up, but jobs on all rows are so only at the end.
    for n, job_s in enumerate((0.36, 0.17, 0.17, 0.17, 0.08, 0.08), 1):
        selector._job_queue.load = make_two_worker_load(job_s)
        choice = await choose(selector, info(n))
        assert choice.selected == LSSTCAM.science_ids
        assert choice.config_for(load_pipeline("donut")) == {}
        fractions.append(choice.config_for(load_pipeline("quicklook")).get("isr", {}).get("row_fraction"))
    assert fractions == [0.25] * 5 + [None]


@pytest.mark.parametrize("reason", ["another pipeline", "small CCDs"])
async def test_detectors_are_shed_at_once_if_rows_cannot_be(reason):
    pipelines = {ImageType.SCIENCE: "difference"} if reason == "another pipeline" else {}
    camera = load_camera("TestCam205") if reason == "small CCDs" else LSSTCAM
    selector = make_chooser(
        Control(shedding=SheddingPolicy(cadence_s=30.0), pipelines=pipelines), make_two_worker_load(0.36), camera
    )
    control = (await choose(selector, info())).control
    assert (control["shed_to"], control.get("row_fraction")) == ("ccd_checkerboard", None)


async def test_calibration_images_are_never_shed():
    selector = make_chooser(Control(), OVERLOADED)
    choices = [await choose(selector, info(n, ImageType.BIAS), at_s=5.0 * n) for n in range(1, 6)]
    assert {choice.control["shed_level"] for choice in choices} == {0}


async def test_a_late_older_exposure_is_not_shed_and_does_not_affect_the_cadence():
    selector = make_chooser(Control(), OVERLOADED)
    for n in range(5, 10):
        await choose(selector, info(n), at_s=34.0 * n)
    late = await choose(selector, info(1), at_s=400.0)
    assert late.control["shed_level"] == 0
    assert (await choose(selector, info(10), at_s=374.0)).control["cadence_s"] == 34.0


async def test_an_excluded_detector_is_neither_processed_nor_left_for_later():
    choice = await choose(make_chooser(Control(pattern="R22")), info(), excluded={94: "dead", 5: "hot"})
    assert 94 not in choice.selected
    assert 5 not in choice.backlog_reasons
    assert choice.excluded == {94: "dead", 5: "hot"}


async def test_timeouts_of_the_control_state_override_those_of_the_installation():
    selector = make_chooser(Control(timeouts=Timeouts(gather_s=2.5)))
    choice = await choose(selector, info())
    assert choice.timeouts == GatherTimeouts(gather_ms=2_500, regather_ms=45_000, deadline_ms=120_000)


async def test_the_control_state_overrides_the_pipeline_of_an_image_type():
    choice = await choose(make_chooser(Control(pipelines={ImageType.SCIENCE: "donut"})), info())
    assert choice.pipelines == {"science": "donut"}
    assert (await choose(make_chooser(Control(pipelines={ImageType.BIAS: "quicklook"})), info())).pipelines == {}


def test_shedding_steps_only_remove_detectors_and_skip_patterns_that_the_camera_lacks():
    policy = SheddingPolicy(ladder=("ccd_checkerboard", "all", "raft_checkerboard", "minimal"))
    sizes = [len(detectors) for _, detectors in list_shedding_steps(ControlState(shedding=policy), LSSTCAM, 0)]
    assert sizes == sorted(set(sizes), reverse=True)
    assert sizes[0] == 189
    assert len(list_shedding_steps(ControlState(shedding=policy), LATISS, 0)) == 1, "one detector cannot be fewer"

"""Hold a replay wherever its results would otherwise depend on its speed.

It waits for the system before a calib is built, and around requests, control changes and exclusions. It never waits
within an exposure, because the system would wait for the remaining raws.
"""

import itertools
import math
from collections import Counter
from collections.abc import Callable, Mapping
from datetime import UTC, datetime
from typing import Any

from rapid.coordination.requests.models import RequestState
from rapid.head.calibs.decide import SEQUENCE_TYPES
from rapid.stores.results.schema import exposure_exclusion
from rapid.stores.results.store import ResultsStore
from replay.playing.calib_builds import BuildKey, CalibBuilds
from replay.playing.player import NightStep, make_steps
from replay.playing.recorded_decisions import NO_SHEDDING, OvertakenJobs, list_late_exclusions, plan_shedding
from replay.playing.recorded_site import register_calib
from replay.playing.targets import SystemTarget
from replay.recording.events import CancelEvent, ControlEvent, RecordedExclusion, RequestEvent
from replay.recording.input_models import NightInputs
from replay.recording.learned_rows import write_rows
from replay.recording.models import Recording


def find_sequence_ends(recording: Recording) -> set[int]:
    """Return the calibration exposures that end a group, or that are followed by another type of image or filter."""
    ends = set()
    exposures = [recording.exposures[number] for number in sorted(recording.exposures)]
    for exposure, following in itertools.pairwise(exposures):
        ends_group = 1 < exposure.group_index == exposure.group_size
        is_same_type = exposure.image_type is following.image_type
        is_continued = is_same_type and exposure.physical_filter == following.physical_filter
        if exposure.image_type.value in SEQUENCE_TYPES and (ends_group or not is_continued):
            ends.add(exposure.exposure_id)
    return ends


def list_answered_requests(night: Recording) -> set[str]:
    """Return the ids of the requests that the recorded system has answered."""
    requests = (event for event in night.events if isinstance(event, RequestEvent))
    return {request.request_id for request in requests if request.ended == RequestState.DONE}


class Pacer:
    """Decides before each step of a night whether to wait for the system.

    Parameters
    ----------
    builds
        None if no calibs are built automatically.
    wait_until_settled
        Waits until nothing is due, and returns False if the system has stalled.
    waits_for_events
        Whether to wait around requests, control changes and exclusions, and to repeat the recorded shedding.
    """

    def __init__(
        self,
        night: Recording,
        system: SystemTarget,
        results: ResultsStore,
        *,
        builds: CalibBuilds | None,
        overtaken: OvertakenJobs,
        wait_until_settled: Callable[[], bool],
        waits_for_events: bool,
    ) -> None:
        self._system = system
        self._results = results
        self._builds = builds
        self._overtaken = overtaken
        self._wait_until_settled = wait_until_settled
        self._waits_for_events = waits_for_events
        self._policies = plan_shedding(night) if waits_for_events else {}
        self._policy: Mapping[str, Any] | None = None

        self._n_raws = Counter(step.exposure for step in make_steps(night.events) if step.detector)
        self._n_delivered: Counter[int] = Counter()
        self._cancelled_requests = {event.request_id for event in night.events if isinstance(event, CancelEvent)}

        self._is_recorded = night.inputs is not None
        self._inputs = night.inputs or NightInputs()
        self._build_after = {(build.kind, build.exposure): build.after_exposure for build in self._inputs.builds}
        self._build_points = set(self._build_after.values() if self._is_recorded else find_sequence_ends(night))
        self._late_exclusions = list_late_exclusions(night)
        self._late_calibs = dict(self._inputs.late_calibs)
        self._build_points.update(self._late_calibs.values())

    def before_step(self, step: NightStep) -> None:
        """Wait and build as necessary, before a step is played."""
        is_between_exposures = all(n >= self._n_raws[exposure] for exposure, n in self._n_delivered.items())
        if is_between_exposures and not self._build_points.isdisjoint(self._n_delivered):
            self._build_points.difference_update(self._n_delivered)
            self._build(self._is_due)
        if is_between_exposures:
            self._exclude_until(step.at_s)
        if is_between_exposures and self._waits_for_events and self._must_wait(step):
            self._wait_until_idle()

        if isinstance(step.event, ControlEvent) and "shedding" in step.event.change:
            self._policy = None
        if step.detector and step.exposure:
            if step.exposure in self._policies and step.exposure not in self._n_delivered:
                self._set_shedding(self._policies[step.exposure], may_wait=is_between_exposures)
            self._n_delivered[step.exposure] += 1

    def finish(self) -> None:
        """Run the remaining builds, except those that the recorded system had not yet run."""
        never_built = {key for key, exposure in self._build_after.items() if exposure is None}
        self._build(lambda key: key not in never_built)
        self._exclude_until(math.inf)
        self._wait_until_idle()

    def _exclude_until(self, time_s: float) -> None:
        if due := [row for at_s, row in self._late_exclusions if at_s <= time_s]:
            self._wait_until_idle()
            write_rows(self._results, {exposure_exclusion.name: due})
            self._late_exclusions = [(at_s, row) for at_s, row in self._late_exclusions if at_s > time_s]

    def _set_shedding(self, policy: Mapping[str, Any], *, may_wait: bool) -> None:
        if policy == self._policy == NO_SHEDDING:
            return
        if may_wait:
            self._wait_until_idle()  # The head sheds only the newest exposure, and needs the time of a finished job.
        if policy != self._policy:
            self._policy = policy
            self._system.change_control(ControlEvent(at_s=0.0, change={"shedding": dict(policy)}))

    def _is_due(self, key: BuildKey) -> bool:
        return not self._is_recorded or self._build_after.get(key) in self._n_delivered

    def _must_wait(self, step: NightStep) -> bool:
        open_requests = self._system.read_open_requests()
        for request_id, record in open_requests.items():
            if request_id in self._cancelled_requests and record.state is not RequestState.WAITING:
                return False  # It would end before its cancellation.
        return bool(open_requests) or isinstance(step.event, RequestEvent | ControlEvent | RecordedExclusion)

    def _build(self, is_due: Callable[[BuildKey], bool]) -> None:
        late = [calib for calib in self._inputs.calibs if self._late_calibs.get(calib.calib_id) in self._n_delivered]
        if late:
            self._wait_until_idle()
        for calib in late:
            del self._late_calibs[calib.calib_id]
            register_calib(self._results, calib.model_copy(update={"created_at": datetime.now(UTC)}))

        if self._builds is not None:
            self._builds.run(
                self._n_delivered, is_due=is_due, recorded=self._build_after, wait_until_idle=self._wait_until_idle
            )

    def _wait_until_idle(self) -> bool:
        while self._wait_until_settled():
            if not self._overtaken.requeue(self._n_delivered):
                return True
        return False

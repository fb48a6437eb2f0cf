"""Play a recording, with its faults, through a system of its own."""

import contextlib
import math
import os
from collections.abc import Callable
from dataclasses import replace
from functools import partial
from pathlib import Path

from rapid.errors import ConfigurationError, RawError
from rapid.system.camera import load_and_register_camera
from replay.playing.clock import ClockState, NightClock
from replay.playing.exposure_limit import ExposureLimit
from replay.playing.fault_check import check_exposures, validate_fault_targets
from replay.playing.faults import apply_raw_faults
from replay.playing.inject_faults import FaultInjector
from replay.playing.pacing import Pacer, list_answered_requests
from replay.playing.player import NightStep, Player, PlayProgress
from replay.playing.recorded_camera import camera_file, describe_unused_camera
from replay.playing.recorded_decisions import OvertakenJobs, list_late_exclusions
from replay.playing.recorded_site import check_installation, describe_unused_requirements, restore_site
from replay.playing.system import ReplaySystem, SystemOptions
from replay.playing.targets import RawTarget, SystemTarget
from replay.recording.file_finder import FileFinder
from replay.recording.models import PLAYED, Recording
from replay.recording.outputs.night import (
    PUBLISH_ROLE,
)
from replay.recording.settings_of_night import use_night_pipelines
from replay.stalls import STALL_S, watch_progress


def replay_night(
    recording: Recording,
    folder: Path,
    *,
    rate: float = math.inf,
    options: SystemOptions | None = None,
    seed: int | None = None,
    max_gap_s: float | None = None,
    stall_s: float = STALL_S,
    on_step: Callable[[PlayProgress], None] = lambda _progress: None,
    wrap_target: Callable[[ReplaySystem, RawTarget], RawTarget] = lambda _system, target: target,
    on_end: Callable[[ReplaySystem], None] = lambda _system: None,
    clock: NightClock | None = None,
    is_load_test: bool = False,
) -> Recording:
    """Play a recording with its faults through a system of its own, and return the results as a recording.

    Parameters
    ----------
    folder
        Must be empty or not exist.
    rate
        Seconds of the night per second; as fast as possible by default.
    options
        Options of the system. Those that are not set are taken from the recording.
    max_gap_s
        Maximum pause between two events [s].
    wrap_target
        Function that wraps the target of the raws.
    on_end
        Called with the system once the night has its results.
    clock
        A clock with which the caller can pause or seek; by default, a new one with the speed ``rate``.
    is_load_test
        Whether the system must keep up with the night's speed, as in an incident or a night with faults. Otherwise the
        night waits for the system, so that the results are the same at any speed.

    Raises
    ------
    ConfigurationError
        Raised if the folder is not empty, an input is missing, or the night's faults or pipelines are not valid.
    StoreError
        Raised if the system does not start.
    RawError
        Raised, with the head's reason, as soon as it refuses a raw that the night has not damaged on purpose.
    StalledError
        Raised if this process hangs. A role that hangs is reported among the invariants.
    """
    if folder.exists() and any(folder.iterdir()):
        raise ConfigurationError("folder", f"{folder} is not empty")
    night_clock = clock or NightClock(rate)
    finder = FileFinder(recording)
    if recording.inputs is not None:
        finder.check(recording.inputs.list_files())
        check_installation(recording)

    folder.mkdir(parents=True, exist_ok=True)
    notes = describe_unused_camera(recording) + describe_unused_requirements(recording, finder)
    camera = camera_file(recording, folder)
    load_and_register_camera(camera)
    check_exposures(recording)
    night = apply_raw_faults(recording)
    options = (options or SystemOptions()).with_defaults_from(recording.manifest.system)
    is_paced = recording.is_paced and not is_load_test
    if is_load_test or recording.manifest.incident:
        options = replace(options, with_plots=True, with_outputs=True)  # They are a part of the load.

    with contextlib.ExitStack() as stack:
        stack.enter_context(use_night_pipelines(recording, folder))
        if recording.inputs is not None:
            late_rows = [row for _, row in list_late_exclusions(night)]
            site_settings = restore_site(recording.inputs, finder, folder.absolute(), late_rows=late_rows)
            options = replace(options, settings=site_settings | dict(options.settings or {}))
        system = ReplaySystem(folder, camera, options, stall_s=stall_s)
        roles = tuple(
            name for name in system.supervisor.role_names if name != PUBLISH_ROLE or not system.settings.shadow
        )
        validate_fault_targets(night, roles, has_bucket=system.bucket_proxy is not None)
        stack.enter_context(system)
        system.wait_until_up()

        system_target = SystemTarget(
            system.camera, system.job_queue, control=system.control, results=system.results, follows_speed=not is_paced
        )

        def wait_until_settled(waited_s: float = 0.0) -> bool:
            return system.wait_until_settled(player.delivered, system_target, waited_s=waited_s)

        def before_step(step: NightStep) -> None:
            with watch_progress(stall_s):
                pacer.before_step(step)
            if system.has_stalled:
                night_clock.stop()

        on_timeout = partial(wait_until_settled, stall_s)
        pacer = Pacer(
            night,
            system_target,
            system.results,
            builds=system.builds,
            overtaken=OvertakenJobs(night, system.job_queue, system.results),
            wait_until_settled=wait_until_settled,
            waits_for_events=is_paced,
        )
        exposure_limit = ExposureLimit(
            system.follower,
            night,
            max_open=recording.manifest.system.max_open,
            stall_s=stall_s,
            on_timeout=on_timeout,
            has_failed=lambda: system.has_stalled,
        )
        injector = FaultInjector(
            system.supervisor,
            system.job_queue,
            system.follower,
            bucket=system.bucket_proxy,
            condition_timeout_s=stall_s,
            on_timeout=on_timeout,
        )
        player: Player = Player(
            night,
            wrap_target(system, system.target),
            night_clock,
            system_target=system_target,
            seed=seed,
            max_gap_s=max_gap_s,
            n_threads=max((os.cpu_count() or 2) // 2, 1),
            compress=False,
            before_exposure=exposure_limit if is_paced or math.isinf(night_clock.rate) else lambda _exposure: None,
            before_step=before_step,
            on_fault=injector,
            on_step=on_step,
            # Keep the night's speed, so that the timeouts of the last exposures also expire at that speed.
            restore_rate=False,
        )
        system.deliveries = player.delivered
        try:
            delivered = player.run()
        finally:
            injector.finish()
        system.record_faults(injector.injected)

        answered = set() if night_clock.state is ClockState.STOPPED else list_answered_requests(night)
        with watch_progress(stall_s):
            pacer.finish()
            system.wait_until_settled(delivered, system_target, answered=answered, has_ended=True)
            if system.refusal:
                raise RawError(system.refusal)
            result = system.outcome(recording, delivered, system_target=system_target)
        on_end(system)

        problems = [*system.problems, *player.progress.problems, *injector.problems]
        if problems:
            result = result.with_manifest(invariants=result.manifest.invariants | {PLAYED: problems})
        return result.with_manifest(notes=notes)

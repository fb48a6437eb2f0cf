"""The schedule of a chaos night, which is drawn from a seed before the night starts.

A night is a list of scenes. In each scene, one exposure arrives while faults are injected one after another. The time of a
fault is relative to the previous one, so that a slow machine runs the same night as a fast one.
"""

import random
from enum import StrEnum
from itertools import cycle
from typing import Any

from pydantic import BaseModel, ConfigDict, Field

VALKEY, RESULTS = "valkey", "results"
FREEZE_RATIO = 3
"""The number of kills per freeze."""

OUTAGE_S = 10.0
SILENCE_S = 16.0
"""Longer than the roles' timeouts for Redis and PostgreSQL [s]."""

ODD_S = 20.0
"""Time for which a machine is odd [s]."""

LOST_BYTES = 200_000
"""The amount that a busy Redis writes in the second between two syncs."""

LEASE_S = 3.0


class FaultKind(StrEnum):
    """What is done to a process."""

    KILL = "kill"
    """SIGKILL to the role alone. Its children keep running."""

    KILL_ALL = "kill_all"
    """SIGKILL to the role and its children, as when a pod is deleted."""

    KILL_PAYLOAD = "kill_payload"
    """SIGKILL to a worker's payload process alone, as the kernel does when memory is short."""

    POWER_CUT = "power_cut"
    """SIGKILL to Valkey, with the loss of the writes that had not reached the disk."""

    FREEZE = "freeze"
    """SIGSTOP to the role and its children, and SIGCONT later."""

    FAILING_MACHINE = "failing_machine"
    """For a while, every payload process of one worker is killed, as on a machine with too little memory."""

    SLOW_MACHINE = "slow_machine"
    """For a while, one worker runs 20 times slower."""

    OUTAGE = "outage"
    """SIGKILL with a delayed restart."""

    SILENCE = "silence"
    """Valkey or PostgreSQL is frozen, or the SQLite file is locked, for longer than any timeout."""


ODD_KINDS = (FaultKind.FAILING_MACHINE, FaultKind.SLOW_MACHINE)


class EventKind(StrEnum):
    """An everyday mishap at a site."""

    ODD_NAME = "odd_name"
    """A file arrives whose name is not valid UTF-8."""

    ARCHIVE = "archive"
    """An archive of 10 GB is named like a raw."""

    AWAY = "away"
    """The folder of raws is unavailable for a while, like an unreliable mount."""

    CLOCK = "clock"
    """The clock of the Redis server is set an hour ahead, and back later."""

    RESTART = "restart"
    """All heads are killed at once, so the next one starts with a full folder."""

    SECOND_HEAD = "second_head"
    """One more head runs for a while under the name of another."""

    OUT_OF_MEMORY = "out_of_memory"
    READ_ONLY = "read_only"
    WRONG_PASSWORD = "wrong_password"
    """Redis refuses requests for a while."""

    PRODUCTS_READ_ONLY = "products_read_only"
    """The folder of the products refuses all access for a while."""

    RESULTS_READ_ONLY = "results_read_only"
    """The results store answers, but refuses new results for a while."""


MAX_EVENT_S = 3.0
"""Maximum duration of a site event [s]."""


class DeliveryFault(StrEnum):
    """A fault in the delivery of a raw."""

    LATE = "late"
    """Arrives only after the next exposure did."""

    TWICE = "twice"
    """Written again under its name, with the same content."""

    COPIED = "copied"
    """A second copy lies in another folder."""

    TRUNCATED = "truncated"
    """It is truncated within its pixels, and never repaired."""

    MENDED = "mended"
    """It is truncated, and the complete file replaces it later."""

    MOVED = "moved"
    """It is moved to another folder after the next exposure has arrived."""

    REPLACED = "replaced"
    """A different raw replaces it later under the same name."""

    UNREADABLE = "unreadable"
    """It becomes readable only later."""


class _FrozenModel(BaseModel):
    model_config = ConfigDict(frozen=True, extra="forbid")


class Fault(_FrozenModel):
    """One fault of one process, or one site event."""

    after_s: float = Field(ge=0, description="Time since the previous fault.")
    kind: FaultKind | EventKind
    target: str = Field(description="Name of the role's process, or valkey.")
    for_s: float = Field(default=0.0, ge=0, description="How long it is frozen or down.")
    lost_bytes: int = Field(default=0, ge=0, description="Bytes lost at the end of the append-only file.")


class ExposureScenario(_FrozenModel):
    """One exposure and what goes wrong meanwhile."""

    seq_num: int
    shuffle: int = Field(description="Seed of the order in which its raws arrive.")
    is_linked: bool = Field(default=False, description="Its folder is a link to another disk.")
    sidecar_last: bool = Field(description="The list of detectors read out comes after the raws.")
    disorder: dict[int, DeliveryFault] = Field(description="By detector, what happens to its raw.")
    faults: tuple[Fault, ...]


class Schedule(_FrozenModel):
    """A whole night of faults."""

    seed: int
    scenes: tuple[ExposureScenario, ...]

    @property
    def faults(self) -> list[Fault]:
        """All faults in order."""
        return [fault for scene in self.scenes for fault in scene.faults]

    def count(self, *kinds: FaultKind | EventKind) -> int:
        """Return how many faults are of some kinds."""
        return sum(fault.kind in kinds for fault in self.faults)


class NightSize(_FrozenModel):
    """The size of a night and its numbers of faults."""

    kills: int = Field(
        default=300, ge=1, description="Processes killed with SIGKILL; a third as many are frozen besides."
    )
    exposures: int = Field(default=30, ge=1)
    detectors: tuple[int, ...] = Field(min_length=1)
    heads: int = Field(default=2, ge=1)
    gathers: int = Field(default=2, ge=1)
    workers: int = Field(default=4, ge=1)
    outages: int = Field(default=1, ge=0, description="Outages of Valkey, ten seconds each.")
    silences: int = Field(default=0, ge=0, description="Hangs of the results store and of Valkey in turn.")
    odd_machines: int = Field(default=0, ge=0, description="Workers that fail or are slow for a while, in turn.")
    gap_s: float = Field(default=2.0, ge=0, description="Mean time between two faults.")
    disordered: int = Field(default=5, ge=0, description="Faulty raws per exposure.")
    events: int = Field(default=0, ge=0, description="Site events; all kinds are equally frequent.")


def make_schedule(seed: int, scale: NightSize) -> Schedule:
    """Draw a night of faults.

    Parameters
    ----------
    seed
        The same seed and scale give the same night.

    Notes
    -----
    Every role gets faults. Workers get the most, because they do most of the work.
    """
    rng = random.Random(seed)
    faults = [_draw_kill(rng, scale) for _ in range(scale.kills)]
    faults += [_draw_freeze(rng, scale) for _ in range(scale.kills // FREEZE_RATIO)]
    faults += [_draw_event(rng, scale, kind) for _, kind in zip(range(scale.events), cycle(EventKind), strict=False)]
    rng.shuffle(faults)
    per_scene: list[list[Fault]] = [[] for _ in range(scale.exposures)]
    for number, fault in enumerate(faults):
        per_scene[number * scale.exposures // len(faults)].append(fault)
    for number in range(scale.outages):
        index = (number + 1) * scale.exposures // (scale.outages + 1)
        outage = Fault(after_s=scale.gap_s, kind=FaultKind.OUTAGE, target=VALKEY, for_s=OUTAGE_S)
        per_scene[min(index, scale.exposures - 1)].append(outage)
    for number, target in zip(range(scale.silences), cycle((RESULTS, VALKEY)), strict=False):
        silence = Fault(after_s=scale.gap_s, kind=FaultKind.SILENCE, target=target, for_s=SILENCE_S)
        per_scene[(number + 1) * scale.exposures // (scale.silences + 1)].insert(0, silence)
    for number, kind in zip(range(scale.odd_machines), cycle(ODD_KINDS), strict=False):
        oddity = Fault(after_s=0, kind=kind, target=f"worker-{number % scale.workers}", for_s=ODD_S)
        per_scene[number * scale.exposures // scale.odd_machines].insert(0, oddity)
    order = list(range(1, scale.exposures + 1))
    for index in range(0, len(order) - 1, 4):  # now and then an older exposure arrives after a newer one
        order[index], order[index + 1] = order[index + 1], order[index]
    return Schedule(
        seed=seed,
        scenes=tuple(
            ExposureScenario(
                seq_num=seq_num,
                shuffle=rng.randrange(1 << 30),
                is_linked=scale.events > 0 and rng.random() < 0.3,
                sidecar_last=rng.random() < 0.3,
                disorder=_draw_disorder(rng, scale),
                faults=tuple(scene_faults),
            )
            for seq_num, scene_faults in zip(order, per_scene, strict=True)
        ),
    )


def _draw_kill(rng: random.Random, scale: NightSize) -> Fault:
    after_s = round(rng.expovariate(1 / scale.gap_s), 2) if scale.gap_s else 0.0
    draw = rng.random()
    if draw < 0.05:
        return Fault(after_s=after_s, kind=FaultKind.KILL, target=VALKEY)
    if draw < 0.08:
        lost_bytes = rng.randrange(LOST_BYTES)
        return Fault(after_s=after_s, kind=FaultKind.POWER_CUT, target=VALKEY, for_s=0.5, lost_bytes=lost_bytes)
    if draw < 0.45:
        kind = rng.choice([FaultKind.KILL, FaultKind.KILL_ALL])
        return Fault(after_s=after_s, kind=kind, target=f"worker-{rng.randrange(scale.workers)}")
    if draw < 0.60:
        return Fault(after_s=after_s, kind=FaultKind.KILL_PAYLOAD, target=f"worker-{rng.randrange(scale.workers)}")
    if draw < 0.82:
        return Fault(after_s=after_s, kind=FaultKind.KILL_ALL, target=_draw_process_name(rng, "head", scale.heads))
    return Fault(after_s=after_s, kind=FaultKind.KILL_ALL, target=_draw_process_name(rng, "gather", scale.gathers))


def _draw_event(rng: random.Random, scale: NightSize, kind: EventKind) -> Fault:
    after_s = round(rng.expovariate(1 / scale.gap_s), 2) if scale.gap_s else 0.0
    return Fault(after_s=after_s, kind=kind, target="site", for_s=round(rng.uniform(1.0, MAX_EVENT_S), 2))


def _draw_freeze(rng: random.Random, scale: NightSize) -> Fault:
    after_s = round(rng.expovariate(1 / scale.gap_s), 2) if scale.gap_s else 0.0
    targets = [f"worker-{n}" for n in range(scale.workers)] * 2
    targets += [_draw_process_name(rng, "head", scale.heads), _draw_process_name(rng, "gather", scale.gathers), VALKEY]
    target = rng.choice(targets)
    # Most processes resume after their lease has expired. Valkey resumes sooner, so that it is slow but not dead.
    max_s = LEASE_S if target == VALKEY else 3 * LEASE_S
    return Fault(after_s=after_s, kind=FaultKind.FREEZE, target=target, for_s=round(rng.uniform(0.5, max_s), 2))


def _draw_process_name(rng: random.Random, role: str, n: int) -> str:
    return role if n == 1 else f"{role}-{rng.randrange(n)}"


def _draw_disorder(rng: random.Random, scale: NightSize) -> dict[int, DeliveryFault]:
    n = min(scale.disordered, len(scale.detectors))
    return {number: rng.choice(list(DeliveryFault)) for number in sorted(rng.sample(scale.detectors, n))}


def schedule_to_json(schedule: Schedule) -> dict[str, Any]:
    """Return a schedule as JSON data from which it can be run again."""
    return schedule.model_dump(mode="json", exclude_defaults=True)

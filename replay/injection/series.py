"""Copy a series of recorded raws, add faults to some of its exposures, and record what each fault has cost."""

import gzip
import math
import shutil
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from functools import reduce
from itertools import count, cycle
from operator import add
from pathlib import Path
from statistics import fmean

import numpy as np
from pydantic import Field

from rapid.definitions.camera.models import Camera
from rapid.definitions.exposure.models import ImageType
from rapid.documents import FrozenModel
from rapid.system.standalone.exposures import FileExposure
from replay.injection.effects import apply_effects, remaining_fraction
from replay.injection.kinds import FAULT_KINDS, SLIGHT_FWHM, Fault, Setting
from replay.injection.raw_file import DetectorPixels, RawFile
from replay.injection.scene import separate


class InjectedFault(FrozenModel):
    """One fault of an exposure."""

    name: str
    strength: float
    remaining_fraction: float = Field(description="The effective exposure time that this fault alone would leave.")

    @property
    def causes(self) -> tuple[str, ...]:
        """The kinds of cause that describe it."""
        kind = FAULT_KINDS[self.name]
        return kind.causes + (kind.slight_causes if self.strength < SLIGHT_FWHM else ())


class ExposureTruth(FrozenModel):
    """What was done to an exposure of the sky."""

    file: str = Field(description="Its first file, relative to the folder of the raws.")
    faults: tuple[InjectedFault, ...] = ()
    remaining_fraction: float = Field(
        default=1.0, description="The effective exposure time relative to the recorded one."
    )
    right_causes: tuple[str, ...] = Field(default=(), description="The kinds of cause that may lead its verdict.")


def choose_right_causes(faults: Sequence[InjectedFault]) -> tuple[str, ...]:
    """Return the causes of the worst fault, and of any other that costs at least half as many magnitudes of depth."""
    limit = math.sqrt(min(fault.remaining_fraction for fault in faults))
    return tuple(
        dict.fromkeys(cause for fault in faults if fault.remaining_fraction <= limit for cause in fault.causes)
    )


def draw_faults(rng: np.random.Generator) -> Iterator[tuple[Fault, ...]]:
    """Yield every kind of fault in random order, again and again. A third of them come with a second fault."""
    names = [name for name in FAULT_KINDS if name != "satellite"]
    for _ in count():
        for name in map(str, rng.permutation(names)):
            others = [other for other in names if name != other and not other.endswith("_readout")]
            second = str(rng.choice([rng.choice(others), "satellite"]))
            yield (Fault(name), Fault(second)) if rng.random() < 1 / 3 else (Fault(name),)


@dataclass(frozen=True)
class FaultySeries:
    """A recorded series of exposures, and the folder for its copy.

    Attributes
    ----------
    exposures
        In time order, with their biases, darks and flats. Their files are below ``source``.
    """

    camera: Camera
    exposures: Sequence[FileExposure]
    source: Path
    target: Path

    def write(self, faults: Sequence[tuple[Fault, ...]], *, every: int, seed: int) -> Iterator[ExposureTruth]:
        """Write the copy, and yield the truth of each exposure of the sky.

        Parameters
        ----------
        faults
            The faults that are used in turn; all kinds at random if there are none.
        every
            One of this many exposures gets a fault. If it has no stars, the fault passes to the next one.
        """
        schedule = cycle(faults) if faults else draw_faults(np.random.default_rng(seed))
        due, n_clean, previous = next(schedule), 0, None
        for index, exposure in enumerate(self.exposures):
            for path in exposure.files:
                self._copy_of(path).parent.mkdir(parents=True, exist_ok=True)
                shutil.copyfile(path, self._copy_of(path))
            if not exposure.info.image_type.is_sky:
                continue
            is_due = n_clean + 1 >= every
            truth = self._inject(due, exposure, previous, np.random.default_rng((seed, index))) if is_due else None
            due, n_clean = (next(schedule), 0) if truth else (due, n_clean + 1)
            previous = exposure
            yield truth or ExposureTruth(file=str(exposure.files[0].relative_to(self.source)))

    def _copy_of(self, path: Path) -> Path:
        return self.target / path.relative_to(self.source)

    @staticmethod
    def _files_with_images(exposure: FileExposure) -> dict[int, Path]:
        """Return the files by detector, without those of guiders."""
        return {number: exposure.paths[raw.uri] for (number, is_guider), raw in exposure.raws.items() if not is_guider}

    def _read_like(self, pixels: DetectorPixels, other: FileExposure | None, *, is_copy: bool) -> DetectorPixels | None:
        """Return the counts of the same detector in another exposure; None if it has none of the same size."""
        if other is None or (path := self._files_with_images(other).get(pixels.detector.id)) is None:
            return None
        found = RawFile(self._copy_of(path) if is_copy else path, self.camera).detectors
        return next(
            (
                item
                for item in found
                if (item.detector.id, item.segments.shape) == (pixels.detector.id, pixels.segments.shape)
            ),
            None,
        )

    def _inject(
        self, faults: Sequence[Fault], exposure: FileExposure, previous: FileExposure | None, rng: np.random.Generator
    ) -> ExposureTruth | None:
        """Replace the copies of an exposure's files; return None if the faults cannot be added to any detector."""
        drawn = [(fault, fault.draw_strength(rng), rng.uniform(0.0, 2.0 * math.pi), rng.random()) for fault in faults]
        bias = next((other for other in self.exposures if other.info.image_type is ImageType.BIAS), None)
        remaining: list[list[float]] = []
        fwhm_px = None
        for path in dict.fromkeys(self._files_with_images(exposure).values()):
            raw, n_before = RawFile(path, self.camera), len(remaining)
            for pixels in raw.detectors:
                scene = separate(
                    pixels, None if pixels.amps[0].has_overscan else self._read_like(pixels, bias, is_copy=False)
                )
                # All detectors get the same ring or path, so its size in FWHM refers to the first one with stars.
                if (fwhm_px := fwhm_px or scene.fwhm_px) is None or not scene.variance:
                    continue
                parts = [
                    fault.kind.effects(
                        strength, Setting(raw.camera, pixels.detector, fwhm_px, scene.variance, angle, choice)
                    )
                    for fault, strength, angle, choice in drawn
                ]
                effects = reduce(add, parts)
                if not effects.is_repeated:
                    apply_effects(effects, scene, pixels, rng)
                elif earlier := self._read_like(pixels, previous, is_copy=True):
                    # The copy must be exact, also where the earlier raw exceeds the converter's nominal range.
                    pixels.segments, pixels.max_adu = earlier.segments, math.inf
                else:
                    continue
                remaining.append(
                    [remaining_fraction(part, scene, scene.fwhm_px or fwhm_px) for part in (effects, *parts)]
                )
            if len(remaining) > n_before:
                data = raw.to_bytes()
                self._copy_of(path).write_bytes(gzip.compress(data, 1, mtime=0) if path.suffix == ".gz" else data)
        if not remaining:
            return None
        total, *alone = (round(fmean(column), 4) for column in zip(*remaining, strict=True))
        injected = tuple(
            InjectedFault(name=fault.name, strength=strength, remaining_fraction=fraction)
            for (fault, strength, _, _), fraction in zip(drawn, alone, strict=True)
        )
        file = str(exposure.files[0].relative_to(self.source))
        return ExposureTruth(
            file=file, faults=injected, remaining_fraction=total, right_causes=choose_right_causes(injected)
        )

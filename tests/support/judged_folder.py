"""Judge a folder in this process, as `rapid judge` does, and keep its stores so that tests can look at the pixels."""

import asyncio
import contextlib
from dataclasses import dataclass, field
from pathlib import Path

import numpy as np

from payloads.isr.payload import Isr, IsrConfig
from payloads.plugin import Frame
from rapid.cli.judge.cameras import sort_by_camera
from rapid.definitions.camera.models import Camera
from rapid.stores.calibs.store import CalibCache, CalibStore, FrameCalibs
from rapid.stores.results.store import open_results
from rapid.system.settings import make_settings
from rapid.system.standalone.judge import judge_exposures
from rapid.system.standalone.reporting import JudgedExposure, ResultCallbacks
from rapid.worker.run import RawInput, make_frame


@dataclass
class JudgedFolder:
    camera: Camera
    data: Path
    exposures: dict[str, JudgedExposure] = field(default_factory=dict)
    notes: list[str] = field(default_factory=list)
    flats: list[str] = field(default_factory=list)
    """The notes that say which flat each night has got."""

    def reasons(self, name: str, kind: str) -> list[str | None]:
        """Return for each calib of a kind the code of the reason why an exposure lacks it; None if it has it."""
        return [use.reason_code for use in self.exposures[name].calib_choices if use.kind == kind]

    def calibrate(self, name: str, **isr_settings: float) -> Frame:
        """Return the frame of an exposure after the ISR."""
        path = self.exposures[name].files[0]
        frame, info = make_frame(RawInput(str(path), path.read_bytes()), camera=self.camera)
        with contextlib.closing(open_results(str(self.data / "results.sqlite"))) as results:
            frame.calibs = FrameCalibs(CalibCache(CalibStore(self.data / "calibs", results), results), info)
            Isr(IsrConfig(**isr_settings)).run(frame)
        frame.image = np.array(frame.image)  # the next run uses the same buffer
        return frame


def judge_folder(raws: Path, data: Path) -> JudgedFolder:
    """Judge the files of one camera. The caller must restore the environment, in which the camera is registered."""
    (files,), problems = sort_by_camera([raws], data / "cameras", camera=None)
    judged = JudgedFolder(files.camera, data)

    def add(exposure: JudgedExposure) -> None:
        judged.exposures[exposure.files[0].stem] = exposure

    callbacks = ResultCallbacks(add, problems.append, lambda: None, judged.notes.append, judged.flats.append)
    settings = make_settings(inherit_from_running_system=False)
    asyncio.run(judge_exposures(files.exposures, settings, callbacks, folder=data, n_workers=1))
    assert not problems, problems
    return judged

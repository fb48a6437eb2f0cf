"""A small pipeline of PipelineTasks as a third party would write it, without any knowledge of Rapid Analysis."""

import os
import signal

import astropy.table
import numpy as np
from lsst.pex import config as pex_config
from lsst.pipe import base as pipe_base
from lsst.pipe.base import connectionTypes

DIMENSIONS = ("instrument", "visit", "detector")


class SubtractSkyConnections(pipe_base.PipelineTaskConnections, dimensions=DIMENSIONS):
    image = connectionTypes.Input(name="quick_image", storageClass="NumpyArray", doc="Image.", dimensions=DIMENSIONS)
    subtracted = connectionTypes.Output(
        name="quick_subtracted", storageClass="NumpyArray", doc="Image less its sky.", dimensions=DIMENSIONS
    )
    sky = connectionTypes.Output(
        name="quick_sky", storageClass="StructuredDataDict", doc="The sky.", dimensions=DIMENSIONS
    )


class SubtractSkyConfig(pipe_base.PipelineTaskConfig, pipelineConnections=SubtractSkyConnections):
    percentile = pex_config.RangeField("Where the sky is.", dtype=float, default=50.0, min=0.0, max=100.0)


class SubtractSkyTask(pipe_base.PipelineTask):
    ConfigClass = SubtractSkyConfig
    _DefaultName = "subtractSky"

    def run(self, image):
        if image.max() < 0:
            raise pipe_base.NoWorkFound("no light")
        if not np.isfinite(image).all():
            raise ValueError("pixels that are no numbers")
        level = float(np.percentile(image, self.config.percentile))
        return pipe_base.Struct(subtracted=image - level, sky={"level": level, "is_dark": level < 1.0})


class FindPeaksConnections(pipe_base.PipelineTaskConnections, dimensions=DIMENSIONS):
    image = connectionTypes.Input(
        name="quick_subtracted", storageClass="NumpyArray", doc="Image less its sky.", dimensions=DIMENSIONS
    )
    header = connectionTypes.Input(
        name="quick_header", storageClass="StructuredDataDict", doc="Header.", dimensions=DIMENSIONS
    )
    peaks = connectionTypes.Output(
        name="quick_peaks", storageClass="ArrowAstropy", doc="Bright pixels.", dimensions=DIMENSIONS
    )
    summary = connectionTypes.Output(
        name="quick_summary", storageClass="StructuredDataDict", doc="Numbers.", dimensions=DIMENSIONS
    )


class FindPeaksConfig(pipe_base.PipelineTaskConfig, pipelineConnections=FindPeaksConnections):
    threshold = pex_config.Field("Over the noise.", dtype=float, default=5.0)
    fails_late = pex_config.Field("Fail after the outputs are written.", dtype=bool, default=False)


class FindPeaksTask(pipe_base.PipelineTask):
    ConfigClass = FindPeaksConfig
    _DefaultName = "findPeaks"

    def runQuantum(self, butlerQC, inputRefs, outputRefs):  # noqa: N802 - the middleware's
        super().runQuantum(butlerQC, inputRefs, outputRefs)
        if self.config.fails_late:
            error = pipe_base.RepeatableQuantumError("no match")
            raise pipe_base.AnnotatedPartialOutputsError.annotate(error, self, log=self.log) from error

    def run(self, image, header):
        noise = 1.4826 * float(np.median(np.abs(image)))
        y, x = np.nonzero(image > self.config.threshold * noise)
        peaks = astropy.table.Table({"x": x, "y": y, "value": image[y, x]})
        numbers = {"noise": noise, "n": len(peaks), "object": header.get("OBJECT"), "limits": {"low": float("nan")}}
        return pipe_base.Struct(peaks=peaks, summary=numbers)


class CompareSkiesConnections(pipe_base.PipelineTaskConnections, dimensions=("instrument", "visit")):
    skies = connectionTypes.Input(
        name="quick_sky", storageClass="StructuredDataDict", doc="Skies.", dimensions=DIMENSIONS, multiple=True
    )
    visit = connectionTypes.Output(
        name="quick_visit", storageClass="StructuredDataDict", doc="Numbers.", dimensions=("instrument", "visit")
    )


class CompareSkiesConfig(pipe_base.PipelineTaskConfig, pipelineConnections=CompareSkiesConnections):
    n_min = pex_config.Field("Fewest detectors; the task crashes if it is negative.", dtype=int, default=1)
    n_bytes = pex_config.Field("Size of an array that the task allocates.", dtype=int, default=0)


class CompareSkiesTask(pipe_base.PipelineTask):
    ConfigClass = CompareSkiesConfig
    _DefaultName = "compareSkies"

    def run(self, skies):
        np.empty(self.config.n_bytes, np.uint8)
        if self.config.n_min < 0:
            os.kill(os.getpid(), signal.SIGKILL)
        if len(skies) < self.config.n_min:
            raise ValueError(f"{len(skies)} detectors are too few")
        return pipe_base.Struct(visit={"n": len(skies), "level": float(np.mean([sky["level"] for sky in skies]))})

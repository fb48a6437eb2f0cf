"""PipelineTasks that combine raws, with the dimensions of the observatory's: snaps, a pair, the halves of a corner."""

from lsst.daf.butler import DataCoordinate
from lsst.pipe import base as pipe_base
from lsst.pipe.base import connectionTypes

RAW_DIMENSIONS = ("instrument", "exposure", "detector")
DICT_STORAGE = {"storageClass": "StructuredDataDict", "doc": "Numbers."}


class AddTask(pipe_base.PipelineTask):
    """Adds the counts of its inputs."""

    _DefaultName = "add"

    def run(self, parts):
        parts = parts if isinstance(parts, list) else [parts]
        return pipe_base.Struct(total={"counts": sum(part["counts"] for part in parts)})


def make_task(source: str, output: str, dimensions: tuple[str, ...], base=pipe_base.PipelineTaskConnections) -> type:
    class Connections(base, dimensions=dimensions):
        parts = connectionTypes.Input(name=source, dimensions=RAW_DIMENSIONS, multiple=source != "raw", **DICT_STORAGE)
        total = connectionTypes.Output(name=output, dimensions=dimensions, **DICT_STORAGE)

    class Config(pipe_base.PipelineTaskConfig, pipelineConnections=Connections):
        pass

    globals()[f"{output}Config"] = Config  # saved configurations name their class
    Config.__name__ = Config.__qualname__ = f"{output}Config"
    return type(output.title(), (AddTask,), {"ConfigClass": Config, "__module__": __name__})


class BothHalves(pipe_base.PipelineTaskConnections, dimensions=RAW_DIMENSIONS):
    def adjust_all_quanta(self, adjuster) -> None:
        for data_id in list(adjuster.iter_data_ids()):
            if data_id["detector"] == 192:
                extra_focal = DataCoordinate.standardize(data_id, detector=191)
                adjuster.add_input(extra_focal, "parts", adjuster.get_inputs(data_id)["parts"][0])
                adjuster.remove_quantum(data_id)


class BothSides(pipe_base.PipelineTaskConnections, dimensions=RAW_DIMENSIONS):
    """Joins consecutive visits and drops all other quanta, as ``LatissMonolithTask`` of ts_wep does."""

    def adjust_all_quanta(self, adjuster) -> None:
        by_visit = {data_id["visit"]: data_id for data_id in adjuster.iter_data_ids()}
        extra_focal = {visit for visit in by_visit if visit % 2 == 0 and visit - 1 in by_visit}
        for visit in extra_focal:
            adjuster.add_input(by_visit[visit], "parts", adjuster.get_inputs(by_visit[visit - 1])["parts"][0])
        for visit in by_visit.keys() - extra_focal:
            adjuster.remove_quantum(by_visit[visit])


class ScaledConnections(pipe_base.PipelineTaskConnections, dimensions=("instrument", "visit")):
    parts = connectionTypes.Input(
        name="single", dimensions=RAW_DIMENSIONS, multiple=True, deferLoad=True, **DICT_STORAGE
    )
    gain = connectionTypes.PrerequisiteInput(name="gain", dimensions=("instrument",), **DICT_STORAGE)
    total = connectionTypes.Output(name="scaled", dimensions=("instrument", "visit"), **DICT_STORAGE)
    unit = connectionTypes.InitInput(name="unit", **DICT_STORAGE)


class ScaledConfig(pipe_base.PipelineTaskConfig, pipelineConnections=ScaledConnections):
    pass


class Scaled(AddTask):
    """Needs all that a visit's task can need: the detectors' outputs, a schema, and a dataset of the observatory."""

    ConfigClass = ScaledConfig

    def __init__(self, *, initInputs, **options) -> None:
        super().__init__(**options)
        self.unit = initInputs["unit"]

    def run(self, parts, gain):
        counts = sum(part.get()["counts"] for part in parts)
        return pipe_base.Struct(total={"counts": gain["factor"] * counts, **self.unit})


class WithUnit(pipe_base.PipelineTaskConnections, dimensions=RAW_DIMENSIONS):
    unit = connectionTypes.InitOutput(name="unit", **DICT_STORAGE)


Single = make_task("raw", "single", RAW_DIMENSIONS, WithUnit)
Single.unit = {"unit": "ADU"}
Snaps = make_task("single", "snaps", ("instrument", "visit", "detector"))
Pair = make_task("single", "pair", ("instrument", "group", "detector"))
Corner = make_task("single", "corner", RAW_DIMENSIONS, BothHalves)
Joined = make_task("single", "joined", ("instrument", "visit", "detector"), BothSides)
Master = make_task("single", "master", ("instrument", "detector"))
Field = make_task("single", "field", ("instrument", "group"))

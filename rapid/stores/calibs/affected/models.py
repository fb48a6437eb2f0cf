"""Calibs and results that a bad calib or exposure affected."""

from pydantic import Field

from rapid.definitions.pipeline.store import is_calib_build_pipeline
from rapid.documents import FrozenModel
from rapid.errors import FieldError


class AffectedError(FieldError):
    """The calib or exposure whose effects were asked for is unknown or ambiguous."""

    code = "bad_source"


class AffectedCalib(FrozenModel):
    """A calib that was built with a bad calib or exposure."""

    calib_id: str
    stage: int = Field(ge=1, description="The calib is rebuilt after those of lower stages.")
    because_of: tuple[str, ...] = Field(description="The bad or affected calibs and exposures it was built from.")
    state: str = Field(
        default="", description="certified, rejected, withdrawn; empty if the registry has no such calib."
    )
    status: str = Field(default="", description="Its state, or else spare, unconfirmed or provisional.")


class AffectedBatch(FrozenModel):
    """Affected results of one exposure under one pipeline."""

    run: str
    exposure: int
    day_obs: int
    pipeline: str
    image_type: str
    detectors: tuple[int, ...]
    stage: int = Field(
        ge=0, description="Order of reprocessing: calib builds by the stage of their inputs, then the rest."
    )

    @property
    def is_build(self) -> bool:
        """Whether its pipeline builds a master calib."""
        return is_calib_build_pipeline(self.pipeline)


class AffectedCalibsAndResults(FrozenModel):
    """All affected calibs and results, direct and indirect ones."""

    camera: str
    calibs: tuple[str, ...] = Field(default=(), description="The bad calibs.")
    exposures: tuple[int, ...] = Field(default=(), description="The bad exposures.")
    built: tuple[AffectedCalib, ...] = Field(default=(), description="Affected calibs, in the order of their stages.")
    batches: tuple[AffectedBatch, ...] = Field(default=(), description="Affected results, builds first.")

    @property
    def n_results(self) -> int:
        """Number of results, one per detector."""
        return sum(len(batch.detectors) for batch in self.batches)

    @property
    def n_exposures(self) -> int:
        """Number of exposures with affected results."""
        return len({batch.exposure for batch in self.batches})

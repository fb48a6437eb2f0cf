"""Give the records that name a pipeline, such as results and batches, the kind of its jobs."""

from typing import TYPE_CHECKING

from rapid.definitions.pipeline_kinds import JobKind


class JobKindMixin:
    """A base of the classes that have the field ``pipeline``."""

    if TYPE_CHECKING:  # At run time, this would change the order of a model's fields.
        pipeline: str

    @property
    def job_kind(self) -> JobKind:
        """What the jobs of its pipeline do, by the definitions of this installation."""
        from rapid.definitions.pipeline.store import find_job_kind  # The client must not need the definitions.

        return find_job_kind(self.pipeline)

    @property
    def is_build(self) -> bool:
        """Whether it is about a calib that is built from this exposure and earlier ones."""
        return self.job_kind is JobKind.BUILD

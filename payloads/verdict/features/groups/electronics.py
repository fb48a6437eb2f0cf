"""The features of the detectors and their amplifiers."""

from operator import not_

from pydantic import Field

from payloads.verdict.features.groups.record import StoredRecord


class ElectronicsFeatures(StoredRecord):
    """The state of the detectors and their amplifiers."""

    n_expected: int = Field(description="Number of science CCDs that the exposure should have.")
    n_results: int
    n_pending: int = 0
    n_deferred: int = Field(
        default=0, exclude_if=not_, description="Number of CCDs left for the backlog. The measured ones stand for them."
    )
    missing: tuple[str, ...] = ()
    missing_reason: str = Field(default="", description="`not_read`, `not_arrived` or `not_processed`.")
    n_unprocessed: int = Field(
        default=0,
        exclude_if=not_,
        description="Number of the missing CCDs that software has failed. They may be sound.",
    )
    n_amplifiers: int = 0
    is_nominal_guessed: bool = Field(
        default=False, description="Whether the nominal gains and read noises are guesses."
    )
    dead: tuple[str, ...] = ()
    noisy: tuple[str, ...] = ()
    unstable: tuple[str, ...] = ()
    off_gain: tuple[str, ...] = Field(default=(), exclude_if=not_)
    unsound: dict[str, str] = Field(
        default={},
        exclude_if=not_,
        description="The fault of each CCD that is left out: `amplifiers`, `repeated`, `shifted` or `foreign`.",
    )
    fingerprints: str = Field(default="", exclude_if=not_, description="A word for the pixels of each CCD of a mosaic.")
    has_swapped_parts: bool = Field(default=False, description="Whether two parts of an image have changed places.")
    silent_fraction: float = Field(default=0.0, description="Fraction of the amplifiers that show no read noise.")
    saturated_fraction: float = Field(
        default=0.0, description="Median over the CCDs of the fraction of saturated pixels."
    )

    @property
    def has_details(self) -> bool:
        """Whether any detector has a result, is awaited or is lost. An imported visit may have only medians."""
        return bool(self.n_results or self.n_pending or len(self.missing) > self.n_unprocessed)

    @property
    def faulty(self) -> tuple[str, ...]:
        """The amplifiers with any fault."""
        return self.dead + self.noisy + self.unstable + self.off_gain

    @property
    def n_measured(self) -> int:
        """The number of CCDs on which the sky was measured."""
        return self.n_results - len(self.unsound) or self.n_results

    @property
    def wrong_pixels(self) -> dict[str, str]:
        """The faults of the CCDs that work, but do not show their part of the sky."""
        return {name: fault for name, fault in self.unsound.items() if fault != "amplifiers"}

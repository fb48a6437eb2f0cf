"""The features of an exposure: all numbers that its verdict depends on.

One record is stored for each exposure of the sky, so that a night can be judged again without its pixels. A record holds
measurements only. It never depends on a limit or on the verdict of another exposure.

The modules of `payloads.verdict.features.groups` describe its parts.
"""

from operator import not_

from pydantic import Field

from payloads.verdict.features.groups.background import Background
from payloads.verdict.features.groups.electronics import ElectronicsFeatures
from payloads.verdict.features.groups.photometry import Photometry
from payloads.verdict.features.groups.record import StoredRecord
from payloads.verdict.features.groups.regions import Region, RegionKind
from payloads.verdict.features.groups.setup import ExposureSetup
from payloads.verdict.features.groups.spectrum import SpectrumFeatures
from payloads.verdict.features.groups.stars import Psf, SourceFeatures
from payloads.verdict.features.groups.telescope import TelescopeState

IDS_PER_EPOCH = 10**15
"""A number above every exposure id."""


class Features(StoredRecord):
    """The features of one exposure of the sky. A group that was not measured is None."""

    exposure_id: int = 0
    clock_epoch: int = Field(
        default=0, exclude_if=lambda epoch: not epoch, description="It grows whenever the camera's clock is set back."
    )
    day_obs: int = 0
    setup: ExposureSetup
    electronics: ElectronicsFeatures
    is_spectrum: bool = Field(
        default=False, description="Whether it looks like a spectrum or an arc. Its series decides."
    )
    spectrum: SpectrumFeatures | None = Field(default=None, exclude_if=not_)
    sources: SourceFeatures | None = None
    psf: Psf | None = None
    photometry: Photometry | None = None
    no_photometry_reason: str = ""
    background: Background | None = None
    regions: dict[RegionKind, Region] = Field(default={})
    telescope: TelescopeState | None = Field(default=None, exclude_if=lambda state: state is None)

    @property
    def position(self) -> int:
        """A number by which exposures sort in the order of their arrival, also after the clock was set back."""
        return self.clock_epoch * IDS_PER_EPOCH + self.exposure_id

    @property
    def has_wrong_filter(self) -> bool:
        """Whether the fluxes are those of another filter than the header names."""
        return self.photometry is not None and self.photometry.same_as_filter is not None

    @property
    def has_tied_photometry(self) -> bool:
        """Whether the fluxes are relative to the catalogue or to an earlier exposure, and do not start a new system."""
        return self.photometry is not None and self.photometry.system != (self.exposure_id or -1)

    def is_as_deep_in_field(self, other: "Features") -> bool:
        """Return whether this exposure must show the stars of another: in the same field and filter, and about as long."""
        setup, other_setup = self.setup, other.setup
        is_deep = 2.0 * (setup.exposure_time_s or 0.0) >= (other_setup.exposure_time_s or 0.0)
        return is_deep and setup.configuration == other_setup.configuration and setup.has_same_pointing(other_setup)

    @property
    def has_certain_stars(self) -> bool:
        """Whether the pixels prove that light of the sky has arrived."""
        return self.psf is not None and not self.has_doubtful_psf

    @property
    def has_doubtful_psf(self) -> bool:
        """Whether the PSF is that of one or two sources, or of possible hits, which are not known stars."""
        if self.psf is None or (self.sources and self.sources.is_recognised):
            return False
        return self.psf.may_be_hits or not self.psf.is_certain

    @property
    def may_show_only_hits(self) -> bool:
        """Whether the stars may be cosmic rays, and neither a catalogue nor an earlier exposure confirms them."""
        return self.psf is not None and self.psf.may_be_hits and self.has_doubtful_psf

    @property
    def star_loss(self) -> float:
        """The strongest evidence that stars are doubled, faded, or degraded in a part of the field, from 0 to 1.

        Such an exposure is a poor reference.
        """
        from_motion = max(self.sources.double_fraction, self.sources.displaced_fraction) if self.sources else 0.0
        return max(self.uneven_star_loss, from_motion)

    @property
    def uneven_star_loss(self) -> float:
        """The `star_loss` without the trails and doubles that all stars share."""
        kinds = (RegionKind.BLURRED, RegionKind.DIMMED, RegionKind.STARLESS)
        faded = self.photometry.faded if self.photometry else None
        in_regions = sum(self.regions[kind].loss.value for kind in kinds if kind in self.regions)
        return max(in_regions, faded.loss.value if faded else 0.0)

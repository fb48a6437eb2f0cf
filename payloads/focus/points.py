"""What an exposure tells about the focus. Positions are in the focuser's own unit, and sizes in arcsec."""

import math
from dataclasses import dataclass
from datetime import datetime, timedelta

FWHM_PER_RING_DIAMETER = 0.8
"""The FWHM, from second moments, of a disc or a ring as a fraction of its outer diameter."""


@dataclass(frozen=True, kw_only=True)
class FocusPoint:
    """One exposure of the sky with a known position of the focuser.

    Attributes
    ----------
    fwhm, ring_diameter
        None if they were not measured, or if the stars are trails.
    round_fwhm
        The FWHM without the elongation of the stars, which wind or tracking may have caused.
    field
        A number that changes whenever the telescope points elsewhere.
    is_labelled
        Whether its header says that it belongs to a focus sweep.
    group
        The GROUPID of a labelled exposure.
    announces_more
        Whether its header announces further exposures of the sweep.
    """

    exposure_id: int
    position: float
    fwhm: float | None = None
    round_fwhm: float | None = None
    ring_diameter: float | None = None
    has_flat_tops: bool = False
    begin: datetime | None = None
    exposure_time_s: float | None = None
    temperature_c: float | None = None
    physical_filter: str = ""
    readout_mode: str = ""
    field: int = 0
    is_labelled: bool = False
    group: str | None = None
    announces_more: bool = False

    @property
    def size(self) -> float | None:
        """The FWHM, or for stars that are too far out of focus to have one, its equivalent from their diameter."""
        return self.fwhm or (self.ring_diameter and FWHM_PER_RING_DIAMETER * self.ring_diameter)

    def follows(self, earlier: "FocusPoint", *, within: timedelta) -> bool:
        """Return whether this exposure shows the same field as an earlier one, and began soon after it."""
        is_same_field = (self.field, self.readout_mode) == (earlier.field, earlier.readout_mode)
        return is_same_field and self.is_soon_after(earlier, within=within)

    def is_soon_after(self, earlier: "FocusPoint", *, within: timedelta) -> bool:
        """Return whether this exposure began soon after an earlier one, as is assumed without their times."""
        return self.begin is None or earlier.begin is None or self.begin - earlier.begin <= within


@dataclass(frozen=True)
class FocuserUnit:
    """The unit in which a focuser takes positions: ``steps``, ``µm`` or ``mm``."""

    name: str = "mm"

    @property
    def decimals(self) -> int:
        """The number of decimals to which the focuser can be set."""
        return 3 if self.name == "mm" else 0

    @property
    def resolution(self) -> float:
        """The smallest move."""
        return 10.0**-self.decimals

    def round(self, position: float) -> int | float:
        """Return the nearest position that the focuser takes."""
        return round(position, self.decimals) if self.decimals else round(position)

    def round_error(self, error: float) -> int | float:
        """Return an uncertainty rounded up, so that it is never zero."""
        return self.round(max(math.ceil(error / self.resolution - 1e-6), 1) * self.resolution)

    def format(self, position: float, error: float | None = None) -> str:
        """Return a position with its unit.

        Examples
        --------
        >>> FocuserUnit("steps").format(602.8, 0.2), FocuserUnit().format(-0.0321)
        ('603 ± 1 steps', '−0.032 mm')
        """
        uncertainty = "" if error is None else f" ± {self.round_error(error):.{self.decimals}f}"
        return f"{position:z.{self.decimals}f}{uncertainty} {self.name}".replace("-", "−")

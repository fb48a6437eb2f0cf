"""Input and output of the joint fit of intra- and extra-focal donuts. This module does not import the fit's dependencies.

A *site* is a field position at which the wavefront is measured: a corner wavefront sensor or a science detector.
"""

import math
import statistics
from collections.abc import Container, Iterable
from pathlib import Path

from pydantic import Field

from payloads.measured import Metric
from rapid.documents import NoExtraFieldsModel

NOLL_INDICES = tuple(range(4, 27))
"""Noll indices of the fitted Zernike terms, from defocus to secondary quadrafoil."""
STAMPS_PRODUCT = "wavefront_stamps"
"""Name of the file with the fitted donuts, for the joint fit of an intra- and an extra-focal one."""
REPORT_PRODUCT = "wavefront"
"""Name of the summary's product that holds the `JointReport`."""
DONUTS_PRODUCT = "wavefront_donuts"
"""Name of the summary's product from which donuts are plotted.

It is a NumPy archive with the 8-bit images ``arr_0``, ``arr_1``, ... of donut, model and residual in turn, and ``labels``.
"""
DETECTORS_PRODUCT = "wavefront_detectors"
"""Name of the summary's table with the wavefront that the observatory's ``ts_wep`` has found at each detector.

Its columns are ``detector`` (the name), ``aberration_fwhm_arcsec``, and ``z4``, ``z5``, ... in micrometres. As in ConsDB,
these are the total wavefront in the axes of the optics.
"""
PARTNER_METRIC = "wavefront_partner"
"""Metric with the id of the other exposure of an intra/extra pair."""


def aos_fwhm_arcsec(site_fwhms_arcsec: Iterable[float]) -> float:
    """Return the optics' contribution to the FWHM as Rubin's active optics system (AOS) defines it, from the sites' FWHMs.

    The logarithm corrects the quadrature sum of the terms, which is too large for strong aberrations. Source:
    ``postProcessAggregateZernikeTables`` of rubintv_production.
    """
    return 1.06 * math.log1p(statistics.fmean(site_fwhms_arcsec))


class SiteInput(NoExtraFieldsModel):
    """Two files of fitted donuts (`payloads.focus.stamps`) that share a wavefront."""

    name: str
    extra: Path
    intra: Path


class JointInput(NoExtraFieldsModel):
    """The input of a joint fit."""

    sites: list[SiteInput] = Field(min_length=1)
    n_pairs: int = Field(default=3, ge=1, description="Number of pairs per site, brightest first.")
    budget_s: float = Field(default=120.0, gt=0, description="Time after which no further pair is started [s].")
    folder: Path = Field(description="Folder for the file `DONUTS_PRODUCT`.")
    pair_defocus_mm: float | None = None
    """Half the distance between the focus positions of two exposures."""


class SiteWavefront(NoExtraFieldsModel):
    """The wavefront at one site (a corner sensor or a detector), as the weighted mean over its pairs of donuts."""

    name: str
    thx_deg: float = Field(description="Field angle in the camera's axes.")
    thy_deg: float
    n_pairs: int
    zernikes_um: list[float] = Field(description="The report's terms minus those of the perfect telescope.")
    errors_um: list[float] = Field(description="Photon noise or the pairs' scatter, and the model's errors.")
    chi2_per_dof: float
    blur_arcsec: float = Field(description="FWHM of the atmospheric blur (seeing) in the fit.")
    aberration_fwhm_arcsec: float = Field(description="FWHM that the aberrations add in quadrature.")


class FieldWavefront(NoExtraFieldsModel):
    """The wavefront over the field; see `payloads.focus.field.FieldFit`. One row per field term."""

    coefficients_um: list[list[float]]
    errors_um: list[list[float]]
    rms_um: list[float | None]
    focus_offset_um: float = Field(description="Distance of the detectors beyond focus, from the mean Z4.")
    focus_offset_error_um: float
    aberration_fwhm_arcsec: float = Field(description="FWHM that the mean wavefront adds in quadrature.")


class JointReport(NoExtraFieldsModel):
    """The output of a joint fit."""

    optics: str
    band: str
    noll: list[int] = Field(default_factory=lambda: list(NOLL_INDICES))
    sites: list[SiteWavefront]
    field: FieldWavefront | None
    n_pairs: int
    n_pairs_possible: int
    notes: list[str] = Field(default_factory=list, description="Pairs that failed, with reasons.")

    def select_terms(self, noll: Container[int]) -> "JointReport":
        """Return the sites' wavefronts with only these terms, and without the wavefront over the field."""
        kept = [k for k, j in enumerate(self.noll) if j in noll]
        sites = [
            site.model_copy(
                update={
                    "zernikes_um": [site.zernikes_um[k] for k in kept],
                    "errors_um": [site.errors_um[k] for k in kept],
                }
            )
            for site in self.sites
        ]
        return self.model_copy(update={"noll": [self.noll[k] for k in kept], "sites": sites, "field": None})

    def metrics(self) -> dict[str, Metric]:
        """Return the metrics of the exposure."""
        metrics: dict[str, Metric] = {
            "wavefront_n_pairs": self.n_pairs,
            "wavefront_n_pairs_possible": self.n_pairs_possible,
            "wavefront_n_sites": len(self.sites),
        }
        if self.notes:
            metrics["wavefront_note"] = "; ".join(self.notes[:5])
        field = self.field
        if field is None:
            return metrics
        metrics["wavefront_focus_offset_um"] = field.focus_offset_um
        metrics["wavefront_focus_offset_error_um"] = field.focus_offset_error_um
        metrics["wavefront_field_fwhm_arcsec"] = field.aberration_fwhm_arcsec
        if self.sites:
            metrics["wavefront_aos_fwhm_arcsec"] = aos_fwhm_arcsec(site.aberration_fwhm_arcsec for site in self.sites)
            metrics["wavefront_donut_blur_arcsec"] = statistics.median(site.blur_arcsec for site in self.sites)
        for k, j in enumerate(self.noll):
            metrics[f"wavefront_z{j}_um"] = field.coefficients_um[0][k]
            metrics[f"wavefront_z{j}_error_um"] = field.errors_um[0][k]
        for site in self.sites if len(self.sites) <= 9 else []:
            metrics[f"wavefront_{site.name.lower()}_fwhm_arcsec"] = site.aberration_fwhm_arcsec
        return metrics

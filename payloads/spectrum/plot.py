"""Draw an extracted spectrum."""

from collections.abc import Mapping, Sequence
from typing import Any

import numpy as np
from matplotlib.colors import PowerNorm
from matplotlib.figure import Figure

from payloads.close_ups.cutouts import Cutout
from payloads.figures import encode_figure


def plot_spectrum(
    table: Mapping[str, Sequence[float | None]],
    *,
    title: str,
    cutout: Cutout | None = None,
    metrics: Mapping[str, Any] | None = None,
) -> bytes:
    """Return a PNG of the table ``spectrum``: the trace, its rate and its width. The first order sets the scales."""
    columns = {name: np.array(values, float) for name, values in table.items()}
    along = columns["along_px"]
    metrics = metrics or {}

    figure = Figure(figsize=(11, 7), layout="constrained")
    picture, rate, width = figure.subplots(3, sharex=True, height_ratios=(1, 2, 1))
    figure.suptitle(f"{title}\n{_describe(metrics)}", parse_math=False)
    width.set(xlabel="position along the dispersion [px]", ylabel="FWHM [″]")

    if continuum := metrics.get("spectrum_rate_e_per_s"):
        rate.plot(along, columns["rate_e_per_s"], linewidth=0.8)
        rate.axhline(continuum, color="C1", linestyle="--", linewidth=0.8)
        rate.set(ylabel="rate [e⁻/s per row]", ylim=(-0.05 * continuum, 1.3 * continuum))
    else:
        name = "flux_e" if "flux_e" in columns else "flux_adu"
        rate.plot(along, columns[name], linewidth=0.8)
        rate.set(ylabel=name)

    if cutout is not None:
        widths = columns["fwhm_arcsec"]
        width.plot(along, widths)
        width.set_ylim(0.0, 1.5 * np.nanmax(widths))

        peak = max(float(np.quantile(cutout.pixels[:, np.isfinite(widths)].max(axis=0), 0.9)), 1.0)
        norm = PowerNorm(0.5, 0.0, peak, clip=True)
        picture.imshow(cutout.pixels, origin="lower", extent=cutout.extent, aspect="auto", cmap="gray", norm=norm)
        picture.set(ylabel="offset [px]")

    has_wavelength = np.isfinite(columns.get("wavelength_nm", np.zeros(0)))
    if np.count_nonzero(has_wavelength) > 1:
        slope, offset = np.polyfit(along[has_wavelength], columns["wavelength_nm"][has_wavelength], 1)
        conversions = (lambda px: slope * px + offset, lambda nm: (nm - offset) / slope)
        rate.secondary_xaxis("top", functions=conversions).set_xlabel("wavelength [nm]")
    return encode_figure(figure, dpi=100)


def _describe(metrics: Mapping[str, Any]) -> str:
    forms = {
        "spectrum_rate_e_per_s": "Continuum {:,.1f} e⁻/s",
        "psf_fwhm_arcsec": "FWHM {:.2f}″",
        "spectrum_peak_e": "Peak {:,.0f} e⁻",
        "spectrum_saturated_fraction": "{:.0%} saturated",
    }
    return "   ".join(form.format(metrics[name]) for name, form in forms.items() if metrics.get(name))

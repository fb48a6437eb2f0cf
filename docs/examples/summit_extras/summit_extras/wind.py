"""Compare the FWHM of a night's exposures with the wind."""

from matplotlib.figure import Figure

from payloads.analyses import Report, Span
from summit_extras import WEATHER_TOWER, WIND


def fwhm_against_wind(span: Span, *, sensor: int = WEATHER_TOWER) -> Report:
    """Plot each exposure's FWHM against the mean wind while its shutter was open."""
    time_s, speed = span.telemetry(WIND, "speed", salIndex=sensor)
    table = {"exposure": [], "wind_m_per_s": [], "fwhm_arcsec": []}
    for exposure in span.exposures():
        first_s, last_s = span.during(exposure)
        during = speed[(first_s <= time_s) & (time_s <= last_s)]
        if len(during) and (fwhm := exposure.metrics.get("psf_fwhm_arcsec_median")):
            for column, value in zip(table.values(), (exposure.exposure, float(during.mean()), fwhm), strict=True):
                column.append(value)
    if not table["exposure"]:
        return Report("No exposure has both a FWHM and a wind speed.")

    figure = Figure()
    axes = figure.subplots()
    axes.scatter(table["wind_m_per_s"], table["fwhm_arcsec"])
    axes.set(xlabel="Wind [m/s]", ylabel="FWHM [arcsec]")
    text = f"The wind reached {max(table['wind_m_per_s']):.1f} m/s in {len(table['exposure'])} exposures."
    return Report(text, plots={"FWHM against the wind": figure}, tables={"exposures": table})

"""Add the combined measurements of all guide stars to the summary of an exposure's guider files.

`rapid.gather.plot_process` makes the movies and plots after the summary is published.
"""

from payloads.focal_plane.sky_angles import altaz_axes, find_zenith_direction
from payloads.guider.exposure import exposure_metrics
from payloads.guider.pictures import STAR_TABLE, read_stars
from rapid.definitions.camera.store import load_camera
from rapid.stores.products.store import ProductsStore
from rapid.stores.results.models import ExposureSummary
from rapid.stores.results.store import ResultsStore


def add_guider_metrics(summary: ExposureSummary, results: ResultsStore, products: ProductsStore) -> None:
    """Add the changes of pointing, rotation, flux and FWHM that the guiders measured during an exposure."""
    if "n_calibs_median" in summary.metrics:
        return  # Only ISR writes this metric, and guider files get no ISR. Skip the slow read of the results.
    guider_results = results.results_of(summary)
    guider_results = [result for result in guider_results if STAR_TABLE in result.products]
    if not guider_results:
        return
    camera = load_camera(summary.camera)
    zenith = find_zenith_direction(summary.info, camera)
    summary.metrics |= exposure_metrics(
        read_stars(camera, guider_results, products),
        axes=None if zenith is None else altaz_axes(zenith, camera.parity),
        scale_arcsec_per_mm=camera.plate_scale_arcsec_per_mm,
    )

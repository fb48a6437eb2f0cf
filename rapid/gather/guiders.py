"""Add to a summary of guider files what all guide stars tell together.

Movies and plots are made by `rapid.gather.plot_process` once the summary is out.
"""

from payloads.focal_plane.sky_angles import altaz_axes, find_zenith_direction
from payloads.guider.exposure import exposure_metrics
from payloads.guider.pictures import TABLE, read_stars
from rapid.definitions.camera.store import load_camera
from rapid.stores.products.store import ProductsStore
from rapid.stores.results.models import ExposureSummary
from rapid.stores.results.store import ResultsStore


def add_guiding(summary: ExposureSummary, results: ResultsStore, products: ProductsStore) -> None:
    """Add how telescope, rotator, light and image size changed during an exposure, as its guiders saw it."""
    if "n_calibs_median" in summary.metrics:
        return  # of calibrated images, whose results take long to read
    found = results.results_of(summary)
    found = [result for result in found if TABLE in result.products]
    if not found:
        return
    camera = load_camera(summary.camera)
    zenith = find_zenith_direction(summary.info, camera)
    summary.metrics |= exposure_metrics(
        read_stars(camera, found, products),
        axes=None if zenith is None else altaz_axes(zenith, camera.parity),
        scale_arcsec_per_mm=camera.plate_scale_arcsec_per_mm,
    )

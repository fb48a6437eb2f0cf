"""Make the small pictures with which a report shows the exposures whose verdicts have changed."""

import base64
import contextlib
from collections.abc import Collection, Iterable, Iterator
from pathlib import Path

from rapid.errors import NotFoundError
from rapid.gather.mosaics import add_mosaics
from rapid.reports.thumbnails import thumbnail
from rapid.stores.products.store import ProductsStore, open_products
from rapid.stores.results.models import ExposureSummary
from rapid.stores.results.store import open_results_in
from replay.recording.models import Thumbnail
from replay.recording.outcome import read_prompt_summaries
from replay.stalls import with_progress

PICTURE_SIDE_PX = 320


def make_pictures(summaries: Iterable[ExposureSummary], products: ProductsStore) -> Iterator[Thumbnail]:
    """Yield a picture of each judged summary that has a mosaic."""
    for summary in with_progress(summaries):
        if summary.verdict is not None and "mosaic" in summary.products:
            with contextlib.suppress(NotFoundError):  # Pictures expire.
                jpeg = thumbnail(products, summary.products["mosaic"], side_px=PICTURE_SIDE_PX)
                yield Thumbnail(exposure=summary.exposure, jpeg=base64.b64encode(jpeg).decode())


def draw_pictures(data: Path, camera: str, exposures: Collection[int]) -> list[Thumbnail]:
    """Return pictures of some exposures from the data folder of a replay, whose gathers have drawn no mosaics."""
    products = open_products(str(data / "products"))
    with open_results_in(data) as results:
        summaries = read_prompt_summaries(results, camera, exposures)
        undrawn = [summary for summary in summaries if not summary.is_build and "mosaic" not in summary.products]
        for summary in with_progress(undrawn):
            add_mosaics(summary, results.results_of(summary), products)
    return list(make_pictures(undrawn, products))

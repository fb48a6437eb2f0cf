"""Settle the nights of a results store, as a command does."""

from pathlib import Path

from rapid.definitions.camera.store import load_camera
from rapid.gather.settling.settler import Settler
from rapid.stores.products.store import open_products

ALL_NIGHTS = range(100_000_000)


def settle(results, products=None, *, camera="LATISS", requirements=None):
    """Settle all nights. The products are by default beside the SQLite file."""
    products = products or open_products(str(Path(results.engine.url.database).with_name("products")))
    list(Settler(results, products, load_camera(camera), requirements=requirements).settle(ALL_NIGHTS))
    assert results.due_nights(camera) == []

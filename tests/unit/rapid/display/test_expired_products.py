"""Only pictures and star lists that are really gone count as expired."""

from pathlib import Path

from rapid.display.expired_products import find_expired
from rapid.stores.products.store import open_products


async def test_only_missing_files_that_can_expire_are_found(tmp_path: Path) -> None:
    store, folder = open_products(str(tmp_path)), "Cam/20200101/000001/prompt/quicklook"
    store.put(f"{folder}/fwhm_map.v1.png", b"kept")
    gone = {f"{folder}/mosaic.v1.jpg", f"{folder}/CCD.stars.json"}
    running_night = "Cam/21000101/000001/prompt/quicklook/mosaic.v1.jpg"
    others = [f"{folder}/fwhm_map.v1.png", f"{folder}/summary.v1.json", running_night, None]
    assert await find_expired(store, [*gone, *others]) == gone

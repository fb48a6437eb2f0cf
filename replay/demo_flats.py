"""Give the demo's camera the master flats of the day before, so that its first picture need not wait for any."""

from datetime import timedelta

from rapid.stores.calibs.store import CalibStore
from replay.simulated.night import NightSimulator


def store_earlier_flats(simulator: NightSimulator, store: CalibStore) -> None:
    """Store a flat of each CCD for the filter of the first exposure. The night's own flats replace them."""
    first = simulator.exposures[0]
    for detector in first.detectors:
        store.certify(
            kind="flat",
            camera=simulator.camera.name,
            detector=detector,
            image=simulator.renderer.render_master_flat(first, simulator.camera.by_id[detector]),
            physical_filter=first.physical_filter,
            valid_from=first.begin - timedelta(days=1),
            note="simulated without noise",
        )

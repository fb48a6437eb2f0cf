"""Give the demo's camera the masters of the day before, so that its first picture need not wait for any."""

from datetime import timedelta

from rapid.stores.calibs.store import CalibStore
from replay.simulated.night import NightSimulator


def store_earlier_masters(simulator: NightSimulator, store: CalibStore) -> None:
    """Store a bias of each CCD, and a flat for the filter of the first exposure."""
    first = simulator.exposures[0]
    for detector in first.detectors:
        bias, flat = simulator.renderer.render_masters(first, simulator.camera.by_id[detector])
        for kind, image, physical_filter in (("bias", bias, None), ("flat", flat, first.physical_filter)):
            store.certify(
                kind=kind,
                camera=simulator.camera.name,
                detector=detector,
                image=image,
                physical_filter=physical_filter,
                valid_from=first.begin - timedelta(days=1),
                note="simulated without noise",
            )

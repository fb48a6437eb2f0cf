"""Put the features of exposures into a results store, as the gather does."""

from rapid.stores.results.features import FeatureStore
from tests.support.features import make_features
from tests.support.records import make_summary

M13, VEGA = 2026112000001, 2026112100007
"""The reference exposures of the two fields in `store_two_nights`."""


def store_features(results, camera, records):
    """Store the features of some exposures, oldest first."""
    for features in records:
        summary = make_summary(features.exposure_id % 100_000, day_obs=features.day_obs, camera=camera)
        store = FeatureStore(results.engine)
        store.put(summary, features)


def store_two_nights(results, camera):
    """Store a clear night of M13 with a dead amplifier, and a softer and dimmer one that ends with Vega in blue."""
    m13, dead = {"system": M13, "setup": {"target": "M13"}}, {"dead": ("S00 C03",)}
    records = [
        *(make_features(index, electronics=dead, **m13) for index in range(4)),
        *(make_features(index, night=1, fwhm=3.0, dimming=0.7, **m13) for index in range(6)),
        make_features(6, night=1, system=VEGA, setup={"target": "Vega", "physical_filter": "B", "ra_deg": 279.0}),
    ]
    store_features(results, camera, records)

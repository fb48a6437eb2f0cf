"""Estimate what a night adds to each store. The sizes are those that ``bench/bench_season.py`` measures for LSSTCam."""

from collections.abc import Collection
from dataclasses import dataclass

from rapid.base.text.byte_sizes import format_size
from rapid.definitions.camera.models import Camera, Detector, DetectorPurpose
from rapid.stores.results.store import open_results
from rapid.stores.retention.stored_sizes import DatabaseSize

OBSERVING_S = 36_000.0
"""The length of a night [s]."""
CALIBRATIONS_PER_VISIT = 0.2
CALIB_BYTES_PER_PIXEL = 6.6
"""The size of a bias, a dark, a flat and the defects together."""


@dataclass(frozen=True)
class StoredSize:
    """What some results take in the database, with indexes, and in the products store."""

    results_bytes: float = 0.0
    products_bytes: float = 0.0

    def __add__(self, other: "StoredSize") -> "StoredSize":
        return StoredSize(self.results_bytes + other.results_bytes, self.products_bytes + other.products_bytes)

    def __mul__(self, factor: float) -> "StoredSize":
        return StoredSize(factor * self.results_bytes, factor * self.products_bytes)


@dataclass(frozen=True)
class PipelineSize:
    """What a pipeline stores for an exposure, and for each of its detectors, amplifiers and million pixels."""

    exposure: StoredSize
    detector: StoredSize
    amp: StoredSize = StoredSize()
    megapixel: StoredSize = StoredSize()

    def add_up(self, detectors: Collection[Detector]) -> StoredSize:
        """Return the size of an exposure with some detectors."""
        size = self.exposure if detectors else StoredSize()
        for detector in detectors:
            n_megapixels = detector.width * detector.height / 1e6
            size += self.detector + self.amp * len(detector.amps) + self.megapixel * n_megapixels
        return size


QUICK_LOOK = PipelineSize(
    exposure=StoredSize(50e3, 0.7e6),
    detector=StoredSize(6.5e3, 5e3),
    amp=StoredSize(250),
    megapixel=StoredSize(0, 75e3),
)
CALIBRATION = PipelineSize(
    exposure=StoredSize(30e3, 0.4e6),
    detector=StoredSize(4e3, 1e3),
    amp=StoredSize(500, 500),
    megapixel=StoredSize(0, 65e3),
)
SMALL_SENSORS = {
    DetectorPurpose.WAVEFRONT: PipelineSize(exposure=StoredSize(30e3, 1.7e6), detector=StoredSize(11e3, 660e3)),
    DetectorPurpose.GUIDER: PipelineSize(exposure=StoredSize(5e3, 0.7e6), detector=StoredSize(4e3, 235e3)),
}
"""The corner sensors have their quick look and their wavefronts."""
SINGLE_FRAME = PipelineSize(exposure=StoredSize(15e3, 0.5e6), detector=StoredSize(4e3, 1e3))
"""An estimate from the size of a result without details. Its images go to the Butler, which is not counted."""

ROW_OVERHEAD_BYTES = 2e3
"""What a result takes in the database besides its documents: indexes, the ledger and the uses of calibs."""

REDIS_BYTES, REDIS_BYTES_PER_DETECTOR = 45e6, 80e3
"""The memory of a camera's events, which are limited in number, and that of the newest batches for each of their jobs."""
REQUEST_BYTES, REQUEST_NIGHTS = 25e3, 7
"""The memory of the active optics' request for a visit, and the number of nights for which it stays."""


@dataclass(frozen=True)
class RedisPlan:
    """The memory of Redis, which grows for the first `REQUEST_NIGHTS` nights and is then level."""

    level_bytes: float
    bytes_per_night: float


@dataclass(frozen=True)
class StoragePlan:
    """The growth of the stores in a night with some visits and calibration exposures, and with one set of calibs."""

    visits: int
    calibrations: int
    results_gb: float
    products_gb: float
    calibs_gb: float
    redis_mb: float

    def describe(self) -> str:
        """Return the sizes in words."""
        results, products, calibs = (
            format_size(1e9 * gb) for gb in (self.results_gb, self.products_gb, self.calibs_gb)
        )
        return (
            f"{self.visits} visits and {self.calibrations} calibrations add {results} to the database and {products} to "
            f"the products; a set of calibs takes {calibs}"
        )


def plan_visit(detectors: Collection[Detector]) -> StoredSize:
    """Return the size of a quick look."""
    return QUICK_LOOK.add_up(detectors)


def plan_calibration(detectors: Collection[Detector]) -> StoredSize:
    """Return the size of a calibration exposure."""
    return CALIBRATION.add_up(detectors)


def plan_calibs(detectors: Collection[Detector]) -> float:
    """Return the size of a set of calibs [bytes]."""
    return CALIB_BYTES_PER_PIXEL * sum(detector.width * detector.height for detector in detectors)


def plan_redis(camera: Camera, n_detectors: int, n_visits: int, *, has_single_frame: bool) -> RedisPlan:
    """Return the memory of one camera in Redis."""
    bytes_per_night = REQUEST_BYTES * n_visits if _select(camera, DetectorPurpose.WAVEFRONT) else 0.0
    batch_bytes = REDIS_BYTES_PER_DETECTOR * n_detectors * (2 if has_single_frame else 1)
    return RedisPlan(REDIS_BYTES + batch_bytes + REQUEST_NIGHTS * bytes_per_night, bytes_per_night)


def plan_storage(
    camera: Camera,
    detectors: Collection[Detector],
    n_visits: int,
    *,
    has_single_frame: bool,
    measured: PipelineSize | None = None,
) -> StoragePlan:
    """Return the growth in a night whose visits are processed on some detectors. Calibrations use all of them.

    A ``measured`` pipeline takes the place of the quick look.
    """
    visit = (measured or QUICK_LOOK).add_up(detectors)
    for purpose, size in SMALL_SENSORS.items():
        visit += size.add_up(_select(camera, purpose))
    if has_single_frame:
        visit += SINGLE_FRAME.add_up(detectors)

    calibrated = _select(camera, DetectorPurpose.SCIENCE) + _select(camera, DetectorPurpose.WAVEFRONT)
    n_calibrations = round(CALIBRATIONS_PER_VISIT * n_visits)
    night = visit * n_visits + plan_calibration(calibrated) * n_calibrations
    redis = plan_redis(camera, len(detectors), n_visits, has_single_frame=has_single_frame)
    return StoragePlan(
        visits=n_visits,
        calibrations=n_calibrations,
        results_gb=night.results_bytes / 1e9,
        products_gb=night.products_bytes / 1e9,
        calibs_gb=plan_calibs(calibrated) / 1e9,
        redis_mb=redis.bytes_per_night / 1e6,
    )


def measure_pipeline(results_url: str, camera: Camera, pipeline: str) -> PipelineSize:
    """Return the size of a pipeline from its newest results. Of their products, only those that can expire count."""
    with open_results(results_url) as results:
        row_bytes, product_bytes = DatabaseSize(results.engine).measure_results(camera.name, pipeline)
    return PipelineSize(QUICK_LOOK.exposure, detector=StoredSize(ROW_OVERHEAD_BYTES + row_bytes, product_bytes))


def _select(camera: Camera, purpose: DetectorPurpose) -> list[Detector]:
    return [detector for detector in camera.detectors if detector.purpose is purpose]

"""The observatory around the chart: a small camera, its buckets, Kafka, the Butler, PostgreSQL, PgBouncer and ConsDB."""

import contextlib
import json
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from datetime import date, timedelta
from pathlib import Path
from unittest import mock

import numpy as np
import sqlalchemy as sa
import yaml
from lsst.daf.butler import Butler, CollectionType, DatasetType

from payloads.astrometry.catalogue import ReferenceCatalogue
from rapid.definitions.camera.packaged import PACKAGED
from rapid.definitions.camera.store import load_camera
from rapid.definitions.exposure.times import date_to_day_obs
from rapid.system.camera import load_and_register_camera
from replay.simulated import render
from replay.simulated.night import NightSimulator
from replay.simulated.plan import make_plan
from replay.simulated.reference_catalogue import write_reference_catalogue
from tests.cluster.chart import CHART, VAULT, read_pooler_parameters
from tests.support.kafka_login import serve_login
from tests.support.outside.kafka import Broker
from tests.support.pgbouncer import serve_pgbouncer
from tests.support.postgres import serve_postgres
from tests.support.publish.aos_repository import CHAIN, AosRepository
from tests.support.publish.real_consdb import RealConsDB, serve_real_consdb
from tests.support.publish.real_rubintv import BUCKET, today
from tests.support.s3 import CREDENTIALS, S3Server, serve_s3

CAMERA, RUBINTV_PROFILE = "LSSTCam", "summit-data-summit"
TOPIC_BY_BUCKET = {"rubinobs-raw-lsstcam": "lsst.s3.raw.lsstcam", "rubinobs-wf-lsstcam": "lsst.s3.wf.lsstcam"}
SCIENCE_BUCKET, CORNER_BUCKET = TOPIC_BY_BUCKET
CORNERS = {"R00": (191, 192), "R04": (195, 196), "R40": (199, 200), "R44": (203, 204)}
SCIENCE = (93, 94)
SCIENCE_BLOCK = {"kind": "science", "physical_filter": "r_57", "exposure_time_s": 30.0}
DETECTORS = (*SCIENCE, *(half for halves in CORNERS.values() for half in halves))


def define_camera() -> str:
    """Return LSSTCam with ten small CCDs. Their pixels have the true size, so that donuts can be fitted."""
    ccd_types = yaml.safe_load((PACKAGED / f"{CAMERA}.yaml").read_text())["ccd_types"]
    for ccd in ccd_types.values():
        ccd["amp"] |= {"data_width": 64, "data_height": 256}
    ccd_types["ITL_WF"]["amp"] |= {"data_width": 256, "data_height": 320}
    return json.dumps({"name": CAMERA, "base": CAMERA, "only": DETECTORS, "ccd_types": ccd_types})


def place_two_stars(_camera, detector, *_) -> tuple[np.ndarray, ...]:
    """Return x, y and the magnitudes of two bright stars, each in the middle of an amp.

    Few random donuts fit on so small a CCD, and a single one may be lost to a bad column.
    """
    x = np.array([2.5, 4.5]) * detector.width / len(detector.amps)
    return x, np.full(2, detector.height / 2), np.full(2, 15.0)


def place_one_star(_camera, detector, *_) -> tuple[np.ndarray, ...]:
    """Return x, y and the magnitude of a bright star in the middle of a science CCD's lower half."""
    return np.array([detector.width / 2]), np.array([detector.height / 4]), np.array([13.0])


@dataclass
class Observatory:
    """The running services, and the folders that the summit shares by NFS."""

    folder: Path
    s3: S3Server
    broker: Broker
    kafka_servers: str
    pooler_url: sa.URL
    consdb: RealConsDB
    butler: AosRepository

    def __post_init__(self) -> None:
        self.day_obs = today()
        self.exposures: list[int] = []
        self.bucket = self.s3.client()
        for name in (*TOPIC_BY_BUCKET, "rubin-rapid-products", BUCKET):
            self.bucket.create_bucket(Bucket=name)
        topics = yaml.safe_load((CHART / "values-summit.yaml").read_text())["kafka"]["topics"]
        for topic in (name for names in topics.values() for name in names):
            self.broker.put(topic, None)
        # The present system has made these. Without them, MTAOS fails instead of polling until our publisher has started.
        with Butler.from_config(self.butler.root, writeable=True) as butler:
            butler.collections.register(CHAIN, CollectionType.CHAINED)
            dimensions = butler.dimensions.conform(["visit", "detector"])
            butler.registry.registerDatasetType(DatasetType("zernikes", dimensions, "AstropyQTable"))
        self.shares = {"/repo/LSSTCam": Path(self.butler.root)}
        for name in ("project", "calibs", "pointing"):
            self.shares[f"/{name}"] = self.folder / name
            self.shares[f"/{name}"].mkdir()
        self._n_taken = 0
        self._held_files: dict[str, bytes] | None = None
        self._put_old_nights()
        self._put_reference_catalogue()

    def _simulate(self, block: dict, *, day_obs: int = 0) -> contextlib.closing[NightSimulator]:
        """Return the simulator of the next exposures. They all show the same field."""
        plan = {"camera": CAMERA, "day_obs": day_obs or self.day_obs, "seed": 5, "detectors": DETECTORS}
        plan |= {"stars_per_detector": 40, "first_seq_num": self._n_taken + 1, "blocks": [SCIENCE_BLOCK | block]}
        return contextlib.closing(NightSimulator(make_plan(plan), lambda _key, _data: None))

    def _put_old_nights(self) -> None:
        """Put an exposure of last night and one of last month into both buckets."""
        self.old_exposures = []
        for n_days in (1, 30):
            day_obs = date_to_day_obs(date.fromisoformat(str(self.day_obs)) - timedelta(days=n_days))
            with self._simulate({"n": 1}, day_obs=day_obs) as simulator:
                (exposure,) = simulator.exposures
                self._upload(dict(simulator.raws(exposure.model_copy(update={"detectors": (93, 191)}))))
            self.old_exposures.append(exposure.exposure_id)

    def _put_reference_catalogue(self) -> None:
        with self._simulate({"n": 1}) as simulator:
            self._field = field = simulator.exposures[0].model_copy(update={"detectors": SCIENCE})
        write_reference_catalogue(self.folder / "stars", [field], load_camera(CAMERA))
        stars = ReferenceCatalogue(self.folder / "stars").stars_around(field.ra_deg, field.dec_deg, 3.0, "r")
        fluxes = {f"monster_ComCam_{band}_flux": 10 ** (-0.4 * (stars.mag - 31.4)) for band in "ugrizy"}
        self.butler.put_reference_catalogue(stars.ra_deg, stars.dec_deg, fluxes)

    def name_repository(self, root: str) -> None:
        """Write the index in which pods look up the repository's label."""
        (self.shares["/project"] / "data-repos.yaml").write_text(json.dumps({CAMERA: root}))

    @property
    def vault(self) -> dict[str, str]:
        """The entries of Vault."""
        keys = "".join(
            f"{name.lower()}={CREDENTIALS[name]}\n" for name in ("AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY")
        )
        return VAULT | {
            # No such host exists, so that only the chart's way to the pooler works.
            "results-url": str(self.pooler_url.set(host="postgres.invalid")),
            "butler-aws-credentials.ini": f"[butler]\n{keys}",
            "rubintv-aws-credentials.ini": f"[{RUBINTV_PROFILE}]\n{keys}",
        }

    @property
    def values(self) -> dict:
        """The chart's values for the camera and for the addresses of these services."""
        endpoint = self.s3.endpoint_url
        settings = {
            "RAPID_PUBLISH_RUBINTV": f"s3://{BUCKET}?endpoint_url={endpoint}&profile={RUBINTV_PROFILE}",
            "RAPID_PUBLISH_CONSDB": self.consdb.url,
            "AWS_ENDPOINT_URL": endpoint,
            "LSST_RESOURCES_S3_PROFILE_butler": endpoint,
        }
        return {
            "settings": settings,
            "files": {"cameras": {f"{CAMERA}.yaml": define_camera()}},
            "kafka": {"servers": self.kafka_servers},
            "global": {"host": "localhost", "vaultSecretsPath": "secret/phalanx/summit"},
        }

    def expose(
        self, physical_filter: str, zernikes_um: dict[str, tuple[float, ...]], *, dark_corner: str | None = None
    ) -> int:
        """Take an exposure with these aberrations in each corner, and announce it to all services; return its id."""
        with self._simulate({"n": 1, "physical_filter": physical_filter}) as simulator:
            same_field = {name: getattr(self._field, name) for name in ("ra_deg", "dec_deg", "field_seed")}
            exposure = simulator.exposures[0].model_copy(update=same_field)
            files = dict(simulator.raws(exposure.model_copy(update={"detectors": SCIENCE})))
            with mock.patch.object(render, "catalogue", place_two_stars):
                for raft, halves in CORNERS.items():
                    corner = {"detectors": halves, "zernikes_um": zernikes_um[raft]}
                    corner["transparency"] = 1e-9 if raft == dark_corner else 1.0
                    files |= dict(simulator.raws(exposure.model_copy(update=corner)))
            files |= dict([next(simulator.raws(exposure))])  # the list of all expected sensors
        self._announce(exposure.exposure_id, "science", physical_filter, files)
        self.exposures.append(exposure.exposure_id)
        return exposure.exposure_id

    def expose_pair(self) -> list[int]:
        """Take a full-array pair; return the ids of the intra-focal and the extra-focal exposure."""
        with (
            self._simulate({"kind": "donut_pair"}) as simulator,
            mock.patch.object(render, "catalogue", place_one_star),
        ):
            for exposure in simulator.exposures:
                files = dict(simulator.raws(exposure.model_copy(update={"detectors": SCIENCE})))
                self._announce(exposure.exposure_id, "cwfs", "r_57", files)
            return [exposure.exposure_id for exposure in simulator.exposures]

    def _announce(self, exposure_id: int, image_type: str, physical_filter: str, files: dict[str, bytes]) -> None:
        self._n_taken += 1
        self.butler.define_visit(exposure_id, physical_filter=physical_filter)
        self.consdb.register(CAMERA, exposure_id, image_type, DETECTORS)
        self._upload(files)

    @contextlib.contextmanager
    def holding_raws(self) -> Iterator[None]:
        """Return a context at whose end the raws arrive. So their simulation does not count towards a measured time."""
        files = self._held_files = {}
        try:
            yield
        finally:
            self._held_files = None
        self._upload(files)

    def _upload(self, files: dict[str, bytes]) -> None:
        """Put files into their buckets. As at the summit, only FITS files are announced."""
        if self._held_files is not None:
            self._held_files |= files
            return
        for key, data in files.items():
            bucket = CORNER_BUCKET if "_SW" in key else SCIENCE_BUCKET
            self.bucket.put_object(Bucket=bucket, Key=key, Body=data)
            created = {"bucket": {"name": bucket}, "object": {"key": key, "size": len(data)}}
            record = {"eventSource": "ceph:s3", "eventName": "ObjectCreated:Put", "s3": created}
            if key.endswith(".fits"):
                self.broker.put(TOPIC_BY_BUCKET[bucket], {"Records": [record]})

    def list_tables(self, visit: int) -> list[int]:
        """Return the detectors that have a wavefront table in MTAOS's chain."""
        with Butler.from_config(self.butler.root, collections=[CHAIN], instrument=CAMERA) as butler:
            return sorted(
                ref.dataId["detector"] for ref in butler.query_datasets("zernikes", visit=visit, explain=False)
            )

    def read_stores(self) -> dict[str, object]:
        """Return what the stores of RubinTV, ConsDB and MTAOS hold of a quick look."""
        with Butler.from_config(self.butler.root) as butler:
            names = [*butler.collections.query("*"), *(kind.name for kind in butler.registry.queryDatasetTypes())]
        tables = ("visit1_quicklook", "ccdvisit1_quicklook", "exposure_quicklook", "ccdexposure_quicklook")
        return {
            "Butler": names,
            "RubinTV": self.bucket.list_objects_v2(Bucket=BUCKET).get("Contents", []),
            "ConsDB": [row for table in tables for row in self.consdb.rows(CAMERA, table)],
        }


@contextlib.contextmanager
def run_observatory(folder: Path, host: str) -> Iterator[Observatory]:
    """Run the services on one of this machine's addresses."""
    (folder / f"{CAMERA}.yaml").write_text(define_camera())
    load_and_register_camera(str(folder / f"{CAMERA}.yaml"))
    with contextlib.ExitStack() as running:
        with ThreadPoolExecutor() as threads:
            servers = serve_s3(host), serve_postgres(), serve_real_consdb(folder / "consdb.log", host)
            starting = [threads.submit(running.enter_context, server) for server in servers]
            broker, butler = Broker(), AosRepository(folder)
        s3, results_url, consdb = (start.result() for start in starting)
        pooler_url = sa.make_url(running.enter_context(serve_pgbouncer(results_url, host, read_pooler_parameters())))
        kafka_servers = running.enter_context(serve_login(broker.servers, "rapid", VAULT["kafka-password"], host=host))
        yield Observatory(folder, s3, broker, kafka_servers, pooler_url, consdb, butler)

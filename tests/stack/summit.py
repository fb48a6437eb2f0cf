"""A repository as the summit has it, made with the observatory's own commands and classes: raw, calibs, reference stars."""

from functools import partial

import batoid
import numpy as np
from astropy.table import Table
from lsst.afw.image import ExposureF, FilterLabel, VisitInfo
from lsst.afw.table import SimpleCatalog
from lsst.daf.butler import Butler, DatasetType, Timespan
from lsst.daf.butler.cli.butler import cli
from lsst.daf.butler.cli.utils import LogCliRunner
from lsst.ip.isr import CrosstalkCalib, Defects, DeferredChargeCalib, Linearizer, PhotonTransferCurveDataset, SerialTrap
from lsst.meas.algorithms.convertReferenceCatalog import _makeSchema, addRefCatMetadata
from lsst.obs.lsst import LsstCam

from payloads.plugin import CalibPlane
from rapid.definitions.camera.models import Detector
from rapid.definitions.camera.store import load_camera

CAMERA = load_camera("LSSTCam")
DETECTOR = CAMERA.by_id[94]
FIRST = {"instrument": "LSSTCam", "exposure": 2026112000001, "detector": DETECTOR.id}
RAWS, CALIBS, STARS = COLLECTIONS = ("LSSTCam/raw/all", "LSSTCam/calib", "refcats")
QUICK_LOOK = "$DRP_PIPE_DIR/pipelines/LSSTCam/quickLook.yaml"
OVERRIDES = {"isr": {"doDeferredCharge": False}}
"""The simulated CCD has no charge traps."""

ZERO_POINT_MAG = 28.3
CATALOGUE = "the_monster_20250219"
BANDS = {"phot_g_mean": 1.0} | {f"monster_ComCam_{band}": 0.5 if band == "g" else 1.0 for band in "ugrizy"}
"""The fluxes that the pipeline reads, relative to that in r."""


def butler_command(*words: str) -> None:
    """Run a command of the observatory's program ``butler``."""
    done = LogCliRunner().invoke(cli, words)
    assert done.exit_code == 0, (done.output[-2000:], done.exception)


def make_planes(ccd: Detector = DETECTOR) -> dict[str, CalibPlane]:
    """Return bias, dark and flat, each with a slope, so that a missing or flipped one shows."""
    y, x = np.indices((ccd.height, ccd.width), np.float32) / ccd.width
    images = {"bias": 10.0 * (x - 0.5), "dark": 0.02 + 0.3 * (y - 0.5), "flat": 0.99 + 0.02 * y}
    return {kind: CalibPlane(kind, image) for kind, image in images.items()}


def make_repository(root: str, raw: str, *, x, y, flux_e) -> None:
    """Make a repository with the raw of `FIRST`, and a catalogue of the stars at these pixels."""
    put_catalogue(ingest_with_calibs(root, [raw], [DETECTOR]), np.array(x), np.array(y), np.array(flux_e))


def ingest_with_calibs(root: str, raws: list[str], ccds: list[Detector]) -> Butler:
    """Make a repository with raws, and the calibs of some CCDs."""
    butler_command("create", root)
    butler_command("register-instrument", root, "lsst.obs.lsst.LsstCam")
    butler_command("ingest-raws", root, *raws, "--transfer", "direct")
    butler_command("define-visits", root, "LSSTCam")
    butler = Butler.from_config(root, run="calibs")
    LsstCam().writeCameraGeom(butler, CALIBS)
    certify_calib(butler, "astrometry_camera", "Camera", LsstCam.getCamera(), physical_filter="r_57")
    for ccd in ccds:
        certify_calibs(butler, ccd)
    return butler


def certify_calib(butler: Butler, name: str, storage_class: str, calib, **data_id) -> None:
    kind = DatasetType(name, ["instrument", *data_id], storage_class, universe=butler.dimensions, isCalibration=True)
    butler.registry.registerDatasetType(kind)
    butler.registry.certify(CALIBS, [butler.put(calib, kind, instrument="LSSTCam", **data_id)], Timespan(None, None))


def certify_calibs(butler: Butler, ccd: Detector) -> None:
    """Store the planes of `make_planes`, our gains, and corrections of the electronics that are too small to matter."""
    certify = partial(certify_calib, butler)
    detector, names = LsstCam.getCamera()[ccd.id], [amp.name for amp in ccd.amps]
    for kind, plane in make_planes(ccd).items():
        exposure = ExposureF(detector.getBBox())
        exposure.image.array[:] = plane.image
        exposure.metadata["LSST ISR UNITS"] = "electron"
        exposure.info.setVisitInfo(VisitInfo(darkTime=1.0))
        of_filter = {"physical_filter": "r_57"} if kind == "flat" else {}
        if of_filter:
            exposure.setFilter(FilterLabel(band="r", physical="r_57"))
        certify(kind, "ExposureF", exposure, detector=ccd.id, **of_filter)
    ptc = PhotonTransferCurveDataset(names, "EXPAPPROXIMATION", 1)
    for amp in ccd.amps:
        ptc.setAmpValuesPartialDataset(amp.name, gain=amp.gain, noise=amp.read_noise)
        ptc.ptcTurnoff[amp.name] = amp.saturation
    curve = {"linearityType": "Squared", "linearityCoeffs": [1e-12]}
    curves = {amp.getName(): curve | {"linearityBBox": amp.getBBox()} for amp in detector}
    linearizer = Linearizer.fromDict({"metadata": Linearizer().metadata, "hasLinearity": True, "amplifiers": curves})
    linearizer.updateMetadata(detector=detector)
    crosstalk = CrosstalkCalib().fromDetector(detector, coeffVector=1e-8 * (1 - np.eye(len(names))).ravel())
    certify("ptc", "PhotonTransferCurveDataset", ptc, detector=ccd.id)
    certify("linearizer", "Linearizer", linearizer, detector=ccd.id)
    certify("crosstalk", "CrosstalkCalib", crosstalk, detector=ccd.id)
    certify("defects", "Defects", Defects(), detector=ccd.id)
    certify("cti", "IsrCalib", make_charge_transfer(detector, names), detector=ccd.id)


def make_charge_transfer(detector, amp_names: list[str]) -> DeferredChargeCalib:
    """Return the calib of a CCD without deferred charge."""
    calib = DeferredChargeCalib()
    for name in amp_names:
        calib.driftScale[name] = calib.globalCti[name] = 0.0
        calib.decayTime[name] = 1.0
        calib.serialTraps[name] = SerialTrap(0.0, 0.4, 1, "linear", [0.0])
        for curve in (calib.signals, calib.serialEper, calib.parallelEper):
            curve[name] = np.zeros(2)
        for direction in ("serial", "parallel"):
            getattr(calib, f"{direction}CtiTurnoff")[name] = 1e5
            getattr(calib, f"{direction}CtiTurnoffSamplingErr")[name] = 1.0
    calib.updateMetadata(detector=detector)
    return calib


def put_intrinsic_zernikes(butler: Butler, field_angles_deg: dict[int, float]) -> str:
    """Store the maps of the perfect telescope's Zernikes that ``ts_wep`` subtracts; return their collection.

    Parameters
    ----------
    field_angles_deg
        By detector, the centre of its map, which is the same in x and y.
    """
    telescope, wavelength_m, run = batoid.Optic.fromYaml("LSST_r.yaml"), 622e-9, "LSSTCam/aos/intrinsic"
    dimensions = ["instrument", "detector", "physical_filter"]
    kind = DatasetType("intrinsic_aberrations_temp", dimensions, "ArrowAstropy", universe=butler.dimensions)
    butler.registry.registerDatasetType(kind)
    butler.collections.register(run)
    for detector, centre_deg in field_angles_deg.items():
        y_deg, x_deg = (axis.ravel() for axis in centre_deg + np.mgrid[-0.15:0.15:7j, -0.15:0.15:7j])
        waves = [
            batoid.zernikeGQ(telescope, *np.deg2rad(angles), wavelength_m, jmax=28, eps=0.612)
            for angles in zip(x_deg, y_deg, strict=True)
        ]
        columns = {f"Z{j}": 1e6 * wavelength_m * np.array(waves)[:, j] for j in range(4, 29)}
        table = Table({"x": x_deg, "y": y_deg, **columns}, units=["deg", "deg", *["um"] * len(columns)])
        butler.put(table, kind, instrument="LSSTCam", detector=detector, physical_filter="r_57", run=run)
    return run


def put_catalogue(butler: Butler, x, y, flux_e) -> None:
    """Store the stars in the shards around the CCD, with fluxes that give `ZERO_POINT_MAG` in 30 s."""
    stars = SimpleCatalog(_makeSchema(list(BANDS)))
    stars.resize(len(x))
    stars["coord_ra"], stars["coord_dec"] = butler.get("raw.wcs", FIRST, collections=RAWS).pixelToSkyArray(x, y)
    stars["coord_raErr"] = stars["coord_decErr"] = 1e-9
    for band, share in BANDS.items():
        flux_njy = share * flux_e / 30.0 * 10 ** (0.4 * (31.4 - ZERO_POINT_MAG))
        stars[f"{band}_flux"], stars[f"{band}_fluxErr"] = flux_njy, flux_njy / 1000
    butler.registry.registerDatasetType(DatasetType(CATALOGUE, ["htm7"], "SimpleCatalog", universe=butler.dimensions))
    butler.collections.register(STARS)
    shards = np.array([butler.dimensions["htm7"].pixelization.index(star.getCoord().getVector()) for star in stars])
    for number in np.unique(shards):
        shard = stars[shards == number].copy(deep=True)
        addRefCatMetadata(shard)
        butler.put(shard, CATALOGUE, htm7=int(number), run=STARS)

"""A small telescope's stars get their positions in any filter, at any rotation, and without a usable pointing."""

import queue
import re
import threading
from datetime import date
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from threading import Thread
from types import SimpleNamespace
from urllib.parse import parse_qs

import numpy as np
import pytest
from astropy.coordinates import FK5, SkyCoord

from payloads.astrometry.astrometry_net import IdentifiedStars
from payloads.astrometry.catalogue import ReferenceCatalogue, write_catalogue
from payloads.difference.detector_wcs import fit_detector_wcs, make_detector_wcs_from_header
from rapid.cli.camera.new import infer_camera
from rapid.definitions.pipeline.models import Pipeline
from rapid.definitions.sky_folder import GAIA_FOLDER, SKY_FOLDER_VARIABLE
from rapid.errors import StoreError
from rapid.head.services.gaia_fields import GaiaPrefetcher
from rapid.head.services.protocol import LeaderContext, ServiceSettings
from rapid.outside.gaia.cache import GaiaCache
from rapid.stores.results.models import ExposureSummary
from rapid.worker.run import PipelineRunner, RawInput
from tests.support.wide_field import (
    DEC_DEG,
    RA_DEG,
    STARS,
    ZERO_POINT_MAG,
    make_wcs,
    needs_astrometry_net,
    read_tycho_stars,
    write_image,
)

pytestmark = pytest.mark.slow("simulates star fields, and runs astrometry.net")

TODAY = date(2026, 11, 20)


class Telescope:
    """Takes images of a star list through a true WCS, and measures them with a camera that is inferred from the first."""

    def __init__(self, folder, **config):
        self.folder, self.camera, self.runner = folder, None, PipelineRunner()
        steps = [{"payload": "isr"}, {"payload": "quality", "config": {"use_astrometry_net": False} | config}]
        self.pipeline = Pipeline(name="quicklook", version="1", description="For a test.", steps=steps)

    def take(self, true_wcs, stars=STARS, **keys):
        path = self.folder / "light.fits"
        self.wcs = write_image(path, true_wcs, stars, **keys)
        self.camera = self.camera or infer_camera([path], self.folder / "cameras").camera
        self.frame = self.runner.run(
            RawInput(str(path), path.read_bytes()), pipeline=self.pipeline, camera=self.camera
        ).frame
        return self.frame.metrics

    def error_arcsec(self):
        """Return the largest difference between the stars' positions and those of the true WCS at their pixels."""
        stars = self.frame.tables["stars"]
        true = self.wcs.pixel_to_world(stars["x"], stars["y"]).icrs
        return SkyCoord(stars["ra_deg"], stars["dec_deg"], unit="deg").separation(true).arcsec.max()


@pytest.fixture
def telescope(tmp_path, monkeypatch):
    monkeypatch.setenv(SKY_FOLDER_VARIABLE, str(tmp_path / "sky"))
    bands = dict.fromkeys(("L", "Hα 7nm"), STARS[2]) | {"r": STARS[2] + 1.0}
    write_catalogue(tmp_path / "stars", *STARS[:2], bands, name="made", system="AB", made_on=TODAY)
    return Telescope(tmp_path, reference_catalogue=str(tmp_path / "stars"))


@pytest.mark.parametrize(("name", "zero_point_mag"), [("L", 20.0), ("Sloan r", 21.0), ("R", None)])
def test_positions_need_no_band_and_a_zero_point_needs_the_right_one(telescope, name, zero_point_mag):
    metrics = telescope.take(make_wcs(), FILTER=name, RA=RA_DEG + 0.005)
    assert telescope.error_arcsec() < 0.3
    assert metrics["zero_point_mag"] == pytest.approx(zero_point_mag, abs=0.03)
    assert ("has no band R" in str(metrics["calibration_note"])) is (zero_point_mag is None)


@pytest.mark.parametrize(
    ("pixel_arcsec", "angle_deg", "is_mirrored", "north_arcsec"),
    [(2.0, 3.0, False, 0.0), (2.0, 217.0, True, 0.0), (2.0, 0.0, False, 180.0), (2.1, 37.0, False, -500.0)],
    ids=["turned a little", "turned and mirrored", "pointing 3 arcmin off", "wrong focal length"],
)
def test_the_match_finds_rotation_parity_and_pointing(telescope, pixel_arcsec, angle_deg, is_mirrored, north_arcsec):
    metrics = telescope.take(
        make_wcs(pixel_arcsec, angle_deg, is_mirrored=is_mirrored), DEC=DEC_DEG - north_arcsec / 3600
    )
    assert telescope.error_arcsec() < 0.3
    assert (metrics["solved_angle_deg"] - angle_deg + 180) % 360 == pytest.approx(180, abs=0.02)
    assert metrics["pointing_offset_dec_arcsec"] == pytest.approx(north_arcsec, abs=0.3)
    assert metrics["zero_point_mag"] == pytest.approx(ZERO_POINT_MAG, abs=0.03)


@pytest.mark.parametrize("is_deep", [True, False], ids=["a deep catalogue", "a catalogue of the saturated stars"])
def test_the_rotation_is_found_from_saturated_stars(tmp_path, is_deep):
    rng = np.random.default_rng(8)
    bright = RA_DEG + rng.uniform(-0.6, 0.6, 300), DEC_DEG + rng.uniform(-0.6, 0.6, 300), rng.uniform(4.0, 6.0, 300)
    stars = tuple(np.concatenate(columns) for columns in zip(bright, STARS, strict=True))
    ra_deg, dec_deg, mag = stars if is_deep else bright
    write_catalogue(tmp_path / "stars", ra_deg, dec_deg, {"L": mag}, name="made", system="AB", made_on=TODAY)
    telescope = Telescope(tmp_path, reference_catalogue=str(tmp_path / "stars"))
    metrics = telescope.take(make_wcs(angle_deg=123.0), stars)
    assert metrics["n_saturated_px"] > 100
    assert metrics["solved_angle_deg"] == pytest.approx(123.0, abs=0.05)
    assert metrics["n_astrometry_stars"] >= 15
    assert telescope.error_arcsec() < 0.5
    assert metrics["zero_point_mag"] == (pytest.approx(ZERO_POINT_MAG, abs=0.03) if is_deep else None)


def test_another_worker_remembers_the_orientation_after_a_meridian_flip(telescope, tmp_path, monkeypatch):
    telescope.take(make_wcs(angle_deg=37.0, is_mirrored=True))
    other = Telescope(tmp_path, reference_catalogue=str(tmp_path / "stars"))
    monkeypatch.setattr(
        "payloads.astrometry.plate_solving.match_triangles", lambda *_, **__: pytest.fail("it searched")
    )
    assert other.take(make_wcs(angle_deg=217.0, is_mirrored=True))["solved_angle_deg"] == pytest.approx(217, abs=0.02)


def test_other_stars_match_nothing(telescope):
    for seed in range(3):
        metrics = telescope.take(make_wcs(), (np.random.default_rng(seed).permutation(STARS[0]), *STARS[1:]))
        assert (metrics["n_astrometry_stars"], metrics["zero_point_mag"]) == (None, None)


def test_the_catalogue_is_not_searched_for_every_image_of_an_unmatched_field(telescope, monkeypatch):
    calls = []
    monkeypatch.setattr("payloads.astrometry.plate_solving.match_triangles", lambda *_, **__: calls.append(1))
    for dec_deg, n_calls in ((DEC_DEG, 1), (DEC_DEG, 1), (DEC_DEG + 0.3, 2)):
        telescope.take(make_wcs(angle_deg=37.0), DEC=dec_deg)
        assert len(calls) == n_calls


def test_a_pointing_of_the_date_is_precessed(tmp_path):
    of_date, telescope = SkyCoord(RA_DEG, DEC_DEG, unit="deg").transform_to(FK5(equinox="J2026.9")), Telescope(tmp_path)
    telescope.take(make_wcs(), RA=of_date.ra.deg, DEC=of_date.dec.deg, EQUINOX=2026.9)
    assert telescope.error_arcsec() < 0.1


@pytest.mark.parametrize(
    "cards",
    [
        {"CTYPE1": "RA---TAN-SIP", "CTYPE2": "DEC--TAN-SIP", "A_ORDER": 3, "B_ORDER": 3, "A_3_0": 1e-7, "B_1_1": 2e-5},
        {"CTYPE1": "RA---TPV", "CTYPE2": "DEC--TPV", "PV1_1": 1.0, "PV2_1": 1.0, "PV1_7": 0.3, "PV2_5": 0.04},
    ],
    ids=["SIP", "TPV"],
)
def test_stars_and_sky_maps_follow_the_distortion_of_the_header(tmp_path, cards):
    telescope, header = Telescope(tmp_path), make_wcs(angle_deg=20.0, **cards)
    telescope.take(header, **header)
    frame, (x, y) = telescope.frame, np.array([[0.0, 699.0, 20.0, 350.0], [0.0, 499.0, 480.0, 250.0]])
    assert telescope.error_arcsec() < 0.1
    of_stars = fit_detector_wcs(
        frame.camera, frame.detector, ra_deg=RA_DEG, dec_deg=DEC_DEG, stars=frame.tables["stars"]
    )
    for detector_wcs in (make_detector_wcs_from_header(frame.camera, frame.detector, frame.info.wcs), of_stars):
        ours = SkyCoord(*detector_wcs.to_sky(x, y), unit="deg")
        assert ours.separation(telescope.wcs.pixel_to_world(x, y)).arcsec.max() < 0.1
        np.testing.assert_allclose(detector_wcs.to_px(ours.ra.deg, ours.dec.deg), (x, y), atol=0.01)


@needs_astrometry_net
@pytest.mark.parametrize("pointing", [{"RA": None, "DEC": None}, {"DEC": DEC_DEG - 30.0}], ids=["missing", "wrong"])
def test_astrometry_net_solves_the_star_list(tmp_path, monkeypatch, pointing):
    # The limits of a quick look are too short for a busy machine that must first read the index files from disk.
    monkeypatch.setattr("payloads.astrometry.astrometry_net.CPU_LIMIT_S", 120)
    monkeypatch.setattr("payloads.astrometry.astrometry_net.TIMEOUT_S", 240.0)
    telescope, stars = Telescope(tmp_path, use_astrometry_net=True), read_tycho_stars(tmp_path)
    metrics = telescope.take(make_wcs(20.0, 37.0, is_mirrored=True), stars, SECPIX=20.0, **pointing)
    assert (metrics["solved_ra_deg"], metrics["solved_dec_deg"]) == pytest.approx((RA_DEG, DEC_DEG), abs=1e-3)
    assert telescope.error_arcsec() < 3.0
    assert metrics["pointing_offset_dec_arcsec"] == pytest.approx(pointing["DEC"] and 30 * 3600, abs=5.0)


@pytest.fixture
def searches(monkeypatch):
    """Replace astrometry.net with a solver that answers from the queue ``answers``, and list its star lists."""
    searches = SimpleNamespace(star_lists=[], answers=queue.Queue())

    def identify_stars(stars_px, *_, **__):
        searches.star_lists.append(stars_px)
        if (wcs := searches.answers.get(timeout=120)) is None:
            return None
        return IdentifiedStars(*stars_px.T, *wcs.all_pix2world(*stars_px.T, 0))

    monkeypatch.setattr("payloads.astrometry.plate_solving.is_solver_installed", lambda: True)
    monkeypatch.setattr("payloads.astrometry.sky_search.identify_stars", identify_stars)
    return searches


def test_a_search_in_the_background_solves_the_following_images(tmp_path, searches):
    telescope = Telescope(tmp_path, use_astrometry_net=True)
    telescope.runner.sky_search = "background"
    for _ in range(2):
        metrics = telescope.take(make_wcs(angle_deg=37.0))
        assert metrics["psf_fwhm_arcsec"]
        assert "solved_ra_deg" not in metrics
    (search,) = (thread for thread in threading.enumerate() if thread.name == "sky search")
    searches.answers.put(telescope.wcs)
    search.join()
    metrics = telescope.take(make_wcs(angle_deg=217.0, CRVAL2=DEC_DEG + 0.01))
    assert (metrics["solved_ra_deg"], metrics["solved_dec_deg"]) == pytest.approx((RA_DEG, DEC_DEG + 0.01), abs=1e-4)
    assert telescope.error_arcsec() < 1.0
    assert len(searches.star_lists) == 1


def test_a_field_without_a_solution_is_searched_once(tmp_path, searches):
    telescope = Telescope(tmp_path, use_astrometry_net=True)
    for dec_deg, n_searches in ((DEC_DEG, 1), (DEC_DEG + 0.01, 1), (DEC_DEG, 1), (DEC_DEG + 5.0, 2), (DEC_DEG, 2)):
        searches.answers.put(None)
        assert "did not identify the field" in telescope.take(make_wcs(), DEC=dec_deg)["plate_solver_note"]
        assert len(searches.star_lists) == n_searches


class TapService(BaseHTTPRequestHandler):
    """The synchronous endpoint of a TAP service, after the Gaia archive's page on command-line access and TAP 1.1."""

    def do_POST(self):
        form = parse_qs(self.rfile.read(int(self.headers["Content-Length"])).decode())
        self.server.n_calls += 1
        query = re.fullmatch(
            r"SELECT TOP (\d+) (.+) FROM gaiadr3\.gaia_source WHERE 1 = CONTAINS\(POINT\('ICRS', ra, dec\), "
            r"CIRCLE\('ICRS', (.+), (.+), (.+)\)\) AND phot_g_mean_mag < .+ ORDER BY phot_g_mean_mag",
            form["QUERY"][0],
        )
        is_valid = (self.path, form["REQUEST"], form["LANG"]) == ("/tap/sync", ["doQuery"], ["ADQL"])
        status, text = self.server.failure or (400, '<VOTABLE><INFO name="QUERY_STATUS" value="ERROR"/></VOTABLE>')
        if query and is_valid and form["FORMAT"] == ["csv"] and not self.server.failure:
            centre = SkyCoord(float(query[3]), float(query[4]), unit="deg")
            near = centre.separation(SkyCoord(*STARS[:2], unit="deg")).deg < float(query[5])
            columns = query[2].split(", ")
            rows = [
                # They move north by 100 mas a year, and the archive gives them at 2016. Unknown values are empty.
                {"ra": ra, "dec": dec - 1.089 / 3600, "pmdec": 100.0, "phot_g_mean_mag": mag - 0.1137}
                for ra, dec, mag in np.column_stack(STARS)[near]
            ]
            lines = [",".join(str(row.get(name, "")) for name in columns) for row in rows]
            status, text = 200, "\n".join([",".join(columns), *lines]) + "\n"
        if self.server.redirects:  # the result may be at another address
            self.server.result = status, text
            status, text = 303, ""
        self.respond(status, text)

    def do_GET(self):
        self.respond(*(self.server.result if self.path == "/tap/result" else (404, "")))

    def respond(self, status, text):
        self.send_response(status)
        self.send_header("Location", "result")
        self.send_header("Content-Length", str(len(text)))
        self.end_headers()
        self.wfile.write(text.encode())

    def log_message(self, *_):
        pass


@pytest.fixture
def tap():
    with ThreadingHTTPServer(("127.0.0.1", 0), TapService) as server:
        server.n_calls, server.failure, server.url = 0, None, f"http://127.0.0.1:{server.server_port}/tap"
        server.redirects = False
        Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        yield server
        server.shutdown()


async def test_gaia_stars_are_fetched_once_and_serve_the_next_exposure(tmp_path, monkeypatch, tap):
    monkeypatch.setenv(SKY_FOLDER_VARIABLE, str(tmp_path / "sky"))
    telescope = Telescope(tmp_path)
    assert telescope.take(make_wcs(angle_deg=12.0))["n_astrometry_stars"] is None
    settings = ServiceSettings(gaia=GaiaCache(tmp_path / "sky" / GAIA_FOLDER, tap.url))
    fields = GaiaPrefetcher(LeaderContext(telescope.camera, None, SimpleNamespace(engine=None), settings=settings))
    summary = ExposureSummary.model_construct(metrics={}, info=telescope.frame.info.to_stored())
    await fields.fetch_field(summary)
    n_calls = tap.n_calls
    await fields.fetch_field(summary)
    assert tap.n_calls == n_calls > 0
    metrics = telescope.take(make_wcs(angle_deg=12.0))
    assert (metrics["zero_point_system"], metrics["zero_point_mag"]) == ("Gaia G", pytest.approx(20.0, abs=0.03))


@pytest.mark.parametrize("redirects", [False, True], ids=["at once", "after a redirect"])
def test_proper_motions_move_the_stars_to_the_day_of_the_fetch(tmp_path, tap, redirects):
    tap.redirects, cache = redirects, GaiaCache(tmp_path, tap.url)
    for tile_index in cache.missing_tiles(STARS[0][0], STARS[1][0], 0.001):
        cache.fetch(*tile_index, today=TODAY)
    assert len(ReferenceCatalogue(tmp_path).stars_around(STARS[0][0], STARS[1][0], 0.01 / 3600, "Gaia_G")) == 1


@pytest.mark.parametrize(
    "failure",
    [
        (503, "maintenance"),
        (200, "<VOTABLE/>"),
        (200, "ra,dec,pmra,pmdec,phot_g_mean_mag,phot_bp_mean_mag,phot_rp_mean_mag\n1,2"),
    ],
    ids=["unavailable", "an error as a VOTable", "cut off"],
)
def test_a_failed_query_stores_nothing(tmp_path, tap, failure):
    tap.failure, cache = failure, GaiaCache(tmp_path / "gaia", tap.url)
    with pytest.raises(StoreError, match="gave no table of stars"):
        cache.fetch(20, 94, today=TODAY)
    assert not (tmp_path / "gaia").exists()

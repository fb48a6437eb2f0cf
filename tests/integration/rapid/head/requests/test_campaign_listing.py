"""Raws looked up by night, whatever their names are: in a real Butler repository, a folder and a bucket."""

from pathlib import Path

import pytest

from rapid.coordination.campaign.listings import open_listing
from rapid.coordination.campaign.missing_results import find_missing_results
from rapid.coordination.campaign.plan import choose_exposures
from rapid.coordination.requests.campaigns import CampaignSelection
from rapid.definitions.camera.store import load_camera
from rapid.errors import ConfigurationError
from rapid.outside.arrival.listing import RawListing
from rapid.outside.arrival.source import open_source
from rapid.rubin.butler.listing import ButlerListing
from rapid.rubin.butler.raws import RawDatasets, RawToIngest
from rapid.rubin.butler.repository import RepositorySettings, open_repository
from rapid.stores.results.store import ResultsStore, open_results
from tests.support.guider import GUIDER_NAME, make_guider_raw, make_stamps
from tests.support.ordinary import move_to, put_bytes
from tests.support.raws import make_raw
from tests.support.s3 import serve_s3

CAMERA = load_camera("LSSTCam")
DAY_OBS = 20261120


def exposure(seq_num: int) -> int:
    return DAY_OBS * 100_000 + seq_num


@pytest.fixture
def repo(tmp_path: Path) -> Path:
    """A repository with two exposures of two detectors and a guider, whose file names carry no information."""
    raws = tmp_path / "raws"
    raws.mkdir()
    contents = [make_raw(seq_num, "R22", slot) for seq_num in (1, 2) for slot in ("S10", "S11")]
    contents.append(make_guider_raw(make_stamps([25.0] * 3, [50.0] * 3), seq_num=2))
    datasets = []
    for number, data in enumerate(contents):
        path = raws / (f"file{number}.fits" if number < 4 else GUIDER_NAME)
        path.write_bytes(data)
        info = open_source(str(raws), camera=CAMERA).read_header(str(path)).info
        datasets.append(RawToIngest(str(path), info, len(data)))
    repository = open_repository(RepositorySettings(str(tmp_path / "repo")), CAMERA)
    RawDatasets(repository, run="LSSTCam/raw/all").ingest(datasets)
    repository.close()
    return tmp_path / "repo"


@pytest.fixture
def results(empty_results: Path) -> ResultsStore:
    store = open_results(str(empty_results))
    yield store
    store.close()


def test_a_night_of_a_repository_is_listed_whatever_its_files_are_called(repo):
    listing = open_listing(f"butler:{repo}", CAMERA)
    night = listing.night(DAY_OBS)
    assert sorted(night) == [exposure(1), exposure(2)]
    assert {detector: Path(uri).name for detector, uri in night[exposure(1)].raws.items()} == {
        93: "file0.fits",
        94: "file1.fits",
    }
    assert [Path(uri).name for uri in night[exposure(2)].guiders.values()] == [GUIDER_NAME]
    assert listing.read_header(night[exposure(1)].raws[94]).info.seq_num == 1
    assert listing.night(20260101) == {}


def test_a_campaign_and_the_missing_results_report_find_unprocessed_raws(repo, results):
    listing = open_listing(f"butler:{repo}", CAMERA)
    select = CampaignSelection.model_validate({"nights": [DAY_OBS], "where": "seq_num == 2"})
    (chosen,) = choose_exposures(select, results=results, camera="LSSTCam", listing=listing)
    assert (chosen.exposure_id, sorted(chosen.raws.raws)) == (exposure(2), [93, 94])
    report = find_missing_results(DAY_OBS, results=results, camera=CAMERA, listing=listing)
    assert (report.n_exposures, report.n_raws, report.n_missing) == (2, 5, 5)


OWN_NAMES = {"M 31/a.FIT": 1, "2026-11-21/LIGHT/b.fts": 2, "M31_2026-11-20_0003.fits": 3, "20261120/d.fits": 4}


def test_a_campaign_and_the_missing_results_report_find_raws_with_any_name(tmp_path, results):
    for name, seq_num in OWN_NAMES.items():
        put_bytes(tmp_path / "raws" / name, make_raw(seq_num))
    put_bytes(tmp_path / "raws" / "damaged.fits", b"no FITS")
    listing = open_listing(str(tmp_path / "raws"), CAMERA)
    select = CampaignSelection.model_validate({"nights": [DAY_OBS]})
    chosen = choose_exposures(select, results=results, camera="LSSTCam", listing=listing)
    assert [candidate.exposure_id for candidate in chosen] == [exposure(n) for n in (4, 3, 2, 1)]
    assert find_missing_results(DAY_OBS, results=results, camera=CAMERA, listing=listing).n_missing == 4
    assert listing.night(DAY_OBS + 1) == {}
    moved = move_to(tmp_path / "raws" / "archive", tmp_path / "raws" / "M 31/a.FIT")
    assert listing.exposure(exposure(1)).raws == {94: str(moved)}


def test_objects_with_any_name_are_listed():
    with serve_s3() as server:
        url = server.make_bucket("own-names")
        for name, seq_num in OWN_NAMES.items():
            server.client().put_object(Bucket="own-names", Key=name, Body=make_raw(seq_num))
        assert sorted(open_listing(url, CAMERA).night(DAY_OBS)) == [exposure(n) for n in OWN_NAMES.values()]


def test_invalid_raw_locations_are_refused(tmp_path):
    assert open_listing("", CAMERA) is None
    assert isinstance(open_listing(str(tmp_path), CAMERA), RawListing)
    listing = open_listing(f"butler:{tmp_path / 'nothing'}", CAMERA)
    assert isinstance(listing, ButlerListing)
    with pytest.raises(ConfigurationError, match="not a Butler repository"):
        listing.night(DAY_OBS)
    with pytest.raises(ConfigurationError):
        open_listing("butler:", CAMERA)

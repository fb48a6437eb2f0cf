"""Results as datasets of a real Butler repository, read back by a plain client."""

import asyncio
import builtins
import shutil
import threading
from datetime import datetime

import numpy as np
import pytest
from lsst.daf.butler import Butler, CollectionType

from payloads.keep.calibrated import write_calibrated
from payloads.mask import SAT
from rapid.errors import ConfigurationError
from rapid.rubin.butler.output import ResultDatasets
from rapid.stores.calibs.store import VerificationOutcome
from rapid.stores.results.models import CalibState
from tests.support.deliver import delivering, until_delivered
from tests.support.publish.butler_output import Night

RUN = "LSSTCam/rapid/prompt/20261120"


@pytest.fixture
def night(tmp_path, results, products):
    return Night(tmp_path, results, products)


async def test_everything_of_an_exposure_is_read_back_by_a_plain_client(night) -> None:
    calibs = {"bias": night.certify("bias"), "flat": night.certify("flat", "r_57")}
    night.take(7, value=0.75, calibs=calibs)
    await night.send_all()
    assert night.sink.status.n_dead == 0
    with Butler.from_config(str(night.repo), collections="LSSTCam/rapid/defaults", instrument="LSSTCam") as butler:
        here = {"exposure": 2026112000007, "detector": 94}
        image = butler.get("rapid_quicklook_binned", here)
        assert image[0].data.tolist() == np.full((4, 5), 0.75).tolist()
        assert butler.get("rapid_quicklook_binned.header", here)["RAWSHA"] == "abc"
        table = butler.get("rapid_quicklook_stars", here)
        assert table["flux"].tolist() == [10, 20]
        assert table["x"].mask.tolist() == [False, True]
        metrics = butler.get("rapid_quicklook_metrics", here)
        assert metrics["metrics"] == {"psf_fwhm_arcsec": 0.75, "note": None}
        assert metrics["provenance"]["calibs"] == calibs
        assert butler.get("rapid_quicklook_provenance", here)["calibs"] == calibs
        assert butler.get("rapid_quicklook_summary_mosaic", exposure=2026112000007) == b"\xff\xd8 mosaic 1"
        assert butler.get("rapid_quicklook_summary", exposure=2026112000007)["version"] == 1
        assert butler.get("rapid_bias", here)[0].data.tolist() == np.full((4, 5), 2.0).tolist()
        assert butler.get("rapid_flat", {**here, "physical_filter": "r_57"})[0].header["FILTER"] == "r_57"
        assert butler.collections.get_info(RUN).type is CollectionType.RUN
        assert list(butler.collections.get_info("LSSTCam/rapid/prompt").children) == [RUN]


async def test_a_calibrated_image_is_read_back_whole_or_by_plane(night) -> None:
    image = np.arange(96 * 64, dtype=np.float32).reshape(96, 64)
    mask = np.zeros((96, 64), np.int32)
    mask[3, 4] = SAT
    data = write_calibrated(image, mask, image + 1, header_cards={"EXPID": 2026112000014}, noise_fraction=0.0)
    night.take(14, more={"calibrated": ("fits.fz", data)})
    await night.send_all()
    with Butler.from_config(str(night.repo), collections="LSSTCam/rapid/defaults", instrument="LSSTCam") as butler:
        here = {"exposure": 2026112000014, "detector": 94}
        whole = butler.get("rapid_quicklook_calibrated", here)
        np.testing.assert_array_equal(whole.image, image)
        assert whole.header["EXPID"] == 2026112000014
        np.testing.assert_array_equal(butler.get("rapid_quicklook_calibrated.mask", here), mask)
        np.testing.assert_array_equal(butler.get("rapid_quicklook_calibrated.variance", here), image + 1)
        assert butler.get("rapid_quicklook_calibrated.header", here)["EXPID"] == 2026112000014


async def test_a_calib_is_published_once_it_is_certified_and_a_rejected_one_is_not(night) -> None:
    certified, refused = night.certify("dark"), night.certify("defects")
    night.results.set_calib_state("LSSTCam", refused, CalibState.REJECTED, author="me")
    night.take(15, metrics={"calib_id": certified, "calib_state": "certified"})
    night.take(16, metrics={"calib_id": refused, "calib_state": "rejected"})
    await night.send_all()
    with Butler.from_config(str(night.repo), collections="LSSTCam/rapid/defaults", instrument="LSSTCam") as butler:
        assert butler.get("rapid_dark", exposure=2026112000015, detector=94)[0].data[0, 0] == 2.0
        assert not butler.registry.queryDatasetTypes("rapid_defects")


async def test_a_regather_replaces_only_the_datasets_that_it_changes(night) -> None:
    night.take(8)
    night.take(9)
    await night.send_all()
    with Butler.from_config(str(night.repo)) as butler:
        before = {ref.dataId["exposure"]: butler.getURI(ref).ospath for ref in _binned(butler)}
    night.take(8, version=2, value=3.0)
    night.results.put_summary(
        night.results.latest_summary("LSSTCam", 2026112000009, pipeline="quicklook", run="prompt")
    )
    await night.send_all()
    with Butler.from_config(str(night.repo)) as butler:
        assert len(_binned(butler)) == 2
        image = butler.get(
            "rapid_quicklook_binned", instrument="LSSTCam", exposure=2026112000008, detector=94, collections=RUN
        )
        summary = butler.get("rapid_quicklook_summary", instrument="LSSTCam", exposure=2026112000008, collections=RUN)
        after = {ref.dataId["exposure"]: butler.getURI(ref).ospath for ref in _binned(butler)}
    assert image[0].data[0, 0] == 3.0
    assert summary["version"] == 2
    assert before[2026112000009] == after[2026112000009]


def _binned(butler):
    return butler.query_datasets("rapid_quicklook_binned", collections=RUN)


async def test_campaign_results_are_stored_beside_those_of_the_night_and_replace_none(night) -> None:
    night.take(20, value=1.0)
    night.take(20, value=2.0, run="newpsf")
    await night.send_all()
    here = {"instrument": "LSSTCam", "exposure": 2026112000020, "detector": 94}
    with Butler.from_config(str(night.repo)) as butler:
        values = {
            name: butler.get("rapid_quicklook_metrics", here, collections=f"LSSTCam/rapid/{name}")["metrics"]
            for name in ("defaults", "prompt", "newpsf")
        }
        assert {name: spans["psf_fwhm_arcsec"] for name, spans in values.items()} == {
            "defaults": 1.0, "prompt": 1.0, "newpsf": 2.0,
        }  # fmt: skip
        assert "LSSTCam/rapid/newpsf" not in butler.collections.get_info("LSSTCam/rapid/defaults").children


async def test_a_later_calib_takes_over_from_an_earlier_one(night) -> None:
    night.take(10, calibs={"bias": night.certify("bias")})
    night.take(11, calibs={"bias": night.certify("bias", day="2026-11-15")})
    await night.send_all()
    assert night.sink.status.n_dead == 0
    with Butler.from_config(str(night.repo)) as butler:
        associations = butler.registry.queryDatasetAssociations(
            "rapid_bias", collections="LSSTCam/calib/rapid", collectionTypes={CollectionType.CALIBRATION}
        )
        spans = [association.timespan for association in associations]
    begins = sorted(span.begin.tai.isot[:10] for span in spans)
    assert begins == ["2026-11-01", "2026-11-15"]
    assert not spans[0].overlaps(spans[1])


async def test_an_outage_of_the_repository_is_waited_out_and_nothing_fails(night) -> None:
    night.is_away = True
    night.take(12)
    async with delivering(night.sink):
        while night.opened < 4:
            await asyncio.to_thread(threading.Event().wait, 0.01)
        assert night.sink.status.n_waiting == 1
        night.is_away = False
        await until_delivered(night.sink, night.results)
    with Butler.from_config(str(night.repo)) as butler:
        assert len(_binned(butler)) == 1


async def test_a_missing_product_is_skipped_and_the_rest_is_stored(night) -> None:
    night.take(13)
    for key in list(night.products.list()):
        if "stars" in key:
            night.products.delete(key)
    await night.send_all()
    with Butler.from_config(str(night.repo)) as butler:
        assert len(_binned(butler)) == 1


async def test_results_from_while_no_publisher_ran_are_stored_newest_first_and_once(night) -> None:
    for seq_num in (1, 3, 2):
        night.take(seq_num)
    night.take(5, run="newpsf")
    night.take(6, run="newpsf", day_obs=20250317)
    night.take(7, run="request-1-0")
    assert await night.catch_up() == [
        "2026112000003 quicklook prompt", "2026112000002 quicklook prompt", "2026112000001 quicklook prompt",
        "2026112000005 quicklook newpsf", "2025031700006 quicklook newpsf",
    ]  # fmt: skip
    assert night.sink.status.n_behind == 0
    with Butler.from_config(str(night.repo)) as butler:
        nights = {name: butler.collections.get_info(f"LSSTCam/rapid/{name}").children for name in ("prompt", "newpsf")}
        assert not butler.collections.query("LSSTCam/rapid/request*")
    assert nights == {
        "prompt": (RUN,), "newpsf": ("LSSTCam/rapid/newpsf/20261120", "LSSTCam/rapid/newpsf/20250317"),
    }  # fmt: skip
    assert await night.catch_up() == [], "the next role knows what is there"
    summary = night.results.latest_summary("LSSTCam", 2025031700006, pipeline="quicklook", run="newpsf")
    night.results.add_to_summary(summary, n_afterburned=1)
    assert await night.catch_up() == ["2025031700006 quicklook newpsf"]


async def test_delivery_resumes_after_an_interruption_and_the_current_night_goes_first(night, monkeypatch) -> None:
    monkeypatch.setattr("rapid.publish.delivery.CHUNK_SIZE", 2)
    for seq_num in range(1, 6):
        night.take(seq_num, day_obs=20261119)
    sent: list[int] = []
    put = ResultDatasets.put_exposure

    def put_exposure(self, summary, pieces):
        sent.append(summary.seq_num)
        if len(sent) == 2:
            night.take(9)  # of the current night
            night.sink.search_now()
        return put(self, summary, pieces)

    monkeypatch.setattr(ResultDatasets, "put_exposure", put_exposure)
    await night.catch_up()
    assert sent[:2] == [5, 4]
    assert sorted(sent) == [1, 2, 3, 4, 5, 9]
    assert sent.index(9) < 5, "after what was already under way"


async def test_a_refused_result_is_not_retried_forever(night, monkeypatch) -> None:
    night.take(1)
    night.take(2)
    put = ResultDatasets.put_exposure

    def put_exposure(self, summary, pieces):
        if summary.seq_num == 2:
            raise ValueError("no such thing")
        return put(self, summary, pieces)

    monkeypatch.setattr(ResultDatasets, "put_exposure", put_exposure)
    sent = await night.catch_up()
    assert sent.count("2026112000001 quicklook prompt") == 1
    assert [letter.error for letter in night.sink.status.dead] == ["ValueError: no such thing"]
    monkeypatch.undo()
    assert await night.catch_up() == ["2026112000002 quicklook prompt"], "the next start tries again"


async def test_a_recreated_repository_gets_everything_again(night) -> None:
    night.take(1)
    await night.catch_up()
    shutil.rmtree(night.repo)
    night.start()
    assert await night.catch_up() == ["2026112000001 quicklook prompt"]


def _spans(night, kind: str = "bias") -> list[tuple[str, str, str]]:
    """Return run, begin and end of all that is certified, in order of time."""
    with Butler.from_config(str(night.repo)) as butler:
        associations = butler.registry.queryDatasetAssociations(
            f"rapid_{kind}", collections="LSSTCam/calib/rapid", collectionTypes={CollectionType.CALIBRATION}
        )
        return sorted(
            (
                association.timespan.begin.tai.isot[:10],
                "" if association.timespan.end is None else association.timespan.end.tai.isot[:10],
                association.ref.run.removeprefix("LSSTCam/calib/rapid/"),
            )
            for association in associations
        )


async def test_calibs_certified_and_withdrawn_by_hand_reach_the_calibration_collection(night) -> None:
    first = night.certify("bias")
    night.certify("bias", day="2026-11-10", until="2026-11-12", value=3.0)
    night.certify("flat", "r_57")
    await night.catch_up()
    association, two = "20261101T000000/v1", "20261110T000000/v1"
    assert _spans(night) == [
        ("2026-11-01", "2026-11-10", association),
        ("2026-11-10", "2026-11-12", two),
        ("2026-11-12", "", association),
    ]
    assert _spans(night, "flat") == [("2026-11-01", "", association)]
    with Butler.from_config(str(night.repo)) as butler:
        assert "LSSTCam/calib/rapid" in butler.collections.get_info("LSSTCam/rapid/defaults").children
    assert await night.catch_up() == []

    night.results.set_calib_state("LSSTCam", first, CalibState.WITHDRAWN, author="me", reason="bad")
    assert await night.catch_up() == ["calib bias 94"]
    assert _spans(night) == [("2026-11-10", "2026-11-12", two)]
    assert _spans(night, "flat") == [("2026-11-01", "", association)]
    # While no publisher runs, another calib replaces it, and then it is certified again.
    night.certify("bias", value=4.0)
    night.results.set_calib_state("LSSTCam", first, CalibState.CERTIFIED, author="me")
    night.start()
    await night.catch_up()
    newer = "20261101T000000/v2"
    assert _spans(night) == [
        ("2026-11-01", "2026-11-10", newer), ("2026-11-10", "2026-11-12", two), ("2026-11-12", "", newer),
    ]  # fmt: skip


async def test_a_calib_that_was_withdrawn_is_not_certified_by_a_result_that_used_it(night) -> None:
    bad = night.certify("bias")
    night.results.set_calib_state("LSSTCam", bad, CalibState.WITHDRAWN, author="me", reason="bad")
    night.take(1, calibs={"bias": bad})
    await night.catch_up()
    assert _spans(night) == []
    with Butler.from_config(str(night.repo)) as butler:
        (ref,) = butler.query_datasets("rapid_bias", collections="LSSTCam/calib/rapid/20261101T000000/v1")
        assert butler.get(ref)[0].data[0, 0] == 2.0, "what it was made with is there"


async def test_a_calib_that_was_never_certified_is_not_published(night) -> None:
    night.calibs.certify(
        kind="bias", camera="LSSTCam", detector=94, image=np.full((4, 5), 2.0, np.float32),
        valid_from=datetime(2026, 11, 1), verified=VerificationOutcome("failed", False, ("noise",), {}),  # noqa: DTZ001 - TAI has no zone
    )  # fmt: skip
    await night.catch_up()
    with Butler.from_config(str(night.repo)) as butler:
        assert not butler.registry.queryDatasetTypes("rapid_bias")


def test_without_the_extra_the_error_says_what_to_install(monkeypatch) -> None:
    from rapid.rubin.butler.lazy_import import daf_butler

    def without(name, *arguments, _import=builtins.__import__, **more):
        if name.startswith("lsst"):
            raise ImportError(f"No module named {name!r}")
        return _import(name, *arguments, **more)

    monkeypatch.setattr(builtins, "__import__", without)
    with pytest.raises(ConfigurationError, match=r"\.\[butler\]"):
        daf_butler()

"""RubinTV 3 reads our night report, and works with the neighbours' login. Its own code needs a checkout."""

import asyncio
import json
from types import SimpleNamespace
from unittest import mock

from rapid.system.publish import publish_nights
from rapid.system.settings import make_settings
from tests.support.coordination.neighbour_logins import CONTROL, READBACK, SHARED_PASSWORD, STATUS, admin, port
from tests.support.neighbours import needs
from tests.support.publish.role import DAY, store_summary
from tests.support.rubintv_3 import import_data_module
from tests.support.waiting import TIMEOUT_S, wait_until

__all__ = ["admin", "port"]

DISPLAY = "https://summit.example/rapid"


async def publish_report(results, products, folder, version: int):
    store_summary(results, products, 1)
    bucket = {"publish_rubintv": str(folder / "bucket"), "publish_rubintv_version": version}
    settings = make_settings(camera="LSSTCam", data=folder, publish_display_url=DISPLAY, **bucket)
    await publish_nights(settings, [DAY], timeout_s=TIMEOUT_S)
    (path,) = folder.glob("bucket/lsstcam/*/night_report/*_md.json")
    return json.loads(path.read_text())


async def test_the_report_for_version_3_is_a_list_that_ends_with_the_links(results, products, tmp_path):
    first, *_, links = await publish_report(results, products, tmp_path, 3)
    assert (first["type"], links["type"]) == ("multiline", "links")
    assert [link["url"] for link in links["content"]] == [f"{DISPLAY}/night?day_obs={DAY}"]


@needs("RUBINTV3_CHECKOUT")
async def test_it_accepts_every_item_of_that_report(results, products, tmp_path):
    reader, report = import_data_module("nrtext"), await publish_report(results, products, tmp_path, 3)
    items = reader.parse_text_items(report, day_obs="2026-11-20", source="report")
    assert [item.model_dump(exclude_none=True) for item in items] == report
    reader.log.warning.assert_not_called()


@needs("RUBINTV3_CHECKOUT")
async def test_it_shows_the_report_for_version_2_as_text(results, products, tmp_path):
    report = await publish_report(results, products, tmp_path, 2)
    items = import_data_module("nrtext").parse_text_items(report, day_obs="2026-11-20", source="report")
    assert [item.content for item in items] == list(report.values())


@needs("RUBINTV3_CHECKOUT")
async def test_it_connects_and_gets_the_readbacks_and_the_cluster_status(port, admin):
    admin.set(READBACK, "ALL")
    admin.xadd(STATUS, {"data": json.dumps({"0": {"status": "free", "type": "worker_status"}})})
    controls, detectors, link = mock.MagicMock(), mock.MagicMock(), SimpleNamespace(connected=False)
    streams = [SimpleNamespace(key=STATUS.removeprefix("stream:"), name="sfm")]
    url = f"redis://:{SHARED_PASSWORD}@127.0.0.1:{port}"
    inputs = import_data_module("redis_inputs").RedisInputs(
        url, mock.Mock(), controls, detectors, streams, [CONTROL], link
    )

    await inputs.start()
    try:
        await asyncio.to_thread(wait_until, lambda: link.connected)
        controls.set.assert_called_with("*", READBACK, "ALL")
        await inputs.set_value(CONTROL, "RAFT_CHECKERBOARD")
        admin.set(READBACK, admin.get(CONTROL))
        await asyncio.to_thread(wait_until, lambda: controls.set.call_args.args[2] == "RAFT_CHECKERBOARD")
    finally:
        await inputs.stop()
    assert detectors.set.call_args.args[:2] == ("sfm", {"workers": {"0": {"status": "free"}}})
    assert {entry["object"] for entry in admin.acl_log()} == {"config|get"}, "it only warns about this"

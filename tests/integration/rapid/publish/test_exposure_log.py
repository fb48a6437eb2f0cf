"""RubinTV's table shows the observers' log, and the header's annotation and vignetting."""

import asyncio
import json

import pytest

from rapid.base.runtime.tasks import background_tasks
from rapid.definitions.exposure.translate import translate
from rapid.errors import StoreError
from rapid.rubin.exposure_log.messages import ExposureLog
from rapid.rubin.rubintv.decide import make_row
from tests.support.alerts.services import serve_web
from tests.support.definitions.raw_headers import lsstcam_header
from tests.support.publish.rows import LSSTCAM, MAIN
from tests.support.records import make_summary
from tests.support.waiting import TIMEOUT_S

MESSAGE = {
    "instrument": "LSSTCam",
    "seq_num": 1,
    "message_text": "Wind shake\r\n",
    "level": 20,
    "exposure_flag": "none",
}
COLUMNS = ("Log message", "Log level", "Jira ticket", "Quality flag")


def show_log(summary) -> list:
    return [make_row(LSSTCAM, MAIN, summary).get(name) for name in COLUMNS]


async def test_messages_are_shown_until_they_are_deleted(results):
    for seq_num in (1, 2):
        results.put_summary(make_summary(seq_num))
    second = {"message_text": "Unusable", "level": 30, "exposure_flag": "junk", "urls": ["https://example.org/OBS-1"]}
    entries = [MESSAGE, MESSAGE | second, MESSAGE | {"instrument": "LATISS", "seq_num": 2}, {"seq_num": "broken"}]
    announced = asyncio.Queue()
    with serve_web() as web:
        exposure_log = ExposureLog(f"{web.url}messages", results, camera="LSSTCam")
        web.answers += [(200, json.dumps(entries)), (200, json.dumps(entries)), (503, "down"), (200, "[]")]
        async with background_tasks(exposure_log.run(announced.put, lambda: True)):
            summary = await asyncio.wait_for(announced.get(), TIMEOUT_S)
        assert "min_day_obs=20261120&max_day_obs=20261121" in web.requests[0].path
        assert show_log(summary) == ["Wind shake | Unusable", 30, "https://example.org/OBS-1", "junk"]
        assert announced.empty()
        assert exposure_log.update(20261120, 3) == []
        with pytest.raises(StoreError, match="503"):
            exposure_log.update(20261120, 3)
        (summary,) = exposure_log.update(20261120, 3)
    assert (summary.seq_num, show_log(summary)) == (1, 4 * [None])


def test_the_annotation_and_the_vignetting_are_shown_if_there_are_any():
    def show(**keys) -> list:
        row = make_row(LSSTCAM, MAIN, make_summary(info=translate(lsstcam_header(**keys)).to_stored()))
        return [row.get("Observation annotation"), row.get("Vignetting minimum")]

    assert show(OBSANNOT="pair 3 of 5", VIGN_MIN="PARTIALLY") == ["pair 3 of 5", "PARTIALLY"]
    assert show(OBSANNOT="", VIGN_MIN="NO") == [None, None]

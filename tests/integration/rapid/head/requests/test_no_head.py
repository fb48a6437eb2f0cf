"""A request that no head accepts reports that, and a camera's name is matched regardless of case."""

import threading

import pytest

from rapid.client import NoAnswerError, RapidClient
from rapid.coordination.requests.store import RequestQueue
from rapid.definitions.camera.names import canonical_name
from replay.playing.processes import wait_for_append_only_file
from tests.support.head.request_world import exposure
from tests.support.valkey import serve_valkey
from tests.support.waiting import TIMEOUT_S


def test_waiting_for_a_request_that_no_head_accepted_explains_that(valkey):
    with RapidClient(valkey.url, "lsstcam") as rapid:
        request = rapid.request(exposures=[exposure(1)], accept_s=0)
        with pytest.raises(NoAnswerError, match=r"was not accepted .* no head of camera LSSTCam"):
            request.wait(timeout_s=0.05)
        with pytest.raises(NoAnswerError, match="no request"):
            rapid.find("17-0").wait(timeout_s=0.05)


@pytest.mark.parametrize("name", ["LSSTCam", "lsstcam", "LSSTCAM", "LsstCam"])
def test_all_spellings_of_a_camera_share_one_job_queue(valkey, name):
    with RapidClient(valkey.url, "LSSTCam") as rapid:
        assert RequestQueue(rapid.connection, name).inbox == "rapid:{LSSTCam}:requests"


def test_a_camera_that_is_not_known_here_keeps_its_name():
    assert canonical_name("SomebodysCam") == "SomebodysCam"


def test_an_answer_is_waited_for_while_redis_restarts(tmp_path):
    with serve_valkey(tmp_path) as server, RapidClient(server.url, "LSSTCam", outage_s=0.1) as rapid:
        request = rapid.request(exposures=[2026112000012], accept_s=0)
        wait_for_append_only_file(server.url, TIMEOUT_S)
        server.kill()
        restart = threading.Timer(1.0, server.start)
        restart.start()
        with pytest.raises(NoAnswerError):
            request.wait(timeout_s=4.0)
        restart.join()

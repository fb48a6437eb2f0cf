"""No bad file kills a role: under a pod's memory limit, all good raws among bad ones are processed and ingested."""

import bz2
import gzip
import lzma
import os
import random
import resource
import zlib
from collections.abc import Callable
from functools import partial
from pathlib import Path

import httpx
import pytest

from rapid.image_files.fits_header import scan
from rapid.ingest.store import get_announced
from rapid.job_queue.client import JobQueue
from rapid.system.settings import make_settings
from rapid.system.supervisor import Supervisor
from tests.support.light import use_light_pipelines
from tests.support.night import adopt_small_camera, make_plan, take_all
from tests.support.waiting import TIMEOUT_S, wait_until

MAX_MEMORY = 1 << 30
ZEROS = bytes(1 << 22)
SCIENCE = {"kind": "science", "n": 1, "physical_filter": "r_57"}


def with_value(raw: bytes, key: str, value: object) -> bytes:
    at = raw.rindex(f"{key:8}=".encode())
    return raw[:at] + f"{key:8}= {value:>20}".ljust(80).encode() + raw[at + 80 :]


def with_huge_dictionary(raw: bytes) -> bytes:
    """Return an xz file whose header asks for 4 GiB of memory."""
    packed = bytearray(lzma.compress(raw, preset=0))
    packed[16] = 40
    packed[20:24] = zlib.crc32(packed[12:20]).to_bytes(4, "little")
    return bytes(packed)


def with_random_pixels(raw: bytes) -> bytes:
    start = scan(raw).images[-1].data_offset
    return raw[:start] + random.Random(1).randbytes(2880) + raw[start + 2880 :]


DAMAGES: dict[str, Callable[[bytes], bytes]] = {
    "gzip that expands to 4 GB": lambda raw: gzip.compress(raw) + gzip.compress(ZEROS) * 1000,
    "bzip2 that expands to 4 GB": lambda raw: bz2.compress(raw) + bz2.compress(ZEROS) * 1000,
    "gzip that expands to 500 MB": lambda raw: gzip.compress(raw) + gzip.compress(ZEROS) * 119,
    "xz that asks for 4 GB": with_huge_dictionary,
    "a header of 360 000 cards": lambda raw: raw[:240] + b"COMMENT".ljust(80) * 360_000 + raw[240:],
    "an image of a billion rows": lambda raw: with_value(raw, "ZNAXIS2", 10**9),
    "a number of 60 digits": lambda raw: with_value(raw, "SEQNUM", 10**59),
    "random bytes for pixels": with_random_pixels,
    "followed by 3 GB of zeros": lambda raw: raw,
}


def write_night(raws: Path) -> tuple[list[int], dict[int, str]]:
    """Write good and bad raws in turn; return the good exposures, and the damage of the others."""
    exposures = take_all(make_plan([SCIENCE | {"n": 2 * len(DAMAGES) + 1}], stars_per_detector=1), raws)
    paths = sorted(raws.rglob("*.fits"))[1::2]
    for path, damage in zip(paths, DAMAGES.values(), strict=True):
        path.write_bytes(damage(path.read_bytes()))
    os.truncate(paths[-1], 3 << 30)
    (raws / "SC_O_20261120_000901_expectedSensors.json").write_text("[" * 100_000)
    os.mkfifo(raws / "SC_O_20261120_000902_R22_S11.fits")
    return exposures[::2], dict(zip(exposures[1::2], DAMAGES, strict=True))


@pytest.mark.slow("five roles start, and expand gigabytes")
@pytest.mark.timeout(900)
def test_good_raws_between_bad_ones_are_processed_and_no_role_exits(tmp_path, monkeypatch, cold_start):
    adopt_small_camera(tmp_path, monkeypatch, only="[R22_S11]")
    use_light_pipelines(tmp_path / "pipelines", monkeypatch)
    raws = tmp_path / "raws"
    good, bad = write_night(raws)
    (unwanted,) = take_all(make_plan([SCIENCE], day_obs=20261119, stars_per_detector=1), raws)
    locations = {"raws": str(raws), "data": tmp_path / "data", "butler_repo": str(tmp_path / "repo")}
    settings = make_settings(
        camera="SmallCam9", port=0, oldest_night="2026-11-20", valkey_password="secret", **locations
    )
    roles = Supervisor(settings, n_workers=1, pool_workers={})
    roles.start()
    try:
        started = roles.processes()
        for pid in started.values():  # they are still loading Python; their children inherit it
            resource.prlimit(pid, resource.RLIMIT_DATA, (MAX_MEMORY, MAX_MEMORY))
        with (
            httpx.Client(base_url=roles.display_url, trust_env=False, timeout=TIMEOUT_S) as display,
            JobQueue(roles.redis_url, "SmallCam9") as job_queue,
        ):

            def read_state(exposure_id: int) -> str | None:
                cells = display.get(f"api/exposures/{exposure_id}").json().get("detectors")
                return cells[0]["state"] if cells else None

            def has_ended(exposure_id: int) -> bool:
                assert roles.processes() == started
                if exposure_id in good:
                    return read_state(exposure_id) == "finished" and bool(job_queue.execute(get_announced, exposure_id))
                return read_state(exposure_id) in {"finished", "failed", "quarantined"}

            for exposure in [*good, *bad]:
                what = f"the end of exposure {exposure} ({bad.get(exposure, 'good')})"
                wait_until(partial(has_ended, exposure), what, timeout_s=400, interval_s=0.5)
            print({damage: read_state(exposure) for exposure, damage in bad.items()})
            reasons = display.get("api/quarantine").text
            assert "expands to more than" in reasons
            assert read_state(unwanted) is None
        assert roles.processes() == started
    finally:
        roles.stop()

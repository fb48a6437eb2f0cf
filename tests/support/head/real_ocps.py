"""The real OCPS (lsst-ts/dm_OCPS, 7c72243) and the summit's calibration script (lsst-ts/ts_externalscripts, 34c0557).

Both run unmodified. Queues take the place of SAL, the observatory's message bus between them.
"""

import asyncio
import enum
import logging
import os
import runpy
import sys
from pathlib import Path
from types import SimpleNamespace
from unittest import mock

SalIndex = enum.IntEnum("SalIndex", {"LSSTCam": 3, "RA": 101})

STUBBED_MODULES = (
    "ts", "ts.utils", "ts.xml.enums.OCPS", "ts.standardscripts.base_block_script", "dm.OCPS", "ts.salobj.base_script",
    "ts.observatory.control.maintel.lsstcam", "ts.observatory.control.maintel.mtcs", "summit.utils",
)  # fmt: skip


class Component:
    """The base classes of SAL, as far as the two programs use them."""

    def __init__(self, *_, index: int, **__) -> None:
        self.salinfo, self.log, self.simulation_mode = SimpleNamespace(index=index), logging.Logger("sal"), 0  # noqa: LOG001 - shared with nobody
        self.acks, self.results = asyncio.Queue(), asyncio.Queue()
        self.cmd_execute = SimpleNamespace(
            set_start=self._start,
            ack_in_progress=lambda _, **fields: self.acks.put(SimpleNamespace(**fields)),
            next_ackcmd=self._wait_for_end,
        )
        self.evt_job_result = SimpleNamespace(
            set_write=lambda **fields: self.results.put(SimpleNamespace(**fields)), next=self._next_result
        )

    def assert_enabled(self, _command: str) -> None:
        pass

    async def _start(self, *, wait_done: bool = True, **fields):
        self.command = asyncio.create_task(self.do_execute(SimpleNamespace(private_seqNum=17, **fields)))
        return await (self.command if wait_done else self.acks.get())

    async def _wait_for_end(self, _ack):
        await self.command
        return SimpleNamespace(ack=None)

    async def _next_result(self, **_):
        self.last_result = await self.results.get()
        return self.last_result


def load(variable: str, module: str, monkeypatch) -> dict:
    """Return the names of a module in the checkout that a variable names."""
    sal = mock.MagicMock(SalIndex=SalIndex, BaseScript=Component, BaseBlockScript=Component, __version__="0")
    sal.salobj.ConfigurableCsc = Component
    for name in STUBBED_MODULES:
        monkeypatch.setitem(sys.modules, f"lsst.{name}", sal)
    path = Path(os.environ[variable], "python", *module.split(".")).with_suffix(".py")
    return runpy.run_path(str(path), run_name=module)


async def start_ocps(index: SalIndex, url: str, monkeypatch):
    """Return a configured OCPS."""
    ocps = load("OCPS_CHECKOUT", "lsst.dm.OCPS.ocps_csc", monkeypatch)["OcpsCsc"](index)
    instance = {"sal_index": 3, "instance": "LSSTCam", "url": url, "poll_interval": 0.2, "butler": "/repo"}
    await ocps.configure(SimpleNamespace(instances=[instance | {"output_glob": "*", "input_collection": "raw/all"}]))
    return ocps


def make_script(ocps, camera: str, monkeypatch):
    """Return the calibration script for a camera's detector 90."""
    for package in ("CP_PIPE", "CP_VERIFY"):
        monkeypatch.setenv(f"{package}_DIR", "/stack")
    module = load("EXTERNALSCRIPTS_CHECKOUT", "lsst.ts.externalscripts.base_make_calibrations", monkeypatch)
    base = module["BaseMakeCalibrations"]
    attributes = {"ocps": ocps, "instrument_name": camera, "pipeline_instrument": camera, "detectors_string": "(90)"}
    script = type("MakeCalibrations", (base,), dict.fromkeys(base.__abstractmethods__) | attributes)(index=1, descr="")
    script.config = SimpleNamespace(
        n_processes=8, oods_timeout=120, input_collections_bias="calib", config_options_bias=" "
    )
    return script

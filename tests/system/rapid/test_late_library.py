"""`rapid up` processes a night again when its calibrations arrive on a later day, and says which it has applied."""

import contextlib
import json
import signal

import numpy as np
import pytest
from astropy.io import fits

from rapid.stores.results.store import open_results
from tests.support.fork_server import RAPID, ForkedProcess, run_rapid
from tests.support.head.small_night import DAY, RESPONSE, SKY_E, SmallNight
from tests.support.waiting import wait_until


@pytest.mark.slow("starts all roles, and waits for the end of three series")
def test_darks_of_a_later_day_and_a_master_of_another_program_reach_an_earlier_night(tmp_path):
    night, later, log = SmallNight(tmp_path / "night"), SmallNight(tmp_path / "later"), tmp_path / "up.log"
    night.flats()
    night.light()
    darks = [*later.darks(2 * DAY), *later.darks(2 * DAY + 20, 300.0)]
    bias = np.mean([fits.getdata(path) for path in later.biases(3 * DAY)], axis=0) / 65535
    with log.open("w") as output:
        command = [*RAPID, "up", "night", "--port", "0", "--workers", "1", "--redis", ""]
        system = ForkedProcess(command, cwd=tmp_path, stdout=output, stderr=output)
    try:
        wait_until(lambda: "Ctrl-C" in log.read_text() or system.poll() is not None)
        with contextlib.closing(open_results(str(tmp_path / "rapid-data/results.sqlite"))) as results:

            def wait_for_calibs(*kinds):
                def read_light():
                    summaries = (summary for summary in results.summaries("Small") if summary.is_sky)
                    lights = (result for summary in summaries for result in results.results_of(summary))
                    return next((light for light in lights if set(light.provenance.calibs) == set(kinds)), None)

                wait_until(read_light)
                return read_light()

            wait_for_calibs()
            for path in darks:
                path.rename(night.folder / path.name)
            light = wait_for_calibs("dark", "flat")
            assert light.metrics["sky_level_e"] == pytest.approx(SKY_E * RESPONSE.mean(), rel=0.02)
            header = {"INSTRUME": "Small", "IMAGETYP": "Master Bias", "DATE-OBS": "2026-11-24T04:00:00"}
            fits.writeto(night.folder / "master.fits", bias.astype(np.float32), fits.Header(header))
            light = wait_for_calibs("bias", "dark", "flat")
            assert light.metrics["sky_level_e"] == pytest.approx(SKY_E * RESPONSE.mean(), rel=0.02)
    finally:
        system.send_signal(signal.SIGINT)
        system.wait(120)
    show = ("calib", "show", light.exposure, "--camera", "Small")
    uses = json.loads(run_rapid(*show, "--json", cwd=tmp_path).stdout)["calibs"]
    assert {use["kind"]: use["calib_id"] for use in uses if use["is_applied"]} == light.provenance.calibs
    assert "has a more suitable exposure time" in run_rapid(*show, cwd=tmp_path).stdout

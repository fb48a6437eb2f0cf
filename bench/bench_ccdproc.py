"""Compare our calibrated pixels with those of ccdproc, on a real night with its own biases, darks and flats.

    python bench/bench_ccdproc.py FOLDER

Both programs build their own masters from the same raws: ccdproc gets the exposures that our masters were built from.
The camera must have one amplifier. Masked pixels, which we interpolate, are not compared.
"""

import argparse
import contextlib
import tempfile
import warnings
from functools import cache
from pathlib import Path

import ccdproc
import numpy as np
from astropy import units
from astropy.io import fits
from astropy.stats import mad_std

from rapid.stores.results.store import open_results
from rapid.system.logs import configure_logs
from tests.support.judged_folder import JudgedFolder, judge_folder


class Peer:
    """The usual reduction with ccdproc."""

    def __init__(self, judged: JudgedFolder) -> None:
        self._amp = judged.camera.detectors[0].amps[0]
        self._exposures = {exposure.summary.exposure: exposure for exposure in judged.exposures.values()}
        with contextlib.closing(open_results(str(judged.data / "results.sqlite"))) as results:
            self._records = {record.calib_id: record for record in results.calibs(judged.camera.name)}
        self._make_master = cache(self._combine)

    def calibrate(self, exposure_id: int, calib_ids: dict[str, str]) -> ccdproc.CCDData:
        """Return an exposure, calibrated with ccdproc's masters from the exposures of our calibs."""
        exposure, amp = self._exposures[exposure_id], self._amp
        ccd = ccdproc.CCDData(fits.getdata(exposure.files[0]).astype(np.float64), unit="adu")
        ccd.meta["time"] = exposure.summary.metadata.dark_time_s or exposure.summary.metadata.exposure_time_s
        if amp.serial_overscan is not None:
            rows = ccd[amp.data.slices[0], :]
            ccd = ccdproc.subtract_overscan(rows, overscan=ccd[amp.serial_overscan.slices], median=True)
            ccd = ccdproc.trim_image(ccd[:, amp.data.slices[1]])
        else:
            ccd = ccdproc.trim_image(ccd[amp.data.slices])
        ccd = ccdproc.gain_correct(ccd, amp.gain * units.electron / units.adu)
        masters = {kind: self._make_master(calib_id) for kind, calib_id in calib_ids.items()}
        if "bias" in masters:
            ccd = ccdproc.subtract_bias(ccd, masters["bias"])
        if "dark" in masters:
            is_scaled = not self._records[calib_ids["dark"]].conditions.includes_bias
            ccd = ccdproc.subtract_dark(
                ccd, masters["dark"], exposure_time="time", exposure_unit=units.s, scale=is_scaled
            )
        return ccdproc.flat_correct(ccd, masters["flat"]) if "flat" in masters else ccd

    def _combine(self, calib_id: str) -> ccdproc.CCDData:
        record = self._records[calib_id]
        inputs = [self.calibrate(exposure_id, record.provenance.calibs) for exposure_id in record.inputs]
        if record.kind == "flat":
            inputs = [ccd.divide(float(np.median(ccd.data)), handle_meta="first_found") for ccd in inputs]
        clipping = {"sigma_clip_low_thresh": 5, "sigma_clip_high_thresh": 5}
        return ccdproc.combine(
            inputs, sigma_clip=True, sigma_clip_func="median", sigma_clip_dev_func="mad_std", **clipping
        )


def main() -> None:
    """Print the differences for each sky exposure."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("folder", type=Path)
    folder = parser.parse_args().folder
    configure_logs(format_="text", level="ERROR")
    warnings.simplefilter("ignore")  # ccdproc's, on masked values
    with tempfile.TemporaryDirectory() as data:
        judged = judge_folder(folder, Path(data))
        print(*judged.notes, sep="\n")
        peer = Peer(judged)
        print("file, calibs, sky [e], ratio of the skies, difference: median and scatter [e], scatter / noise")
        for name, exposure in judged.exposures.items():
            if not exposure.summary.is_sky:
                continue
            frame = judged.calibrate(name)
            is_good = frame.mask == 0
            ours, theirs = frame.image[is_good], peer.calibrate(frame.info.exposure_id, frame.calib_ids).data[is_good]
            difference, noise = ours - theirs, np.sqrt(np.median(frame.variance))
            print(
                f"{name} {'+'.join(frame.calib_ids)} {np.median(theirs):.1f} {np.median(ours) / np.median(theirs):.4f} "
                f"{np.median(difference):+.2f} {mad_std(difference):.2f} {mad_std(difference) / noise:.3f}",
                frame.metrics.get("calib_problem", ""),
            )


if __name__ == "__main__":
    main()

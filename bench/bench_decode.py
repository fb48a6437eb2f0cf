"""Compare the time to decode one raw with that of astropy and fitsio.

    python bench/bench_decode.py [RAW...]

Without an argument, it simulates 16 segments of 2048 x 576 pixels, with a sky of 600 electrons and a read noise of 6. It
checks that all readers return the same pixels. Times are CPU times of one thread, so the load does not affect the ratios.
"""

import argparse
import io
import statistics
import sys
import tempfile
import time
from pathlib import Path

import fitsio
import numpy as np
from astropy.io import fits
from sky_raws import CAMERA_NAME

from payloads.raw.segments import SegmentReader
from rapid.definitions.camera.store import load_camera
from rapid.image_files.fits_header import scan


def make_raw(*, compressed: bool) -> bytes:
    """Return a full-size E2V raw."""
    rng = np.random.default_rng(1)
    amps = load_camera(CAMERA_NAME).by_id[94].amps
    hdus = [fits.PrimaryHDU()]
    hdu_class = fits.CompImageHDU if compressed else fits.ImageHDU
    for amp in amps:
        electrons = rng.standard_normal((amp.raw_height, amp.raw_width), dtype=np.float32) * 6.0
        sky = electrons[amp.data.slices]
        sky += 600.0 + np.sqrt(600.0) * rng.standard_normal(sky.shape, dtype=np.float32)
        pixels = np.rint(electrons / amp.gain + 23_000.0).astype(np.int32)
        hdus.append(
            hdu_class(pixels, name=f"Segment{amp.name[1:]}", **({"compression_type": "RICE_1"} if compressed else {}))
        )
    buffer = io.BytesIO()
    fits.HDUList(hdus).writeto(buffer)
    return buffer.getvalue()


def measure_cpu_ms(action, n):
    """Return the median, minimum and maximum CPU time of n runs [ms]."""
    times = []
    for _ in range(n):
        start = time.process_time()
        action()
        times.append(1e3 * (time.process_time() - start))
    return statistics.median(times), min(times), max(times)


def compare_readers(label: str, data: bytes, n: int) -> None:
    amps = load_camera(CAMERA_NAME).by_id[94].amps
    names = [f"Segment{amp.name[1:]}" for amp in amps]
    detector = load_camera(CAMERA_NAME).by_id[94]
    reader = SegmentReader()
    with tempfile.NamedTemporaryFile(suffix=".fits") as file:
        file.write(data)
        file.flush()

        def read_with_rapid():
            return reader.read(scan(data), detector).pixels

        def read_with_astropy():
            with fits.open(io.BytesIO(data), memmap=False) as hdus:
                return [np.asarray(hdus[name].data).astype(np.int32, copy=False) for name in names]

        def read_with_fitsio():
            with fitsio.FITS(file.name) as hdus:
                return [hdus[name].read() for name in names]

        reference = read_with_rapid().copy()
        for peer_reader in (read_with_astropy, read_with_fitsio):
            for mine, theirs in zip(reference, peer_reader(), strict=True):
                if not np.array_equal(mine, theirs):
                    sys.exit(f"{label}: {peer_reader.__name__} read other pixels")
        print(f"{label}: {len(data) / 1e6:.1f} MB, equal pixels from all readers")
        rapid_ms, low, high = measure_cpu_ms(read_with_rapid, n)
        print(f"  rapid    {rapid_ms:7.1f} ms [{low:.1f}-{high:.1f}]")
        copy = np.empty_like(reference)
        median, low, high = measure_cpu_ms(lambda: np.copyto(copy, reference), n)
        print(f"  the pixels copied {median:7.1f} ms [{low:.1f}-{high:.1f}]")
        for name, action in (("astropy", read_with_astropy), ("fitsio", read_with_fitsio)):
            median, low, high = measure_cpu_ms(action, min(n, 3))
            print(f"  {name:8} {median:7.1f} ms [{low:.1f}-{high:.1f}]  {median / rapid_ms:.1f} x")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("raws", nargs="*", type=Path, help="E2V raws of LSSTCam to time instead of a simulated one")
    parser.add_argument("--repeats", type=int, default=11)
    arguments = parser.parse_args()
    if arguments.raws:
        for path in arguments.raws:
            compare_readers(path.name, path.read_bytes(), arguments.repeats)
        return
    compare_readers("Rice, 16 x 2048 x 576", make_raw(compressed=True), arguments.repeats)
    compare_readers("plain, 16 x 2048 x 576", make_raw(compressed=False), arguments.repeats)


if __name__ == "__main__":
    main()

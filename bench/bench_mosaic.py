"""Compare the CPU time for a mosaic of LSSTCam's 189 science CCDs with that of the peers, on one core.

    python bench/bench_mosaic.py [--repeat N] [--without-matplotlib]

Our steps are to read the binned images, choose the stretch, draw the mosaic, cut the tile pyramid and encode the picture,
and then to repeat this without the sky. The peers make one picture and no tiles: astropy reads, numpy places the CCDs,
numpy or astropy stretches, and PIL or matplotlib encodes. It prints the median and the range of the runs.
"""

import argparse
import io
import os
import statistics
import sys
import time
from itertools import pairwise

for name in ("OMP_NUM_THREADS", "OPENBLAS_NUM_THREADS", "NUMBA_NUM_THREADS", "MKL_NUM_THREADS"):
    os.environ[name] = "1"

import cv2  # noqa: E402 - the number of threads must be limited before the import
import numpy as np  # noqa: E402
from astropy.io import fits  # noqa: E402
from astropy.visualization import AsinhStretch, ImageNormalize, ZScaleInterval  # noqa: E402
from PIL import Image  # noqa: E402
from sky_raws import CAMERA_NAME  # noqa: E402

from payloads.focal_plane.binned_images import read_binned, subtract_sky  # noqa: E402
from payloads.focal_plane.mosaic import draw_mosaic, native_scale  # noqa: E402
from payloads.focal_plane.pyramid import draw_pyramid  # noqa: E402
from payloads.focal_plane.stretch import Stretch, choose_stretch  # noqa: E402
from rapid.definitions.camera.geometry import extent_mm, rotate_to_focal_plane  # noqa: E402
from rapid.definitions.camera.store import load_camera  # noqa: E402

CAMERA = load_camera(CAMERA_NAME)
PIXELS_PER_MM = native_scale(CAMERA)
MAX_GREY_DIFFERENCE = 2.0
"""Allowed difference between the mean grey levels of the mosaic and of its JPEG, which is binned and rounded."""


def make_binned_files() -> dict[int, bytes]:
    """Return noisy binned images with stars, as FITS files, by detector."""
    rng = np.random.default_rng(1)
    files = {}
    for number in sorted(CAMERA.science_ids):
        detector = CAMERA.by_id[number]
        image = rng.normal(900 + number % 7, 4, (detector.height // 8, detector.width // 8)).astype(np.float32)
        y, x = rng.integers(2, image.shape[0] - 2, 200), rng.integers(2, image.shape[1] - 2, 200)
        image[y, x] += rng.exponential(800, 200).astype(np.float32)
        buffer = io.BytesIO()
        fits.PrimaryHDU(image).writeto(buffer)
        files[number] = buffer.getvalue()
    return files


def time_rapid(files: dict[int, bytes]) -> dict[str, float]:
    """Return the CPU seconds of each step."""
    marks = [("", time.process_time())]

    def mark(name: str) -> None:
        marks.append((name, time.process_time()))

    images = {number: read_binned(data) for number, data in files.items()}
    mark("read 189 binned images")
    stretch = choose_stretch(images.values(), is_sky_image=True)
    mosaic = draw_mosaic(CAMERA, images, stretch)
    mark("post-ISR mosaic at 8x8")
    drawn = draw_pyramid(CAMERA, mosaic, stretch)
    mark("its JPEG and all tiles")
    images = {number: subtract_sky(image, factor=1.5) for number, image in images.items()}
    mark("sky subtracted, scaled")
    skyless_stretch = choose_stretch(images.values(), is_sky_image=True)
    draw_pyramid(CAMERA, draw_mosaic(CAMERA, images, skyless_stretch), skyless_stretch)
    mark("calibrated mosaic, JPEG and tiles")
    times_s = {name: after - before for (_, before), (name, after) in pairwise(marks)}
    times_s["all of it"] = marks[-1][1] - marks[0][1]
    require_right_mosaic(files, stretch, mosaic, drawn.picture)
    print(
        f"  {mosaic.shape[1]} x {mosaic.shape[0]} px, JPEG {len(drawn.picture) / 1e6:.1f} MB, tiles {len(drawn.tiles) / 1e6:.1f} MB"
    )
    return times_s


def assemble_with_numpy(files: dict[int, bytes]) -> np.ndarray:
    """Return the mosaic of floats as a script would make it."""
    x0, x1, y0, y1 = extent_mm(CAMERA)
    mosaic = np.full((int((y1 - y0) * PIXELS_PER_MM) + 1, int((x1 - x0) * PIXELS_PER_MM) + 1), np.nan, np.float32)
    for number, data in files.items():
        detector = CAMERA.by_id[number]
        with fits.open(io.BytesIO(data)) as hdus:
            image = rotate_to_focal_plane(np.asarray(hdus[0].data, np.float32), detector)[::-1]
        w, h = detector.focal_plane_size_mm
        left = round((detector.x_mm - w / 2 - x0) * PIXELS_PER_MM)
        top = round((y1 - detector.y_mm - h / 2) * PIXELS_PER_MM)
        mosaic[top : top + image.shape[0], left : left + image.shape[1]] = image
    return mosaic


def require_right_mosaic(files: dict[int, bytes], stretch: Stretch, mosaic: np.ndarray, picture: bytes) -> None:
    """Exit unless our mosaic has the pixels of the peers' one, and its JPEG is as bright."""
    height, width = mosaic.shape
    if not np.array_equal(mosaic, stretch.levels(assemble_with_numpy(files))[:height, :width]):
        sys.exit("The times mean little, because our mosaic differs from that of the peers.")
    if abs(np.asarray(Image.open(io.BytesIO(picture))).mean() - mosaic.mean()) > MAX_GREY_DIFFERENCE:
        sys.exit("The times mean little, because our JPEG does not show the mosaic.")


def time_pillow(files: dict[int, bytes]) -> dict[str, float]:
    """Make a JPEG of half the size with numpy and PIL."""
    begin = time.process_time()
    mosaic = assemble_with_numpy(files)
    low, high = np.nanpercentile(mosaic[::8, ::8], (2, 99.5))
    levels = np.nan_to_num(np.clip(np.arcsinh((mosaic - low) / (high - low) * 10) / np.arcsinh(10), 0, 1) * 255).astype(
        np.uint8
    )
    Image.fromarray(levels).reduce(2).save(io.BytesIO(), "JPEG", quality=88)
    return {"astropy + numpy + PIL, one JPEG of half size": time.process_time() - begin}


def time_matplotlib(files: dict[int, bytes]) -> dict[str, float]:
    """Make a PNG of 1600 px with astropy's stretch and matplotlib, as scripts at telescopes do."""
    from matplotlib.figure import Figure

    begin = time.process_time()
    mosaic = assemble_with_numpy(files)
    norm = ImageNormalize(mosaic[::8, ::8], interval=ZScaleInterval(), stretch=AsinhStretch())
    figure = Figure(figsize=(16, 16), dpi=100)
    figure.add_axes((0, 0, 1, 1)).imshow(mosaic, norm=norm, cmap="gray")
    figure.savefig(io.BytesIO(), format="png")
    return {"astropy + matplotlib, one PNG of 1600 px": time.process_time() - begin}


def main() -> None:
    """Run and print."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--repeat", type=int, default=5)
    parser.add_argument("--without-matplotlib", action="store_true")
    options = parser.parse_args()
    cv2.setNumThreads(1)
    files = make_binned_files()
    time_rapid(files)  # compiles the kernels before anything is timed
    runs: dict[str, list[float]] = {}
    for _ in range(options.repeat):
        for contender in (time_rapid, time_pillow, *(() if options.without_matplotlib else (time_matplotlib,))):
            for name, seconds in contender(files).items():
                runs.setdefault(name, []).append(seconds)
    for name, seconds in runs.items():
        print(
            f"{name:48s} {statistics.median(seconds) * 1000:7.0f} ms   [{min(seconds) * 1000:.0f}-{max(seconds) * 1000:.0f}]"
        )


if __name__ == "__main__":
    main()

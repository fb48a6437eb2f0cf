"""Write dithered frames of one field that end now: plain, compressed or in colour, sparse, crowded or with a nebula."""

import gzip
import io
import struct
import zlib
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any

import cv2
import numpy as np
from astropy.io import fits

FWHM_PX, DITHER_PX, CADENCE_S = 3.6, 24, 25
LEVELS_ADU = {"BIAS": 0.0, "DARK": 3.0, "FLAT": 20_000.0, "LIGHT": 700.0}
STARS_PER_MPX = {"crowded": 6000, "small": 400}
"""The density of stars in the kinds of field that do not have 150."""
COLOUR_TRANSMISSIONS = np.array([[0.7, 1.0], [1.0, 0.5]], np.float32)
"""The fraction of the light that each pixel of a Bayer pattern gets, in the kind ``colour``."""


def draw_field(shape: tuple[int, int], kind: str, rng: np.random.Generator) -> np.ndarray:
    """Return Moffat stars, and for the kind ``nebula`` also light with structure on all scales [ADU]."""
    height, width = shape
    n_stars, points = round(STARS_PER_MPX.get(kind, 150) * height * width / 1e6), np.zeros(shape, np.float32)
    points[rng.integers(0, height, n_stars), rng.integers(0, width, n_stars)] = 3000 / rng.uniform(1e-3, 1, n_stars)
    y, x = np.mgrid[-15:16, -15:16]
    profile = (1 + (x * x + y * y) * (2 ** (1 / 3) - 1) / (FWHM_PX / 2) ** 2) ** -3.0
    light = cv2.filter2D(points, -1, (profile / profile.sum()).astype(np.float32)).clip(0)
    if kind != "nebula":
        return light

    wisps = np.zeros(shape)
    for side in (8, 16, 32, 64, 128, 256):
        grid = rng.standard_normal((height // side + 2, width // side + 2))
        wisps += cv2.resize(grid, (width, height), interpolation=cv2.INTER_CUBIC) * (side / 256) ** 0.6
    y, x = np.ogrid[:height, :width]
    return light + 3000 * np.exp(0.7 * wisps - ((y / height - 0.5) ** 2 + (x / width - 0.5) ** 2) / 0.08)


def encode_xisf(pixels: np.ndarray, cards: dict[str, Any]) -> bytes:
    """Return an XISF file that is shuffled and compressed with zlib."""
    data = zlib.compress(pixels.view(np.uint8).reshape(-1, 2).T.tobytes(), 1)
    keywords = "".join(f'<FITSKeyword name="{key}" value="{value!r}" comment=""/>' for key, value in cards.items())
    text = (
        f'<?xml version="1.0"?><xisf version="1.0"><Image geometry="{pixels.shape[1]}:{pixels.shape[0]}:1" '
        f'sampleFormat="UInt16" compression="zlib+sh:{pixels.nbytes}:2" location="attachment:4096:{len(data)}">'
        f"{keywords}</Image></xisf>"
    ).encode()
    return (b"XISF0100" + struct.pack("<II", len(text), 0) + text).ljust(4096, b"\0") + data


def save(stem: Path, pixels: np.ndarray, cards: dict[str, Any], kind: str) -> None:
    """Write a frame as XISF or with gzip if its kind says so, and otherwise as plain FITS."""
    if kind == "xisf":
        stem.with_suffix(".xisf").write_bytes(encode_xisf(pixels, cards))
        return
    fits.writeto(file := io.BytesIO(), pixels, fits.Header(cards))
    if kind == "gzip":
        stem.with_suffix(".fits.gz").write_bytes(gzip.compress(file.getvalue(), 1))
    else:
        stem.with_suffix(".fits").write_bytes(file.getvalue())


def write_frames(
    folder: Path, shape: tuple[int, int], n_lights: int, kind: str = "plain", *, n_calibrations: int = 0
) -> list[Path]:
    """Write some biases, darks and flats and then the frames of the sky, and return all paths in this order."""
    folder.mkdir(parents=True)
    rng, now = np.random.default_rng(11), datetime.now(UTC)
    longitude_deg = round(((4.5 - now.hour - now.minute / 60) * 15 + 180) % 360 - 180, 1)  # It is before dawn there.
    field = draw_field((shape[0] + DITHER_PX, shape[1] + DITHER_PX), kind, rng).astype(np.float32)
    noise = rng.standard_normal(shape[0] * shape[1] + 2**20, np.float32)

    types = [name for name in ("BIAS", "DARK", "FLAT") for _ in range(n_calibrations)] + ["LIGHT"] * n_lights
    for index, name in enumerate(types):
        y, x = rng.integers(0, DITHER_PX, 2)
        light = np.float32(LEVELS_ADU[name]) + (field[y : y + shape[0], x : x + shape[1]] if name == "LIGHT" else 0)
        if kind == "colour" and name in {"FLAT", "LIGHT"}:
            light = light * COLOUR_TRANSMISSIONS[np.ix_(np.arange(shape[0]) % 2, np.arange(shape[1]) % 2)]
        counts = 500 + light + np.sqrt(light + 25) * noise[rng.integers(2**20) :][: shape[0] * shape[1]].reshape(shape)
        begin = now - timedelta(seconds=CADENCE_S * (len(types) - index))
        cards = {
            "INSTRUME": "Varied", "IMAGETYP": name, "EXPTIME": {"BIAS": 0.0, "FLAT": 2.0}.get(name, 20.0), "FILTER": "L",
            "EGAIN": 1.0, "XPIXSZ": 3.76, "FOCALLEN": 800.0, "OBJECT": "Field", "DATE-OBS": f"{begin:%Y-%m-%dT%H:%M:%S}",
            "SITELAT": 35.0, "SITELONG": longitude_deg, "RA": 120.0, "DEC": 80.0, "CCD-TEMP": -10.0,
        } | ({"BAYERPAT": "RGGB"} if kind == "colour" else {})  # fmt: skip
        save(folder / f"frame_{index:04d}", np.rint(counts).clip(0, 65535).astype(np.uint16), cards, kind)
    return sorted(folder.iterdir())

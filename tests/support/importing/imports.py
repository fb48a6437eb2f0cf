"""Tables of visits to import, and the nights that they give."""

import csv
import math
from datetime import datetime, timedelta

import pytest
from astropy.table import Table

CAMERA, NIGHT, FIRST = "LSSTComCam", 20241120, 2024112000001
BEGIN = datetime.fromisoformat("2024-11-21T03:00:37")
SIGMAS_PX = (2.0, 2.0, 2.0, 6.0, 6.0, 6.0, None)
"""Three sharp visits, three that are far too wide, and one whose processing has failed."""

VISIT1 = [
    {"visit_id": FIRST + n, "day_obs": NIGHT, "seq_num": n + 1, "physical_filter": "r_03", "band": "r", "airmass": 1.0}
    | {"obs_start": (BEGIN + timedelta(seconds=40 * n)).isoformat(), "exp_time": 30.0, "img_type": "OBJECT"}
    for n in range(len(SIGMAS_PX))
]
QUICKLOOK = [
    {
        "visit_id": FIRST + n,
        "psf_sigma_median": sigma,
        "zero_point_median": sigma and 32.0,
        "sky_bg_median": sigma and 900.0,
    }
    for n, sigma in enumerate(SIGMAS_PX)
]
CCDS = [
    {"ccdvisit_id": FIRST * 1000 + n, "psf_ixx": 4.4, "psf_iyy": 3.6, "psf_ixy": 0.0, "n_psf_star": 80}
    for n in range(8)
]


def write_table(path, rows):
    if path.suffix == ".csv":
        with path.open("w", newline="") as file:
            writer = csv.DictWriter(file, rows[0])
            writer.writeheader()
            writer.writerows(rows)
    elif path.suffix == ".ecsv":
        Table(rows=[{name: math.nan if value is None else value for name, value in row.items()} for row in rows]).write(
            path
        )
    else:
        pyarrow = pytest.importorskip("pyarrow")
        pytest.importorskip("pyarrow.parquet").write_table(pyarrow.Table.from_pylist(rows), path)
    return path


def read_night(results):
    return results.summaries(CAMERA, day_obs=NIGHT)[::-1]

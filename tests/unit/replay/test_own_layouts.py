"""The simulator writes the raws that a camera's definition describes, and the product reads the injected values back."""

import hashlib
import json
import random
import string
from datetime import timedelta

import numpy as np
import pytest
from astropy.io import fits

from payloads.raw.segments import SegmentReader
from rapid.definitions.camera.store import load_camera
from rapid.definitions.exposure.detector_files import extract_hdus, split_uri
from rapid.definitions.exposure.naming import parse_expected_sensors
from rapid.definitions.exposure.reader import read_info, read_parts
from rapid.definitions.pipeline.store import load_pipeline
from rapid.errors import ConfigurationError
from rapid.image_files.fits_header import scan
from rapid.outside.arrival.segment_count import check_segments
from rapid.worker.run import PipelineRunner, RawInput
from replay.recording.kept_pixels import encode_rice
from replay.recording.regenerate import RawRegenerator
from replay.simulated.night import NightSimulator
from replay.simulated.plan import make_plan
from replay.simulated.recording_of_plan import recording_of_plan
from replay.simulated.render import Renderer

WIDTH, HEIGHT = 48, 64

HEADERS = (
    {"preset": "fits"},
    {"preset": "nina", "begin": {"keys": "START", "format": "%d.%m.%Y %H:%M:%S"}, "detector": "CHIP"},
    {"preset": "decam", "seq_num": "EXPNUM", "physical_filter": {"keys": "WHEEL", "values": {"3": "r"}}},
    {"begin": {"keys": "DATE-OBS", "format": "%d/%m/%Y"}, "time": "CLOCK", "detector": "EXTNAME"},
    {"image_type": {"keys": "KIND", "values": {"Himmel": "science"}}, "ra": {"keys": "A", "unit": "hour"}, "dec": "D"},
)


def draw_names(rng, n):
    """Return different names, among them some that look like Rubin's or like each other's ends."""
    pool = ["A", "B", "C", "1", "2", "11", "21", "C00", "C10", "S1", "S11", "left", "Right", "ul", "ll"]
    pool += ["".join(rng.choices(string.ascii_uppercase, k=4)) for _ in range(n)]
    return rng.sample(pool, n)


def draw_sections(rng, names, n_columns):
    """Return sections of amplifiers that share one or two images, with any flips, margins and sides of the overscans."""
    n_images = rng.choice([1, 2]) if len(names) > 1 else 1
    has_rows = rng.random() < 0.5
    sections = {}
    for index, name in enumerate(names):
        left = 1 + (index // n_images) * (WIDTH + 40) + rng.randrange(5)
        x1, overscan = (left + 16, left) if rng.random() < 0.5 else (left, left + WIDTH + 3)
        y1, rows = (15, 2) if rng.random() < 0.5 else (1, HEIGHT + 2)
        place_x = [1 + index % n_columns * WIDTH, (1 + index % n_columns) * WIDTH][:: rng.choice([1, -1])]
        place_y = [1 + index // n_columns * HEIGHT, (1 + index // n_columns) * HEIGHT][:: rng.choice([1, -1])]
        sections[name] = {
            "image": 1 + index % n_images,
            "data": f"[{x1}:{x1 + WIDTH - 1},{y1}:{y1 + HEIGHT - 1}]",
            "overscan": f"[{overscan}:{overscan + rng.randrange(12, 16)},{y1}:{y1 + HEIGHT - 1}]",
            "overscan_rows": f"[{x1}:{x1 + WIDTH - 1},{rows}:{rows + 11}]" if has_rows else None,
            "place": "[{}:{},{}:{}]".format(*place_x, *place_y),
        }
    return {"sections": sections}


def draw_rows(rng, names, n_columns):
    """Return the layout of amplifiers that have an extension each."""
    shape = {"data_width": WIDTH, "data_height": HEIGHT, "serial_prescan": rng.randrange(5), "serial_overscan": 16}
    rows = [
        {
            "amps": names[first : first + n_columns],
            "row": first // n_columns,
            "columns": rng.choice(["ascending", "descending"]),
            "flip_x": rng.random() < 0.5,
            "flip_y": rng.random() < 0.5,
        }
        for first in range(0, len(names), n_columns)
    ]
    return {"amp": shape | {"parallel_overscan": rng.choice([0, 12])}, "rows": rows}


def draw_definition(seed):
    rng = random.Random(seed)
    n_columns, n_rows, n_detectors = rng.choice([1, 2, 3]), rng.choice([1, 2]), rng.choice([1, 2, 4])
    draw_layout = rng.choice([draw_sections, draw_sections, draw_rows])
    ccd_type = draw_layout(rng, draw_names(rng, n_columns * n_rows), n_columns)
    ids = rng.sample(range(12), n_detectors)
    readout = {"binning": rng.choice([None, [1, 1], [2, 2]])}
    if draw_layout is draw_sections and rng.random() < 0.5:
        readout |= {"size": [600, 100], "section": rng.choice([None, [3, 500, 1, 90]])}
    return {
        "name": f"Own{seed}",
        "code": "OW",
        "headers": rng.choice(HEADERS),
        "readout": readout,
        "rig": rng.choice([{}, {"telescopes": ["East"], "camera_ids": ["A1"]}]),
        "has_one_file": rng.random() < 0.6,
        "adc_max": rng.choice([None, 16383, 65535]),
        "pixel_arcsec": 0.3,
        "f_ratio": 5,
        "filters": ["r"],
        "witness_detector": ids[0],
        "ccd_types": {"CCD": {"pixel_mm": 0.015, **ccd_type}},
        "detectors": [
            {"id": number, "name": f"{rng.choice(['CCD', 'R22', 'n'])}_{slot}", "physical_type": "CCD"}
            | {"x_mm": 3.0 * index, "y_mm": 0.0}
            for index, (number, slot) in enumerate(zip(ids, draw_names(rng, n_detectors), strict=True))
        ],
    }


def plan_exposure(folder, definition):
    path = folder / f"{definition['name']}.yaml"
    path.write_text(json.dumps(definition))
    block = {"kind": "science", "n": 1, "physical_filter": "r", "ra_deg": 50.0, "dec_deg": -20.0}
    return make_plan({"camera": str(path), "day_obs": 20261120, "stars_per_detector": 2, "blocks": [block]})


def split_into_raws(key, data, camera):
    """Yield the raw of each detector in a file, as the head and a worker find it."""
    parts = read_parts(scan(data), uri=key, camera=camera)
    yield from (RawInput(uri, extract_hdus(data, split_uri(uri)[2])) for uri in parts)
    if not parts:
        yield RawInput(key, data)


@pytest.mark.slow("It compiles the kernels of the simulator and of the ISR.")
@pytest.mark.parametrize("seed", range(40))
def test_the_raws_of_a_random_layout_have_the_injected_values(tmp_path, monkeypatch, seed):
    monkeypatch.setenv("RAPID_CAMERA_PATH", str(tmp_path))
    plan = plan_exposure(tmp_path, draw_definition(seed))
    camera = load_camera(plan.camera)
    simulator = NightSimulator(plan, print, compress=bool(seed % 2))
    (exposure,) = simulator.exposures
    (_, sidecar), *files = simulator.raws(exposure)
    simulator.close()

    assert parse_expected_sensors(json.loads(sidecar)) == camera.by_name.keys()
    assert len(files) == (1 if camera.has_one_file else len(camera.detectors))
    raws = [raw for key, data in files for raw in split_into_raws(key, data, camera)]
    replayed = RawRegenerator(recording_of_plan(plan), compress=bool(seed % 2))

    found = []
    for raw in raws:
        info, structure = read_info(raw.data, uri=raw.uri, camera=camera)
        detector = camera.by_id[info.detector]
        found.append(detector.id)
        check_segments(info, len(structure.images), [1], camera)
        assert (info.exposure_id, info.image_type, info.physical_filter) == (exposure.exposure_id, "science", "r")
        assert (info.readout_mode, info.exposure_time_s) == ("", exposure.exposure_time_s)
        assert (info.ra_deg, info.dec_deg) == pytest.approx((50.0, -20.0))
        assert abs(info.begin - exposure.begin) < timedelta(seconds=1)

        counts, _ = Renderer(camera, plan.seed).render(exposure, detector)
        kept = scan(encode_rice(structure, raw.data, detector))
        for segments in (SegmentReader().read(one, detector).pixels for one in (structure, kept)):
            np.testing.assert_array_equal(segments, counts)

        metrics = PipelineRunner().run(raw, pipeline=load_pipeline("quicklook"), camera=camera).result.metrics
        assert metrics["sky_level_e"] == pytest.approx(exposure.level_e, rel=0.1)

        again = replayed.raw(exposure.exposure_id, detector.name)
        assert (again.sha256 or hashlib.sha256(again.data).hexdigest()) == raw.sha256
    assert sorted(found) == sorted(camera.by_id)


def test_astropy_finds_the_overscan_of_each_amplifier_where_the_definition_says(tmp_path, monkeypatch):
    monkeypatch.setenv("RAPID_CAMERA_PATH", str(tmp_path))
    sections = {
        "A": {"data": "[17:64,1:64]", "overscan": "[1:16,1:64]", "place": "[1:48,1:64]"},
        "B": {"data": "[65:112,1:64]", "overscan": "[113:128,1:64]", "place": "[96:49,1:64]"},
    }
    changes = {"name": "Twin", "readout": {}, "ccd_types": {"CCD": {"pixel_mm": 0.015, "sections": sections}}}
    plan = plan_exposure(tmp_path, draw_definition(5) | changes | {"has_one_file": True})
    simulator = NightSimulator(plan, lambda key, data: (tmp_path / key.rpartition("/")[2]).write_bytes(data))
    taken = list(simulator.take(simulator.exposures[0]))
    simulator.close()

    with fits.open(next(tmp_path.glob("*.fits"))) as hdus:
        hdus.verify("exception")
        assert len(hdus) == 1 + len(taken) == 5
        for hdu, number in zip(hdus[1:], taken, strict=True):
            truth = Renderer(simulator.camera, plan.seed).get_truth(simulator.camera.by_id[number])
            levels = np.median(hdu.data[:, :16]), np.median(hdu.data[:, 112:])
            assert levels == pytest.approx([amp.bias_level_adu for amp in truth.amps], abs=15)


def test_a_camera_that_writes_no_fits_files_is_refused(tmp_path):
    with pytest.raises(ConfigurationError, match="the simulator writes FITS files, but Own0 has jpeg"):
        plan_exposure(tmp_path, draw_definition(0) | {"raw_format": "jpeg"}).exposures()

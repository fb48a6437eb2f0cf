"""The table of donut pairs from ``donut_viz`` becomes our metrics, and Zernikes for ConsDB."""

import math

import numpy as np
import pytest
from astropy.table import Table

from payloads.focus.joint_documents import DETECTORS_PRODUCT
from payloads.lsst_pipeline.zernikes import add_wavefront
from rapid.definitions.camera.store import load_camera
from rapid.rubin.consdb.conventions import zernikes_from_table
from rapid.rubin.visit_pipeline.process import VisitResults


def test_used_pairs_are_averaged_by_detector_and_each_corner_has_the_same_weight():
    z4_um = np.array([0.1, 0.3, 9.0, 0.6, math.nan])
    deviations_um = np.column_stack([z4_um, np.zeros(5)])
    columns = {
        "detector": ["R00_SW0", "R00_SW0", "R00_SW0", "R44_SW0", "R04_SW0"],
        "used": [True, True, False, True, True],
        "thx_CCS": np.zeros(5),
        "thy_CCS": np.zeros(5),
        "zk_CCS": deviations_um + 1.0,
        "zk_OCS": deviations_um + 2.0,
        "zk_deviation_CCS": deviations_um,
    }
    meta = {"nollIndices": [4, 28], "band": "r", "estimatorInfo": {"fwhm": [0.7, 0.8, 0.9, math.nan]}}
    results = VisitResults()
    add_wavefront(results, Table(columns, meta=meta), "LSSTCam")

    names = ("n_pairs", "n_sites", "z4_um", "donut_blur_arcsec")
    assert [results.metrics[f"wavefront_{name}"] for name in names] == pytest.approx([3, 2, 0.4, 0.8])
    table = results.tables[DETECTORS_PRODUCT]
    assert table["aberration_fwhm_arcsec"] == pytest.approx([0.15, 0.45], abs=0.005)
    assert zernikes_from_table(table, load_camera("LSSTCam")) == {
        191: pytest.approx({"z4": 2.2, "z28": 2.0}),
        203: pytest.approx({"z4": 2.6, "z28": 2.0}),
    }

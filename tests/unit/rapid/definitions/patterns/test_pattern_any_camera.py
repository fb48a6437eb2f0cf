"""Patterns are computed from detector positions, so they work for any camera."""

from itertools import pairwise

import pytest
import yaml

from rapid.coordination.control.models import ControlState
from rapid.definitions.camera.models import Camera
from rapid.definitions.camera.store import list_cameras, load_camera
from rapid.definitions.patterns import PatternError, describe_patterns, list_patterns, parse_pattern
from rapid.head.decide import list_shedding_steps

ITL = """
  {pixel_mm: 0.01, amp: {data_width: 100, data_height: 400, serial_prescan: 3, serial_overscan: 12,
   parallel_overscan: 12}, rows: [{amps: [A, B, C, D], row: 0, columns: ascending, flip_x: false, flip_y: false}],
   electronics: {gain: 1.0, read_noise: 5.0, saturation_e: 100000}}
"""


@pytest.fixture
def make_camera(tmp_path):
    """Return a factory of cameras with square 4 mm CCDs at given positions [mm]."""

    def make(positions: dict[str, tuple[float, float]], name: str = "Odd", **fields) -> Camera:
        rows = [
            {"id": i, "name": name, "physical_type": "CCD", "vendor": "ACME", "x_mm": x, "y_mm": y}
            for i, (name, (x, y)) in enumerate(positions.items())
        ]
        document = {
            "name": name, "code": "XX", "plate_scale_arcsec_per_mm": 20.0, "f_ratio": 2.0, "witness_detector": 0,
            "ccd_types": {"CCD": yaml.safe_load(ITL)}, "detectors": rows, **fields,
        }  # fmt: skip
        path = tmp_path / f"{name}{len(list(tmp_path.iterdir()))}.yaml"
        path.write_text(yaml.safe_dump(document))
        return load_camera(str(path))

    return make


def make_grid_positions(n_rows, n_columns, pitch=4.2, shift=0.0):
    return {
        f"R{row}{column}_S0": (column * pitch + (row % 2) * shift, row * pitch)
        for row in range(n_rows)
        for column in range(n_columns)
    }


def select_detectors(text, camera, phase=0):
    return parse_pattern(text).detectors(camera, phase)


def test_the_commissioning_camera_has_the_patterns_of_one_raft():
    camera = load_camera("LSSTComCam")
    assert select_detectors("ccd_checkerboard", camera) == {1, 3, 5, 7}
    assert select_detectors("ccd_checkerboard", camera, 1) == {0, 2, 4, 6, 8}
    assert select_detectors("raft_checkerboard", camera) == set(range(9))
    assert parse_pattern("raft_checkerboard").phases(camera) == 1
    assert select_detectors("5-on-a-die", camera) == {0, 2, 4, 6, 8}
    assert select_detectors("diagonal", camera) == {0, 4, 8}
    assert select_detectors("cross", camera) == {1, 3, 4, 5, 7}
    assert select_detectors("minimal", camera) == set(range(9))
    assert select_detectors("rings", camera) == set(range(9)) - {4}
    assert select_detectors("rings@1", camera) == {4}
    assert select_detectors("itl", camera) == set(range(9))
    assert select_detectors("unvignetted", camera) == set(range(9))


@pytest.mark.parametrize("text", ["all", "ccd_checkerboard", "raft_checkerboard", "minimal", "ultra-minimal",
                                  "5-on-a-die", "spiral", "rings", "crosses", "cross", "itl"])  # fmt: skip
def test_every_shape_of_a_camera_of_one_ccd_is_that_ccd(text):
    camera = load_camera("LATISS")
    assert parse_pattern(text).cycle(camera) == (frozenset({0}),)


@pytest.mark.parametrize("camera", list_cameras())
def test_phases_are_never_empty_and_stay_within_the_camera(camera):
    camera = load_camera(camera)
    for built_in in list_patterns(camera):
        if not built_in.needs_arguments:
            for ids in parse_pattern(built_in.name).cycle(camera):
                assert ids, built_in.name
                assert ids <= camera.by_id.keys()


@pytest.mark.parametrize(("n_rows", "n_columns"), [(1, 1), (1, 7), (2, 2), (3, 5), (4, 4), (6, 3), (7, 7)])
@pytest.mark.parametrize("shift", [0.0, 2.1], ids=["in columns", "as bricks"])
def test_neighbours_in_a_row_are_in_different_phases_of_a_checkerboard(make_camera, n_rows, n_columns, shift):
    camera = make_camera(make_grid_positions(n_rows, n_columns, shift=shift))
    pattern = parse_pattern("ccd_checkerboard")
    assert pattern.phases(camera) == (1 if n_rows * n_columns == 1 else 2)
    first = pattern.detectors(camera)
    for row in range(n_rows):
        for column in range(n_columns - 1):
            number = row * n_columns + column
            assert (number in first) != (number + 1 in first)


def test_middles_of_even_grids_are_two_wide(make_camera):
    camera = make_camera(make_grid_positions(4, 4))
    assert select_detectors("horizontal", camera) == set(range(4, 12))
    assert select_detectors("vertical", camera) == {i for i in range(16) if i % 4 in {1, 2}}
    assert select_detectors("diagonal", camera) == {0, 5, 10, 15}
    assert select_detectors("diagonal2", camera) == {3, 6, 9, 12}
    assert select_detectors("cross(4)", camera) == set(range(16))
    # Sixteen rafts of one: the die is of rafts, the middle of an even grid is four of them.
    assert select_detectors("5-on-a-die", camera) == {5, 6, 9, 10, 0, 3, 12, 15}


def make_staggered_positions(*, is_transposed):
    """Return the layout of DECam, whose neighbouring columns are shifted by half a CCD."""
    places = [
        (4.2 * (column - 5.5), 4.2 * (row - (n - 1) / 2))
        for column, n in enumerate((3, 4, 5, 6, 6, 7, 7, 6, 6, 5, 4, 3))
        for row in range(n)
    ]
    return {f"CCD_{number}": place[::-1] if is_transposed else place for number, place in enumerate(places)}


@pytest.mark.parametrize("is_transposed", [False, True])
def test_the_patterns_of_a_staggered_mosaic_follow_the_positions(make_camera, is_transposed):
    camera = make_camera(make_staggered_positions(is_transposed=is_transposed))

    def list_positions(text):
        return {
            (round(camera.by_id[i].x_mm, 1), round(camera.by_id[i].y_mm, 1)) for i in select_detectors(text, camera)
        }

    assert max(abs(y) for _, y in list_positions("horizontal")) <= 2.1
    assert max(abs(x) for x, _ in list_positions("vertical")) <= 2.1
    assert max(abs(x - y) for x, y in list_positions("diagonal")) < 2.2
    assert list_positions("minimal") == {(-x, -y) for x, y in list_positions("minimal")}
    assert len(list_positions("minimal")) < 0.6 * 62


@pytest.mark.parametrize(
    "positions",
    [
        make_staggered_positions(is_transposed=False),
        *(make_grid_positions(*shape) for shape in [(1, 2), (2, 2), (3, 4)]),
    ],
)
def test_load_can_be_shed_down_to_one_ccd(make_camera, positions):
    camera = make_camera(positions)
    steps = list_shedding_steps(ControlState(), camera, 0)

    assert all(later < earlier for (_, earlier), (_, later) in pairwise(steps))
    assert select_detectors(steps[-1][0], camera) & steps[-2][1] == steps[-1][1]
    assert len(steps[-1][1]) == 1


def test_the_ladders_of_rubin_end_with_their_patterns():
    for name, sizes in (("LSSTComCam", [9, 4]), ("LATISS", [1])):
        assert [len(ids) for _, ids in list_shedding_steps(ControlState(), load_camera(name), 0)] == sizes


def test_the_origin_of_the_focal_plane_does_not_count(make_camera):
    here = make_camera(make_grid_positions(5, 5))
    there = make_camera({name: (x - 1234.5, y + 777.7) for name, (x, y) in make_grid_positions(5, 5).items()})
    for built_in in list_patterns(here):
        if not built_in.needs_arguments:
            assert parse_pattern(built_in.name).cycle(here) == parse_pattern(built_in.name).cycle(there)


def test_small_errors_of_placement_do_not_count(make_camera):
    exact = make_camera(make_grid_positions(7, 7))
    rough = make_camera(
        {name: (x + 0.3 * ((i * 7) % 5 - 2) / 2, y + 0.3 * ((i * 3) % 5 - 2) / 2)
         for i, (name, (x, y)) in enumerate(make_grid_positions(7, 7).items())}
    )  # fmt: skip
    for built_in in list_patterns(exact):
        if not built_in.needs_arguments:
            for a, b in zip(
                parse_pattern(built_in.name).cycle(exact), parse_pattern(built_in.name).cycle(rough), strict=True
            ):
                assert a == b, built_in.name


def test_vendors_rafts_and_slots_are_those_of_the_camera(make_camera):
    camera = make_camera({"A_1": (0, 0), "A_2": (4.2, 0), "B_1": (8.4, 0), "all_1": (12.6, 0)})
    assert select_detectors("acme", camera) == {0, 1, 2, 3}
    assert select_detectors("vendor(Acme)", camera) == {0, 1, 2, 3}
    assert select_detectors("a", camera) == {0, 1}
    assert select_detectors("slot(1)", camera) == {0, 2, 3}
    assert select_detectors("B_1", camera) == {2}
    # A raft named like a pattern is reached by raft(); the name alone is the pattern.
    assert select_detectors("all", camera) == {0, 1, 2, 3}
    assert select_detectors("raft(all)", camera) == {3}
    assert select_detectors("all_1", camera) == {3}


def test_a_camera_without_science_detectors_has_all_of_them(tmp_path):
    (tmp_path / "Corner.yaml").write_text("name: Corner\nbase: LSSTCam\ncode: XX\nonly: [R00]\n")
    camera = load_camera(str(tmp_path / "Corner.yaml"))
    assert select_detectors("all", camera) == {189, 190, 191, 192}
    assert select_detectors("guiders", camera) == {189, 190}
    assert select_detectors("~guiders", camera) == {191, 192}
    with pytest.raises(PatternError, match="e2v selects no detector of Corner"):
        select_detectors("e2v", camera)


def test_part_of_a_camera_keeps_rows_and_columns(tmp_path):
    (tmp_path / "Few.yaml").write_text("name: Few\nbase: LSSTCam\ncode: XX\nonly: [R11, R13, R22, R31, R33]\n")
    camera = load_camera(str(tmp_path / "Few.yaml"))
    full_camera = load_camera("LSSTCam")
    for text in ("ultra-minimal", "5-on-a-die"):
        assert select_detectors(text, camera) == select_detectors(text, full_camera)
    job_queue = {
        phase: select_detectors("ccd_checkerboard", full_camera, phase) & camera.by_id.keys() for phase in (0, 1)
    }
    assert set(parse_pattern("ccd_checkerboard").cycle(camera)) == {frozenset(ids) for ids in job_queue.values()}


def test_the_field_radius_comes_from_the_camera_definition(make_camera):
    bare = make_camera(make_grid_positions(3, 3))
    with pytest.raises(PatternError, match="Odd does not say where vignetting begins"):
        select_detectors("unvignetted", bare)
    # 4.2 mm of pitch at 20 arcsec/mm; corners of the lower left CCD reach 2 * sqrt(2) mm = 56.6 arcsec.
    built_in = make_camera(make_grid_positions(3, 3), unvignetted_radius_deg=0.0158)
    assert select_detectors("unvignetted", built_in) == {0}
    with pytest.raises(PatternError):
        select_detectors("unvignetted(0.0157)", built_in)


def test_the_pattern_list_omits_what_a_camera_lacks():
    camera = load_camera("LSSTComCam")
    rows = {row["name"]: row for row in describe_patterns(camera, {"mine": "0-3", "broken": "0-"})}
    assert rows["ccd_checkerboard"]["sizes"] == [4, 5]
    assert rows["ccd_checkerboard"]["phases"] == 2
    assert rows["e2v"]["sizes"] is None
    assert rows["raft"]["usage"] == "raft(RAFT,...)"
    assert rows["mine"] | {"sizes": [4], "saved": True, "expression": "0-3"} == rows["mine"]
    assert rows["broken"]["sizes"] is None
    assert {built_in.name for built_in in list_patterns()} - {built_in.name for built_in in list_patterns(camera)} == {
        "e2v", "guiders", "wavefront"
    }  # fmt: skip


def test_a_detector_is_named_in_an_expression_as_everywhere_else():
    camera = load_camera("LSSTCam")
    assert {parse_pattern(text).detectors(camera) for text in ("94", "094", "R22_S11", "r22s11")} == {frozenset({94})}

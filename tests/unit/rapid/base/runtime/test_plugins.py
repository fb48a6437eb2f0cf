"""Extensions of installed packages are found by entry point, and do no harm if they are broken."""

from pathlib import Path

import pytest

from rapid.base.runtime.plugins import definition_folders, list_entry_points, load_entry
from rapid.definitions.camera.store import list_cameras, load_camera
from rapid.definitions.exposure.formats import FitsFormat, choose_format, format_names, load_format, parse_name
from rapid.definitions.pipeline.models import PipelineRegistry
from rapid.definitions.pipeline.store import load_pipeline_registry, packaged_pipeline_registry
from rapid.errors import ConfigurationError, NotFoundError
from rapid.outside.arrival.decide import FileKind, classify_file
from rapid.system.pools import find_dedicated_pools, list_general_pools, select_pipelines_to_preload

PLUGIN_SOURCE = """
class Dots:
    reads_whole = True
    def parse_name(self, path):
        from rapid.definitions.exposure.naming import RawName
        return RawName(exposure_id=7) if path.endswith(".dots") else None
    def read(self, data, *, uri, camera):
        raise NotImplementedError
class Half:
    pass
"""
ENTRY_POINTS = """
[rapid.formats]
dots = theirs:Dots
half = theirs:Half
gone = no_such_module:Format
crash = theirs_crash:Format

[rapid.definitions]
theirs = theirs_data
"""
CAMERA_YAML = "base: LATISS\nname: DotCam\naliases: []\ncode: DC\nraw_format: dots\n"


@pytest.fixture
def plugin_package(tmp_path: Path, monkeypatch: pytest.MonkeyPatch):
    """A third-party package, laid out as pip would install it."""
    info = tmp_path / "theirs-1.dist-info"
    info.mkdir()
    (info / "METADATA").write_text("Metadata-Version: 2.1\nName: theirs\nVersion: 1\n")
    (info / "entry_points.txt").write_text(ENTRY_POINTS)
    (tmp_path / "theirs.py").write_text(PLUGIN_SOURCE)
    (tmp_path / "theirs_crash.py").write_text("1 / 0\n")
    (tmp_path / "theirs_data" / "cameras").mkdir(parents=True)
    (tmp_path / "theirs_data" / "__init__.py").touch()
    (tmp_path / "theirs_data" / "cameras" / "DotCam.yaml").write_text(CAMERA_YAML)
    monkeypatch.syspath_prepend(str(tmp_path))
    caches = (list_entry_points, definition_folders, load_format)
    for cache in caches:
        cache.cache_clear()
    yield tmp_path
    for cache in caches:
        cache.cache_clear()


def test_a_packages_camera_and_format_are_known(plugin_package):
    assert "DotCam" in list_cameras()
    camera = load_camera("DotCam")
    assert camera.raw_format == "dots"
    assert type(load_format("dots")).__name__ == "Dots"
    assert format_names() == ("fits", "crash", "dots", "gone", "half")


def test_a_camera_sees_only_files_of_its_own_format(plugin_package):
    camera, latiss = load_camera("DotCam"), load_camera("LATISS")
    fits, dots = "AT_O_20261120_000001_R00_S00.fits", "a/night.dots"
    assert [classify_file(name, camera) for name in (fits, dots)] == [FileKind.OTHER, FileKind.RAW]
    assert [classify_file(name, latiss) for name in (fits, dots)] == [FileKind.RAW, FileKind.OTHER]
    assert [classify_file(name) for name in (fits, dots, "x.txt")] == [FileKind.RAW, FileKind.RAW, FileKind.OTHER]
    assert classify_file("MC_O_20261120_000001_expectedSensors.json", camera) is FileKind.EXPECTED_SENSORS
    assert parse_name(dots).exposure_id == 7
    assert type(choose_format(dots)).__name__ == "Dots"
    assert isinstance(choose_format("nobody.knows"), FitsFormat)


@pytest.mark.parametrize(
    ("name", "error", "message"),
    [
        ("gone", ConfigurationError, "format gone: cannot import no_such_module:Format"),
        ("crash", ConfigurationError, "ZeroDivisionError"),
        ("half", ConfigurationError, "Half lacks reads_whole, parse_name, read"),
        ("dotz", NotFoundError, r"no format named dotz \(known: crash, dots, gone, half\)"),
    ],
)
def test_a_broken_format_is_named(plugin_package, name, error, message):
    with pytest.raises(error, match=message):
        load_format(name)


def test_definitions_that_cannot_be_found_are_an_error(plugin_package):
    (plugin_package / "theirs-1.dist-info" / "entry_points.txt").write_text(
        "[rapid.definitions]\nx = no_such_package\n"
    )
    list_entry_points.cache_clear()
    with pytest.raises(ConfigurationError, match="no_such_package cannot be found"):
        definition_folders("cameras")


def test_leftover_build_metadata_hides_no_package(plugin_package):
    stale = plugin_package / "first" / "rapid_analysis.egg-info"
    stale.mkdir(parents=True)
    (stale / "PKG-INFO").write_text("Metadata-Version: 2.1\nName: rapid-analysis\nVersion: 0\n")
    (stale / "entry_points.txt").write_text("[rapid.payloads]\nold = old:Old\n")
    with pytest.MonkeyPatch.context() as patch:
        patch.syspath_prepend(str(plugin_package / "first"))
        list_entry_points.cache_clear()
        assert {"old", "isr", "quality"} <= list_entry_points("rapid.payloads").keys()
    with pytest.raises(NotFoundError, match="no payload named nobody"):
        load_entry("rapid.payloads", "nobody")


# Pools


def make_registry(tmp_path: Path, pool: str) -> PipelineRegistry:
    (tmp_path / "site.yaml").write_text(
        f"""
pipelines:
  - {{name: slow, version: "1", description: d, pool: {pool}, steps: [{{payload: assemble}}]}}
  - {{name: quick, version: "1", description: d, steps: [{{payload: isr}}, {{payload: quality}}]}}
  - {{name: quicker, version: "1", description: d, steps: [{{payload: isr}}]}}
rules:
  - {{pipeline: slow, beside: true, cameras: [LATISS]}}
  - {{pipeline: quick}}
  - {{pipeline: quicker, image_types: [bias]}}
"""
    )
    return load_pipeline_registry([tmp_path])


def test_a_camera_whose_rules_ask_for_a_pool_gets_a_worker_for_it(tmp_path):
    registry = make_registry(tmp_path, "spectra")
    assert find_dedicated_pools(registry, camera="LATISS") == {"spectra": 1}
    assert find_dedicated_pools(registry, camera="LSSTCam") == {}
    assert find_dedicated_pools(packaged_pipeline_registry(), camera="LSSTCam") == {"wavefront": 1}
    assert find_dedicated_pools(packaged_pipeline_registry(), camera="LATISS") == {}


def test_a_pool_without_workers_is_left_to_all():
    assert list_general_pools("science,wavefront,build", {"wavefront": 2}) == ["science", "build"]
    assert list_general_pools("science, build", {"wavefront": 0}) == ["science", "build", "wavefront"]


def test_a_worker_warms_each_payload_of_its_pools_once(tmp_path):
    registry = make_registry(tmp_path, "spectra")
    assert list(select_pipelines_to_preload(registry, camera="LATISS", pools=["science"])) == ["quick"]
    assert list(select_pipelines_to_preload(registry, camera="LATISS", pools=["spectra"])) == ["slow"]
    assert list(select_pipelines_to_preload(registry, camera="LSSTCam", pools=["spectra"])) == []

"""Which entry of the requirements applies to an exposure, and which entries are refused."""

import pytest

from payloads.verdict.requirements import LimitedQuantity, RequirementContext, load_requirements
from rapid.errors import ConfigurationError

ENTRY_TEMPLATE = "{{require: image_quality, limit: {limit}, reason: r, source: s{more}}}"


def load_site_requirements(tmp_path, *entries):
    path = tmp_path / "requirements.yaml"
    path.write_text("requirements:\n" + "".join(f"  - {entry}\n" for entry in entries), encoding="utf-8")
    return path


def find_limit(requirements, **purpose_fields):
    own = purpose_fields.pop("own", None)
    purpose = RequirementContext(**{"camera": "LSSTCam", "image_type": "science", "band": "r", **purpose_fields})
    entry = requirements.select(purpose, exposure_limits=own).get(LimitedQuantity.IMAGE_QUALITY)
    return entry.limit if entry else None


def test_the_most_specific_entry_applies(tmp_path):
    requirements = load_requirements(
        load_site_requirements(
            tmp_path,
            ENTRY_TEMPLATE.format(limit=0.6, more=", programs: ['lens*']"),
            ENTRY_TEMPLATE.format(limit=0.9, more=", cameras: [LSSTCam]"),
            ENTRY_TEMPLATE.format(limit=1.4, more=", bands: [u]"),
            ENTRY_TEMPLATE.format(limit=2.0, more=""),
        )
    )
    assert find_limit(requirements) == 0.9
    assert find_limit(requirements, camera="LATISS") == 2.0
    assert find_limit(requirements, band="u") == 1.4
    assert find_limit(requirements, band="u", program="lens-7") == 0.6


def test_a_site_names_only_what_differs_from_the_package(tmp_path):
    packaged = load_requirements()
    requirements = load_requirements(load_site_requirements(tmp_path, ENTRY_TEMPLATE.format(limit=6.1, more="")))
    assert find_limit(requirements) == find_limit(requirements, camera="LATISS") == 6.1, (
        "it comes before the package's limits of a camera"
    )
    assert find_limit(requirements, image_type="focus") is None, "images out of focus on purpose stay without a limit"
    purpose = RequirementContext(camera="LSSTCam", image_type="science", band="r")
    assert requirements.select(purpose).keys() == packaged.select(purpose).keys()
    assert requirements.dark_sky_e_s == packaged.dark_sky_e_s

    own = tmp_path / "sky.yaml"
    own.write_text("dark_sky_e_s: {LSSTCam: {r: 25.0}, Mine: {g: 3.0}}\n", encoding="utf-8")
    skies = load_requirements(own).dark_sky_e_s
    assert skies["LSSTCam"] == packaged.dark_sky_e_s["LSSTCam"] | {"r": 25.0}
    assert skies["Mine"] == {"g": 3.0}


@pytest.mark.parametrize("key", ["min_px", "least_px"])
def test_a_limit_can_have_a_minimum_in_pixels(tmp_path, key):
    requirements = load_requirements(
        load_site_requirements(tmp_path, ENTRY_TEMPLATE.format(limit=2.0, more=f", {key}: 3"))
    )
    assert (find_limit(requirements, pixel_arcsec=0.2), find_limit(requirements, pixel_arcsec=5.0)) == (2.0, 15.0)


def test_an_exposure_can_have_its_own_requirements():
    requirements = load_requirements()
    assert find_limit(requirements, own={"image_quality": 0.7, "nonsense": 1, "sky": "dark"}) == 0.7
    assert find_limit(requirements, own={"image_quality": -1}) == find_limit(requirements)


def test_only_the_cameras_of_rubin_have_a_packaged_limit_on_the_fwhm():
    requirements = load_requirements()
    limits = [
        find_limit(requirements, camera=name) for name in ("LSSTCam", "LSSTComCam", "LATISS", "TestCam205", "Else")
    ]
    assert limits == [1.3, 1.3, 1.8, None, None]
    assert find_limit(requirements, image_type="cwfs") is None


@pytest.mark.parametrize(
    ("entry", "named"),
    [
        pytest.param(
            "{require: beauty, limit: 1, reason: r, source: s}",
            "no quantity or metric beauty; the nearest are",
            id="unknown",
        ),
        pytest.param("{require: sky, limit: 0, reason: r, source: s}", "requirements.0.limit", id="zero"),
        pytest.param(
            "{require: usable, limit: 95, reason: r, source: s}",
            "requirements.0.limit: {file}: must be a fraction up to 1, not 95 (line 2)",
            id="per cent",
        ),
        pytest.param(
            "{require: sky, limt: 1, reason: r, source: s}",
            "requirements.0.limt: {file}: there is no such field; did you mean limit? (line 2)",
            id="misspelt",
        ),
        pytest.param(
            "{require: sky, limit: 1, reason: '', source: s}",
            "requirements.0.reason: {file}: must not be empty (line 2)",
            id="empty reason",
        ),
        pytest.param("[", "requirements", id="no YAML"),
    ],
)
def test_a_mistake_names_the_entry(tmp_path, entry, named):
    path = load_site_requirements(tmp_path, entry)
    with pytest.raises(ConfigurationError) as caught:
        load_requirements(path)
    assert named.replace("{file}", str(path)) in caught.value.message


def test_a_file_that_is_changed_is_read_again(tmp_path):
    path = load_site_requirements(tmp_path, ENTRY_TEMPLATE.format(limit=0.9, more=""))
    assert find_limit(load_requirements(path)) == 0.9
    load_site_requirements(tmp_path, ENTRY_TEMPLATE.format(limit=0.85, more=""))
    assert find_limit(load_requirements(path)) == 0.85

"""A newcomer follows each tutorial, and types the README's lines for their own raws."""

import pytest

from tests.support.manual.newcomer import Newcomer, shell_blocks
from tests.support.manual.tutorials import TUTORIALS
from tests.support.small_cameras import write_small_camera


@pytest.mark.slow("simulates a night, and starts the whole system up to three times")
@pytest.mark.timeout(600)
@pytest.mark.parametrize("name", TUTORIALS)
def test_a_tutorial_gives_what_it_promises(tmp_path, name):
    TUTORIALS[name](Newcomer(tmp_path, is_forking=True), lambda *_: None)


@pytest.mark.slow("starts the whole system from a shell, as in production")
@pytest.mark.usefixtures("with_plots")
def test_the_readme_leads_to_a_verdict_and_every_missing_picture_has_a_reason(tmp_path):
    lines, replay_lines = shell_blocks("README.md")
    user = Newcomer(tmp_path)
    (tmp_path / "data/raws").mkdir(parents=True)
    (raw,) = write_small_camera(tmp_path / "data/raws", n=1)
    with user.running(lines) as system:
        display = system.display
        user.is_forking = True
        user.repeat("rapid status", until=r"Verdict on \S+.*: ")
        assert "psf_fwhm_arcsec" in user.type("rapid process /data/raws/*.fits")
        assert "night.zip: 1 exposure, 1 raw" in user.type(replay_lines)  # The check exits with 0 only if they agree.
        whole = raw.read_bytes()
        (tmp_path / "data/raws/cut.fits").write_bytes(whole[:100_000])
        (tmp_path / "data/raws/raw.fits.tmp").write_bytes(whole)
        (tmp_path / "site/copy.fits").write_bytes(whole)
        assert "the file is incomplete: 100000 of at least 482880 bytes" in user.type("rapid status cut.fits")
        assert "is ignored" in user.type("rapid status raw.fits.tmp")
        assert "outside the watched folder" in user.type("rapid status copy.fits")
        user.repeat("rapid status", until="quarantined .*cut.fits: the file is incomplete")
        assert "has no results" in user.type("rapid status 2026111900001")
        assert "cut.fits" in user.repeat(f"curl -sS {display}api/now", until="cannot be read")

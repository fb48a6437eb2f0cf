"""A command replaces only its own unchanged output."""

import io

import pytest
from PIL import Image
from typer.testing import CliRunner

from rapid.cli import app
from rapid.cli.output_files import write_output
from rapid.errors import RefusedError


def make_png() -> bytes:
    Image.new("L", (2, 2)).save(png := io.BytesIO(), "PNG")
    return png.getvalue()


@pytest.mark.parametrize("content", [b"<!doctype html><p>A night</p>", b"%PDF-1.4\nplot\n%%EOF\n", make_png()], ids=len)
def test_only_an_unchanged_output_is_replaced_without_force(tmp_path, content):
    path = tmp_path / "output"
    for _ in range(2):
        write_output(path, content, force=False)
    for own_version in (content, path.read_bytes()[:20] + b"my note" + path.read_bytes()[20:]):
        path.write_bytes(own_version)
        with pytest.raises(RefusedError, match="--force"):
            write_output(path, content, force=False)
        assert path.read_bytes() == own_version
    write_output(path, content, force=True)
    assert b"my note" not in path.read_bytes()


def test_a_picture_stays_valid(tmp_path):
    write_output(tmp_path / "plot.png", make_png(), force=False)
    with Image.open(tmp_path / "plot.png") as image:
        image.verify()
        assert image.size == (2, 2)


def test_a_page_that_the_shell_adds_to_the_raws_is_not_taken_for_the_report(tmp_path):
    (log := tmp_path / "log.html").write_text("<p>Dome open</p>")
    outcome = CliRunner().invoke(app, ["judge", str(tmp_path / "light.fits"), str(log), "--report"])
    assert isinstance(outcome.exception, RefusedError)
    assert log.read_text() == "<p>Dome open</p>"


def test_a_list_of_redis_users_is_replaced_only_if_it_has_no_other_user(tmp_path):
    users = tmp_path / "users.acl"
    command = ["acl", "--camera", "LSSTCam", "--passwords", str(tmp_path / "passwords"), "--output", str(users)]
    assert [CliRunner().invoke(app, command).exit_code for _ in range(2)] == [0, 0]
    users.write_text(users.read_text() + "user admin on >secret +@all\n")
    assert isinstance(CliRunner().invoke(app, command).exception, RefusedError)

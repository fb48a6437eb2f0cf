"""Every frame of a night's movie shows the right exposure."""

import io
from functools import partial

import av
import cv2
import numpy as np
import pytest

from payloads.focal_plane.movie import (
    CAPTION_HEIGHT_PX,
    MAX_FRAME_SIDE_PX,
    choose_frame_rate,
    choose_shown,
    format_caption,
    make_frame,
    update_movie,
)
from payloads.movie import encode, extract_tail, join
from tests.support.records import make_summary

TEN_LEVELS = list(range(20, 220, 20))


def make_jpeg(level: int, shape=(300, 400)) -> bytes:
    return cv2.imencode(".jpg", np.full(shape, level, np.uint8))[1].tobytes()


def make_movie(levels, stored=None, made=None):
    """Return a movie of uniform frames, and add the levels of those that are drawn to ``made``."""

    def draw(level):
        if made is not None:
            made.append(level)
        return make_frame(make_jpeg(level), caption=f"frame {level}")

    return update_movie(stored, {str(level): partial(draw, level) for level in levels})[0]


def read_levels(movie):
    with av.open(io.BytesIO(movie)) as container:
        return [int(frame.to_ndarray(format="gray")[300, 300]) for frame in container.decode(video=0)]


def test_frames_are_decoded_in_order_with_their_grey_levels():
    levels = [30, 90, 150, 210, 60]
    movie = make_movie(levels)
    assert movie[4:8] == b"ftyp"
    assert movie.find(b"moov") < movie.find(b"mdat"), "a player would have to load all of it first"
    with av.open(io.BytesIO(movie)) as container:
        shown = [frame.to_ndarray(format="gray") for frame in container.decode(video=0)]
        assert float(container.streams.video[0].average_rate) == 4.0
    assert [frame.shape for frame in shown] == [(MAX_FRAME_SIDE_PX + CAPTION_HEIGHT_PX, MAX_FRAME_SIDE_PX)] * len(
        levels
    )
    actual = [int(np.median(frame[MAX_FRAME_SIDE_PX // 2 - 50 : MAX_FRAME_SIDE_PX // 2 + 50])) for frame in shown]
    assert np.abs(np.array(actual) - levels).max() < 12


def test_the_end_of_a_movie_has_its_last_frames():
    levels = [30, 90, 150, 210, 60, 120, 180, 40, 100]
    end = extract_tail(make_movie(levels), n_frames=3)
    with av.open(io.BytesIO(end)) as container:
        shown = [int(np.median(frame.to_ndarray(format="gray"))) for frame in container.decode(video=0)]
    whole = make_movie(levels[4:])  # a key frame begins each second
    with av.open(io.BytesIO(whole)) as container:
        assert len(shown) == len(list(container.decode(video=0))) == 5
    assert len(extract_tail(whole, n_frames=50)) > len(end) // 2


@pytest.mark.parametrize("shape", [(300, 400), (4000, 900), (2, 2), (1, 50)])
def test_any_mosaic_fits_a_frame(shape):
    assert make_frame(make_jpeg(100, shape), caption="r_57 — ″").shape == (
        MAX_FRAME_SIDE_PX + CAPTION_HEIGHT_PX,
        MAX_FRAME_SIDE_PX,
    )


@pytest.mark.parametrize("data", [b"", b"no picture", make_jpeg(10)[:40]])
def test_data_that_are_not_a_picture_are_refused(data):
    with pytest.raises(ValueError, match="not a picture"):
        make_frame(data, caption="")


def test_a_night_without_frames_has_no_movie():
    assert update_movie(None, {"a": lambda: None}) == (None, [])
    with pytest.raises(ValueError, match="needs frames"):
        encode([], height=2, width=2)


@pytest.mark.parametrize(("n", "rate"), [(1, 4), (400, 4), (1000, 10), (3000, 20)])
def test_a_long_night_plays_faster(n, rate):
    assert choose_frame_rate(n) == rate


def test_the_caption_shows_missing_detectors():
    summary = make_summary(7, n_finished=3, n_expected=9, info={"physical_filter": "r_57", "object_name": "DEEP"})
    assert format_caption(summary) == "20261120 000007  science  r_57  DEEP  FWHM 0.80 arcsec  3/9"


def test_an_unchanged_movie_is_neither_drawn_nor_encoded():
    movie, made = make_movie([30, 90, 150]), []
    assert make_movie([30, 90, 150], movie, made) is movie
    assert not made


@pytest.mark.parametrize(
    ("levels", "n_encoded"),
    [
        pytest.param([*TEN_LEVELS, 230], 1, id="a new frame"),
        pytest.param([*TEN_LEVELS[:9], 230, TEN_LEVELS[9]], 3, id="a late frame"),
        pytest.param(TEN_LEVELS[:8], 0, id="withdrawn frames"),
        pytest.param([230, *TEN_LEVELS], 11, id="a new first frame"),
    ],
)
def test_only_the_frames_from_the_first_change_on_are_encoded(levels, n_encoded):
    made = []
    assert read_levels(make_movie(levels, make_movie(TEN_LEVELS), made)) == pytest.approx(levels, abs=8)
    assert len(set(made)) <= n_encoded


def test_an_extended_movie_gets_the_frame_rate_of_its_length(monkeypatch):
    stored = make_movie(TEN_LEVELS[:3])
    monkeypatch.setattr("payloads.focal_plane.movie.MAX_DURATION_S", 1.0)
    with av.open(io.BytesIO(make_movie(TEN_LEVELS, stored))) as container:
        assert [frame.time for frame in container.decode(video=0)] == pytest.approx(np.arange(10) / 10)


def test_a_frame_that_cannot_be_made_is_left_out_until_it_can():
    makers = {name: lambda: make_frame(make_jpeg(100), caption="") for name in "abc"}
    movie, names = update_movie(None, makers | {"b": lambda: None})
    assert names == ["a", "c"]
    assert update_movie(movie, makers | {"b": lambda: None})[0] is movie
    assert update_movie(movie, makers)[1] == ["a", "b", "c"]


def test_a_damaged_movie_or_one_of_another_encoder_is_replaced():
    other = join([(encode([np.zeros((16, 16), np.uint8)], height=16, width=16), 1)], frames_per_s=4, comment="30")
    for stored in (b"no movie", other):
        assert read_levels(make_movie([30, 90], stored)) == pytest.approx([30, 90], abs=8)


def test_the_start_of_a_very_long_night_moves_in_large_steps():
    assert [choose_shown(range(n))[0] for n in (3000, 3001, 3250, 3251)] == [0, 250, 250, 500]

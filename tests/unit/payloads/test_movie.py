"""Every frame of a night's movie shows the right exposure."""

import io

import av
import cv2
import numpy as np
import pytest

from payloads.focal_plane.movie import (
    CAPTION_HEIGHT_PX,
    MAX_FRAME_SIDE_PX,
    FrameStore,
    choose_frame_rate,
    encode_frame,
    encode_movie,
    format_caption,
    make_frame,
)
from payloads.movie import extract_tail
from tests.support.records import make_summary


def make_jpeg(level: int, shape=(300, 400)) -> bytes:
    return cv2.imencode(".jpg", np.full(shape, level, np.uint8))[1].tobytes()


def test_frames_are_decoded_in_order_with_their_grey_levels():
    levels = [30, 90, 150, 210, 60]
    frames = [encode_frame(make_frame(make_jpeg(level), caption=f"frame {level}")) for level in levels]
    movie = encode_movie(frames, frames_per_s=4)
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
    frames = [encode_frame(make_frame(make_jpeg(level), caption="")) for level in levels]
    end = extract_tail(encode_movie(frames, frames_per_s=4), n_frames=3)
    with av.open(io.BytesIO(end)) as container:
        shown = [int(np.median(frame.to_ndarray(format="gray"))) for frame in container.decode(video=0)]
    whole = encode_movie(frames[4:], frames_per_s=4)  # a key frame begins each second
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


def test_a_movie_without_frames_is_refused():
    with pytest.raises(ValueError, match="needs frames"):
        encode_movie([], frames_per_s=4)


@pytest.mark.parametrize(("n", "rate"), [(1, 4), (400, 4), (1000, 10), (3000, 20)])
def test_a_long_night_plays_faster(n, rate):
    assert choose_frame_rate(n) == rate


def test_the_caption_shows_missing_detectors():
    summary = make_summary(7, n_finished=3, n_expected=9, info={"physical_filter": "r_57", "object_name": "DEEP"})
    assert format_caption(summary) == "20261120 000007  science  r_57  DEEP  FWHM 0.80 arcsec  3/9"


def test_frames_are_stored_until_they_are_dropped():
    kept = FrameStore()
    for name in "abc":
        kept.put(name, name.encode())
    kept.put("b", b"new")
    kept.keep_only(["b", "c", "d"])
    assert ("a" in kept, "b" in kept, "d" in kept) == (False, True, False)
    assert list(kept.read(["c", "b"])) == [b"c", b"new"]
    with pytest.raises(KeyError):
        list(kept.read(["a"]))
    kept.keep_only([])
    assert "b" not in kept

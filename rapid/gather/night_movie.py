"""Bring the stored movie of a night up to date with its mosaics."""

from collections.abc import Iterable
from functools import partial

import numpy as np
import structlog
from numpy.typing import NDArray

from payloads.focal_plane.movie import (
    CAPTION_HEIGHT_PX,
    MAX_FRAME_SIDE_PX,
    MovieInfo,
    choose_frame_rate,
    choose_shown,
    format_caption,
    make_frame,
    name_frame,
    update_movie,
)
from rapid.errors import NotFoundError, RapidError
from rapid.gather.additions import CONTENT_TYPES
from rapid.gather.plot_messages import NightTask
from rapid.stores.products.naming import night_key
from rapid.stores.products.store import ProductsStore
from rapid.stores.results.models import ExposureSummary

log = structlog.get_logger()


class NightMovie:
    """The frames that the movie of a night should have."""

    def __init__(self, task: NightTask, products: ProductsStore) -> None:
        self._task, self._products = task, products
        self._frames: dict[int, tuple[int, str, str]] = {}

    def follow(self, summaries: Iterable[ExposureSummary]) -> Iterable[ExposureSummary]:
        """Yield the summaries of the night, and note the mosaic of each exposure's pipeline with the most detectors."""
        for summary in summaries:
            n_detectors = self._frames.get(summary.exposure, (0,))[0]
            if "mosaic" in summary.products and summary.n_expected >= n_detectors:
                self._frames[summary.exposure] = summary.n_expected, summary.products["mosaic"], format_caption(summary)
            yield summary

    def store(self) -> dict[str, str]:
        """Store the movie and its metadata, and return their keys by kind; none for a night without mosaics."""
        task = self._task
        movie_key, info_key = (
            night_key(task.camera, task.day_obs, run=task.run, kind="movie", extension=extension)
            for extension in ("mp4", "json")
        )
        try:
            stored = self._products.get(movie_key)
        except NotFoundError:
            stored = None

        ids = {name_frame(*self._frames[one][1:]): one for one in choose_shown(sorted(self._frames))}
        makers = {name: partial(self._make_frame, *self._frames[one][1:]) for name, one in ids.items()}
        movie, names = update_movie(stored, makers)
        if movie is None:
            return {}

        info = MovieInfo(
            frames_per_s=choose_frame_rate(len(names)),
            exposures=[ids[name] for name in names],
            width=MAX_FRAME_SIDE_PX,
            height=MAX_FRAME_SIDE_PX + CAPTION_HEIGHT_PX,
        )
        if movie is not stored:
            self._products.put(movie_key, movie, content_type=CONTENT_TYPES["mp4"])
        self._products.put(info_key, info.model_dump_json().encode(), content_type=CONTENT_TYPES["json"])
        return {"movie": movie_key, "movie_info": info_key}

    def _make_frame(self, key: str, caption: str) -> NDArray[np.uint8] | None:
        try:
            return make_frame(self._products.get(key), caption=caption)
        except (RapidError, ValueError) as error:
            log.warning("movie frame skipped", key=key, error=str(error))
            return None

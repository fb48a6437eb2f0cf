"""Build the messages for RubinTV's bucket from queued exposures, summaries and nights.

This module queues messages, and the outbox sends them. Contents are built from the products and results stores when they
are sent, so nothing here needs to survive a restart.
"""

import itertools
import json
import threading
from collections import OrderedDict
from collections.abc import Callable, Mapping
from dataclasses import dataclass, replace
from datetime import datetime
from functools import partial

import structlog

from payloads.focal_plane.timeline import timeline_picture
from payloads.focal_plane.witness_picture import witness_picture
from payloads.movie import extract_tail
from rapid.base.runtime.clock import utc_now
from rapid.base.runtime.lru_cache import LruCache
from rapid.coordination.publishing.status import SentRow
from rapid.definitions.camera.models import Camera
from rapid.definitions.exposure.ids import chronological_key, exposure_id_to_seq_num
from rapid.errors import NotFoundError, StoreError
from rapid.job_queue.models import PROMPT
from rapid.publish.messages import OutboxMessage
from rapid.publish.outbox import Outbox
from rapid.rubin.rubintv.bucket import list_objects
from rapid.rubin.rubintv.decide import (
    Precedence,
    QueuedExposure,
    find_product,
    get_extension,
    get_precedence,
    shows_pictures_of,
)
from rapid.rubin.rubintv.keys import (
    WHOLE_NIGHT_SEQ,
    format_day_obs,
    image_key,
    metadata_key,
    report_plot_key,
    report_text_key,
)
from rapid.rubin.rubintv.models import MOVIES, CameraSpec, ChannelSpec, RubinTVConfig
from rapid.rubin.rubintv.night import PublishedNight, dump
from rapid.rubin.rubintv.night_report import NightFigure, draw_figure, list_figures, report_texts
from rapid.stores.nightlog.night import keep_only_reported_metrics
from rapid.stores.products.naming import StoredFile, night_key
from rapid.stores.products.store import ListableStore, ProductsStore
from rapid.stores.results.models import ExposureSummary
from rapid.stores.results.store import ResultsStore

log = structlog.get_logger()

CONTENT_TYPES = {"jpg": "image/jpeg", "jpeg": "image/jpeg", "png": "image/png", "mp4": "video/mp4"}

RANK_TABLE, RANK_STORED_IMAGE, RANK_DRAWN_IMAGE, RANK_NIGHT = 0, 1, 2, 3
"""Priorities, most urgent first: the table, stored pictures, pictures to be drawn, and products of the whole night."""

VERSIONS_PER_EPOCH = 1_000_000
"""Larger than any summary version. A message's version is this times the key's epoch (see `_ShownPicture`), plus the
summary's version."""

MAX_SEEN_VERSIONS = 5000
"""Number of summary versions that are remembered. A night has about three thousand."""

N_RECENT_MOVIE_FRAMES = 50
"""Number of frames in the movie of the latest exposures, which is half an hour of a survey."""

N_NIGHTS_IN_MEMORY = 3
"""Nights kept in memory; an older one is read again if it changes."""


@dataclass(frozen=True)
class _ShownPicture:
    """The picture that a channel shows for an exposure.

    Attributes
    ----------
    precedence
        Decides between the pictures of several pipelines: first by the order of the channel's products, then by pipeline.
    epoch
        How often another pipeline has taken over, so that its picture gets a higher version than all earlier ones.
    obsolete
        Keys of earlier pictures with another file type.
    """

    key: str
    pipeline: str
    precedence: tuple[int, Precedence]
    epoch: int = 0
    obsolete: tuple[str, ...] = ()


class BucketDestination:
    """RubinTV's bucket as the destination of an outbox."""

    name = "rubintv"

    def __init__(self, bucket: ProductsStore) -> None:
        self._bucket = bucket

    def send(self, message: OutboxMessage, data: bytes) -> None:
        """Write an object."""
        self._bucket.put(message.key, data, content_type=message.content_type)

    def remove(self, key: str) -> None:
        """Remove an object."""
        self._bucket.delete(key)


class RubinTVPublisher:
    """Builds the outbox messages that put one camera's tables, images and night reports into RubinTV's bucket.

    Parameters
    ----------
    witness
        Returns the id of the witness detector, the one detector that RubinTV shows in detail. It must not block.
    links
        Links in the night report: address by title.
    rubintv_version
        The major version of the RubinTV that shows the night report.
    """

    def __init__(
        self,
        catalogue: RubinTVConfig,
        camera: Camera,
        results: ResultsStore,
        products: ProductsStore,
        bucket: ListableStore,
        outbox: Outbox,
        *,
        witness: Callable[[], int] | None = None,
        links: Mapping[str, str] | None = None,
        rubintv_version: int = 2,
    ) -> None:
        self.catalogue = catalogue
        self.camera = camera
        self.nights: OrderedDict[int, PublishedNight] = OrderedDict()
        self._results = results
        self._products = products
        self._bucket = bucket
        self._outbox = outbox
        self._get_witness_detector = witness or (lambda: camera.witness_detector)
        self._links = dict(links or {})
        self._rubintv_version = rubintv_version
        self.on_published: Callable[[float], None] = lambda _seconds: None
        """Called with the time from an exposure's first summary to its row in the bucket [s]."""

        self.on_row: Callable[[SentRow], None] = lambda _row: None
        """Called with every version of a summary once the table in the bucket has it."""

        self._unsent_rows: LruCache[str, SentRow] = LruCache(MAX_SEEN_VERSIONS)
        self._seen_versions: LruCache[str, None] = LruCache(MAX_SEEN_VERSIONS)
        self._version_counter = itertools.count(1)
        self._cells: dict[str, _ShownPicture] = {}
        self._movie_key_by_folder: dict[str, str] = {}
        self._timeline_lock = threading.Lock()
        self._cached_timeline: tuple[tuple[object, ...], bytes | None] | None = None

    # Events

    def put(
        self, update: ExposureSummary | QueuedExposure, *, day_obs: int, uploads: Mapping[str, datetime] | None = None
    ) -> bool:
        """Add a summary or a queued exposure; return whether anything changed.

        A picture is not made again if ``uploads`` has a time for its key that is later than the summary.
        """
        night = self.get_night(day_obs)
        if not night.put(update):
            return False
        if isinstance(update, ExposureSummary):
            self._enqueue_pictures(update, uploads or {})
        self._enqueue_tables(night, update)
        return True

    def get_night(self, day_obs: int) -> PublishedNight:
        """Return a night, and create an empty one if it is not in memory. The role's `read_night` fills in past nights."""
        night = self.nights.get(day_obs)
        if night is None:
            night = self.nights[day_obs] = PublishedNight(self.catalogue, day_obs)
            while len(self.nights) > N_NIGHTS_IN_MEMORY:
                self._evict_night(min(self.nights, key=lambda day: (day == day_obs, day)))
        return night

    def _evict_night(self, day_obs: int) -> None:
        del self.nights[day_obs]
        day = f"/{format_day_obs(day_obs)}/"
        self._cells = {cell: picture for cell, picture in self._cells.items() if day not in cell}

    def list_objects(self, day_obs: int) -> dict[str, StoredFile]:
        """Return a night's objects in the bucket, by key. This call blocks.

        Raises
        ------
        RapidError
            Raised if the bucket is unavailable.
        """
        objects: dict[str, StoredFile] = {}
        for camera in self.catalogue.cameras:
            objects |= list_objects(self._bucket, f"{camera.name}/{format_day_obs(day_obs)}")
        return objects

    def set_known_objects(self, objects: Mapping[str, StoredFile]) -> None:
        """Record the bucket's contents, so that they are not sent again and the next movie replaces the old one."""
        self._outbox.record_checksums({key: file.revision for key, file in objects.items()})
        for key in sorted(objects):
            if key.endswith(".mp4"):
                self._movie_key_by_folder[key.rsplit("/", 2)[0]] = key

    # The table

    def _enqueue_tables(self, night: PublishedNight, update: ExposureSummary | QueuedExposure) -> None:
        if isinstance(update, ExposureSummary):
            self._record_unsent(update)
        gathered_at = update.gathered_at if isinstance(update, ExposureSummary) and update.version == 1 else None
        for number, camera in enumerate(self.catalogue.cameras):
            if not camera.columns or (camera.rows == "with_products" and not night.has_rows(camera.name)):
                continue
            included_rows: list[SentRow] = []  # the versions in the document when it was built
            self._outbox.enqueue(
                OutboxMessage(
                    metadata_key(camera.name, night.day_obs),
                    self._table_builder(night, camera.name, included_rows),
                    version=next(self._version_counter),
                    rank=(RANK_TABLE, -night.day_obs, number),
                    content_type="application/json",
                    on_sent=self._on_sent(gathered_at, included_rows) if number == 0 else (lambda: None),
                )
            )

    def _record_unsent(self, update: ExposureSummary) -> None:
        """Record when a version was first seen. The same version with added plots does not count."""
        row = SentRow.seen(BucketDestination.name, update, utc_now())
        if row is not None and row.field not in self._seen_versions:
            self._seen_versions[row.field] = None
            self._unsent_rows[row.field] = row

    def _table_builder(self, night: PublishedNight, name: str, included_rows: list[SentRow]) -> Callable[[], bytes]:
        def make() -> bytes:
            included_rows[:] = [
                row for row in list(self._unsent_rows.values()) if night.has(row.exposure, row.pipeline)
            ]
            return night.document(name)

        return make

    def _on_sent(self, gathered_at: datetime | None, included_rows: list[SentRow]) -> Callable[[], None]:
        def mark_sent() -> None:
            for row in included_rows:
                if self._unsent_rows.pop(row.field, None) is not None:
                    self.on_row(row.sent_now())
            if gathered_at is not None:
                self.on_published(max((utc_now() - gathered_at).total_seconds(), 0.0))

        return mark_sent

    # Pictures

    def _enqueue_pictures(self, summary: ExposureSummary, uploads: Mapping[str, datetime]) -> None:
        reduced = keep_only_reported_metrics(summary)  # After a start, the pictures of two whole nights wait.
        for camera in self.catalogue.cameras:
            for channel, spec in camera.channels.items():
                try:
                    self._enqueue_picture(camera, channel, spec, summary, reduced, uploads)
                except ValueError as error:
                    log.warning("picture is skipped", channel=channel, exposure_id=summary.exposure, error=str(error))

    def _enqueue_picture(
        self,
        camera: CameraSpec,
        channel: str,
        spec: ChannelSpec,
        summary: ExposureSummary,
        reduced: ExposureSummary,
        uploads: Mapping[str, datetime],
    ) -> None:
        make: Callable[[], bytes | None]
        if spec.pipelines and summary.pipeline not in spec.pipelines:
            return
        is_shown = shows_pictures_of(camera, summary)
        can_draw = bool(summary.n_finished) and not summary.is_build
        # Operators may choose any detector as the witness, so its pictures do not depend on `is_shown`.
        has_witness = can_draw and self._get_witness_detector() in summary.detectors
        product_index = len(spec.products)
        if is_shown and (match := find_product(spec, summary)) is not None:
            entry, product = match
            product_index = spec.products.index(entry)
            extension = get_extension(product) or "png"
            rank = RANK_STORED_IMAGE
            make = partial(self._products.get, product)
        elif spec.make == "witness" and has_witness:
            extension, rank, make = "jpg", RANK_DRAWN_IMAGE, partial(self._draw_witness, reduced)
        elif spec.make == "stars" and has_witness and summary.metrics.get("n_psf_stars_median"):
            extension, rank, make = "png", RANK_DRAWN_IMAGE, partial(self._draw_stars, reduced)
        elif spec.make == "timeline" and is_shown and can_draw:
            extension, rank, make = "png", RANK_DRAWN_IMAGE, partial(self._draw_timeline, reduced)
        else:
            return
        key = image_key(camera.name, summary.day_obs, channel, summary.seq_num, extension)
        cell = key.rpartition("/")[0]
        previous = self._cells.get(cell)
        picture = _ShownPicture(key, summary.pipeline, (-product_index, get_precedence(summary)))
        if previous is not None:
            is_other_pipeline = previous.pipeline != picture.pipeline
            if is_other_pipeline and previous.precedence > picture.precedence:
                return
            obsolete = tuple({previous.key, *previous.obsolete} - {key})
            picture = replace(picture, epoch=previous.epoch + is_other_pipeline, obsolete=obsolete)
        is_needed = key not in uploads or not summary.gathered_at or uploads[key] < summary.gathered_at
        is_accepted = self._outbox.enqueue(
            OutboxMessage(
                key,
                # A picture of another file type has another key, so the outbox cannot know that it replaces this one.
                lambda: make() if is_needed and self._cells.get(cell, picture).key == key else None,
                version=picture.epoch * VERSIONS_PER_EPOCH + summary.version,
                rank=(rank, -summary.exposure),
                content_type=CONTENT_TYPES[extension],
                obsolete=picture.obsolete,
            )
        )
        if is_accepted:
            self._cells[cell] = picture

    def _read_witness_product(self, summary: ExposureSummary, kind: str) -> tuple[bytes, str] | None:
        """Return a product of the witness detector and a title for its picture, or None if there is no such product."""
        detector = self._get_witness_detector()
        results = self._results.results(
            summary.exposure, camera=summary.camera, run=summary.run, pipeline=summary.pipeline, detector=detector
        )
        if not results or kind not in results[0].products:
            return None
        title = f"{summary.camera} {summary.day_obs} {summary.seq_num}  {results[0].detector_name} ({detector})"
        return self._products.get(results[0].products[kind]), title

    def _draw_witness(self, summary: ExposureSummary) -> bytes | None:
        product = self._read_witness_product(summary, "binned")
        return None if product is None else witness_picture(product[0], title=product[1])

    def _draw_stars(self, summary: ExposureSummary) -> bytes | None:
        from payloads.focus.star_plot import plot_stars  # matplotlib would delay the role's start

        product = self._read_witness_product(summary, "stars")
        return None if product is None else plot_stars(json.loads(product[0]), title=product[1])

    def _draw_timeline(self, summary: ExposureSummary) -> bytes | None:
        cache_key = (summary.exposure, summary.pipeline, summary.version, summary.gathered_at)
        with self._timeline_lock:  # two cameras show the same picture, so draw it once
            if self._cached_timeline is None or self._cached_timeline[0] != cache_key:
                results = self._results.results(
                    summary.exposure, camera=summary.camera, run=summary.run, pipeline=summary.pipeline
                )
                self._cached_timeline = (cache_key, timeline_picture(summary, results))
            return self._cached_timeline[1]

    # The night as a whole

    def offer_report(self, day_obs: int, *, is_over: bool, last_frame: int | None) -> None:
        """Queue the current report, plots and movie of a night.

        Parameters
        ----------
        last_frame
            Sequence number of the last frame of the night's movie; None if there is no movie.
        is_over
            Whether the night has ended and its movie is final.
        """
        night = self.nights.get(day_obs)
        if night is None or not night.n_exposures:
            return
        night_summary = night.summarise()
        for camera in self.catalogue.cameras:
            if camera.night_report and night_summary.exposures:
                self._enqueue_night_object(
                    report_text_key(camera.name, day_obs), lambda: self._make_report_texts(night), "application/json"
                )
                for figure in list_figures():
                    if figure.has_enough_points(night_summary):
                        key = report_plot_key(camera.name, day_obs, figure.group, figure.name)
                        self._enqueue_night_object(key, partial(self._draw_figure, figure, night), "image/png")
            for channel, spec in camera.channels.items():
                if spec.make in MOVIES and last_frame is not None:
                    n_frames = N_RECENT_MOVIE_FRAMES if spec.make == "last_movie" else None
                    self._enqueue_movie(
                        camera, channel, night, WHOLE_NIGHT_SEQ if is_over else last_frame, n_frames=n_frames
                    )

    def _enqueue_night_object(self, key: str, make: Callable[[], bytes | None], content_type: str) -> None:
        self._outbox.enqueue(
            OutboxMessage(key, make, version=next(self._version_counter), rank=(RANK_NIGHT,), content_type=content_type)
        )

    def _make_report_texts(self, night: PublishedNight) -> bytes:
        links = {title: url.replace("{day_obs}", str(night.day_obs)) for title, url in self._links.items()}
        texts = report_texts(
            night.summarise(),
            camera=self.camera,
            day_obs=night.day_obs,
            links=links,
            rubintv_version=self._rubintv_version,
        )
        return dump(texts)

    def _draw_figure(self, figure: NightFigure, night: PublishedNight) -> bytes:
        return draw_figure(figure, night.summarise(), camera=self.camera.name, day_obs=night.day_obs)

    def _enqueue_movie(
        self, camera: CameraSpec, channel: str, night: PublishedNight, last_seq_num: int | str, *, n_frames: int | None
    ) -> None:
        """Queue the movie of a night under the number of its last frame, and as final once the night is over.

        RubinTV's players load a movie again only if its file name changes.

        Parameters
        ----------
        n_frames
            Number of frames at its end to show; None for all.
        """
        key = image_key(camera.name, night.day_obs, channel, last_seq_num, "mp4")
        folder = key.rsplit("/", 2)[0]
        previous_key = self._movie_key_by_folder.get(folder)
        if (
            previous_key is not None
            and previous_key.endswith(f"_{WHOLE_NIGHT_SEQ}.mp4")
            and last_seq_num != WHOLE_NIGHT_SEQ
        ):
            return
        obsolete = (previous_key,) if previous_key is not None and previous_key != key else ()
        self._outbox.enqueue(
            OutboxMessage(
                key,
                lambda: self._read_movie(night.day_obs, n_frames),
                version=next(self._version_counter),
                rank=(RANK_NIGHT, 1),
                content_type="video/mp4",
                obsolete=obsolete,
                on_sent=lambda: self._movie_key_by_folder.__setitem__(folder, key),
            )
        )

    def _read_movie(self, day_obs: int, n_frames: int | None) -> bytes:
        movie = self._products.get(self._night_product(day_obs, "mp4"))
        return movie if n_frames is None else extract_tail(movie, n_frames=n_frames)

    def _night_product(self, day_obs: int, extension: str) -> str:
        return night_key(self.camera.name, day_obs, run=PROMPT, kind="movie", extension=extension)

    def last_frame(self, day_obs: int) -> int | None:
        """Return the sequence number of the last frame of a night's movie; None if there is no movie. Blocks."""
        try:
            exposures = json.loads(self._products.get(self._night_product(day_obs, "json")))["exposures"]
            return exposure_id_to_seq_num(max(map(int, exposures), key=chronological_key))
        except NotFoundError:
            return None
        except (StoreError, ValueError, TypeError, KeyError) as error:
            log.warning("movie is skipped", day_obs=day_obs, error=str(error))
            return None

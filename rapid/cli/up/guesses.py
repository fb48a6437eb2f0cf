"""Print what `rapid up` guesses about arriving files, and revise a guess when later files contradict it."""

import contextlib
import tempfile
import threading
from collections.abc import Callable, Iterator
from functools import cache
from pathlib import Path
from typing import NamedTuple
from zlib import crc32

from payloads.raw.camera_samples import merged_header, read_image_type
from rapid.base.runtime.atomic_files import write_atomically
from rapid.base.text.plain_text import one_line
from rapid.base.text.site_files import list_yaml_files, read_yaml
from rapid.cli.camera.new import choose_raws, find_raws, scan_headers, write_new_camera
from rapid.cli.stores import Stores
from rapid.definitions.exposure.header_values import HeaderValues
from rapid.definitions.exposure.processed_files import find_origin, repeats_light
from rapid.definitions.exposure.stored_metadata import StoredMetadata
from rapid.errors import NOT_A_RAW_CODES, RapidError
from rapid.job_queue.models import Event, EventKind
from rapid.system.running_system import CAMERAS_FOLDER

POLL_INTERVAL_S = 1.0
"""Time between two readings of the events [s]."""

MAX_EVENTS = 10_000
"""Number of events that are read at once."""

_PROVISIONAL = "# Inferred from stacks. The first raw replaces this file, unless you have edited it. Checksum: "


class _File(NamedTuple):
    path: Path
    is_combined: bool
    is_sky: bool
    instrument: str | None


def is_unnamed_master(path: Path) -> bool:
    """Return whether a file is a master without the name of its camera, from which no camera must be inferred."""
    with contextlib.suppress(RapidError, OSError):
        file = _describe_file(path)
        return file.is_combined and not file.is_sky and file.instrument is None
    return False


def mark_if_provisional(definition: Path, raws: Path, data: Path) -> None:
    """Mark a new definition as provisional if there are only stacks, whose size, noise and keys are not the camera's."""
    if all(file.is_combined and file.is_sky for file in _list_files(raws, data)):
        content = definition.read_bytes()
        definition.write_bytes(content + f"{_PROVISIONAL}{crc32(content)}\n".encode())


def revise_definitions(raws: Path, data: Path) -> Iterator[str]:
    """Infer each provisional definition again if its camera has raws by now, and yield a line about it."""
    for definition in list_yaml_files(data / CAMERAS_FOLDER):
        content, _, checksum = definition.read_bytes().partition(_PROVISIONAL.encode())
        if checksum.strip() != str(crc32(content)).encode():
            continue
        aliases = read_yaml(definition)["aliases"]
        own_files = [file for file in _list_files(raws, data) if aliases in ([], [file.instrument])]
        if any(file.is_combined and not file.is_sky for file in own_files):
            continue  # a master has become a calib with this definition's gain and mode
        files = [file.path for file in own_files if not file.is_combined]
        with contextlib.suppress(RapidError), tempfile.TemporaryDirectory(prefix="rapid-camera-") as folder:
            if files:
                path, _ = write_new_camera(choose_raws(files), Path(folder), name=definition.stem)
                write_atomically(definition, path.read_bytes())
                yield f"revised   {definition} was inferred from stacks, and now is from {one_line(files[0].name)}"


def _list_files(raws: Path, data: Path) -> Iterator[_File]:
    for path in find_raws([raws], skipped=[data]):
        with contextlib.suppress(RapidError, OSError):
            yield _describe_file(path)


@cache
def _describe_file(path: Path) -> _File:
    structure = scan_headers(path)
    origin = find_origin(header := merged_header(structure), str(path))
    is_sky = read_image_type(structure).is_sky
    return _File(path, origin.is_stack or origin.is_coadd, is_sky, HeaderValues(header).text("INSTRUME"))


class GuessReporter:
    """Follows the events of a running system. It reports each guess, and each reason to leave out a file, once."""

    def __init__(self, stores: Stores, report: Callable[[str], None]) -> None:
        self._stores, self._report, self._shown = stores, report, set[str]()
        self._stacks: dict[str, StoredMetadata] = {}

    def follow(self, stop: threading.Event, revise: Callable[[], None], *, after_id: str = "") -> None:
        """Report the events after an id, or from now on, until ``stop`` is set, and call ``revise`` after new files."""
        while not stop.is_set():
            with contextlib.suppress(RapidError):  # the servers may be starting again
                after_id = after_id or self._stores.job_queue.last_event_id()
                events = self._stores.job_queue.events(after_id, timeout_s=POLL_INTERVAL_S, limit=MAX_EVENTS)
                after_id = events[-1].event_id if events else after_id
                if [event for event in events if self._handle(event)]:
                    revise()
            stop.wait(POLL_INTERVAL_S)

    def _handle(self, event: Event) -> bool:
        """Report an event; return whether it is about a file."""
        if event.kind is EventKind.RAW_QUARANTINED:
            outcome = "skipped" if event.data["code"] in NOT_A_RAW_CODES else "refused"
            self._report_once(event.data["code"], outcome, Path(event.data["uri"]).name, event.data["reason"])
        elif event.kind is EventKind.SUMMARY_READY and event.exposure_id is not None:
            for summary in self._stores.results.summary_versions(self._stores.camera.name, event.exposure_id)[-1:]:
                self._add_exposure(
                    summary.metadata.single_file_name or f"exposure {summary.exposure}", summary.metadata
                )
        return event.kind in {EventKind.RAW_QUARANTINED, EventKind.SUMMARY_READY}

    def _add_exposure(self, name: str, metadata: StoredMetadata) -> None:
        if guess := metadata.assumption:
            self._report_once(guess, "guessed", name, guess)
        if metadata.n_stacked:
            self._stacks[name] = metadata
        for stack in [stack for stack, stacked in self._stacks.items() if repeats_light(stacked, metadata)]:
            del self._stacks[stack]
            news = (
                "longer version has come, so only that counts"
                if metadata.n_stacked
                else "sub-frames have come, so only they count"
            )
            self._report(f"revised   {one_line(stack)} is a stack whose {news}")

    def _report_once(self, key: str, outcome: str, example: str, text: str) -> None:
        if key not in self._shown:
            self._shown.add(key)
            self._report(f"{outcome}   {one_line(f'{example} and similar files: {text}')}")

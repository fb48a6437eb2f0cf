"""Open the settings, camera, results store and job queue that a command works with."""

import contextlib
import getpass
import os
import shutil
import socket
import sys
import tempfile
import weakref
from datetime import UTC, datetime
from functools import cached_property
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any, Self

from rapid.cli.options import CameraName, DataFolderOption, RedisUrlOption
from rapid.cli.output import print_note
from rapid.cli.shared_options import OpenedBy
from rapid.errors import RapidError, StoreError

if TYPE_CHECKING:
    from rapid.client import RapidClient
    from rapid.definitions.camera.models import Camera
    from rapid.job_queue.client import JobQueue
    from rapid.stores.results.store import ResultsStore
    from rapid.system.settings import RoleSettings

CONNECT_TIMEOUT_S = 3.0
"""Timeout for reaching a server [s]. It is short because a person is waiting at the terminal."""

MAX_IDS_PER_EVENT = 100
"""Maximum number of ids in an event. Displays read the others from the results store."""


class Stores:
    """The settings, definition, results store and job queue of one camera. The stores are opened on first use.

    Parameters
    ----------
    overrides
        Values of command-line options, by setting name. None leaves a setting unchanged.
    """

    def __init__(self, camera: str | None, **overrides: Any) -> None:
        from rapid.system.camera import load_and_register_camera
        from rapid.system.settings import make_settings

        self.settings: RoleSettings = make_settings(camera=camera, **overrides)
        self.camera: Camera = load_and_register_camera(self.settings.camera)
        self.now = datetime.now(UTC)
        self.scratch: Path | None = None
        """The temporary folder that takes all writes if the data are read-only."""

    @cached_property
    def results(self) -> "ResultsStore":
        """The results store. A missing store is an error, because a new one would be empty and no role would read it."""
        import structlog

        from rapid.stores.results.location import check_database_exists
        from rapid.stores.results.store import open_results

        if not structlog.is_configured():  # by default it writes to standard output, which may be a list for `rm`
            structlog.configure(logger_factory=lambda *_: structlog.PrintLogger(sys.stderr))
        check_database_exists(self.settings.results)
        store = open_results(self.settings.results, with_imported=True)
        weakref.finalize(self, store.close)  # many commands end without closing it
        return store

    @cached_property
    def job_queue(self) -> "JobQueue":
        """The camera's job queue."""
        from rapid.job_queue.client import JobQueue
        from rapid.system.settings import require_redis_url

        return JobQueue(require_redis_url(self.settings), self.camera.name, outage_s=CONNECT_TIMEOUT_S)

    @cached_property
    def client(self) -> "RapidClient":
        """The client for requests."""
        from rapid.client import RapidClient
        from rapid.system.settings import require_redis_url

        return RapidClient(require_redis_url(self.settings), self.camera.name, outage_s=CONNECT_TIMEOUT_S)

    @property
    def is_stopped(self) -> bool:
        """Whether no system runs on the data folder, and no other Redis has been named."""
        from rapid.system.settings import lacks_redis

        return lacks_redis(self.settings)

    def notify(self, kind: str, *, what: str, **details: object) -> None:
        """Notify displays of a change that is already stored. If Redis does not respond, print a warning.

        ``kind`` is the value of an `EventKind`, and ``what`` names the action, such as "excluded".
        """
        from rapid.job_queue.models import EventKind

        if self.is_stopped:
            return
        truncated = {
            name: value[:MAX_IDS_PER_EVENT] if isinstance(value, list) else value for name, value in details.items()
        }
        try:
            self.job_queue.publish(EventKind(kind), data={"what": what, **truncated})
        except StoreError as error:
            print_note(f"the change is stored, but displays were not notified: {error.message}")

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        for name in ("results", "job_queue", "client"):
            if name in vars(self):
                vars(self)[name].close()


def _open_data_stores(camera: CameraName = None, data: DataFolderOption = None) -> Stores:
    return Stores(camera, data=data)


def _open_readable_stores(camera: CameraName = None, data: DataFolderOption = None) -> Stores:
    from rapid.stores.results.location import copy_database, find_read_only_database

    stores = Stores(camera, data=data)
    if (file := find_read_only_database(stores.settings.results)) is not None:
        stores.scratch = Path(tempfile.mkdtemp(prefix="rapid-results-"))
        weakref.finalize(stores, shutil.rmtree, stores.scratch, ignore_errors=True)
        stores.settings = stores.settings.model_copy(update={"results_url": str(copy_database(file, stores.scratch))})
    return stores


def _open_live_stores(camera: CameraName = None, redis: RedisUrlOption = None, data: DataFolderOption = None) -> Stores:
    return Stores(camera, redis_url=redis, data=data)


def open_job_queue(
    camera: CameraName = None, redis: RedisUrlOption = None, data: DataFolderOption = None
) -> "JobQueue":
    """Return a camera's job queue. The camera's definition is not needed if roles are already using that queue."""
    from rapid.definitions.camera.store import camera_name
    from rapid.errors import NotFoundError
    from rapid.job_queue.client import JobQueue
    from rapid.system.settings import make_settings, require_redis_url

    settings = make_settings(camera=camera, redis_url=redis, data=data)
    redis_url = require_redis_url(settings)
    try:
        return JobQueue(redis_url, camera_name(settings.camera), outage_s=CONNECT_TIMEOUT_S)
    except NotFoundError:
        # This command has no definition of the camera, but the roles may have loaded one from a file.
        job_queue = JobQueue(redis_url, settings.camera, outage_s=CONNECT_TIMEOUT_S)
        status = job_queue.status()
        if status.leader or status.workers or status.counters:
            return job_queue
        job_queue.close()
        raise


DataStores = Annotated[Stores, OpenedBy(_open_data_stores)]
"""The first parameter of a command that needs no running system."""

ReadableStores = Annotated[Stores, OpenedBy(_open_readable_stores)]
"""The first parameter of a command that changes no input. It works on a temporary copy of a read-only database."""

LiveStores = Annotated[Stores, OpenedBy(_open_live_stores)]
"""The first parameter of a command that also talks to Redis."""

OpenJobQueue = Annotated["JobQueue", OpenedBy(open_job_queue)]
"""The first parameter of a command that needs only the job queue."""


def whoami() -> str:
    """Return the current user as ``login@host``, to record as the author of a change."""
    try:
        name = getpass.getuser()
    except (OSError, KeyError):  # a container's user without a name
        name = f"uid {os.getuid()}"
    return f"{name}@{socket.gethostname().split('.')[0]}"


def register_site_camera() -> None:
    """Make the camera of the site's settings or data folder available by name, for a command that opens no store."""
    if any(map(os.environ.get, ("RAPID_CONFIG", "RAPID_CAMERA", "RAPID_DATA"))) or Path("rapid-data").is_dir():
        from rapid.system.camera import load_and_register_camera
        from rapid.system.settings import make_settings

        with contextlib.suppress(RapidError):  # an error is harmless, as the command may name another camera
            load_and_register_camera(make_settings(uses_camera=False).camera)

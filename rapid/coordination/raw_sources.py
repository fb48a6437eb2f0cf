"""Places where raws arrive, other than folders and buckets.

A package registers a subclass of `RawsLocation` in the entry-point group ``rapid.sources``. Its name there, followed by a
colon, begins the setting ``raws``, as in ``butler:/repo/main``.
"""

from abc import ABC, abstractmethod
from collections.abc import Mapping
from typing import TYPE_CHECKING, Any

from rapid.base.runtime.plugins import SOURCES, find_source_name, load_entry

if TYPE_CHECKING:
    from rapid.coordination.campaign.plan import Listing
    from rapid.definitions.camera.models import Camera
    from rapid.job_queue.client import AsyncJobQueue
    from rapid.outside.arrival.source import RawSource

__all__ = ["RawsLocation"]


class RawsLocation(ABC):
    """A place that has the raws of a camera.

    Parameters
    ----------
    url
        The value of the setting ``raws``.
    settings
        The settings of all adapters by name, except their passwords.
    """

    def __init__(self, url: str, camera: "Camera", settings: Mapping[str, Any]) -> None:
        self.url, self.camera, self.settings = url, camera, settings

    @abstractmethod
    def open_source(self, job_queue: "AsyncJobQueue") -> "RawSource":
        """Return what tells the head of each new raw. The connection to Redis is its own, so it may block on that.

        Its asynchronous generator ``arrivals()`` yields the messages of `rapid.outside.arrival.inspect_raw.read_arrivals`,
        first for the existing raws, newest first, and then for each new one. Every call starts from the beginning. Its
        method ``read_header(uri)`` is that of the listing.
        """

    @abstractmethod
    def open_listing(self) -> "Listing":
        """Return what lists the raws of a night or an exposure, for requests and campaigns.

        It is a `rapid.outside.arrival.listing.RawListing`, or has the same methods.
        """


def find_location(url: str, camera: "Camera", settings: Mapping[str, Any]) -> RawsLocation | None:
    """Return the location that a package has registered for a URL; None for folders and buckets."""
    name = find_source_name(url)
    return None if name is None else load_entry(SOURCES, name)(url, camera, settings)

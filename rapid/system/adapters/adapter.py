"""The base class of adapters."""

from collections.abc import Collection, Generator, Iterable, Mapping, Sequence
from dataclasses import dataclass
from datetime import datetime
from typing import TYPE_CHECKING, Any, ClassVar

from rapid.config import SettingsGroup
from rapid.system.adapters.contexts import LeadingHead, NightSender, PublishContext, Recorder, RoleContext

if TYPE_CHECKING:
    from rapid.definitions.camera.models import Camera
    from rapid.publish.delivery import ResultsDestination
    from rapid.publish.destinations import Mirror, RowSink
    from rapid.stores.results.store import ResultsStore
    from rapid.stores.retention.cleanup import Cleanup
    from rapid.stores.retention.models import Survey
    from rapid.system.importing.files import TableService
    from rapid.system.role_settings import RoleSettings


@dataclass(frozen=True)
class CommandOption:
    """An option of ``rapid up`` or ``rapid publish`` that sets one of an adapter's settings.

    Attributes
    ----------
    command
        ``up`` or ``publish``.
    flag, placeholder
        The option and the word for its value, such as ``--logbook`` and ``URL``.
    """

    command: str
    flag: str
    placeholder: str
    setting: str
    help: str


class Adapter:
    """A connection to another system. Override only what it needs.

    The methods are called only if `is_configured`. In shadow mode, its `duty` must also have been taken over. A
    `rapid.errors.ConfigurationError` while a role starts ends that role; any other error is among the findings, and the
    role goes on.

    Parameters
    ----------
    settings
        The settings of the system.
    **changes
        Values that replace its own settings.

    Attributes
    ----------
    settings
        The settings of the system, such as ``settings.data`` and ``settings.products``.
    config
        Its own settings, as an instance of its `Config`.
    Config
        Its settings. A field ``logbook_url`` is a key of the settings file, and ``RAPID_LOGBOOK_URL`` in the environment.
    duty
        The name in the setting ``duties`` that lets it work in shadow mode. Without one, it never does.
    runs_in_shadow
        Whether it works in shadow mode without its duty, because it changes no other system. It then has no destinations.
    reads_all_plots
        Whether its destinations need the plots and the movie that are otherwise made only when somebody asks.
    is_guarded
        Whether each call of its destinations has a time limit, and the faults of its mirrors are caught. Turn it off only
        if all its calls have timeouts of their own. The publish role is then not ready before its mirrors are, and ends
        if one of them fails.
    recorded_files
        The names of its settings that name a YAML file. A recording keeps these files without their secrets, for the replay.
    options
        Options that it adds to commands.
    role
        A command of its package that ``rapid up`` runs as a further role.
    mirror_names
        The names of what `make_mirrors` returns, for ``rapid sinks``.
    """

    Config: ClassVar[type[SettingsGroup]] = SettingsGroup
    duty: ClassVar[str] = ""
    runs_in_shadow: ClassVar[bool] = False
    reads_all_plots: ClassVar[bool] = False
    is_guarded: ClassVar[bool] = True
    recorded_files: ClassVar[Sequence[str]] = ()
    options: ClassVar[Sequence[CommandOption]] = ()
    role: ClassVar[str] = ""
    mirror_names: ClassVar[Sequence[str]] = ()
    config: Any

    def __init__(self, settings: "RoleSettings", **changes: Any) -> None:
        self.settings = settings
        values = {name: getattr(settings, name) for name in self.Config.model_fields if hasattr(settings, name)}
        self.config = self.Config.model_construct(**values | changes)

    @property
    def is_configured(self) -> bool:
        """Whether the settings ask for it, for example by giving its URL."""
        return True

    @property
    def is_on_duty(self) -> bool:
        """Whether it may change the other system."""
        return self.settings.has_duty(self.duty)

    def check(self) -> None:
        """Raise `rapid.errors.ConfigurationError` if its role cannot work. ``rapid up`` calls this before it starts."""

    def describe(self) -> Mapping[str, str]:
        """Return the addresses that ``rapid up`` prints, by a word for each."""
        return {}

    def list_folders(self) -> Iterable[str]:
        """Return the folders that it writes, so that their files are not taken for raws. This is always called."""
        return ()

    def make_destinations(self, context: PublishContext) -> Iterable["ResultsDestination"]:
        """Return the destinations that get each result. The role retries, and remembers what each has received."""
        return ()

    def make_mirrors(self, context: PublishContext) -> Iterable["Mirror | RowSink"]:
        """Return the destinations that find out themselves what they lack, such as a table of the whole night."""
        return ()

    async def run_in_publisher(self, context: PublishContext) -> None:
        """Work in each publish role, until cancelled. After an error, it is called again."""

    async def run_in_gather(self, context: RoleContext) -> None:
        """Work in each gather, until cancelled. After an error, it is called again."""

    async def run_in_head(self, context: LeadingHead) -> None:
        """Work in the head while that leads, until cancelled. After an error, it is called again."""

    def resends_nights(self, given: Collection[str]) -> bool:
        """Return whether ``rapid publish --night`` concerns it, if its options have set the settings ``given``."""
        return False

    def make_night_senders(self, camera: "Camera", results: "ResultsStore") -> Iterable[NightSender]:
        """Return the senders for ``rapid publish --night``."""
        return ()

    def survey_expired(self, cleanup: "Cleanup", results: "ResultsStore", now: datetime) -> Generator["Survey"]:
        """Yield what ``rapid cleanup`` may delete in the other system."""
        yield from ()

    def open_tables(self, url: str, camera: "Camera", *, with_ccds: bool) -> "TableService":
        """Return the server from which ``rapid import --NAME URL`` reads past nights; NAME is that of the adapter."""
        raise NotImplementedError

    def redirect(self, settings: "RoleSettings", recorder: Recorder) -> "Adapter | None":
        """Return an adapter with other ``settings`` that sends only to a replay's recorder; None to take no part.

        This is called whether or not it is configured.
        """
        return None


def overrides(adapter_class: type[Adapter], *methods: Any) -> bool:
    """Return whether a class replaces any of some methods of `Adapter`."""
    return any(getattr(adapter_class, method.__name__) is not method for method in methods)

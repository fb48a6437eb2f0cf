"""The adapter for the files of pointing offsets."""

from collections.abc import Iterator
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING

from pydantic import Field

from rapid.rubin.shared_settings import RUBINTV_DUTY
from rapid.system.adapters import Adapter, PublishContext, Recorder, SettingsGroup

if TYPE_CHECKING:
    from rapid.publish.delivery import ResultsDestination
    from rapid.system.role_settings import RoleSettings


class PointingSettings(SettingsGroup):
    """The folder of the files."""

    publish_pointing: Path | None = Field(
        default=None,
        description="Folder of the files `dayObs_*.json`, from which the observatory's pointing script reads its offsets.",
    )


class PointingAdapter(Adapter):
    """Writes the offsets of each exposure to the file of its night."""

    Config, duty = PointingSettings, RUBINTV_DUTY
    is_guarded = False
    config: PointingSettings

    _recorder: Recorder | None = None

    @property
    def is_configured(self) -> bool:
        """Whether a folder is named."""
        return self.config.publish_pointing is not None

    def make_destinations(self, context: PublishContext) -> Iterator["ResultsDestination"]:
        """Yield the folder."""
        from rapid.rubin.pointing.offsets import PointingOffsetFiles

        if folder := self.config.publish_pointing:
            on_sent = partial(self._recorder.add_message, PointingOffsetFiles.name) if self._recorder else None
            yield PointingOffsetFiles(folder, on_sent=on_sent)

    def redirect(self, settings: "RoleSettings", recorder: Recorder) -> Adapter:
        """Return an adapter that writes to the recorder's folder, and gives it each message."""
        adapter = PointingAdapter(settings, publish_pointing=recorder.folder / "files" / "pointing")
        adapter._recorder = recorder
        return adapter

"""The adapters for RubinTV's bucket and for its admin page."""

from collections.abc import Collection, Iterable
from typing import TYPE_CHECKING

from pydantic import Field

from rapid.rubin.shared_settings import RUBINTV_DUTY, ChannelSettings
from rapid.system.adapters import (
    Adapter,
    CommandOption,
    LeadingHead,
    NightSender,
    PublishContext,
    Recorder,
    SettingsGroup,
)

if TYPE_CHECKING:
    from rapid.definitions.camera.models import Camera
    from rapid.publish.destinations import Mirror, RowSink
    from rapid.stores.results.store import ResultsStore
    from rapid.system.role_settings import RoleSettings


class RubinTVSettings(ChannelSettings):
    """The buckets, and what is written to them."""

    publish_rubintv: str = Field(
        default="", description="Bucket that RubinTV reads: s3://bucket?endpoint_url=URL, or a folder; none if empty."
    )
    publish_rubintv_copy: str = Field(
        default="", description="Second bucket, which gets a copy of all that goes to `publish_rubintv`; none if empty."
    )
    publish_rubintv_version: int = Field(
        default=2, ge=2, le=3, description="Major version of RubinTV, 2 or 3, which selects the night report's format."
    )
    publish_cluster: bool = Field(
        default=True,
        description="Whether to write the cluster status for RubinTV to Redis. It is not written while another camera "
        "accepts RubinTV's commands.",
    )
    publish_report_interval_s: float = Field(
        default=120.0, ge=0, description="Minimum interval between updates of the night report in RubinTV [s]."
    )


class RubinTVAdapter(Adapter):
    """Keeps RubinTV's tables, images and reports of the recent nights, and its cluster status."""

    Config, duty, reads_all_plots = RubinTVSettings, RUBINTV_DUTY, True
    is_guarded = False
    recorded_files = ("publish_channels",)
    mirror_names = ("rubintv", "rubintv_copy")
    options = (
        CommandOption(
            "up", "--rubintv", "URL", "publish_rubintv", "Publish to RubinTV's bucket: s3://... or a directory"
        ),
        CommandOption("publish", "--rubintv", "URL", "publish_rubintv", "RubinTV's bucket: s3://... or a directory"),
        CommandOption("publish", "--channels", "FILE", "publish_channels", "YAML file with your own RubinTV channels"),
    )
    config: RubinTVSettings

    @property
    def is_configured(self) -> bool:
        """Whether a bucket is named."""
        return bool(self.config.publish_rubintv)

    def make_mirrors(self, context: PublishContext) -> Iterable["Mirror | RowSink"]:
        """Return the bucket, and its copy if there is one."""
        from rapid.rubin.rubintv.assembly import make_mirrors

        return make_mirrors(self.settings, self.config, context)

    def resends_nights(self, given: Collection[str]) -> bool:
        """Return True: the bucket is always compared with the night."""
        return True

    def make_night_senders(self, camera: "Camera", results: "ResultsStore") -> Iterable[NightSender]:
        """Return the senders for the bucket and its copy."""
        from rapid.rubin.rubintv.assembly import make_night_senders

        return make_night_senders(self.settings, self.config, camera, results)

    def redirect(self, settings: "RoleSettings", recorder: Recorder) -> Adapter:
        """Return an adapter that writes the tables and texts to the recorder's folder."""
        from rapid.rubin.rubintv.recording import RecordedRubinTV, write_recorded_channels

        return RecordedRubinTV(
            settings,
            publish_rubintv=str(recorder.folder / "files" / "rubintv"),
            publish_channels=write_recorded_channels(
                self.settings.camera, self.config.publish_channels, recorder.folder
            ),
            publish_cluster=False,
            publish_report_interval_s=1.0,
        )


class AdminPageSettings(SettingsGroup):
    """Whether the page is obeyed."""

    rubintv: bool = Field(
        default=True,
        description="Whether the head accepts commands from RubinTV's admin page. Of several cameras with one Redis "
        "database, only LSSTCam does, or else the first by name.",
    )


class AdminPageAdapter(Adapter):
    """Executes the commands of RubinTV's admin page. Without its duty, it only leaves them to the other cameras."""

    Config, duty, runs_in_shadow = AdminPageSettings, RUBINTV_DUTY, True
    config: AdminPageSettings

    async def run_in_head(self, context: LeadingHead) -> None:
        """Execute the commands until cancelled, or until one of them resets the head."""
        from rapid.coordination.control.store import AsyncControlStore
        from rapid.definitions.pipeline.store import default_pipeline_registry
        from rapid.rubin.rubintv.admin_commands import RubinTVCommands
        from rapid.rubin.rubintv.owner import unregister_listener

        connection = context.job_queue.connection
        if not (self.config.rubintv and self.is_on_duty):
            await connection.run(unregister_listener(context.camera.name))
            return
        control = AsyncControlStore(connection, context.camera, default_pipeline_registry())
        await RubinTVCommands(context.job_queue, self.settings.redis_url, control).run()
        context.resign()

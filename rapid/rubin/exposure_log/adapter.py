"""The adapter for the exposure log."""

from typing import TYPE_CHECKING

from pydantic import Field

from rapid.system.adapters import Adapter, PublishContext, SettingsGroup

if TYPE_CHECKING:
    from rapid.stores.results.models import ExposureSummary


class ExposureLogSettings(SettingsGroup):
    """The server of the log."""

    exposure_log: str = Field(
        default="",
        pattern=r"^(https?://[^\s?]+)?$",
        description="URL of the observatory's exposure log, such as https://host/exposurelog/messages, whose messages "
        "RubinTV's table shows; none if empty.",
    )


class ExposureLogAdapter(Adapter):
    """Reads the messages of the exposure log."""

    Config, runs_in_shadow = ExposureLogSettings, True
    config: ExposureLogSettings

    @property
    def is_configured(self) -> bool:
        """Whether a server is named."""
        return bool(self.config.exposure_log)

    async def run_in_publisher(self, context: PublishContext) -> None:
        """Copy the messages to the summaries, until cancelled."""
        from rapid.job_queue.models import BatchKey, EventKind
        from rapid.job_queue.verdicts import make_revision_data
        from rapid.rubin.exposure_log.messages import ExposureLog

        async def announce(summary: "ExposureSummary") -> None:
            key = BatchKey(run=summary.run, exposure_id=summary.exposure, pipeline=summary.pipeline)
            await context.job_queue.publish(EventKind.PRODUCTS_ADDED, batch=key, data=make_revision_data(summary))

        log = ExposureLog(self.config.exposure_log, context.results, camera=context.camera.name)
        await log.run(announce, context.is_active)

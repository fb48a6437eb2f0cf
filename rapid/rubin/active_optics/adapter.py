"""The adapter for the active optics."""

import asyncio
from collections.abc import Iterator
from typing import TYPE_CHECKING

from pydantic import Field

from rapid.definitions.duties import Duty
from rapid.system.adapters import (
    Adapter,
    PublishContext,
    Recorder,
    RoleContext,
    SettingsGroup,
)

if TYPE_CHECKING:
    from rapid.publish.delivery import ResultsDestination
    from rapid.rubin.active_optics.destination import ActiveOpticsDestination
    from rapid.system.role_settings import RoleSettings


class ActiveOpticsSettings(SettingsGroup):
    """The repository and the collections that MTAOS reads."""

    publish_aos: str = Field(
        default="",
        description="Butler repository that MTAOS polls for Zernike tables; none if empty. Requires the `butler` extra.",
    )
    publish_aos_chain: str = Field(
        default="", description="Chained collection that MTAOS polls (its `run_name`); CAMERA/runs/quickLook if empty."
    )
    publish_aos_set_point: str = Field(
        default="",
        description="Collection with the calibration `intrinsicZernikes`, which is subtracted from our fit if the "
        "repository defines it; CAMERA/defaults if empty. With `design`, the telescope's design is the set point.",
    )


class ActiveOpticsAdapter(Adapter):
    """Writes the tables of Zernikes, and sees to it that each request of MTAOS gets an answer in time."""

    Config, duty = ActiveOpticsSettings, Duty.ACTIVE_OPTICS
    is_guarded = False
    config: ActiveOpticsSettings

    _destination: "ActiveOpticsDestination | None" = None

    @property
    def is_configured(self) -> bool:
        """Whether a repository is named."""
        return bool(self.config.publish_aos)

    def name_chain(self, camera: str) -> str:
        """Return the chained collection that MTAOS polls."""
        return self.config.publish_aos_chain or f"{camera}/runs/quickLook"

    def open_destination(self, camera: str) -> "ActiveOpticsDestination":
        """Return the repository. Raise `ConfigurationError` if the Butler is not installed."""
        from rapid.rubin.active_optics.destination import ActiveOpticsDestination
        from rapid.rubin.butler.lazy_import import daf_butler
        from rapid.stores.products.store import open_products

        daf_butler()
        products, set_point = open_products(self.settings.products), self.config.publish_aos_set_point
        return ActiveOpticsDestination(self.config.publish_aos, self.name_chain(camera), products, set_point=set_point)

    def make_destinations(self, context: PublishContext) -> Iterator["ResultsDestination"]:
        """Yield the repository."""
        self._destination = self.open_destination(context.camera.name)
        yield self._destination

    async def run_in_publisher(self, context: PublishContext) -> None:
        """Answer the overdue requests, until cancelled."""
        from rapid.rubin.active_optics.requests import RequestDeadlines

        if self._destination is not None:
            await RequestDeadlines(
                self._destination, context.job_queue, context.camera, may_send=context.is_active
            ).run()

    async def run_in_gather(self, context: RoleContext) -> None:
        """Answer the overdue requests whenever no publisher is active, until cancelled."""
        from rapid.publish.delivery import close_destination
        from rapid.rubin.active_optics.requests import RequestDeadlines

        destination = await asyncio.to_thread(self.open_destination, context.camera.name)
        try:
            await RequestDeadlines(destination, context.job_queue, context.camera, may_send=None).run()
        finally:
            await close_destination(destination)

    def redirect(self, settings: "RoleSettings", recorder: Recorder) -> Adapter:
        """Return an adapter that gives the tables to the recorder, and needs no Butler."""
        from rapid.rubin.active_optics.recording import RecordedActiveOptics

        return RecordedActiveOptics(settings, recorder)

"""The adapters that publish results to a Butler repository, remove them again, and import its calibs."""

from collections.abc import Generator, Iterable, Iterator
from datetime import datetime
from functools import partial
from typing import TYPE_CHECKING

from pydantic import Field

from rapid.config import CommaSeparated
from rapid.rubin.shared_settings import BUTLER_DUTY, RepositoryOptions
from rapid.system.adapters import Adapter, CommandOption, PublishContext, SettingsGroup

if TYPE_CHECKING:
    from rapid.publish.delivery import ResultsDestination
    from rapid.stores.results.store import ResultsStore
    from rapid.stores.retention.cleanup import Cleanup
    from rapid.stores.retention.models import Survey


class ButlerOutputSettings(RepositoryOptions):
    """The repository for results."""

    publish_butler: str = Field(
        default="",
        description="Butler repository to which results are written, created if necessary; none if empty. Requires the `butler` extra.",
    )


class ButlerOutputAdapter(Adapter):
    """Writes results, products and calibs to a repository."""

    Config, duty, reads_all_plots = ButlerOutputSettings, BUTLER_DUTY, True
    is_guarded = False
    options = (CommandOption("publish", "--butler", "REPOSITORY", "publish_butler", "Butler repository for results"),)
    config: ButlerOutputSettings

    @property
    def is_configured(self) -> bool:
        """Whether a repository is named."""
        return bool(self.config.publish_butler)

    def list_folders(self) -> Iterable[str]:
        """Return the repository."""
        return (self.config.publish_butler,)

    def make_destinations(self, context: PublishContext) -> Iterator["ResultsDestination"]:
        """Yield the repository. Raise `ConfigurationError` if the Butler is not installed."""
        from rapid.rubin.butler.destination import ButlerDestination
        from rapid.rubin.butler.repository import prepare_opening
        from rapid.stores.products.store import open_products

        root, products = self.config.publish_butler, open_products(self.settings.products)
        open_butler = prepare_opening(root, self.config, context.camera)
        yield ButlerDestination(open_butler, context.results, products, self.settings.calibs, root=root)


class ButlerExpirySettings(SettingsGroup):
    """The datasets that expire."""

    expiring_dataset_types: CommaSeparated = Field(
        default="post_isr_image",
        pattern=r"^[\w*, ]*$",
        description="Butler dataset types to which `keep_butler_outputs_days` applies, comma separated; * is a wildcard.",
    )


class ButlerExpiryAdapter(Adapter):
    """Removes our expired datasets. It looks only at the runs to which the present duties let us write."""

    Config, runs_in_shadow = ButlerExpirySettings, True
    config: ButlerExpirySettings

    @property
    def is_configured(self) -> bool:
        """Whether the datasets have a retention period."""
        return self.settings.keep_butler_outputs_days is not None

    def survey_expired(self, cleanup: "Cleanup", results: "ResultsStore", now: datetime) -> Generator["Survey"]:
        """Yield the surveys of our expired datasets."""
        from rapid.rubin.butler.own_runs import survey_own_runs

        if dataset_types := self.config.expiring_dataset_types.replace(",", " ").split():
            yield from survey_own_runs(self.settings, dataset_types, cleanup, results, now)

    async def run_in_publisher(self, context: PublishContext) -> None:
        """Remove them while the telescope is idle, until cancelled."""
        from rapid.rubin.butler.idle_expiry import ButlerExpiry
        from rapid.system.retention import make_cleanup

        cleanup = make_cleanup(self.settings, context.camera, context.results)
        survey = partial(self.survey_expired, cleanup, context.results)
        await ButlerExpiry(cleanup, context.results, survey, may_delete=context.is_active).run()


class CalibImportSettings(SettingsGroup):
    """The repository and the collection with the observatory's calibs."""

    import_calibs: str = Field(
        default="",
        description="Butler repository whose certified biases, darks and flats the publish role keeps importing; none "
        "if empty. Requires the `butler` extra.",
    )
    import_calibs_collection: str = Field(
        default="", description="Calibration collection or chain that is imported; CAMERA/calib if empty."
    )


class CalibImportAdapter(Adapter):
    """Copies the calibs that the observatory certifies."""

    Config, runs_in_shadow = CalibImportSettings, True
    config: CalibImportSettings

    @property
    def is_configured(self) -> bool:
        """Whether a repository is named."""
        return bool(self.config.import_calibs)

    async def run_in_publisher(self, context: PublishContext) -> None:
        """Import newly certified calibs, until cancelled."""
        from rapid.rubin.butler.calib_import import CalibFollower
        from rapid.rubin.butler.calib_updates import follow_calibs
        from rapid.stores.calibs.store import CalibStore

        collection = self.config.import_calibs_collection or f"{context.camera.name}/calib"
        store = CalibStore(self.settings.calibs, context.results)
        follower = CalibFollower(self.config.import_calibs, collection, context.camera, store, context.results)
        await follow_calibs(follower, context.job_queue, context.report.metrics, is_active=context.is_active)

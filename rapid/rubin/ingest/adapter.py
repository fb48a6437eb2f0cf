"""The adapter with the settings of the ingest role."""

from collections.abc import Iterable, Mapping
from pathlib import Path

from pydantic import Field

from rapid.config import CommaSeparated
from rapid.rubin.shared_settings import BUTLER_DUTY, RepositoryOptions
from rapid.system.adapters import Adapter, CommandOption


class IngestSettings(RepositoryOptions):
    """The repository, the files that are ingested into it, and the limits of the role."""

    butler_repo: str = Field(
        default="",
        description="Butler repository into which raws are ingested; in the data folder if empty. If it is set, "
        "`rapid up` also runs the ingest role.",
    )
    ingest_run: str = Field(
        default="", description="RUN collection that raws are ingested into; CAMERA/raw/all if empty."
    )
    ingest_transfer: str = Field(
        default="direct",
        pattern="^(direct|copy|link|hardlink|symlink|move)$",
        description="Transfer mode for ingested files: direct (leave them in place), copy, link, hardlink, symlink or move.",
    )
    ingest_formatter: str = Field(
        default="",
        description="Formatter class for raws in a repository that defines its own dataset type `raw`; the repository's default if empty.",
    )
    ingest_buckets: CommaSeparated = Field(
        default="",
        description="Other buckets whose HTTP notifications are accepted, comma separated. The bucket of `raws` is always accepted.",
    )
    ingest_queues: CommaSeparated = Field(
        default="",
        description="Buckets whose embargo-butler queues are read, comma separated. These are the lists QUEUE:bucket in the same Redis.",
    )
    ingest_rules: Path | None = Field(
        default=None, description="YAML file with rules for files other than raws, each with a pattern and a handler."
    )
    ingest_files: str = Field(
        default="",
        description="Where files other than raws arrive: a folder or s3://bucket/prefix; none if empty.",
    )
    ingest_without_secret: bool = Field(
        default=False,
        description="Whether the ingest role accepts anybody's notifications over HTTP while it has no secret.",
    )
    ingest_days: int = Field(
        default=0,
        ge=0,
        description="Number of the newest YYYYMMDD folders that the ingest role lists in a bucket of raws; 0 lists all.",
    )
    ingest_batch: int = Field(
        default=250, ge=1, le=5000, description="Maximum number of files ingested in one transaction."
    )
    ingest_linger_s: float = Field(
        default=0.05,
        ge=0,
        le=60,
        description="Time for which the ingest role waits for more files to fill a transaction [s].",
    )
    ingest_attempts: int = Field(
        default=5, ge=1, description="Maximum number of attempts for a file that the repository rejects."
    )
    ingest_max_age_s: float = Field(
        default=86_400.0, gt=0, description="Time after which a file that cannot be ingested counts as failed [s]."
    )


class IngestAdapter(Adapter):
    """Has `rapid up` run the ingest role."""

    Config, duty, role = IngestSettings, BUTLER_DUTY, "ingest"
    options = (
        CommandOption(
            "up", "--butler", "REPOSITORY", "butler_repo", "Ingest raws into this new or existing Butler repository"
        ),
    )
    config: IngestSettings

    @property
    def is_configured(self) -> bool:
        """Whether a repository is named."""
        return bool(self.config.butler_repo)

    @property
    def root(self) -> str:
        """The root of the repository."""
        return self.config.butler_repo or str(self.settings.data / "butler")

    def check(self) -> None:
        """Raise `ConfigurationError` if the role cannot work."""
        from rapid.rubin.ingest.run import check_ingest

        check_ingest(self.settings)

    def describe(self) -> Mapping[str, str]:
        """Return the repository."""
        return {"butler": self.root if "://" in self.root else str(Path(self.root).absolute())}

    def list_folders(self) -> Iterable[str]:
        """Return the repository."""
        return (self.root,)

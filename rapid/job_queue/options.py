"""Settings of the job queue."""

from pydantic import Field, SecretStr

from rapid.config import SettingsGroup


class QueueOptions(SettingsGroup):
    """The server of the job queue, and how long it keeps jobs for whom."""

    redis_url: str = Field(
        default="redis://127.0.0.1:6379/0", description="URL of the Redis or Valkey server that holds the job queue."
    )
    valkey_password: SecretStr | None = Field(
        default=None, description="Password for the Valkey server that `rapid up` starts; a generated one if unset."
    )
    lease_ms: int = Field(
        default=10_000,
        ge=500,
        description="Duration of a worker's lease. Without a heartbeat for this time, its job is queued again [ms].",
    )
    grace_ms: int = Field(
        default=1_500,
        ge=0,
        description="Time for which a job is reserved for the worker that has its calibs in memory [ms].",
    )
    backlog_age_s: float = Field(
        default=43_200.0,
        gt=0,
        description="Maximum time in the backlog, after which a job is dropped unprocessed [s]. `rapid jobs failed` lists "
        "it, unless a pattern had deferred its CCD; `rapid status FOLDER` lists both kinds.",
    )
    queue_retention_s: float = Field(
        default=216_000.0,
        ge=60,
        description="Maximum time for which Redis keeps an exposure's jobs after their last change [s]. Results are not affected.",
    )

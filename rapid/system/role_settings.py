"""Settings of the roles.

Every setting has a default that suits one machine. It can be set in a YAML file, in the environment as ``RAPID_NAME``,
and for common ones on the command line. Secrets come from the environment or a file, never from the command line.
"""

import functools
import json
import os
import re
import secrets
import socket
from pathlib import Path
from typing import Any, Literal

from pydantic import Field, SecretStr, ValidationInfo, field_validator
from pydantic_core import PydanticCustomError

from rapid.base.runtime.plugins import DESTINATIONS, list_entry_points
from rapid.base.text.locations import split_locations
from rapid.config import CONFIG_VARIABLE, PREFIX, PROCESS_WIDE_SETTINGS, Settings, describe_settings
from rapid.definitions.bucket_options import remember_buckets
from rapid.definitions.duties import Duty
from rapid.definitions.exposure.identifier_parsing import parse_day
from rapid.definitions.sky_folder import SKY_FOLDER
from rapid.display.settings import DisplayOptions
from rapid.errors import ConfigurationError


@functools.cache
def _process_suffix(_pid: int) -> str:
    """Return a random suffix that distinguishes a process, even a forked one, from others of the same role and host."""
    return secrets.token_hex(3)


class RoleSettings(Settings, DisplayOptions):
    """Settings of all roles."""

    camera: str = Field(default="LSSTCam", description="Name of the camera, or path of its definition file.")
    redis_url: str = Field(
        default="redis://127.0.0.1:6379/0", description="URL of the Redis or Valkey server that holds the job queue."
    )
    valkey_password: SecretStr | None = Field(
        default=None, description="Password for the Valkey server that `rapid up` starts; a generated one if unset."
    )
    data: Path = Field(
        default=Path("rapid-data"),
        description="Data folder. It holds the results, products and calibs unless they are set separately.",
    )
    raws: str = Field(
        default="",
        description="Where raws arrive: a folder, s3://bucket/prefix, or butler:REPOSITORY. Several absolute folders or "
        "buckets are separated by commas.",
    )
    oldest_night: int | Literal["current"] | None = Field(
        default=None,
        description="Oldest night whose raws the head processes automatically, such as 20261120; all nights if unset. "
        "With `current`, a first start begins with the current night, and a later one catches up on at most two nights.",
    )
    results_url: str = Field(
        default="", description="Database URL of the results store; SQLite in the data folder if empty."
    )
    products_url: str = Field(
        default="", description="Folder or s3:// URL of the products store; in the data folder if empty."
    )
    calibs_path: Path | None = Field(default=None, description="Folder of the calibs; in the data folder if unset.")
    keep_pictures_days: int | None = Field(
        default=None, ge=0, le=36_500, description="Days after which a night's pictures are deleted; never if unset."
    )
    keep_star_lists_days: int | None = Field(
        default=None, ge=0, le=36_500, description="Days after which a night's star lists are deleted; never if unset."
    )
    keep_details_days: int | None = Field(
        default=None,
        ge=0,
        le=36_500,
        description="Days after which a night's sky results lose the values of their amplifiers and their areas, and its "
        "provenance files are deleted; never if unset.",
    )
    keep_superseded_calibs_days: int | None = Field(
        default=None,
        ge=0,
        le=36_500,
        description="Days after which a superseded calib that no result used is deleted; never if unset.",
    )
    keep_butler_outputs_days: int | None = Field(
        default=None,
        ge=0,
        le=36_500,
        description="Days after which our Butler datasets of the `expiring_dataset_types` are deleted; never if unset.",
    )
    keep_shadow_outputs_days: int | None = Field(
        default=None,
        ge=0,
        le=36_500,
        description="Days after which the datasets that pipelines store as products in shadow mode are deleted. If "
        "unset, it is 1 in shadow mode, and otherwise they stay.",
    )
    results_limit_gb: float | None = Field(
        default=None, gt=0, description="Space that the database may use, in GB. An alert warns a week before it does."
    )
    products_limit_gb: float | None = Field(
        default=None,
        gt=0,
        description="Space that the camera's products may use, such as a bucket's quota, in GB. An alert warns a week before.",
    )
    expiring_dataset_types: str = Field(
        default="post_isr_image",
        pattern=r"^[\w*, ]*$",
        description="Butler dataset types to which `keep_butler_outputs_days` applies, comma separated; * is a wildcard.",
    )
    workers: int | None = Field(
        default=None,
        ge=1,
        description="Number of workers that `rapid up` starts; if unset, one per core and CCD, as memory allows.",
    )
    gaia_url: str = Field(
        default="",
        pattern=r"^(https?://\S+)?$",
        description="URL of a TAP service from which the head fetches Gaia stars for the observed fields; none if empty.",
    )
    templates: Path | None = Field(
        default=None, description="Folder of templates for the payload `difference`, unless its pipeline names another."
    )
    thresholds: Path | None = Field(
        default=None,
        description="YAML file with the site's thresholds for verifying calibrations. They add to the packaged ones.",
    )
    max_fwhm_arcsec: float | None = Field(
        default=None,
        gt=0,
        le=3600,
        description="Largest FWHM, corrected to the zenith, with which an exposure is Good [arcsec]. If unset, exposures "
        "are compared with what is usual for the telescope.",
    )
    requirements: Path | None = Field(
        default=None, description="YAML file with the site's requirements on exposures. They add to the packaged ones."
    )
    seeing_monitor: str = Field(
        default="",
        description="File or URL with the readings of a seeing monitor, one per line: time (UTC) and seeing [arcsec]. "
        "They are used for exposures whose header has no seeing.",
    )
    name: str = Field(default="", description="Unique name of this process; made from its role and host if empty.")
    node: str = Field(
        default="",
        description="The machine on which this process runs, if its host name does not tell, as in a pod. "
        "A failed job is tried again on another node.",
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
    drain_s: float = Field(
        default=25.0, ge=0, description="Time that a stopping worker has to finish its current job [s]."
    )
    migrate_at_start: bool = Field(
        default=True,
        description="Whether a role migrates an older results store. Otherwise it waits for `rapid migrate`.",
    )
    outage_s: float = Field(
        default=60.0, gt=0, description="Time for which a call to an unavailable server is retried [s]."
    )
    gather_timeout_s: float = Field(
        default=5.0,
        gt=0,
        description="Time from an exposure's first result until its first summary is made, even if it is incomplete [s].",
    )
    regather_timeout_s: float = Field(
        default=45.0,
        gt=0,
        description="Time from an exposure's first result until an incomplete summary is made again [s].",
    )
    deadline_s: float = Field(
        default=120.0,
        gt=0,
        description="Time from queueing an exposure until a summary is made with whatever results exist [s].",
    )
    gather_lease_ms: int = Field(
        default=15_000,
        ge=500,
        description="Duration of a gather's lease. Without a heartbeat for this time, another gather makes the summary [ms].",
    )
    wavefront_budget_s: float = Field(
        default=120.0,
        gt=0,
        description="Time budget for an exposure's joint wavefront fits. No further fit starts after it [s].",
    )
    wavefront_pairs: int = Field(default=3, ge=1, description="Number of donut pairs fitted per corner or detector.")
    visit_memory_mb: int | None = Field(
        default=None,
        ge=100,
        description="Memory that the process of a gather's `visit_pipeline` may allocate [MB]; unlimited if unset.",
    )
    judge_cache_mb: float = Field(
        default=4000.0,
        ge=0,
        description="Disk space in the user's cache folder for the measurements and masters of `rapid judge` [MB]; 0 keeps none.",
    )
    draw_plots: bool = Field(
        default=True,
        description="Whether plots, visit tables and movies are made. Most replays make them only if this is set.",
    )
    draw_all_plots: bool = Field(
        default=False,
        description="Whether gathers make the movie, and the PSF plots and maps of every exposure, without being asked. "
        "They always do for RubinTV, a Butler, or a plugin's destination.",
    )
    draw_mosaics: bool = Field(
        default=True,
        description="Whether gathers draw mosaics. A replay draws them if it draws plots, or if this is set.",
    )
    movie_period_s: float = Field(
        default=600.0, gt=0, description="Interval between updates of the current night's movie and statistics [s]."
    )
    plot_timeout_s: float = Field(
        default=300.0,
        gt=0,
        description="Timeout for making an exposure's plots, or a movie [s]; up to four times as long if all cores are busy.",
    )
    analysis_timeout_s: float = Field(default=300.0, gt=0, le=86_400, description="Timeout for an analysis [s].")
    trend_interval_s: float = Field(
        default=30.0, gt=0, description="Minimum interval between searches for changes in the calibration trends [s]."
    )
    leader_lease_s: float = Field(
        default=3.0,
        gt=0.2,
        description="Duration of the leading head's lease. When it expires, a standby head takes over [s].",
    )
    build_calibs: bool = Field(
        default=True, description="Whether to build calibs automatically when a calibration sequence is complete."
    )
    pools: str = Field(
        default="science,wavefront,build",
        description="Pools that a worker serves, comma separated, in order of preference.",
    )
    pinned: str = Field(
        default="",
        description="Detectors that are assigned to a worker, comma separated. `ordinal/N [of PATTERN]` gives each of N "
        "numbered workers an equal share.",
    )
    metrics_port: int = Field(
        default=0, ge=0, le=65535, description="Port for /metrics, /healthz and /readyz; 0 disables them."
    )
    metrics_host: str = Field(
        default="",
        description="Address on which the metrics port listens; by default all interfaces, but 127.0.0.1 under `rapid up`.",
    )
    host: str = Field(default="127.0.0.1", description="Address on which the display listens.")
    port: int = Field(
        default=8080, ge=0, le=65535, description="Port on which the display listens; 0 picks a free one."
    )
    token: SecretStr | None = Field(
        default=None,
        description="Token that is required for changes over HTTP. For several users, give one line each with name and "
        "token. If unset, `rapid up` makes one and prints a link with it.",
    )
    proxy_header: str = Field(
        default="", description="HTTP header in which an authenticating proxy names the user; none if empty."
    )
    trusted_proxies: str = Field(
        default="", description="Addresses or networks of the authenticating proxy, comma separated."
    )
    hosts: str = Field(
        default="",
        description="Host names under which browsers reach the display, comma separated. Requests to other names are "
        "refused unless they have a token. If empty, a display on loopback accepts only local names, and any other "
        "display accepts all.",
    )
    shadow: bool = Field(
        default=False,
        description="Whether to run beside another system: answer no request of OCPS, notify nobody, and write to no "
        "destination, except for `duties`.",
    )
    duties: str = Field(
        default="",
        description=f"Duties that are taken over in shadow mode, comma separated: {', '.join(Duty)}.",
    )
    rubintv: bool = Field(
        default=True,
        description="Whether the head accepts commands from RubinTV's admin page. Of several cameras with one Redis "
        "database, only LSSTCam does, or else the first by name.",
    )
    publish_rubintv: str = Field(
        default="", description="Bucket that RubinTV reads: s3://bucket?endpoint_url=URL, or a folder; none if empty."
    )
    publish_rubintv_copy: str = Field(
        default="", description="Second bucket, which gets a copy of all that goes to `publish_rubintv`; none if empty."
    )
    publish_rubintv_version: int = Field(
        default=2, ge=2, le=3, description="Major version of RubinTV, 2 or 3, which selects the night report's format."
    )
    publish_channels: Path | None = Field(
        default=None,
        description="YAML file with the site's RubinTV channels and columns. It replaces the packaged one.",
    )
    publish_cluster: bool = Field(
        default=True,
        description="Whether to write the cluster status for RubinTV to Redis. It is not written while another camera "
        "accepts RubinTV's commands.",
    )
    publish_pointing: Path | None = Field(
        default=None,
        description="Folder of the files `dayObs_*.json`, from which the observatory's pointing script reads its offsets.",
    )
    publish_butler: str = Field(
        default="",
        description="Butler repository to which results are written, created if necessary; none if empty. Requires the `butler` extra.",
    )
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
    publish_consdb: str = Field(
        default="", description="URL of ConsDB's REST server, such as http://host/consdb; none if empty."
    )
    publish_consdb_token: SecretStr | None = Field(default=None, description="Bearer token for ConsDB.")
    notify: SecretStr | None = Field(
        default=None,
        description="Apprise URL of a phone or chat that gets the alerts, such as ntfys://ntfy.sh/TOPIC, or a list of them.",
    )
    alerts: Path | None = Field(
        default=None,
        description="YAML file with the site's alert rules and receivers.",
    )
    publish_webhook: str = Field(
        default="",
        description="URL that is notified when three exposures in a row are not good. Prefer a receiver in `alerts`.",
    )
    publish_influx: dict[str, Any] = Field(
        default_factory=dict,
        description='InfluxDB to which metrics are sent, as a mapping: {"url": "http://host:8086", "database": "rapid"}. '
        'For InfluxDB 2, give "org", "bucket" and "token". In the environment, write it as JSON.',
    )
    publish_sasquatch: dict[str, Any] = Field(
        default_factory=dict,
        description='Sasquatch REST proxy to which metrics are sent, as a mapping: {"url": "https://host/proxy", '
        '"namespace": "lsst.rapid"}, optionally with "token". In the environment, write it as JSON.',
    )
    telemetry: dict[str, Any] = Field(
        default_factory=dict,
        description="InfluxDB with the telemetry for mount motion, alerts and analyses, as a mapping: "
        '{"url": "http://host:8086", "database": "efd"}. In the environment, write it as JSON.',
    )
    import_calibs: str = Field(
        default="",
        description="Butler repository whose certified biases, darks and flats the publish role keeps importing; none "
        "if empty. Requires the `butler` extra.",
    )
    import_calibs_collection: str = Field(
        default="", description="Calibration collection or chain that is imported; CAMERA/calib if empty."
    )
    exposure_log: str = Field(
        default="",
        pattern=r"^(https?://[^\s?]+)?$",
        description="URL of the observatory's exposure log, such as https://host/exposurelog/messages, whose messages "
        "RubinTV's table shows; none if empty.",
    )
    publish_nights: int = Field(
        default=2,
        ge=0,
        description="Number of recent nights that the publish role checks for missing objects when it starts.",
    )
    publish_report_interval_s: float = Field(
        default=120.0, ge=0, description="Minimum interval between updates of the night report in RubinTV [s]."
    )
    publish_max_age_s: float = Field(
        default=86_400.0,
        gt=0,
        description="Time after which undelivered data count as failed [s]. The default applies only to RubinTV's "
        "bucket; any other value applies to all destinations.",
    )
    publish_drain_s: float = Field(
        default=20.0, ge=0, description="Time that a stopping publish role has to finish its deliveries [s]."
    )
    publish_display_url: str = Field(
        default="", description="Public URL of the display, for links in alerts and in RubinTV's night report."
    )
    butler_repo: str = Field(
        default="",
        description="Butler repository into which raws are ingested; in the data folder if empty. If it is set, "
        "`rapid up` also runs the ingest role.",
    )
    butler_db: str = Field(
        default="",
        description="Database of a new Butler repository, such as postgresql+psycopg://user@host/db; SQLite if empty. "
        "The password is read from PGPASSWORD or ~/.lsst/db-auth.yaml.",
    )
    butler_schema: str = Field(default="", description="Schema of a new Butler repository in a PostgreSQL database.")
    butler_instrument: str = Field(
        default="",
        description="Python class with which a new instrument is registered, such as lsst.obs.lsst.LsstCam; none if empty.",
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
    ingest_buckets: str = Field(
        default="",
        description="Other buckets whose HTTP notifications are accepted, comma separated. The bucket of `raws` is always accepted.",
    )
    ingest_queues: str = Field(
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
    ingest_secret: SecretStr | None = Field(
        default=None,
        description="Secret that bucket notifications over HTTP must carry, as opaqueData or as a bearer token. "
        "If unset, the ingest role accepts none, and the head checks each against the bucket.",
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
    kafka: dict[str, Any] = Field(
        default_factory=dict,
        description='Kafka broker and topics, as a mapping: {"servers": "host:9092", "notifications": ["raws"], "visits": '
        '["lsst.sal.ScriptQueue.logevent_nextVisit"]}. Heads read both, and the ingest role reads the notifications. '
        "In the environment, write it as JSON.",
    )
    visit_stream: str = Field(
        default="", description="Redis stream from which heads read announced visits: redis://HOST:6379/0?stream=NAME."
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
    log_format: str = Field(default="json", pattern="^(json|text)$", description="Format of the logs: json or text.")
    log_level: str = Field(
        default="INFO",
        pattern="^(DEBUG|INFO|WARNING|ERROR)$",
        description="Minimum severity that is logged: DEBUG, INFO, WARNING or ERROR.",
    )

    @field_validator(
        "hosts",
        "trusted_proxies",
        "pools",
        "pinned",
        "ingest_buckets",
        "ingest_queues",
        "duties",
        "expiring_dataset_types",
        mode="before",
    )
    @classmethod
    def _join_list(cls, value: Any) -> Any:
        is_list = isinstance(value, list) and all(type(item) in {str, int} for item in value)
        return ",".join(map(str, value)) if is_list else value

    @field_validator("notify", mode="before")
    @classmethod
    def _join_urls(cls, value: Any) -> Any:
        return " ".join(value) if isinstance(value, list) and all(isinstance(url, str) for url in value) else value

    @field_validator("duties")
    @classmethod
    def _normalize_duties(cls, text: str) -> str:
        names = text.lower().replace("-", "_").replace(",", " ").split()
        if unknown := [name for name in names if name not in list(Duty)]:
            facts = {"name": unknown[0][:40], "known": ", ".join(Duty)}
            raise PydanticCustomError("duty", "{name} is not one of {known}", facts)
        return ",".join(names)

    @field_validator("log_level", "log_format", mode="before")
    @classmethod
    def _normalize_case(cls, value: Any, info: ValidationInfo) -> Any:
        if not isinstance(value, str):
            return value
        return (
            value.lower() if info.field_name == "log_format" else {"WARN": "WARNING"}.get(value.upper(), value.upper())
        )

    @field_validator("oldest_night", mode="before")
    @classmethod
    def _read_night(cls, night: Any) -> int | str | None:
        if str(night).strip().lower() == "current":
            return "current"
        return parse_day(str(night)) if night else None

    @field_validator("raws", mode="before")
    @classmethod
    def _join_locations(cls, value: Any) -> Any:
        if isinstance(value, list) and all(isinstance(item, str) for item in value):
            value = ",".join(item if ":" in item else str(Path(item).expanduser().absolute()) for item in value)
        if isinstance(value, str) and re.search(r",\s*butler:|^butler:.*,\s*(/|s3)", value):
            raise PydanticCustomError("raws", "a Butler repository must be the only location")
        return value

    @field_validator("kafka", "publish_influx", "publish_sasquatch", "telemetry", mode="before")
    @classmethod
    def _parse_json_mapping(cls, value: Any) -> Any:
        """Parse a mapping that is given as JSON text, as in a ``RAPID_..._FILE``. It may contain a password."""
        if not isinstance(value, str) or not value:
            return value or {}
        try:
            return json.loads(value)
        except ValueError:
            raise PydanticCustomError("json", "must be a mapping in JSON") from None

    @property
    def metrics_address(self) -> str:
        """Address on which the metrics port listens."""
        return self.metrics_host or "0.0.0.0"

    def model_post_init(self, context: Any, /) -> None:
        """Let this process and its children read raws with the options of their buckets."""
        super().model_post_init(context)
        if "?" in self.raws:
            remember_buckets(self.raw_locations)

    @property
    def raw_locations(self) -> list[str]:
        """The folders, buckets or repository in which raws arrive."""
        return split_locations(self.raws)

    @property
    def results(self) -> str:
        """URL or path of the results store."""
        return self.results_url or str(self.data / "results.sqlite")

    @property
    def products(self) -> str:
        """URL or path of the products store."""
        return self.products_url or str(self.data / "products")

    @property
    def calibs(self) -> Path:
        """Folder of certified calibs."""
        return self.calibs_path or self.data / "calibs"

    @property
    def butler(self) -> str:
        """Root of the Butler repository."""
        return self.butler_repo or str(self.data / "butler")

    @property
    def output_folders(self) -> tuple[Path, ...]:
        """Output folders of Rapid Analysis. They contain FITS files that must not be mistaken for raws."""
        locations = (
            self.products,
            self.calibs,
            self.templates,
            self.astrometry_folder,
            self.butler,
            self.publish_butler,
        )
        return tuple(Path(str(location).removeprefix("file://")) for location in locations if location)

    @property
    def astrometry_folder(self) -> Path:
        """Folder of Gaia stars and camera orientations."""
        return self.data / SKY_FOLDER

    @property
    def sinks_folder(self) -> Path:
        """Folder for the state of the metric sinks."""
        return self.data / "sinks"

    def has_duty(self, duty: Duty) -> bool:
        """Return whether this system has a duty: it is not in shadow mode, or it has taken the duty over."""
        return not self.shadow or duty in self.duties.split(",")

    def process_name(self, role: str) -> str:
        """Return this process's name. The default is unique, even across containers with the same host name.

        Raises
        ------
        ConfigurationError
            Raised if a worker's name has characters that the job queue does not allow.
        """
        if role == "worker" and not re.fullmatch(r"[A-Za-z0-9_.-]*", self.name):
            raise ConfigurationError("name", f"{self.name[:80]!r} must consist of letters, digits, dots, - and _")
        return self.name or f"{role}.{socket.gethostname().split('.')[0]}.{_process_suffix(os.getpid())}"


def are_all_plots_read(settings: RoleSettings) -> bool:
    """Return whether the movie and every plot must be in the products store without anybody asking for them."""
    return bool(
        settings.draw_all_plots
        or settings.publish_rubintv
        or settings.publish_butler
        or list_entry_points(DESTINATIONS)
    )


def has_destinations(settings: RoleSettings) -> bool:
    """Return whether the settings name any destination for the publish role."""
    return bool(
        settings.publish_rubintv
        or settings.publish_pointing
        or settings.publish_butler
        or settings.publish_aos
        or settings.publish_consdb
        or settings.publish_webhook
        or settings.alerts
        or settings.notify
        or settings.publish_influx
        or settings.publish_sasquatch
        or list_entry_points(DESTINATIONS)
        or settings.keep_butler_outputs_days is not None
        or settings.import_calibs
        or settings.telemetry  # the publish role adds the mount's motion to summaries
    )


def needs_ingest(settings: RoleSettings) -> bool:
    """Return whether `rapid up` must run the ingest role, because the settings name a repository."""
    return bool(settings.butler_repo)


def settings_table() -> list[tuple[str, str, str]]:
    """Return the variable, default and description of every setting, for the manual and for `rapid config`."""
    descriptions = sorted(
        describe_settings(RoleSettings), key=lambda setting: setting.name in DisplayOptions.model_fields
    )
    return [
        (
            CONFIG_VARIABLE,
            "",
            "YAML file with any of the other settings, in lower case and without RAPID_. If unset, it is rapid.yaml in the current folder; if empty, there is none.",
        ),
        *((f"{PREFIX}{name.upper()}", "", description) for name, description in PROCESS_WIDE_SETTINGS.items()),
        *((setting.variable, setting.default, setting.description) for setting in descriptions),
    ]

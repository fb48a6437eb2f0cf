"""Settings of the display."""

import re
from datetime import date
from pathlib import Path
from typing import Any, Self

from pydantic import BaseModel, ConfigDict, Field, SecretStr, field_validator, model_validator

from rapid.base.text.plain_text import strip_credentials
from rapid.documents import FiniteFrozenModel, FrozenModel

POSITION_PLACEHOLDERS = (
    "camera", "exposure_id", "day_obs", "seq_num", "detector", "detector_name", "x", "y", "ra_deg", "dec_deg",
    "offset_east_arcsec", "offset_north_arcsec", "fits_url",
)  # fmt: skip
"""The placeholders that the viewer fills in for a position in an image."""


class Tolerance(FiniteFrozenModel):
    """The range in which a metric is acceptable, with its rationale and author."""

    low: float | None = Field(default=None, description="Lower limit.")
    high: float | None = Field(default=None, description="Upper limit.")
    reason: str = Field(
        min_length=1,
        description="Rationale for the limits, as a sentence for observers.",
    )
    set_by: str = ""
    since: str = Field(default="", description="Date from which the limits apply, e.g. 2026-11-20.")

    @field_validator("since", mode="before")
    @classmethod
    def _date_to_text(cls, value: object) -> object:
        return value.isoformat() if isinstance(value, date) else value  # YAML parses an unquoted date as a date object.

    @model_validator(mode="after")
    def _check_limits(self) -> Self:
        if self.low is None and self.high is None:
            raise ValueError("a tolerance needs low, high or both")
        if self.low is not None and self.high is not None and self.low >= self.high:
            raise ValueError(f"low ({self.low:g}) must be below high ({self.high:g})")
        return self


def _check_url(url: str) -> None:
    if not url.startswith(("https://", "http://", "/")):
        raise ValueError(f"{strip_credentials(url)!r} is not a URL: it must begin with https://, http:// or /")


class CameraLocations(FrozenModel):
    """The data locations of an additional camera. Each defaults to that of the first camera."""

    redis_url: str | None = Field(default=None, description="URL of the Redis or Valkey server with its job queue.")
    results_url: str | None = Field(default=None, description="URL of its results store.")
    products_url: str | None = Field(default=None, description="URL of its products store.")
    calibs_path: Path | None = Field(default=None, description="Folder of its certified calibs.")
    templates: Path | None = Field(default=None, description="Folder of its template images.")
    raws_url: str | None = Field(
        default=None, description="Location of its raws, used to report and show unprocessed detectors."
    )
    image_viewer: str | None = Field(
        default=None, description="URL template for its exposures in the site's image viewer."
    )


class DisplayOptions(BaseModel):
    """The display settings that a site can configure. The settings class that all processes share includes them."""

    title: str = Field(default="Rapid Analysis", description="Name shown in the titles of the display's pages.")
    proxy_scope: dict[str, str] = Field(
        default_factory=dict,
        description="Scope that users of the proxy need for changes, and where Gafaelfawr confirms it, as a mapping: "
        '{"scope": "exec:admin", "url": "https://host/auth/api/v1/token-info"}. In the environment, write it as JSON.',
    )
    cadence_s: float = Field(
        default=40.0, gt=0, description="Time between exposures that the display assumes until it is measured [s]."
    )
    tolerances: dict[str, Tolerance] = Field(
        default_factory=dict,
        description="Acceptable range of each dashboard tile, with the keys low, high, reason, set_by and since. Use JSON in "
        "an environment variable.",
    )
    max_cached_images: int = Field(
        default=32, gt=0, description="Maximum number of full-resolution images cached on disk, at 5 bytes per pixel."
    )
    images_mb: float | None = Field(
        default=None,
        gt=0,
        description="Maximum disk space for cached images [MB]. Default: a quarter of the free space at startup.",
    )
    image_timeout_s: float = Field(
        default=60.0,
        gt=0,
        description="Timeout for making a full-resolution image [s]; up to four times as long if all cores are busy.",
    )
    compare_timeout_s: float = Field(
        default=300.0, gt=0, description="Timeout for comparing two runs on the Campaigns page [s]."
    )
    troubleshooting: dict[str, str] = Field(
        default_factory=dict,
        description="URLs of the site's troubleshooting pages, by kind of cause. Use JSON in an environment variable.",
    )
    cameras: dict[str, CameraLocations] = Field(
        default_factory=dict,
        description="Additional cameras that this display serves, each under its name (/LATISS/), with their data locations "
        "if those differ: {LATISS: {redis_url: ...}}. Use JSON in an environment variable.",
    )
    other_displays: dict[str, str] = Field(
        default_factory=dict,
        description="URLs of the site's other displays by camera, for the Cameras page. Use JSON in an environment variable.",
    )
    base_path: str = Field(
        default="",
        pattern=r"^(/[\w.~-]+)*$",
        description="Path prefix of the display behind a reverse proxy, e.g. /rapid.",
    )
    image_viewer: str = Field(
        default="",
        description="URL template for an exposure in the site's own image viewer, with the placeholders {camera}, {day_obs}, "
        "{seq_num} and {exposure_id}. Leave it empty for no link.",
    )
    viewer_links: dict[str, str] = Field(
        default_factory=dict,
        description="URL templates, by name, that open other tools at a position in an image. Placeholders include {ra_deg}, "
        "{dec_deg} and {fits_url}. Use JSON in an environment variable.",
    )
    viewer_copies: dict[str, str] = Field(
        default_factory=dict,
        description="Text templates, by name, that the viewer offers to copy for a position in an image. They have the "
        "placeholders of viewer_links. Use JSON in an environment variable.",
    )
    embedding_sites: str = Field(
        default="",
        description="Sites that may embed the pages and receive the image viewer's pointer and key events, comma separated, such as "
        "https://control.example.",
    )

    @property
    def embedding_origins(self) -> list[str]:
        """The embedding sites, as normalized origins."""
        return self.embedding_sites.split(",") if self.embedding_sites else []

    @field_validator("embedding_sites", mode="before")
    @classmethod
    def _normalize_origins(cls, sites: object) -> str:
        text = " ".join(map(str, sites)) if isinstance(sites, list | tuple) else str(sites or "")
        origins = [site.lower().rstrip("/") for site in text.replace(",", " ").split()]
        for origin in origins:
            if not re.fullmatch(r"https?://[a-z0-9]([a-z0-9.-]*[a-z0-9])?(:[0-9]{1,5})?", origin):
                raise ValueError(
                    f"{strip_credentials(origin)!r} is not a site: write https://host or https://host:port"
                )
        return ",".join(url.removesuffix(":443" if url.startswith("https") else ":80") for url in origins)

    @field_validator("viewer_links", "viewer_copies")
    @classmethod
    def _check_placeholders(cls, templates: dict[str, str]) -> dict[str, str]:
        for name, template in templates.items():
            for placeholder in re.findall(r"\{(\w+(?::\S*?\d[a-z])?)\}", template):
                if placeholder not in POSITION_PLACEHOLDERS:
                    raise ValueError(
                        f"{name}: {{{placeholder}}} cannot be filled in (known: {', '.join(POSITION_PLACEHOLDERS)})"
                    )
        return templates

    @field_validator("troubleshooting")
    @classmethod
    def _check_troubleshooting(cls, pages: dict[str, str]) -> dict[str, str]:
        if not pages:
            return pages
        # Imported here, because every role reads these settings and only the display needs the explanations.
        from rapid.display.explanations import explanations

        valid_kinds = explanations()
        for kind, url in pages.items():
            if kind not in valid_kinds:
                raise ValueError(f"{kind} is not a kind of cause (known: {', '.join(sorted(valid_kinds))})")
            _check_url(url)
        return pages

    @field_validator("base_path", mode="before")
    @classmethod
    def _normalize_base_path(cls, prefix: object) -> object:
        return f"/{prefix.strip('/')}".removesuffix("/") if isinstance(prefix, str) else prefix

    @field_validator("other_displays", "viewer_links")
    @classmethod
    def _check_urls(cls, urls_by_name: dict[str, str]) -> dict[str, str]:
        for url in urls_by_name.values():
            _check_url(url)
        return urls_by_name

    @field_validator("image_viewer")
    @classmethod
    def _check_image_viewer(cls, template: str) -> str:
        if template:
            _check_url(template)
            try:
                template.format(camera="LSSTCam", day_obs=20261120, seq_num=1, exposure_id=2026112000001)
            except (KeyError, IndexError, ValueError) as error:
                raise ValueError(f"{template!r}: {error} cannot be filled in") from error
        return template


class DisplaySettings(DisplayOptions):
    """All settings of a display, including the URLs of its stores, and access control."""

    model_config = ConfigDict(frozen=True, extra="forbid")

    camera: str = Field(description="Name of a camera definition, or path of one.")
    redis_url: str = Field(description="URL of the Redis or Valkey server with the job queue.")
    results_url: str = Field(description="URL of the results store, e.g. sqlite:///night.db.")
    products_url: str = Field(description="URL of the products store: a directory or s3://bucket/prefix.")
    raws_url: str = Field(
        default="", description="Location of the raws, used to report and show unprocessed detectors."
    )
    adapter_settings: dict[str, Any] = Field(
        default_factory=dict, repr=False, description="The settings that a registered source of raws can read."
    )
    calibs_path: Path | None = Field(
        default=None, description="Folder of the certified calibs. Default: a folder beside the products."
    )
    templates: Path | None = Field(default=None, description="Folder of template images for comparison.")
    draw_plots: bool = Field(default=False, description="Whether to make the movies and plots that somebody asks for.")
    plot_timeout_s: float = Field(default=300.0, gt=0, description="Timeout for making one of them [s].")
    token: SecretStr | None = Field(default=None, description="Token required for changes.")
    proxy_header: str = Field(default="", description="Header in which an auth proxy names the user; none if empty.")
    trusted_proxies: str = Field(default="", description="Addresses or networks of that proxy, comma separated.")
    hosts: str = Field(
        default="",
        description="Host names under which browsers reach the display, comma separated. Requests without a token to "
        "other names are refused. If empty, only a display on loopback refuses any.",
    )
    host: str = Field(default="", description="Address on which the display listens; empty if that is unknown.")
    thresholds: Path | None = Field(default=None, description="A site's own thresholds for verifications (YAML).")
    requirements: Path | None = Field(default=None, description="A site's own requirements on exposures (YAML).")

    @property
    def has_other_cameras(self) -> bool:
        """Whether the site has other cameras, on this display or on others."""
        # An additional camera of a multi-camera display is served under a prefix that ends in its name.
        is_additional_camera = self.base_path.endswith(f"/{self.camera}")
        return is_additional_camera or bool(self.other_displays) or any(name != self.camera for name in self.cameras)

    @property
    def now_page_path(self) -> str:
        """URL path of the camera's main page, *Now*. On a multi-camera display, the root path lists the cameras instead."""
        has_others = any(name != self.camera for name in self.cameras)
        return f"{self.base_path}/now" if has_others else f"{self.base_path}/"

    run: str = Field(default="prompt", description="Run whose results are shown; other runs are tests and campaigns.")
    heartbeat_s: float = Field(
        default=10.0,
        gt=0,
        description="Idle time after which a browser gets a heartbeat [s]. After three missed ones, it reports a lost connection.",
    )
    viewer_queue: int = Field(
        default=256,
        gt=0,
        description="Maximum number of events by which a slow browser may fall behind before it must reconnect.",
    )
    history: int = Field(default=4096, gt=0, description="Maximum number of events kept for browsers that reconnect.")

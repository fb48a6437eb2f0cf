"""Settings of the display's web server."""

from pydantic import Field, SecretStr

from rapid.config import CommaSeparated, SettingsGroup


class ServerOptions(SettingsGroup):
    """The address of the display, and who may change something over HTTP."""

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
    trusted_proxies: CommaSeparated = Field(
        default="", description="Addresses or networks of the authenticating proxy, comma separated."
    )
    hosts: CommaSeparated = Field(
        default="",
        description="Host names under which browsers reach the display, comma separated. Requests to other names are "
        "refused unless they have a token. If empty, a display on loopback accepts only local names, and any other "
        "display accepts all.",
    )

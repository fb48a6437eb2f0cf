"""Ask Gafaelfawr, the login service of the Rubin Science Platform, whether a user has a scope.

Gafaelfawr passes no scopes in headers. It passes a delegated token, which has those of the requested scopes that the user
has, and describes it at ``/auth/api/v1/token-info``. Source: lsst-sqre/gafaelfawr (9084e408).
"""

import re
from collections.abc import Mapping

from pydantic import Field, ValidationError

from rapid.base.http.http_client import HttpClient
from rapid.base.text.validation_errors import locate_first_error
from rapid.documents import FrozenModel
from rapid.errors import ConfigurationError, StoreError

TOKEN_HEADER = "X-Auth-Request-Token"  # noqa: S105 - the name of a header
TIMEOUT_S = 5.0

_BEARER_TOKEN = re.compile(r"[\w.~+/=-]+", re.ASCII)


class ScopeSettings(FrozenModel):
    """The setting ``proxy_scope``."""

    scope: str = Field(min_length=1, description="Scope that a user needs to make changes.")
    url: str = Field(pattern=r"^https?://\S+$", description="URL of Gafaelfawr's route token-info.")


class ScopeCheck:
    """Checks delegated tokens for one scope. Raises `ConfigurationError` if the setting is not a `ScopeSettings`."""

    def __init__(self, setting: Mapping[str, str]) -> None:
        try:
            settings = ScopeSettings.model_validate(setting)
        except ValidationError as error:
            field, reason = locate_first_error(error, ScopeSettings)
            raise ConfigurationError(f"proxy_scope.{field}", reason) from None
        self.scope = settings.scope
        self._url = settings.url
        self._http = HttpClient(connect_s=TIMEOUT_S, read_s=TIMEOUT_S)

    def is_granted(self, user: str, token: str) -> bool:
        """Return whether a token is valid, belongs to a user and has the scope.

        Raises
        ------
        StoreError
            Raised if the login service gives no usable answer.
        """
        if not _BEARER_TOKEN.fullmatch(token):
            return False
        response = self._http.request("GET", self._url, headers={"Authorization": f"Bearer {token}"})
        if response.status in {401, 403}:
            return False
        info = response.json() if response.is_ok else None
        if not isinstance(info, dict) or not isinstance(info.get("scopes"), list):
            raise StoreError(f"the login service cannot confirm the scope {self.scope} (status {response.status})")
        return info.get("username") == user and self.scope in info["scopes"]

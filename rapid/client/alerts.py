"""Report whether the night is observing, paused or ended, and acknowledge or silence alerts, from a script.

A script that closes the dome reports this in two lines::

    alerts = AlertClient("http://localhost:8000", token=token)
    alerts.pause_night("Humidity above 90 %")
"""

from typing import Any
from urllib.parse import quote, urlsplit

from rapid.base.http.http_client import HttpClient
from rapid.base.text.json_text import encode_json, replace_numpy_values
from rapid.base.text.plain_text import strip_credentials
from rapid.client import get_user_name
from rapid.errors import ConfigurationError, RefusedError, StoreError

__all__ = ["AlertClient"]


class AlertClient:
    """A client of the web display's alert API. Its methods return the API's JSON documents.

    They raise `StoreError` if the display does not answer, and `RefusedError` with the reason if it refuses.

    Parameters
    ----------
    url
        Address of the display.
    token
        The display's token, which every change needs.
    by
        The name that is recorded with a change; by default the user's.
    """

    def __init__(self, url: str, *, token: str = "", by: str | None = None, timeout_s: float = 30.0) -> None:
        if urlsplit(url).scheme not in {"http", "https"}:
            raise ConfigurationError(
                "url", f"{strip_credentials(url)!r} is not an address of a display: http://host:port"
            )
        self._url = url.rstrip("/")
        self._http = HttpClient(read_s=timeout_s)
        author = by or get_user_name() or "script"
        self._headers = {"Content-Type": "application/json", "X-Rapid-User": f"UTF-8''{quote(author)}"}
        self._headers |= {"Authorization": f"Bearer {token}"} if token else {}

    def night_state(self) -> dict[str, Any]:
        """Return the night's ``state`` (observing, paused or ended), ``reason``, author (``by``) and time (``at``)."""
        return self._request("GET", "night-state")

    def pause_night(self, reason: str = "") -> dict[str, Any]:
        """Report that observing is interrupted. The next on-sky exposure resumes the night."""
        return self._request("PUT", "night-state", state="paused", reason=reason)

    def end_night(self, reason: str = "") -> dict[str, Any]:
        """Report that observing has ended."""
        return self._request("PUT", "night-state", state="ended", reason=reason)

    def resume_night(self) -> dict[str, Any]:
        """Report that exposures are expected again."""
        return self._request("PUT", "night-state", state="observing")

    def firing(self) -> list[dict[str, Any]]:
        """Return the firing alerts, newest first."""
        return list(self._request("GET", "alerts")["alerts"])

    def acknowledge(self, alert_id: int) -> dict[str, Any]:
        """Record that you are dealing with an alert, and return it."""
        return self._request("POST", f"alerts/{alert_id:d}/acknowledge")

    def silence(self, alert_id: int, *, duration_s: float, reason: str) -> dict[str, Any]:
        """Suppress the notifications of an alert and its recurrences for a time, and return the record of that silence."""
        return self._request("POST", f"alerts/{alert_id:d}/silence", duration_s=duration_s, reason=reason)

    def _request(self, method: str, path: str, **fields: object) -> dict[str, Any]:
        body = encode_json(replace_numpy_values(fields)) if fields else None
        response = self._http.request(method, f"{self._url}/api/{path}", body, self._headers)
        document = response.json()
        if response.is_ok and isinstance(document, dict):
            return document
        if 400 <= response.status < 500 and isinstance(document, dict) and isinstance(document.get("error"), dict):
            raise RefusedError(str(document["error"].get("message")), status=response.status)
        raise StoreError(f"display at {strip_credentials(self._url)}: {response.description}")

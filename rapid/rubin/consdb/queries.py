"""Read ConsDB's tables over its REST interface, as ``handlers/external.py`` in lsst-dm/consdb (87b5eeb) defines it."""

from collections.abc import Iterable
from typing import Any

from rapid.base.http.http_client import HttpClient
from rapid.base.text.json_text import encode_json
from rapid.base.text.plain_text import strip_credentials
from rapid.errors import ConfigurationError, StoreError


def finite_or_null(column: str) -> str:
    """Return the SQL for a numeric column. The server cannot serialise NaN or infinity, which sort above all numbers."""
    return f'CASE WHEN abs("{column}") < 1e30 THEN "{column}" END'


class ConsDBQueries:
    """Reads the tables of one instrument. Its methods raise `StoreError` if the server gives no usable answer."""

    def __init__(self, url: str, instrument: str, *, token: str = "") -> None:
        if not url.startswith(("http://", "https://")):
            raise ConfigurationError("consdb", f"{strip_credentials(url)!r} is not http:// or https://")
        self._url, self._instrument, self._http = url.rstrip("/"), instrument, HttpClient()
        self._headers = {"Content-Type": "application/json", **({"Authorization": f"Bearer {token}"} if token else {})}

    def read_schema(self, table: str) -> dict[str, str]:
        """Return the SQL types of a table's columns."""
        columns = self._request(f"schema/{self._instrument}/{table}")
        return {name: str(column[0]) if isinstance(column, list) and column else "" for name, column in columns.items()}

    def select(self, table: str, expressions: Iterable[str], *, where: str) -> list[list[Any]]:
        """Return the values of some SQL expressions in the rows that meet a condition."""
        sql = f'SELECT {", ".join(expressions)} FROM "cdb_{self._instrument}"."{table}" WHERE {where}'  # noqa: S608 - names from the schema
        return list(self._request("query?commit=0", {"query": sql}).get("data", []))

    def _request(self, path: str, body: object | None = None) -> dict[str, Any]:
        method, data = ("GET", None) if body is None else ("POST", encode_json(body))
        response = self._http.request(method, f"{self._url}/{path}", data, self._headers)
        if not response.is_ok or not isinstance(document := response.json(), dict):
            message = f"ConsDB at {strip_credentials(self._url)} cannot be read: {response.description}"
            raise StoreError(message, status=response.status)
        return document

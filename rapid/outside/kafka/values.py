"""Decode the values of Kafka records: JSON, or Avro in Confluent's wire format, with schemas from a schema registry."""

import io
import struct
from typing import Any

from rapid.base.http.http_client import HttpClient
from rapid.base.text.json_text import load_json
from rapid.errors import ConfigurationError, PayloadError, StoreError
from rapid.outside.kafka.subscription import INSTALL_COMMAND

AVRO_MAGIC_BYTE = 0
TIMEOUT_S = 5.0


def parse_json_value(value: bytes) -> Any:
    """Parse a JSON value.

    Raises
    ------
    PayloadError
        Raised if it is not valid JSON.
    """
    try:
        return load_json(value)
    except ValueError as error:
        raise PayloadError(f"the value is not JSON: {error}") from None


class ValueDecoder:
    """Decodes values. Blocks while it reads a schema from the registry, once for each schema.

    Parameters
    ----------
    schemas
        URL of the schema registry; if empty, only JSON is read.

    Raises
    ------
    ConfigurationError
        Raised if a registry is configured and fastavro is not installed.
    """

    def __init__(self, schemas: str = "", *, timeout_s: float = TIMEOUT_S) -> None:
        self._url = schemas.rstrip("/")
        if self._url and not self._url.startswith(("http://", "https://")):
            raise ConfigurationError("kafka.schemas", "must be http://host:port or https://host:port")
        self._http = HttpClient(connect_s=timeout_s, read_s=timeout_s)
        self._schemas: dict[int, Any] = {}
        self._fastavro: Any = None
        if self._url:
            try:
                import fastavro
            except ImportError as error:
                raise ConfigurationError(
                    "kafka.schemas", f"needs the package fastavro ({INSTALL_COMMAND}): {error}"
                ) from error
            self._fastavro = fastavro

    def decode(self, value: bytes) -> Any:
        """Return the decoded value.

        Raises
        ------
        PayloadError
            Raised if the value cannot be decoded.
        StoreError
            Raised if the registry is unavailable.
        """
        if len(value) < 5 or value[0] != AVRO_MAGIC_BYTE:
            return parse_json_value(value)
        if self._fastavro is None:
            raise PayloadError("the value is Avro, and no schema registry is configured (kafka.schemas)")
        schema_id = struct.unpack(">I", value[1:5])[0]
        schema = self._schemas.get(schema_id)
        if schema is None:
            schema = self._schemas[schema_id] = self._fetch_schema(schema_id)
        try:
            return self._fastavro.schemaless_reader(io.BytesIO(value[5:]), schema, None)
        except Exception as error:  # noqa: BLE001 - invalid Avro raises many kinds of errors
            raise PayloadError(f"the value does not match schema {schema_id}: {error}") from None

    def _fetch_schema(self, schema_id: int) -> Any:
        response = self._http.request("GET", f"{self._url}/schemas/ids/{schema_id}")
        if response.status == 404:
            raise PayloadError(f"the registry has no schema {schema_id}")
        if not response.status:
            raise StoreError(f"the schema registry does not answer: {response.text}")
        if not response.is_ok:
            raise StoreError(f"the schema registry: HTTP {response.status}")
        try:
            return self._fastavro.parse_schema(load_json(response.json()["schema"]))
        except Exception as error:  # noqa: BLE001 - an invalid response raises many kinds of errors
            raise StoreError(f"the response of the schema registry contains no schema: {error}") from None

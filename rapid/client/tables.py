"""The data of the web display as tables, for scripts and notebooks, over HTTP.

Reading a night takes three lines::

    data = RapidData("http://display.example.org:8080")
    night = data.night(20261120)
    print(night["seq_num", "physical_filter", "psf_fwhm_arcsec_median"])

Tables are astropy tables with units; missing values are masked, never 0. `as_frame` converts one to a pandas frame.
"""

import json
import urllib.parse
from collections.abc import Iterable, Mapping
from datetime import datetime
from typing import Any

from astropy.table import Table

from payloads.tables import as_frame as as_frame
from payloads.tables import make_table as make_table
from payloads.tables import table_of_rows, with_units
from rapid.base.http.http_client import HttpResponse, open_url
from rapid.base.runtime.iterables import group_by
from rapid.base.runtime.mappings import drop_none
from rapid.base.text.plain_text import collapse_whitespace, strip_credentials
from rapid.definitions.exposure.times import tai_to_utc
from rapid.definitions.metrics import MetricTable
from rapid.errors import ConfigurationError, NotFoundError, RapidError, StoreError

__all__ = ["DataError", "RapidData", "as_frame", "make_table"]

_MAX_RESPONSE_BYTES = 2 << 30
"""Maximum size of a response. Tables of whole nights can be much larger than the responses of other services."""


class DataError(RapidError):
    """The display refused a query, with its reason.

    Attributes
    ----------
    status
        The HTTP status.
    said
        The display's error code, such as ``bad_request`` or ``store_error``.
    """

    code = "data_error"

    def __init__(self, status: int, said: str, message: str) -> None:
        super().__init__(message, status=status, said=said)
        self.status = status
        self.said = said


class RapidData:
    """Reads the data of a web display.

    Parameters
    ----------
    url
        Address of the display: ``http://localhost:8080``.
    timeout_s
        Timeout of each request in seconds.

    Raises
    ------
    ConfigurationError
        Raised if the address is not valid.
    """

    def __init__(self, url: str, *, timeout_s: float = 30.0) -> None:
        parts = urllib.parse.urlsplit(url)
        if parts.scheme not in {"http", "https"} or not parts.netloc:
            raise ConfigurationError(
                "url", f"{strip_credentials(url)!r} is not an address of a display: http://host:port"
            )
        self._url = url.rstrip("/")
        self._timeout_s = timeout_s
        self._units: MetricTable | None = None

    def get(self, path: str, **query: Any) -> Any:
        """Return the JSON response of any route, such as ``get("/api/now")``. ``/openapi.json`` lists all routes.

        Raises
        ------
        NotFoundError
            Raised if the display does not have it.
        DataError
            Raised if it refuses, with its reason.
        StoreError
            Raised if it does not answer.
        """
        parameters = drop_none(query)
        address = f"{self._url}{urllib.parse.quote(path)}" + (
            f"?{urllib.parse.urlencode(parameters)}" if parameters else ""
        )
        headers = {"Accept": "application/json"}
        response = open_url(address, headers, timeout_s=self._timeout_s, max_bytes=_MAX_RESPONSE_BYTES)
        if response.status >= 300:
            raise _convert_http_error(response, path)
        try:
            return json.loads(response.text)
        except ValueError:
            raise StoreError(f"display at {strip_credentials(self._url)}: {response.description}") from None

    def nights(self) -> Table:
        """Return all nights: ``day_obs``, ``n_exposures``; newest first."""
        return self._make_table(self.get("/api/nights"), first_columns=("day_obs", "n_exposures"))

    def night(self, day_obs: int) -> Table:
        """Return a night's exposures, oldest first, with their metadata and all metrics, with units.

        As in the night's CSV, ``grade`` is the grade that counts, ``verdict`` the computed one, and ``begin_utc`` the
        start in UTC. ``flag`` and ``comments`` are the observers', and ``reason`` is that of the grade that counts. An unknown night is a table without rows.
        """
        night = self.get(f"/api/nights/{day_obs}", wait="true")
        entries = self.get(f"/api/log/{day_obs}")["entries"] if night["exposures"] else []
        comments = group_by((entry for entry in entries if entry["text"]), lambda entry: entry["exposure_id"])
        rows = [
            _flatten_row(row) | {"comments": " | ".join(map(_format_comment, comments.get(row["exposure_id"], ())))}
            for row in reversed(night["exposures"])
        ]
        return self._make_table(
            rows, first_columns=("exposure_id", "seq_num", "image_type", "physical_filter", "begin", "state")
        )

    def exposure(self, exposure_id: int) -> Table:
        """Return an exposure's detectors, with their state, the reason for it, and all metrics."""
        response = self.get(f"/api/exposures/{exposure_id}")
        table = self._make_table(
            [_flatten_row(detector_row) for detector_row in response["detectors"]],
            first_columns=("detector", "name", "state", "reason"),
        )
        table.meta.update(exposure_id=exposure_id, products=response["products"], info=response["info"])
        return table

    def amps(self, exposure_id: int, detector: int, *, pipeline: str | None = None) -> Table:
        """Return a detector's amps, with one row for each amp and pipeline.

        Parameters
        ----------
        pipeline
            Only this pipeline; default: all.
        """
        response = self.get(f"/api/exposures/{exposure_id}/detectors/{detector}")
        rows = [
            {"pipeline": result["pipeline"], "amp": amp, **metrics}
            for result in response["results"]
            if pipeline in {None, result["pipeline"]}
            for amp, metrics in result["amps"].items()
        ]
        table = self._make_table(rows, first_columns=("pipeline", "amp"))
        table.meta.update(exposure_id=exposure_id, detector=detector, name=response["name"])
        return table

    def stars(self, exposure_id: int, detector: int) -> Table:
        """Return the stars measured on a detector: positions [px of the trimmed image], fluxes, shapes.

        Raises
        ------
        NotFoundError
            Raised if no pipeline stored a list of stars of this detector.
        """
        response = self.get(f"/api/exposures/{exposure_id}/detectors/{detector}")
        key = next((product for result in response["results"] if (product := result["products"].get("stars"))), None)
        if key is None:
            raise NotFoundError("list of stars", f"{response['name']} of {exposure_id}")
        columns = {name: values for name, values in self.get(f"/products/{key}").items() if isinstance(values, list)}
        rows = [dict(zip(columns, values, strict=True)) for values in zip(*columns.values(), strict=True)]
        table = self._make_table(rows, first_columns=[name for name in ("x", "y") if name in columns])
        table.meta.update(exposure_id=exposure_id, detector=detector, name=response["name"])
        return table

    def focus(self, day_obs: int) -> Table:
        """Return a night's measurements of focus: from sweeps, donut pairs and wavefronts, oldest first."""
        rows = self.get(f"/api/focus/{day_obs}")["history"]
        return self._make_table(
            rows, first_columns=("exposure_id", "seq_num", "begin", "kind", "focus_offset_um", "error_um")
        )

    def log(self, day_obs: int) -> Table:
        """Return the night log of a night."""
        rows = self.get(f"/api/log/{day_obs}")["entries"]
        return self._make_table(
            rows, first_columns=("id", "exposure_id", "seq_num", "created_at", "author", "flag", "text")
        )

    def trend(self, metric: str, detector: int | str | None = None, *, amp: str | None = None, **where: Any) -> Table:
        """Return a metric of a detector's amplifiers over months, with one row for each exposure and amplifier.

        Parameters
        ----------
        detector
            None for a metric of whole exposures of the sky.
        **where
            Filters on the series: ``image_type``, ``condition`` (such as filter or exposure time), ``pipeline``,
            ``first_day``, ``last_day``.
        """
        where = {"image_type": "science"} | where if detector is None else where
        trend = self.get("/api/trends/series", metric=metric, detector=detector, amp=amp, **where)
        rows = [
            {
                "exposure_id": exposure,
                "day_obs": day,
                "image_type": series["key"]["image_type"],
                "condition": series["key"]["condition"],
                "amp": name,
                trend["metric"]: values[index],
            }
            for series in trend["series"]
            for name, values in series["amps"].items()
            for index, (exposure, day) in enumerate(zip(series["exposures"], series["days"], strict=True))
        ]
        table = self._make_table(rows, first_columns=("exposure_id", "day_obs", "image_type", "condition", "amp"))
        table.meta.update(detector=trend["detector"], name=trend["detector_name"], alarms=trend["alarms"])
        return table

    def _make_table(self, rows: list[dict[str, Any]], *, first_columns: Iterable[str]) -> Table:
        if self._units is None:
            camera = self.get("/api/camera")
            units = {quantity["key"]: quantity["unit"] for quantity in camera["quantities"]}
            self._units = with_units(units, camera.get("units", {}))
        return table_of_rows(rows, first_columns, self._units)


def _format_comment(entry: Mapping[str, Any]) -> str:
    return f"{entry['author']}: {collapse_whitespace(entry['text'])}"


def _flatten_row(row: Mapping[str, Any]) -> dict[str, Any]:
    """Flatten a row, so that metrics and timings become columns, and lists of detectors become strings."""
    flat: dict[str, Any] = {}
    for name, value in row.items():
        if name == "metrics":
            flat |= value
        elif name == "timings":
            flat |= {f"took_{key}": seconds for key, seconds in value.items()}
        elif name in {"missing", "excluded"}:
            flat[f"{name}_detectors"] = " ".join(detector["name"] for detector in value)
        elif name == "begin":
            flat |= {
                name: value,
                "begin_utc": value and f"{tai_to_utc(datetime.fromisoformat(value)):%Y-%m-%dT%H:%M:%S.%f}",
            }
        elif name == "current":
            flat |= {"grade": value["headline"]["mark"], "verdict": row["headline"]["mark"], "override": value["note"]}
            flat |= {"flag": value["flag"], "reason": value["headline"]["reason"]}
        elif name != "target_keys":
            flat[name] = value
    return flat


def _convert_http_error(response: HttpResponse, path: str) -> RapidError:
    if response.status == 404:
        return NotFoundError("resource of the display", path)
    try:
        details = response.json()["error"]
        return DataError(response.status, str(details["code"]), str(details["message"]))
    except (KeyError, TypeError):
        return DataError(response.status, "http", f"the display answered {response.status}")

"""A mock of ConsDB's pqserver that records the requests, for tests of outages and faults.

Its rules are those of ``handlers/external.py`` and ``models.py`` of lsst-dm/consdb, 87b5eeb: rows by day, number and
detector; a row with a column the table lacks is refused whole with 404 and "Invalid extra columns"; values are booleans,
numbers or texts, and null is refused with 422; ``u=1`` changes the columns a row names and no others; free keys of an
unknown exposure are refused with 404, its rows with 500. `tests.integration.rapid.publish.test_real_consdb` asks the server itself.
"""

import json
import re
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from urllib.parse import parse_qs, urlsplit

from tests.support.waiting import TIMEOUT_S

ZERNIKES = [f"z{j}" for j in range(4, 29)]
TABLES = {
    "visit1_quicklook": {
        "visit_id", "day_obs", "seq_num", "n_inputs", "n_psf_star_total", "aos_fwhm", "physical_rotator_angle",
        "eff_time_median", *ZERNIKES,
        "guider_azimuth_drift", "guider_altitude_drift", "guider_n_tracked_stars",
        *(f"{name}_{which}" for name in ("psf_sigma", "sky_bg", "sky_noise", "seeing_zenith_500nm", "zero_point")
          for which in ("min", "median", "max")),
        *(f"n_psf_star_{which}" for which in ("min", "median", "max")),
    },
    "ccdvisit1_quicklook": {
        "ccdvisit_id", "day_obs", "seq_num", "detector", "psf_sigma", "sky_bg", "sky_noise", "zero_point",
        "seeing_zenith_500nm", "n_psf_star", "psf_ixx", "psf_iyy", "psf_ixy", *ZERNIKES,
        "eff_time", "eff_time_psf_sigma_scale", "eff_time_sky_bg_scale", "eff_time_zero_point_scale",
    },
    "ccdexposure_quicklook": {"ccdexposure_id", "day_obs", "seq_num", "detector", "postisr_pixel_median"},
    "exposure_quicklook": {
        "exposure_id", "day_obs", "seq_num", "postisr_pixel_median_median", "postisr_pixel_median_mean",
        "postisr_pixel_median_max",
    },
}  # fmt: skip

QUERY_PATTERN = re.compile(r'SELECT (.*) FROM "cdb_lsstcam"\."(\w+)" WHERE day_obs = (\d+) AND seq_num = (\d+)')


class ConsDBServer:
    """The server's contents, and the faults that it simulates."""

    def __init__(self) -> None:
        self.url = ""
        self.rows: dict[tuple, dict] = {}
        self.keys: dict[str, list] = {}
        """The registered keys of flexible metadata."""

        self.flexible: dict[int, dict] = {}
        self.requests: list[tuple[str, str]] = []
        self.tokens: set[str] = set()
        self.status: int | None = None
        """If set, every response has this status, which simulates an outage."""

        self.instead: tuple[int, bytes, dict[str, str]] | None = None
        """If set, another service responds at the address, with this status, text and headers."""

        self.bad_detectors: set[int] = set()
        self.unknown: set[int] = set()
        """Numbers of exposures that are not in the database yet."""

        self.hides_schema = False
        self.lock = threading.Lock()
        self.recorded = threading.Condition(self.lock)

    def wait_for_rows(self, n: int, timeout_s: float = TIMEOUT_S) -> None:
        """Wait until the server has a number of rows."""
        with self.recorded:
            assert self.recorded.wait_for(lambda: len(self.rows) >= n, timeout_s), self.rows.keys()

    def wait_for_requests(self, n: int, timeout_s: float = TIMEOUT_S) -> None:
        """Wait until the server has received a number of requests in total."""
        with self.recorded:
            assert self.recorded.wait_for(lambda: len(self.requests) >= n, timeout_s), self.requests

    def answer(self, method: str, path: str, body: bytes) -> tuple[int, object]:
        if self.status is not None:
            return self.status, {"message": "not now"}
        parts = urlsplit(path)
        words = parts.path.removeprefix("/consdb/").split("/")
        if words[0] == "schema" and method == "GET":
            _, instrument, table = words
            if self.hides_schema or table not in TABLES or instrument != "lsstcam":
                return 404, {"message": "Invalid table", "value": table}
            return 200, {
                column: ["INTEGER" if "n" in column.split("_") else "DOUBLE PRECISION", "words"]
                for column in TABLES[table]
            }
        if words[0] == "query":
            return 200, self.answer_query(json.loads(body)["query"])
        if words[0] == "flex":
            return self.answer_flexible(words[3:], json.loads(body or b"{}"))
        if words[0] != "insert" or words[3] != "by_seq_num":
            return 405, {"detail": "Method Not Allowed"}
        _, instrument, table, _, day_obs, seq_num, *detector = words
        values = json.loads(body)["values"]
        if int(seq_num) in self.unknown:
            return 500, {"message": "violates foreign key constraint"}
        if any(not isinstance(value, bool | int | float | str) for value in values.values()):
            return 422, {"message": "Validation error"}
        if instrument != "lsstcam" or table not in TABLES:
            return 404, {"message": "Invalid table", "value": table, "valid": list(TABLES)}
        extra = values.keys() - TABLES[table]
        if extra:
            return 404, {"message": "Invalid extra columns", "value": ",".join(extra)}
        if detector and int(detector[0]) in self.bad_detectors:
            return 404, {"message": "Invalid detector", "value": detector[0]}
        key = (table, int(day_obs), int(seq_num), *(int(number) for number in detector))
        if key in self.rows and parse_qs(parts.query).get("u") != ["1"]:
            return 500, {"message": "duplicate key"}
        self.rows[key] = self.rows.get(key, {}) | values
        self.recorded.notify_all()
        return 200, {"message": "Data inserted", "instrument": instrument, "table": table}

    def answer_query(self, text: str) -> dict:
        """Report which columns of an exposure's rows have a value."""
        selection, table, *place = QUERY_PATTERN.fullmatch(text).groups()
        columns = [one.split('"')[1] for one in selection.split(", ") if '"' in one]
        rows = {key: row for key, row in self.rows.items() if key[:3] == (table, *map(int, place))}
        data = [[column in row for column in columns] + [*key[3:]] for key, row in rows.items()]
        return {"columns": selection.split(", "), "data": data}

    def answer_flexible(self, words: list[str], body: dict) -> tuple[int, object]:
        """Serve ``/flex/{instrument}/exposure/``. A key must be registered before it accepts values."""
        if words == ["schema"]:
            return 200, self.keys
        if words == ["addkey"]:
            self.keys[body["key"]] = [body["dtype"], body["doc"], None, None]
            return 200, {"message": "Key added to flexible metadata"}
        if int(words[1]) % 100_000 in self.unknown:
            return 404, {"message": "Invalid exposure_id", "value": int(words[1])}
        unknown = body["values"].keys() - self.keys.keys()
        if unknown:
            return 404, {"message": "Invalid key", "value": unknown.pop(), "valid": list(self.keys)}
        self.flexible.setdefault(int(words[1]), {}).update(body["values"])
        return 200, {"message": "Flexible metadata inserted"}


@contextmanager
def serve_consdb() -> Iterator[ConsDBServer]:
    """Run the server on a free loopback port."""
    consdb = ConsDBServer()

    class Handler(BaseHTTPRequestHandler):
        protocol_version = "HTTP/1.1"

        def do_GET(self) -> None:
            self._do("GET")

        def do_POST(self) -> None:
            self._do("POST")

        def _do(self, method: str) -> None:
            body = self.rfile.read(int(self.headers.get("Content-Length") or 0))
            with consdb.lock:
                consdb.requests.append((method, self.path))
                consdb.recorded.notify_all()
                consdb.tokens.add(self.headers.get("Authorization", ""))
                if consdb.instead is not None:
                    status, data, headers = consdb.instead
                else:
                    status, answer = consdb.answer(method, self.path, body)
                    data, headers = json.dumps(answer).encode(), {"Content-Type": "application/json"}
            self.send_response(status)
            for name, value in headers.items():
                self.send_header(name, value)
            self.send_header("Content-Length", str(len(data)))
            self.end_headers()
            self.wfile.write(data)

        def log_message(self, *_: object) -> None:
            """Log nothing."""

    server = ThreadingHTTPServer(("127.0.0.1", 0), Handler)
    server.daemon_threads = True
    thread = threading.Thread(target=server.serve_forever, daemon=True)
    thread.start()
    consdb.url = f"http://127.0.0.1:{server.server_port}/consdb"
    try:
        yield consdb
    finally:
        server.shutdown()
        server.server_close()
        thread.join(TIMEOUT_S)

"""A night whose headers are wrong and whose darks come out of order, which an observer mends in an order that a seed chooses.

After each change, it must reach the grades, the masters and the keepers that `rapid judge` gives for the files as they are.
"""

import contextlib
import csv
import json
import random
import shutil
from collections.abc import Iterator
from datetime import UTC, datetime, timedelta
from pathlib import Path

import httpx
import numpy as np
from astropy.io import fits

from rapid.cli.camera.new import infer_camera
from rapid.coordination.requests.calibs import certify_calibs, reject_calibs
from rapid.stores.nightlog.store import NightLog
from rapid.stores.results.store import open_results
from tests.chaos.histories import CAMERA, HOT_PIXELS_ADU, SETTINGS, SHAPE, make_pixels
from tests.support.fork_server import ForkedProcess, run_rapid
from tests.support.installation import open_installation
from tests.support.s3 import S3Server
from tests.support.waiting import wait_until

SERIES = {
    "bias": (3, {"IMAGETYP": "BIAS", "EXPTIME": 0.0}),
    "dark": (6, {"IMAGETYP": "DARK"}),
    "flat": (3, {"IMAGETYP": "FLAT", "EXPTIME": 2.0, "FILTER": "Ha"}),
    "l": (4, {}),
    "ha": (4, {"FILTER": "Ha"}),
    "white": (2, {"FILTER": "R"}),
}
"""The number of exposures and the true header of each series. The last one is saturated, so its images are identical."""

LATE_DARKS = ("dark1", "dark2", "dark4")
MANNERS = ("edit", "move", "copy", "pack")
MISTAKES_OF_DARKS = ({"EXPTIME": 20.0}, {"IMAGETYP": "BIAS"})


class CorrectionNight:
    """The whole system with an ordinary camera, and an observer who sorts and corrects its files.

    With ``s3``, the system watches a bucket to which the folder is mirrored.
    """

    def __init__(self, folder: Path, *, seed: int, source: Path | None = None, s3: S3Server | None = None) -> None:
        self.system = open_installation(folder, CAMERA)
        self.system.environment |= SETTINGS
        self.system.source = source
        self._folder, self._raws = folder, folder / "raws"
        self._rng = random.Random(seed)
        self._evening = datetime.now(UTC).replace(hour=20, minute=0, second=0, tzinfo=None) - timedelta(days=3)
        self._dark_mistake = MISTAKES_OF_DARKS[seed % len(MISTAKES_OF_DARKS)]
        self._headers: dict[str, dict] = {}
        self._paths: dict[str, Path] = {}
        self._overridden: tuple[str, ...] = ()
        self._manners = [*MANNERS[seed % len(MANNERS) :], *MANNERS]
        self._s3, self._objects = s3, {}
        self._watched = s3.make_bucket("raws") if s3 else str(self._raws)

    def play(self) -> None:
        """Correct some mistakes while the system runs, and the others while it is off."""
        self._observe()
        events = [self._correct_flats, self._correct_darks, self._correct_lights, self._correct_starts]
        events.append(self._deliver_late_darks)
        self._rng.shuffle(events)

        with self._running():
            self._compare_with_judge()
            self._overridden = ("l0", "l1")
            for name in self._overridden:
                self._run("night", "grade", "bad", str(self._paths[name]), "--reason", "a satellite")
            for event in events[:-1]:
                print("history  ", event.__name__.strip("_"), flush=True)
                event()
                self._mirror()
                self._compare_with_judge()
        events[-1]()
        with self._running():
            self._compare_with_judge()
            self._check_inputs()
            self._check_keepers()

    def play_with_decisions(self) -> None:
        """Change the series of masters that a person has rejected or certified, and archive the raws of another."""
        self._dark_mistake = {}
        self._observe()
        with self._running():
            self._compare_with_judge()
            darks, flats = (
                [one.calib_id for one in self._results.calibs(CAMERA, kind=kind)] for kind in ("dark", "flat")
            )
            reject_calibs(self._results, CAMERA, darks + flats, author="Ana", reason="light leak")
            certify_calibs(self._results, CAMERA, flats, author="Ana", reason="the flats are sound")

            for number in range(3):
                self._paths[f"bias{number}"].unlink()
            self._deliver_late_darks()
            self._correct_flats()

            def list_states() -> set[tuple]:
                records = self._results.calibs(CAMERA, state=None)
                return {(one.kind, one.physical_filter, len(one.inputs), one.state.value) for one in records}

            states = {("dark", "50s", 3, "rejected"), ("dark", "50s", 6, "rejected"), ("bias", None, 3, "certified")}
            states |= {("flat", "L", 3, "certified"), ("flat", "Ha", 3, "certified")}
            wait_until(lambda: list_states() == states, lambda: str(list_states()), interval_s=0.5)
            (note,) = NightLog(self._results.engine).entries(CAMERA)
            assert "were corrected. It stays certified, as Ana has decided" in note.text

    @contextlib.contextmanager
    def _running(self) -> Iterator[None]:
        self._mirror()
        with (
            self.system.running("--redis", "", "--raws", self._watched, popen=ForkedProcess) as self._url,
            contextlib.closing(open_results(str(self._folder / "data/results.sqlite"))) as self._results,
        ):
            yield

    def _mirror(self) -> None:
        if self._s3 is None:
            return
        files = {str(path.relative_to(self._raws)): path.read_bytes() for path in self._raws.rglob("*.fits*")}
        client = self._s3.client()
        for key, content in sorted(files.items() - self._objects.items()):
            client.put_object(Bucket="raws", Key=key, Body=content)
        for key in self._objects.keys() - files.keys():
            client.delete_object(Bucket="raws", Key=key)
        self._objects = files

    def _run(self, *arguments: str) -> str:
        outcome = run_rapid(*arguments, env=self.system.environment)
        assert outcome.stdout, outcome.stderr
        return outcome.stdout

    # The night

    def _observe(self) -> None:
        begin = self._evening
        for series, (n_exposures, cards) in SERIES.items():
            for number in range(n_exposures):
                begin += timedelta(minutes=1)
                header = {"INSTRUME": CAMERA, "IMAGETYP": "LIGHT", "EXPTIME": 50.0, "FILTER": "L", "XPIXSZ": 3.76}
                header |= {"FOCALLEN": 800.0, "DATE-OBS": begin.isoformat(timespec="seconds")} | cards
                name = f"{series}{number}"
                self._headers[name] = header
                self._paths[name] = (self._folder if name in LATE_DARKS else self._raws) / f"{name}.fits"
                fits.writeto(
                    self._paths[name], self._make_pixels(series), fits.Header(header | self._find_mistake(name))
                )
        infer_camera(sorted(self._raws.glob("ha*.fits")), self._folder / "cameras")

    def _make_pixels(self, series: str) -> np.ndarray:
        seed = self._rng.getrandbits(32)
        noise = np.random.default_rng(seed).normal(size=SHAPE)
        match series:
            case "bias":
                return (500 + 5 * noise).astype("u2")
            case "flat":
                return (20_500 + HOT_PIXELS_ADU / 25 + 140 * noise).astype("u2")
            case "white":
                return np.full(SHAPE, 65535, "u2")
        return make_pixels("dark" if series == "dark" else "stars", seed)

    def _find_mistake(self, name: str) -> dict:
        if name.startswith("dark"):
            return self._dark_mistake
        if name in {"l0", "l1"}:  # One is in the wrong night, and the other has the wrong hour.
            error = timedelta(days=-1) if name == "l0" else timedelta(hours=1)
            return {"DATE-OBS": (datetime.fromisoformat(self._headers[name]["DATE-OBS"]) + error).isoformat()}
        return {"FILTER": "L"} if name.startswith("flat") or name in {"ha2", "ha3"} else {}

    # The events

    def _correct(self, manner: str, *names: str) -> None:
        """Give some files their true headers: in place, after a move, or in copies whose originals are then deleted."""
        originals = [self._paths[name] for name in names]
        for name, path in zip(names, originals, strict=True):
            if manner == "pack" and path.parent == self._raws:
                self._paths[name] = path.with_suffix(".fits.fz")
                fits.CompImageHDU(fits.getdata(path), fits.Header(self._headers[name])).writeto(self._paths[name])
                continue
            if manner != "edit" and path.parent == self._raws:
                self._paths[name] = self._raws / "sorted" / f"renamed_{path.name}"
                self._paths[name].parent.mkdir(exist_ok=True)
                (shutil.copy if manner == "copy" else shutil.move)(path, self._paths[name])
            with fits.open(self._paths[name], mode="update") as hdus:
                hdus[0].header.update(self._headers[name])
        for path in set(originals) - set(self._paths.values()):
            path.unlink(missing_ok=True)

    def _correct_flats(self) -> None:
        self._correct(self._manners[0], "flat0", "flat1", "flat2")

    def _correct_darks(self) -> None:
        self._correct(self._manners[1], *(name for name in self._paths if name.startswith("dark")))

    def _correct_lights(self) -> None:
        self._correct(self._manners[2], "ha2", "ha3", "white0", "white1")

    def _correct_starts(self) -> None:
        self._correct(self._manners[3], "l0", "l1")

    def _deliver_late_darks(self) -> None:
        for name in LATE_DARKS:
            self._paths[name] = self._paths[name].rename(self._raws / f"{name}.fits")

    # The checks

    def _read_rows(self) -> list[dict[str, str]]:
        def get(route: str) -> httpx.Response:
            return httpx.get(f"{self._url}{route}", timeout=60, trust_env=False)

        days = [night["day_obs"] for night in get("/api/nights").json()]
        return [row for day in days for row in csv.DictReader(get(f"/api/nights/{day}/csv").text.splitlines())]

    def _list_applied(self, row: dict[str, str]) -> list[str]:
        results = self._results.results(int(row["exposure_id"]), camera=CAMERA, pipeline="quicklook")
        return [calib_id for result in results for calib_id in result.provenance.calibs.values()]

    def _judge(self) -> list[dict]:
        return json.loads(self._run("judge", str(self._raws), "--camera", CAMERA, "--json", "--workers", "1"))

    def _compare_with_judge(self) -> None:
        expected = set()
        for row in self._judge():
            # The command finds the grade of an exposure with a corrected start only once the system has moved it.
            if Path(row["file"]) in {self._paths[name] for name in self._overridden}:
                row["grade"] = "bad"
            applied = [use["calib_id"] for use in row["calib_choices"] if use["is_applied"]]
            expected.add(_describe(row, row["filter"], applied))

        def list_differences() -> list:
            shown = [_describe(row, row["physical_filter"], self._list_applied(row)) for row in self._read_rows()]
            return sorted(expected.symmetric_difference(shown)) or shown[len(expected) :]

        wait_until(lambda: not list_differences(), lambda: str(list_differences()), interval_s=0.5)

    def _check_inputs(self) -> None:
        """Check that the masters in use have their whole series, which `rapid judge` does not print."""

        def list_sizes() -> set[tuple[str, int]]:
            calib_ids = {calib_id for row in self._read_rows() for calib_id in self._list_applied(row)}
            records = (self._results.calib(CAMERA, calib_id) for calib_id in calib_ids)
            return {(record.kind, len(record.inputs)) for record in records}

        sizes = {(kind, SERIES[kind][0]) for kind in ("bias", "dark", "flat")}
        wait_until(lambda: list_sizes() == sizes, lambda: str(list_sizes()), interval_s=0.5)

    def _check_keepers(self) -> None:
        """Check that the observer's grades have followed their exposures, and that nothing counts as retaken."""
        worthy = {Path(row["file"]) for row in self._judge() if row["grade"] in {"good", "usable"} and _is_sky(row)}
        overridden = {self._paths[name] for name in self._overridden}
        assert not overridden & worthy
        assert [row["verdict"] in {"good", "usable"} for row in self._read_rows() if row["override"]] == [True, True]
        keepers = self._run("night", "keep", "all").split()
        assert {Path(uri.partition("?")[0]).name for uri in keepers} == {path.name for path in worthy}
        assert self._s3 or set(map(Path, keepers)) == worthy
        assert not any("Retaken" in entry.text for entry in NightLog(self._results.engine).entries(CAMERA))


def _is_sky(row: dict) -> bool:
    return row["image_type"] == "science"


def _describe(row: dict, physical_filter: str, calib_ids: list[str]) -> tuple:
    """Return what must not depend on the history. A master's version does."""
    masters = tuple(sorted(calib_id.rpartition("-v")[0] for calib_id in calib_ids))
    return (
        row["begin_utc"][:19].replace(" ", "T"),
        row["image_type"],
        physical_filter,
        *([row["grade"], masters] * _is_sky(row)),
    )

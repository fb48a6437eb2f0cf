"""A night in which file names, counters, pixels and headers change under the system, in an order that a seed chooses.

It must end with the grades that `rapid judge` gives for the images that were taken.
"""

import contextlib
import csv
import json
import random
import shutil
from dataclasses import dataclass, field, replace
from datetime import UTC, datetime, timedelta
from pathlib import Path

import httpx
import numpy as np
import psutil
import redis
from astropy.io import fits

from rapid.cli.camera.new import infer_camera
from rapid.client import RapidClient
from rapid.stores.results.store import open_results
from tests.chaos.losses import truncate
from tests.support.fork_server import ForkedProcess, run_rapid
from tests.support.installation import open_installation
from tests.support.waiting import wait_until

CAMERA = "GardenCam"
SHAPE = (400, 500)
HOT_PIXELS_ADU = 900.0 * (np.random.default_rng(0).random(SHAPE) < 4e-4)
N_DARKS = 4
SETTINGS = {"RAPID_BUILD_CALIBS": "true", "RAPID_GATHER_TIMEOUT_S": "1", "RAPID_REGATHER_TIMEOUT_S": "2"}

NUMBERINGS = ("time", "counter", "counted mosaic", "named mosaic")
"""How the camera's exposures get their ids. Only a counter that a person has named can mean a retake."""


def make_pixels(scene: str, seed: int) -> np.ndarray:
    """Return an image of stars, of cloud, or without any light."""
    image = np.full(SHAPE, {"stars": 300.0, "cloud": 300.0, "dark": 3.0}[scene])
    y, x = np.mgrid[-15:16, -15:16]
    star, places = (1 + (x**2 + y**2) / 3.0**2) ** -3, np.random.default_rng(1)
    for _ in range(80 if scene == "stars" else 0):
        row, column = (places.integers(20, size - 20) for size in SHAPE)
        image[row - 15 : row + 16, column - 15 : column + 16] += 10 ** places.uniform(3.5, 5.2) * star / star.sum()
    return (500 + HOT_PIXELS_ADU + np.random.default_rng(seed).normal(image, np.sqrt(image + 25))).astype("u2")


@dataclass
class Exposure:
    """An exposure that was taken, and the detectors whose raws the system can no longer find."""

    name: str
    counter: int
    begin: datetime
    image_type: str
    gone: set[int] = field(default_factory=set)
    n_lost: int = 0


class HistoryNight:
    """The whole system with an ordinary camera, and the events that happen to its files."""

    def __init__(self, folder: Path, numbering: str, *, seed: int, source: Path | None = None) -> None:
        self.system = open_installation(folder, CAMERA)
        self.system.environment |= SETTINGS
        self.system.source = source
        self._folder, self._raws, self._numbering = folder, folder / "raws", numbering
        self._detectors = range(3 if "mosaic" in numbering else 1)
        self._rng = random.Random(seed)
        self._clock = datetime.now(UTC).replace(hour=20, minute=0, second=0, tzinfo=None) - timedelta(days=2)
        self._counter = 0
        self._exposures: list[Exposure] = []

    def play(self) -> None:
        """Run all events, wait for the right rows after each, and compare the grades at the end."""
        events = [self._reuse_name, self._edit_in_place, self._solve_in_place, self._move, self._empty_redis]
        events += [self._correct_type_to_light, self._correct_type_to_bias, self._expose_cloud]
        events += [self._move_and_correct_type, self._correct_night]
        events += [self._correct_start] * (len(self._detectors) == 1)
        events += [self._restart_counter] * ("count" in self._numbering)
        events += [self._send_stale_type_first] * ("mosaic" in self._numbering)
        events += [self._retake_partly, self._retake_slowly, self._retake_and_move] * ("named" in self._numbering)
        self._rng.shuffle(events)

        for _ in range(6):
            self._expose()
        self._define_camera()
        with (
            self.system.running("--redis", "", popen=ForkedProcess) as self._url,
            contextlib.closing(open_results(str(self._folder / "data/results.sqlite"))) as self._results,
        ):
            for event in (self._expose, *events, self._take_darks_while_unmounted):
                print("history  ", event.__name__.strip("_"), flush=True)
                event()
                self._wait(self._list_wrong_rows)
            self._wait(self._list_without_dark)
            self._request_gone_raw()
            true_grades = self._judge()
            self._wait(lambda: sorted(true_grades.items() - self._read_grades().items()))

    def _define_camera(self) -> None:
        path = self._folder / f"cameras/{CAMERA}.yaml"
        infer_camera(sorted(self._raws.glob("*_0.fits")), path.parent)
        text = path.read_text()
        if "named" in self._numbering or self.system.source:  # Earlier releases do not know the other value.
            text = text.replace("number_by: counter", "number_by: header")
        for number in self._detectors[1:]:
            text += f"  - {{id: {number}, name: R00_S0{number}, physical_type: CCD, x_mm: {2 * number}, y_mm: 0}}\n"
        path.write_text(text)

    # Taking exposures

    def _take(self, scene: str, image_type: str, *, name: str = "", counter: int = 0) -> Exposure:
        """Write the raws of an exposure into the camera's own folder."""
        self._clock += timedelta(minutes=1)
        self._counter += not counter
        exposure = Exposure(name or f"frame_{self._clock:%H%M}", counter or self._counter, self._clock, image_type)
        header = {"INSTRUME": CAMERA, "IMAGETYP": image_type, "EXPTIME": 0.0 if image_type == "BIAS" else 50.0}
        header |= {"DATE-OBS": self._clock.isoformat(timespec="seconds"), "FILTER": "L"}
        header |= {"XPIXSZ": 3.76, "FOCALLEN": 800.0} | (
            {"EXPNUM": exposure.counter} if self._numbering != "time" else {}
        )

        for detector in self._detectors:
            path = self._find_original(exposure, detector)
            path.parent.mkdir(parents=True, exist_ok=True)
            cards = header | ({"CCDNUM": detector} if len(self._detectors) > 1 else {})
            fits.writeto(path, make_pixels(scene, self._rng.getrandbits(32)), fits.Header(cards))
        self._exposures.append(exposure)
        return exposure

    def _find_original(self, exposure: Exposure, detector: int) -> Path:
        return self._folder / f"taken/{exposure.begin:%H%M}_{detector}.fits"

    def _find_raw(self, exposure: Exposure, detector: int) -> Path:
        return self._raws / f"{exposure.name}_{detector}.fits"

    def _deliver(self, exposure: Exposure, detectors=None, **wrong_cards: str) -> Exposure:
        for detector in self._detectors if detectors is None else detectors:
            copy = shutil.copy(self._find_original(exposure, detector), self._folder / "part.fits")
            for key, value in wrong_cards.items():
                fits.setval(copy, key, value=value)
            copy.replace(self._find_raw(exposure, detector))
        return exposure

    def _choose_intact(self) -> Exposure:
        intact = [
            exposure
            for exposure in self._exposures
            if exposure.image_type == "LIGHT" and not (exposure.gone or exposure.n_lost)
            if all(self._find_raw(exposure, detector).exists() for detector in self._detectors)
        ]
        return self._rng.choice(intact)

    # The events

    def _expose(self) -> None:
        self._deliver(self._take("stars", "LIGHT"))

    def _expose_cloud(self) -> None:
        self._deliver(self._take("cloud", "LIGHT"))

    def _restart_counter(self) -> None:
        self._counter = 0
        self._expose()
        self._expose()

    def _reuse_name(self) -> None:
        earlier = self._choose_intact()
        earlier.gone.update(self._detectors)
        self._deliver(self._take(self._rng.choice(["stars", "cloud"]), "LIGHT", name=earlier.name))

    def _edit_in_place(self) -> None:
        exposure = self._choose_intact()
        exposure.gone.add(0)
        pixels, header = fits.getdata(self._find_raw(exposure, 0), header=True)
        del header["BZERO"], header["BSCALE"]
        fits.writeto(self._find_raw(exposure, 0), ((pixels - 500.0) / 65535).astype("f4"), header, overwrite=True)

    def _solve_in_place(self) -> None:
        with fits.open(self._find_raw(self._choose_intact(), 0), mode="update") as hdus:
            hdus[0].header.update({f"SOLVED{number}": number for number in range(60)})

    def _correct_start(self) -> None:
        exposure = self._choose_intact()
        exposure.begin += timedelta(seconds=5)
        for path in (self._find_original(exposure, 0), self._find_raw(exposure, 0)):
            fits.setval(path, "DATE-OBS", value=exposure.begin.isoformat(timespec="seconds"))

    def _move(self) -> None:
        path = self._find_raw(self._choose_intact(), 0)
        (self._raws / "sorted").mkdir(exist_ok=True)
        path.rename(self._raws / "sorted" / f"renamed_{path.name}")

    def _move_and_correct_type(self) -> None:
        exposure = self._deliver(self._take("stars", "LIGHT"), IMAGETYP="FLAT")
        self._wait_for_results(exposure, len(self._detectors))
        self._sort_and_correct(exposure)

    def _correct_night(self) -> None:
        exposure = self._take("stars", "LIGHT")
        wrong = replace(exposure, begin=exposure.begin - timedelta(days=1))
        self._deliver(exposure, **{"DATE-OBS": wrong.begin.isoformat(timespec="seconds")})
        self._wait_for_results(wrong, len(self._detectors))
        self._sort_and_correct(exposure)

    def _sort_and_correct(self, exposure: Exposure) -> None:
        for detector in self._detectors:
            self._find_raw(exposure, detector).unlink()
        exposure.name = f"corrected_{exposure.name}"
        self._deliver(exposure)

    def _correct_type_to_light(self) -> None:
        self._correct_type(self._take("stars", "LIGHT"), "FLAT")

    def _correct_type_to_bias(self) -> None:
        self._correct_type(self._take("dark", "BIAS"), "FLAT")
        self._correct_type(self._take("cloud", "FLAT"), "LIGHT")

    def _correct_type(self, exposure: Exposure, wrong_type: str) -> None:
        self._deliver(exposure, IMAGETYP=wrong_type)
        self._wait_for_results(exposure, len(self._detectors))
        for detector in self._detectors:
            fits.setval(self._find_raw(exposure, detector), "IMAGETYP", value=exposure.image_type)
        self._wait(self._list_wrong_rows)

    def _send_stale_type_first(self) -> None:
        exposure = self._deliver(self._take("stars", "LIGHT"), [0], IMAGETYP="FLAT")
        self._wait_for_results(exposure, 1)
        self._deliver(exposure, self._detectors[1:])

    def _retake(self, scene: str) -> Exposure:
        earlier = self._choose_intact()
        self._exposures.remove(earlier)
        for detector in self._detectors:
            self._find_original(earlier, detector).unlink()
        return self._take(scene, "LIGHT", name=earlier.name, counter=earlier.counter)

    def _retake_partly(self) -> None:
        exposure = self._deliver(self._retake("cloud"), self._detectors[1:])
        exposure.n_lost = 1
        self._find_original(exposure, 0).unlink()
        if self._rng.random() < 0.5:
            truncate(self._find_raw(exposure, 0))

    def _retake_slowly(self) -> None:
        exposure = self._deliver(self._retake("stars"), [1])
        self._wait_for_results(exposure, 1)
        self._deliver(exposure, [0, 2])

    def _retake_and_move(self) -> None:
        """Move a new raw away before any worker can read it."""
        workers = [role for role in psutil.Process().children(recursive=True) if self._is_own_worker(role)]
        assert workers
        for worker in workers:
            worker.suspend()
        exposure = self._deliver(self._retake("cloud"))
        wait_until(lambda: exposure.begin.isoformat()[:19] in self._read_rows())

        path = self._find_raw(exposure, 0)
        path.rename(path.with_name(f"moved_{path.name}"))
        for worker in workers:
            worker.resume()

    def _is_own_worker(self, process: psutil.Process) -> bool:
        with contextlib.suppress(psutil.Error):
            return any(Path(file.path).match(f"{self._folder}/data/logs/worker*") for file in process.open_files())
        return False

    def _empty_redis(self) -> None:
        with redis.Redis.from_url(self.system.environment["RAPID_REDIS_URL"], socket_timeout=10) as client:
            client.flushall()
        self._expose()

    def _take_darks_while_unmounted(self) -> None:
        away = self._folder / "unmounted"
        away.mkdir()
        for path in list(self._raws.iterdir()):
            path.rename(away / path.name)
        n_lights = sum(exposure.image_type == "LIGHT" for exposure in self._exposures)

        for _ in range(N_DARKS):
            self._deliver(self._take("dark", "DARK"))
        self._expose()
        wait_until(lambda: sum("is kept" in row["reason"] for row in self._read_rows().values()) == n_lights)
        for path in list(away.iterdir()):
            path.rename(self._raws / path.name)

    # The checks

    def _wait(self, list_pending) -> None:
        wait_until(lambda: not list_pending(), lambda: str(list_pending()), interval_s=0.3)

    def _wait_for_results(self, exposure: Exposure, n_finished: int) -> None:
        def has_summary() -> bool:
            row = self._read_rows().get(exposure.begin.isoformat()[:19], {})
            return row.get("n_finished") == str(n_finished) and row["version"] != "0"

        wait_until(has_summary, interval_s=0.3)

    def _get(self, route: str) -> httpx.Response:
        return httpx.get(f"{self._url}{route}", timeout=60, trust_env=False)

    def _read_rows(self) -> dict[str, dict[str, str]]:
        """Return the rows of the night's CSV, by their start."""
        days = [night["day_obs"] for night in self._get("/api/nights").json()]
        rows = (row for day in days for row in csv.DictReader(self._get(f"/api/nights/{day}/csv").text.splitlines()))
        return {row["begin_utc"][:19].replace(" ", "T"): row for row in rows}

    def _list_wrong_rows(self) -> list:
        """Return the differences between the exposures that were taken and those that are shown."""
        taken = {
            (
                exposure.begin.isoformat()[:19],
                exposure.image_type.replace("LIGHT", "science").lower(),
                len(self._detectors) - exposure.n_lost,
            )
            for exposure in self._exposures
        }
        rows = self._read_rows()
        shown = {
            (begin, row["image_type"], int(row["n_finished"])) for begin, row in rows.items() if row["version"] != "0"
        }
        return sorted(taken ^ shown)

    def _list_without_dark(self) -> list:
        """Return the images that neither have the dark for each raw that is there, nor say so for one that is gone."""
        rows, wrong = self._read_rows(), []
        for exposure in (exposure for exposure in self._exposures if exposure.image_type == "LIGHT"):
            row = rows[exposure.begin.isoformat()[:19]]
            has_dark = "dark" in self._results.latest_summary(CAMERA, int(row["exposure_id"])).provenance.calibs
            if has_dark != (len(exposure.gone) < len(self._detectors)) or ("is kept" in row["reason"]) != bool(
                exposure.gone
            ):
                wrong.append((exposure, has_dark, row["reason"]))
        return wrong

    def _request_gone_raw(self) -> None:
        """Check that a script learns of a kept result, and that an urgent request does not wait for a raw that is gone."""
        exposure = next(exposure for exposure in self._exposures if len(exposure.gone) == len(self._detectors))
        exposure_id = self._read_rows()[exposure.begin.isoformat()[:19]]["exposure_id"]
        with RapidClient(self.system.environment["RAPID_REDIS_URL"], CAMERA) as client:
            assert "is kept" in client.next_verdict(int(exposure_id)).kept_note
        command = "request", "submit", "--exposure", exposure_id, "--wait", "--json"
        assert "is kept" in run_rapid(*command, env=self.system.environment).stdout

        repeated = run_rapid(*command, "--reprocess", "--priority", "urgent", env=self.system.environment)
        assert json.loads(repeated.stdout)["state"] in {"done", "failed"}
        assert not json.loads(repeated.stdout)["answer"]["is_complete"]

    def _read_grades(self) -> dict[str, str]:
        return {begin: row["grade"] for begin, row in self._read_rows().items() if row["image_type"] == "science"}

    def _judge(self) -> dict[str, str]:
        judged = run_rapid(
            "judge", str(self._folder / "taken"), "--camera", CAMERA, "--csv", env=self.system.environment
        )
        rows = [row for row in csv.DictReader(judged.stdout.splitlines()) if row["image_type"] == "science"]
        assert len(rows) == sum(exposure.image_type == "LIGHT" for exposure in self._exposures), judged.stderr
        return {row["begin_utc"][:19]: row["grade"] for row in rows}

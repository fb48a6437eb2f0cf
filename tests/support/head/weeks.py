"""Weeks of calibrations of a camera that changes, with the true image of each exposure of the sky."""

from itertools import product

import numpy as np

from payloads.isr.payload import Isr, IsrConfig
from payloads.plugin import NoCalibs
from rapid.stores.calibs.store import PinnedCalibs
from rapid.worker.run import RawInput, make_frame
from tests.support.head.lab import CAMERA, Lab

CAMERAS = {
    "small telescope": CAMERA.replace(
        "data_height: 256, serial_prescan: 10, serial_overscan: 64, parallel_overscan: 48",
        "data_height: 128, serial_prescan: 0, serial_overscan: 0, parallel_overscan: 0",
    ),
    "scripted": CAMERA.replace("data_height: 256", "data_height: 128") + "has_calibration_groups: true\n",
    "LSSTCam": "{name: LabCam, code: LC, aliases: [], base: LSSTCam, only: [R22_S11], scale_down: 12}",
}
KINDS = ("bias", "dark", "flat")
TIME_S = 30.0


class ChangingCamera:
    """A sensor with a bias pattern, hot pixels, vignetting and dust, all of which can change."""

    def __init__(self, lab: Lab) -> None:
        self.lab = lab
        self.random = np.random.default_rng(lab.seed)
        shape = lab.detector.height, lab.detector.width
        self.y, self.x = np.indices(shape) / np.reshape(shape, (2, 1, 1))
        lab.truth.bias = self.random.normal(0, 3, shape) + 4 * self.y
        self._sensitivity = self.random.normal(1, 0.01, shape)
        lab.truth.bad = self._sensitivity * (1 - 0.2 * ((self.x - 0.5) ** 2 + (self.y - 0.4) ** 2))
        lab.truth.dark_rate = np.full(shape, 0.05)
        self.change("dark")

    def _distance(self) -> np.ndarray:
        """Return the distance of each pixel from a random point, in units of the side."""
        x, y = self.random.uniform(0.15, 0.85, 2)
        return np.hypot(self.x - x, self.y - y)

    def change(self, kind: str) -> None:
        """Add a glow to the bias, hot pixels and a warm spot to the dark, or dust to the flat."""
        truth, uniform = self.lab.truth, self.random.uniform
        if kind == "bias":
            truth.bias = truth.bias + uniform(15, 40) * np.exp(-self._distance() / 0.2)
        elif kind == "dark":
            is_hot = self.random.random(self.x.shape) < 0.003
            truth.dark_rate = truth.dark_rate + is_hot * uniform(1, 4, is_hot.shape)
            truth.dark_rate += uniform(0, 1.0) * np.exp(-self._distance() / 0.08)
        else:
            truth.bad = truth.bad * (1 - uniform(0.06, 0.15) * (abs(self._distance() - 0.07) < 0.03))

    def mount_anew(self) -> None:
        """Move the vignetting, and replace the dust."""
        x, y = self.random.uniform(0.35, 0.65, 2)
        self.lab.truth.bad = self._sensitivity * (1 - 0.3 * ((self.x - x) ** 2 + (self.y - y) ** 2))
        for _ in range(2):
            self.change("flat")

    def remove_cooler(self) -> None:
        """Give the sensor the dark current and the warm pixels that it has at 12 °C."""
        shape, random = self.x.shape, self.random
        is_warm = random.random(shape) < 0.01
        self._rate_at_12_c = 1.5 * random.lognormal(0, 0.3, shape) + is_warm * random.lognormal(2, 0.7, shape)

    def set_temperature(self, temperature_c: float) -> None:
        """Warm or cool a sensor without a cooler. Its dark current doubles in 6.5 °C."""
        self.lab.keys["CCD-TEMP"] = round(temperature_c, 1)
        self.lab.truth.dark_rate = self._rate_at_12_c * 2 ** ((temperature_c - 12) / 6.5)

    def take_darks(self, time_s: float, *, n: int = 5):
        """Take darks of any length, and return the record of their master."""
        return self.lab.build_calib("dark", [self.lab.take("dark", time_s=time_s) for _ in range(n)])

    def take_series(self, kind: str, how: str = "sound", *, n: int = 5) -> list[int]:
        """Take a series that is sound, short (two brief or faint frames), spoiled or dewed throughout, or has one odd frame."""
        time_s = {"bias": 0.0, "dark": TIME_S, "flat": 2.0}[kind]
        level_e = 25_000.0 * (kind == "flat")
        if how == "short":
            n, time_s, level_e = 2, time_s / self.random.choice([6, 30]), level_e / 12

        ramp = self.random.choice([self.x, 1 - self.x, self.y, 1 - self.y])
        if how == "dewed":
            spoil = -self.random.uniform(0.05, 0.12) * level_e * np.exp(-((self._distance() / 0.25) ** 2))
        elif kind == "flat":
            # With new dust, a smaller tilt looks exactly like a sound flat under a gradient of 10 %.
            spoil = -self.random.uniform(0.12, 0.4) * level_e * ramp
        else:
            spoil = self.random.uniform(20, 45) * (np.exp(-3 * ramp) + (kind == "dark") * self.random.integers(2))
        spoiled = {"spoiled": range(n), "dewed": range(n), "odd": [self.random.integers(n)]}.get(how, ())
        return [
            self.lab.take(kind, level_e=level_e, time_s=time_s, image=spoil * (index in spoiled)) for index in range(n)
        ]

    def build(self, kind: str, how: str = "sound", **series: int):
        """Take a series, and return the record of its master."""
        return self.lab.build_calib(kind, self.take_series(kind, how, **series))

    def make_scene(self, sky_e: float, gradient: complex) -> np.ndarray:
        """Return a field of stars with a galaxy. The gradient is the sky's change across the field, as x + 1j * y."""
        slope = gradient.real * self.x + gradient.imag * self.y
        scene = sky_e * (1 + slope + 0.2 * np.exp(-self._distance() / 0.03))
        for _ in range(15):
            scene += self.random.uniform(200, 3000) * np.exp(-((self._distance() * len(self.x) / 2.5) ** 2))
        return scene

    def expose(self, scene: np.ndarray):
        """Take and process an exposure of the sky, and return its result."""
        return self.lab.process(self.lab.take("science", time_s=TIME_S, image=scene))

    def observe(self, sky_e: float = 1000.0):
        """Take and process a field under an even sky; return the result and the true image."""
        scene = self.make_scene(sky_e, self.random.uniform(-0.01, 0.01))
        return self.expose(scene), scene

    def calibrate(self, result, *, with_calibs: bool = True) -> np.ndarray:
        """Return the image of a result."""
        lab, path = self.lab, self.lab.taken[result.exposure][1]
        calibs = PinnedCalibs(lab.worker.calibs, lab.results, "LabCam", result.provenance.calibs)
        frame, _ = make_frame(RawInput(str(path), path.read_bytes()), calibs=calibs if with_calibs else NoCalibs())
        Isr(IsrConfig(cosmic_rays=False)).run(frame)
        return np.array(frame.image)

    def measure_error_ratio(self, result, scene: np.ndarray) -> float:
        """Return a result's error over that with the best of all masters so far, whatever their state, or with none."""
        lab, part = self.lab, np.s_[::2, ::2]
        true_gains = np.array([lab.truth.gain[amp.name] / amp.gain for amp in lab.detector.amps])
        truth = scene[part] * np.mean(lab.truth.bad) * np.mean(1 / true_gains)
        raw = self.calibrate(result, with_calibs=False)[part]
        masters = {"bias": [0.0], "dark": [0.0], "flat": [1.0]}
        for record in lab.results.calibs("LabCam", state=None):
            masters[record.kind].append(lab.worker.calibs.load(record).pixels[part])

        def measure(image: np.ndarray) -> float:
            return float(np.sqrt(np.mean((image - truth) ** 2)))

        offsets = [bias + TIME_S * dark for bias, dark in product(masters["bias"], masters["dark"])]
        offset = min(offsets, key=lambda offset: measure((raw - offset) / lab.truth.bad[part] * lab.truth.bad.mean()))
        flat = min(masters["flat"], key=lambda flat: measure((raw - offset) / flat))
        return measure(self.calibrate(result)[part]) / min(measure((raw - offset) / flat) for offset in offsets)


def play_days(camera: ChangingCamera, n_days: int) -> list[tuple[float, str]]:
    """Return the error ratio of each night's second exposure, with what happened on that day."""
    random, outcomes = camera.random, []
    for day in range(n_days):
        camera.lab.day = day
        events = [f"day {day}"]
        for kind in KINDS:
            how = random.choice(["sound", "short", "spoiled", "odd", "none"]) if day else "sound"
            if day and random.random() < 0.2:
                camera.change(kind)
                events.append(f"{kind} changes")
            if how != "none":
                record = camera.build(kind, how, n=int(random.integers(3, 6)))
                events.append(f"{how} {kind} is {record.status}")

        sky_e = float(random.choice([60, 400, 3000]))
        camera.observe(sky_e)
        result, scene = camera.observe(sky_e)
        events.append(f"sky of {sky_e:g} gets {sorted(result.provenance.calibs.values())}")
        outcomes.append((camera.measure_error_ratio(result, scene), ", ".join(events)))
    return outcomes


def play_portable_nights(camera: ChangingCamera, n_nights: int, *, is_cooled: bool) -> list[tuple[float, str]]:
    """Like `play_days`, for a camera with an old library that is often mounted anew, and gets flats at dusk or dawn.

    Each night has a field before and after a meridian flip, and the worse of its two ratios. It is infinite if their flats
    differ. No flat is spoiled where the pixels cannot tell: in narrowband, or by a mere tilt under a gradient.
    """
    lab, random, outcomes = camera.lab, camera.random, []
    camera.build("bias", n=8)
    if is_cooled:
        camera.build("dark", n=8)
    else:
        camera.remove_cooler()
        for temperature_c in (8.0, 12.0, 16.0):
            camera.set_temperature(temperature_c)
            camera.take_darks(2 * TIME_S)
    camera.build("flat", n=8)

    for day in range(45, 45 + n_nights):
        lab.day = day
        is_remounted = random.random() < 0.5
        if is_remounted:
            camera.mount_anew()
        temperature_c = random.uniform(8, 16)
        if not is_cooled:
            camera.set_temperature(temperature_c + random.uniform(0, 4))
        if random.random() < 0.4:
            camera.take_darks(random.choice([TIME_S / 3, TIME_S]), n=4)
        if not is_cooled:
            camera.set_temperature(temperature_c)

        sky_e = float(random.choice([8, 200, 3000]))
        gradient = random.choice([0.01, random.uniform(0.02, 0.1), 0.1])
        how = "sound"
        if not is_remounted and sky_e > 100:
            how = random.choice(["spoiled", "dewed"]) if gradient <= 0.01 else "dewed"

        when = random.choice(["dusk", "dawn"])
        if when == "dusk":
            camera.build("flat", how)
        scene = camera.make_scene(sky_e, gradient * np.exp(2j * np.pi * random.random()))
        scenes = scene, scene[::-1, ::-1]
        results = [camera.expose(scene) for scene in scenes]
        if when == "dawn":
            camera.build("flat", how)
            results = [lab.process(result.exposure) for result in results]

        ratio = max(map(camera.measure_error_ratio, results, scenes))
        calibs = [result.provenance.calibs for result in results]
        events = (
            f"day {day}, {is_remounted=}, {how} flats at {when}, sky of {sky_e:g} with a gradient of {gradient:.2f}"
        )
        is_steady = calibs[0].get("flat") == calibs[1].get("flat")
        outcomes.append((ratio if is_steady else np.inf, f"{events}, at {lab.keys}, gets {calibs}"))
    return outcomes

"""A simulated telescope with a focuser."""

import math

import numpy as np

from payloads.focus.advice import advise
from payloads.focus.learning import learn_focus_model
from payloads.focus.night import NightFocus
from payloads.focus.points import FocuserUnit
from payloads.verdict.focus_points import read_focus_points
from tests.support.features import make_features

BEST, DEPTH, SEEING, SLOPE = 5000, 100.0, 2.5, -40.0
OFFSETS = {"R": 0, "B": 150}


class Telescope:
    """A telescope whose best focus follows the temperature and the filter, with 3 % of noise in the seeing."""

    def __init__(self, seed=0):
        self.records, self.rng = [], np.random.default_rng(seed)
        self.temperature_c, self.filter, self.seeing = 10.0, "R", SEEING
        self.counter_offset = 0

    @property
    def best(self):
        return round(BEST + SLOPE * (self.temperature_c - 10.0) + OFFSETS[self.filter])

    def expose(self, *positions, **setup):
        for position in positions:
            seeing = self.seeing * self.rng.normal(1.0, 0.03)
            focuser = {"focus_position_mm": (position - self.counter_offset) / 1000, "focuser_unit": ("steps", 1e-3)}
            conditions = {"temperature_c": self.temperature_c, "physical_filter": self.filter}
            fwhm = math.hypot(seeing, SEEING * (position - self.best) / DEPTH)
            self.records.append(make_features(len(self.records), fwhm=fwhm, setup=focuser | conditions | setup))
        return self

    def sweep(self, offsets=(-230, -150, -70, 10, 90, 170, 250)):
        return self.expose(*(self.best + offset for offset in offsets))

    def compensate(self, n):
        for _ in range(n):
            self.temperature_c = round(self.temperature_c - 0.1, 1)
            self.expose(self.best)
        return self

    @property
    def night(self):
        return NightFocus(read_focus_points(self.records))

    @property
    def model(self):
        return learn_focus_model([self.night])

    def advise(self, **conditions):
        return advise(self.night, self.model, FocuserUnit("steps"), **conditions)

    def list_sweeps(self):
        return [(sweep.points[0].exposure_id % 1000 - 1, len(sweep.points)) for sweep in self.night.sweeps]

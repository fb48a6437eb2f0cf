"""Relate stored features and baselines to the dark-sky levels that are in force now, which a site may have changed."""

import math
from collections.abc import Mapping

from payloads.verdict.baselines import BaselineQuantity, NightBaselines
from payloads.verdict.features.models import Features


def find_dark_sky_e_s(levels: Mapping[str, float], configuration: tuple[str, str], band: str | None) -> float | None:
    """Return the dark sky among a camera's levels by filter or band. They apply only to the default readout mode."""
    physical_filter, readout_mode = configuration
    return None if readout_mode else levels.get(physical_filter) or levels.get(band or "")


def with_dark_sky(record: Features, levels: Mapping[str, float]) -> Features:
    """Return features as they would have been extracted with these levels; unchanged if none is for their filter."""
    setup, sky = record.setup, record.background
    level_e = (find_dark_sky_e_s(levels, setup.configuration, setup.band) or 0.0) * (setup.exposure_time_s or 0.0)
    if sky is None or not level_e or level_e == sky.dark_level_e:
        return record
    return record.model_copy(update={"background": sky.model_copy(update={"dark_level_e": level_e})})


def baselines_with_dark_sky(night: NightBaselines, levels: Mapping[str, float]) -> NightBaselines:
    """Return the baselines of a night as they would have been learned with these levels."""
    name, level = BaselineQuantity.LOG_SKY_EXCESS.name, find_dark_sky_e_s(levels, night.configuration, night.band)
    if not (level and night.dark_sky_e_s and name in night.quantities) or math.isclose(level, night.dark_sky_e_s):
        return night
    excess = night.quantities[name]
    shifted = excess.model_copy(update={"value": excess.value + math.log(night.dark_sky_e_s / level)})
    return night.model_copy(update={"quantities": night.quantities | {name: shifted}, "dark_sky_e_s": level})

"""Compute the observing efficiency of a night: the fraction of the dark time with the shutter open."""

import statistics
from collections.abc import Iterable
from datetime import datetime, timedelta
from itertools import pairwise

from payloads.night.exposures import NightExposure, begin_utc, get_exposure_time
from payloads.night.models import Efficiency, Gap
from payloads.night.sun import find_night_limits
from rapid.definitions.camera.models import Camera

LONG_GAP_S = 120.0
N_LONG_GAPS = 5
"""Number of the longest gaps between exposures that are reported. Only gaps of more than `LONG_GAP_S` count."""


def compute_efficiency(camera: Camera, day_obs: int, sky: Iterable[NightExposure]) -> Efficiency:
    """Return how much of the dark time the sky exposures used."""
    sky = list(sky)
    spans, gaps = _list_spans(sky), list_gaps(sky)
    site = (camera.latitude_deg, camera.longitude_deg)
    night_limits = find_night_limits(day_obs, latitude_deg=site[0], longitude_deg=site[1]) if any(site) else None
    long_gaps = sorted((gap for gap in gaps if 60.0 * gap.minutes > LONG_GAP_S), key=lambda gap: -gap.minutes)
    open_shutter_s = sum(seconds for _, _, seconds, _ in spans)
    last_end = max((end for _, end, _, _ in spans), default=None)
    first_to_last_s = (last_end - spans[0][0]).total_seconds() if last_end is not None else 0.0
    open_shutter_in_night_s = night_s = 0.0
    if night_limits is not None:
        night_s = (night_limits[1] - night_limits[0]).total_seconds()
        open_shutter_in_night_s = sum(
            max((min(end, night_limits[1]) - max(begin, night_limits[0])).total_seconds(), 0.0)
            for begin, end, _, _ in spans
        )
    return Efficiency(
        night_begin=night_limits[0] if night_limits else None,
        night_end=night_limits[1] if night_limits else None,
        night_hours=night_s / 3600.0 if night_limits else None,
        first=spans[0][0] if spans else None,
        last=last_end,
        n_sky=len(sky),
        open_hours=sum(map(get_exposure_time, sky)) / 3600.0,
        open_fraction=open_shutter_in_night_s / night_s if night_s else None,
        open_fraction_between=min(open_shutter_s / first_to_last_s, 1.0) if first_to_last_s else None,
        typical_gap_s=60.0 * statistics.median(gap.minutes for gap in gaps) if gaps else None,
        long_gaps=long_gaps[:N_LONG_GAPS],
    )


def list_gaps(exposures: Iterable[NightExposure]) -> list[Gap]:
    """Return the times between the end of each exposure and the start of the next."""
    return [
        Gap(after_seq_num=seq_num, begin=end, minutes=(begin - end) / timedelta(minutes=1))
        for (_, end, _, seq_num), (begin, *_) in pairwise(_list_spans(exposures))
    ]


def _list_spans(exposures: Iterable[NightExposure]) -> list[tuple[datetime, datetime, float, int]]:
    """Return the start, the end, the exposure time [s] and the sequence number of the dated exposures, in time order."""
    return sorted(
        (begin, begin + timedelta(seconds=get_exposure_time(summary)), get_exposure_time(summary), summary.seq_num)
        for summary in exposures
        if (begin := begin_utc(summary)) is not None
    )

"""Choose the exposures of a report's contact sheet."""

from collections import Counter
from collections.abc import Sequence

from payloads.night.digest import NightDigest
from payloads.night.graded import ReportedExposure
from payloads.verdict.verdict import Judgement
from rapid.base.runtime.iterables import group_by

MAX_PICTURES = 59
"""Maximum number of rejects with a picture. With the comparison they fill whole rows, and the report can still be mailed."""

MAX_LISTED = 10
"""Maximum number of rejects that are shown at first if there are no pictures."""


def sample_rejects(digest: NightDigest, limit: int) -> list[ReportedExposure]:
    """Return the rejects in time order. If they are too many, the causes share the limit, each spread over the night."""
    rejects = digest.rejects
    by_cause = group_by(rejects, lambda reject: reject.cause)
    chosen: set[int] = set()
    for index, members in enumerate(sorted(by_cause.values(), key=len)):
        share = min((limit - len(chosen)) // (len(by_cause) - index), len(members))
        chosen.update(members[(2 * n + 1) * len(members) // (2 * share)].exposure_id for n in range(share))
    return [reject for reject in rejects if reject.exposure_id in chosen]


def choose_comparison(digest: NightDigest) -> ReportedExposure | None:
    """Return a Good exposure of typical sharpness, if possible of the target and filter that most rejects have."""
    n_rejects = Counter((reject.target, reject.physical_filter) for reject in digest.rejects)
    good = [exposure for exposure in digest.exposures if exposure.grade is Judgement.GOOD and not exposure.is_for_focus]
    if not (good and n_rejects):
        return None
    most = max(n_rejects[exposure.target, exposure.physical_filter] for exposure in good)
    return _find_median([exposure for exposure in good if n_rejects[exposure.target, exposure.physical_filter] == most])


def list_pictured(digest: NightDigest) -> list[ReportedExposure]:
    """Return all exposures whose pictures the contact sheet needs."""
    return [*sample_rejects(digest, MAX_PICTURES), *filter(None, [choose_comparison(digest)])]


def size_stars(exposures: Sequence[ReportedExposure], *, largest_px: float) -> dict[int, tuple[float, float]]:
    """Return the axes of an ellipse that has each exposure's FWHM and ellipticity, all on one scale, by exposure id.

    The pictures are binned too much to show the shape of stars, so the contact sheet draws it beside them.
    """
    axes = {}
    for exposure in exposures:
        if (
            exposure.fwhm
            and exposure.fwhm > 0
            and (ellipticity := exposure.ellipticity) is not None
            and 0 <= ellipticity < 1
        ):
            stretch = ((1 + ellipticity) / (1 - ellipticity)) ** 0.25
            axes[exposure.exposure_id] = exposure.fwhm * stretch, exposure.fwhm / stretch
    scale = largest_px / max((major for major, _ in axes.values()), default=1.0)
    return {exposure_id: (scale * major, scale * minor) for exposure_id, (major, minor) in axes.items()}


def _find_median(exposures: Sequence[ReportedExposure]) -> ReportedExposure:
    return sorted(exposures, key=lambda exposure: exposure.fwhm or 0.0)[len(exposures) // 2]

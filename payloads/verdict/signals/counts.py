"""The signals of the number of stars: whether an exposure must show some, and whether it has lost them."""

import math
from functools import cached_property

import numpy as np

from payloads.quality.area_grid import MIN_SCENERY_FRACTION
from payloads.verdict.baselines import BaselineQuantity
from payloads.verdict.estimators import (
    MIN_BASELINE_EXPOSURES,
    find_best_lasting,
    find_median,
    find_quantile,
    list_measured,
)
from payloads.verdict.features.groups.photometry import CATALOGUE_SYSTEM
from payloads.verdict.features.groups.stars import SourceFeatures
from payloads.verdict.image_kinds import FEW_SOURCES, ImageKind
from payloads.verdict.peers import CLEARLY_FAINTER_MAG, NightTable
from payloads.verdict.signals.expected_background import predict_from_rows
from payloads.verdict.star_shapes import has_rings, has_trails
from payloads.verdict.table import LOST_STAR_FRACTION, MIN_USUAL_STARS, Mask

MIN_EXPECTED_STARS = 8
"""Number of stars that an exposure must be expected to show before their absence is a fault."""
MIN_LOST_STAR_SIGMA = 2.4
"""Minimum number of stars that are missing from a recognised field, in units of the counting error of the expected ones."""
UNMATCHED_STAR_FRACTION = 0.5
"""Stars count as missing from a field that does not match the catalogue if fewer than this fraction of the usual number
are found."""
MIN_RESULT_FRACTION = 1 / 3
"""Minimum fraction of the CCDs that must have a result before missing stars count."""
MIN_DEEP_SKY_E = 30.0
"""Level of a dark sky above which an exposure is long enough to show stars in any field [electron]."""


class CountSignals:
    """The number of an exposure's stars.

    Attributes
    ----------
    has_enough_ccds
        Whether enough CCDs have a result to tell that stars are missing.
    is_starless
        Whether stars were looked for, and neither they nor rings were found.
    has_lost_light
        Whether so little light is left that the shapes of its sources are not believed.
    is_in_series_of_stars, is_in_series_of_flats, is_in_series_of_darks
        Whether its series shows stars, trailed or not, or flats, or what may be darks.
    are_too_sharp
        Whether its sources are sharper than this camera's stars can be.
    """

    def __init__(self, night: NightTable, *, excused_factor: float) -> None:
        self._night = night
        self._excused_factor = excused_factor
        self._sources = night.features.sources or SourceFeatures(n_sources=0, n_stars=0)
        self._similar = night.peers.comparable & night.peers.similar_length

        electronics = night.features.electronics
        n_ccds = electronics.n_results + electronics.n_pending + len(electronics.missing)
        self.has_enough_ccds = electronics.n_results >= MIN_RESULT_FRACTION * n_ccds

        min_stars = max(1.0, electronics.n_results / 10)
        self.is_starless = night.own(night.table.n_stars) < min_stars and not has_rings(night.features)
        self.has_lost_light = night.has_lost_light
        self.is_in_series_of_stars = night.kind in {ImageKind.STARS, ImageKind.TRACKED_OBJECT}
        self.is_in_series_of_flats = night.kind is ImageKind.FLATS
        self.is_in_series_of_darks = night.kind is ImageKind.DARKS
        self.are_too_sharp = bool(night.table.is_too_sharp[night.index])

    @property
    def are_unconfirmed(self) -> bool:
        """Whether its stars may be cosmic rays, and recur in no other exposure. With hindsight, a later one counts too."""
        night = self._night
        is_repeated = night.peers.same_system & (night.table.is_recognised == 1)
        return night.features.may_show_only_hits and not is_repeated.any()

    @property
    def has_scenery(self) -> bool:
        """Whether much of the field is covered by diffuse light."""
        return self._sources.extended_fraction >= MIN_SCENERY_FRACTION

    @cached_property
    def is_star_field(self) -> bool:
        """Whether its series shows stars, or else its own sources do, or are from a camera that has shown some."""
        night = self._night
        table = night.table
        features = night.features
        if self.is_in_series_of_stars or self._sources.is_recognised or has_rings(features) or has_trails(features):
            return True
        if self._sources.n_stars >= FEW_SOURCES:
            return True

        others = table.select(table.is_valid & (np.arange(len(table.records)) != night.index))
        has_shown_stars = any(record.has_certain_stars for record in others)
        has_shown_stars |= any(BaselineQuantity.LOG_FWHM.name in other.quantities for other in night.earlier_nights)
        have_one_shape = features.has_certain_stars or self._sources.displaced_fraction > 0
        return not self.has_scenery and (have_one_shape or has_shown_stars)

    @cached_property
    def n_usual(self) -> float:
        """The number of stars in this night's better exposures of the field that were no deeper; 0 without any."""
        table = self._night.table
        rows = self._night.peers.comparable & table.where(self._night.features.is_as_deep_in_field)
        return max(0.0, find_quantile(table.n_stars[rows], 0.75))

    @cached_property
    def are_stars_expected(self) -> bool:
        """Whether the exposure must show stars: they are known here, or every recent field of this depth had many."""
        night = self._night
        table = self._night.table
        if night.features.setup.is_defocused:
            return False

        # However few they are, stars that were found again and again are real.
        n_recognised = np.count_nonzero(self._similar & night.peers.same_field & (table.is_recognised == 1))
        return (
            self._sources.n_known >= MIN_EXPECTED_STARS
            or self.n_usual >= MIN_USUAL_STARS
            or night.own(table.dark_level_e) > MIN_DEEP_SKY_E
            or bool(n_recognised >= MIN_BASELINE_EXPOSURES)
            or find_median(np.nan_to_num(table.n_stars[self._similar])) >= 3 * MIN_EXPECTED_STARS
        )

    @property
    def continues_series(self) -> bool:
        """Whether an earlier exposure of the night had stars, this filter and this length. Flats are timed otherwise."""
        peers = self._night.peers
        return bool((self._night.table.fwhm[peers.comparable & peers.earlier & peers.equal_length] > 0).any())

    @property
    def source_ratio(self) -> float:
        """The number of all detections, relative to the recent exposures that had stars; NaN if the light is lost."""
        table = self._night.table
        n_recent = find_median(table.n_sources[self._night.peers.recent & (table.n_stars > 0)])
        if self.has_lost_light or n_recent == 0:
            return math.nan
        return self._sources.n_sources / n_recent

    @property
    def has_lost_most_stars(self) -> bool:
        """Whether most stars of the field are gone, beyond those that the expected and the excused losses hide."""
        night = self._night
        table = night.table
        is_field_known = self._sources.is_recognised or night.features.setup.ra_deg is not None
        if night.features.sources is None or not is_field_known:
            return False

        # Sources are counted if they resemble the PSF. One from few stars of the usual flux may be wrong, and resemble none.
        has_usual_stars = self._sources.n_stars >= LOST_STAR_FRACTION * self.n_usual
        is_undimmed = (night.peers.comparable & night.peers.same_system).any() and (
            table.measure_extinction(night.index) < CLEARLY_FAINTER_MAG
        )
        if night.features.psf and not night.features.psf.is_certain and has_usual_stars and is_undimmed:
            return False

        n_found = self._sources.n_star_like
        rows = night.peers.repeats & (table.fwhm * night.own(table.fwhm * table.noise_e) > 0)
        n_at_most = night.own(table.n_ccds) * find_quantile(table.n_star_like[rows], 1.0)
        if not n_found < LOST_STAR_FRACTION * n_at_most:
            return False

        n_expected = self._predict_star_count(rows)
        is_significant = n_found < n_expected - MIN_LOST_STAR_SIGMA * math.sqrt(n_expected)
        return is_significant and n_found < LOST_STAR_FRACTION * n_expected

    def _predict_star_count(self, rows: Mask) -> float:
        """Return the number of stars that the best of some rows predict; NaN if they are too few.

        The number of stars grows roughly with the square root of the effective exposure time.
        """
        table = self._night.table
        expected_noise_e = np.sqrt(predict_from_rows(self._night).variance)
        visible_fraction = np.minimum(table.noise_e / expected_noise_e, 1.0)
        n_per_ccd = (table.n_star_like / table.n_ccds * visible_fraction)[rows]
        if len(list_measured(n_per_ccd)) < MIN_BASELINE_EXPOSURES:
            return math.nan

        best_per_ccd = -find_best_lasting(-n_per_ccd)
        return best_per_ccd * self._night.own(table.n_ccds) * math.sqrt(self._excused_factor)

    @property
    def has_too_few_to_recognise(self) -> bool:
        """Whether far fewer stars are left than earlier exposures had, or than in those that matched the catalogue."""
        table = self._night.table
        sources = self._sources
        n_expected = min(sources.n_known, self.n_usual)
        if n_expected >= MIN_EXPECTED_STARS and sources.n_stars < min(FEW_SOURCES, LOST_STAR_FRACTION * n_expected):
            return True

        matched = self._similar & (table.system == CATALOGUE_SYSTEM)
        fractions = (table.n_star_like / table.n_known)[matched]
        if self._night.features.photometry is not None or len(list_measured(fractions)) < MIN_BASELINE_EXPOSURES:
            return False

        n_expected = find_median(fractions) * sources.n_known
        return n_expected >= 3 * MIN_EXPECTED_STARS and sources.n_star_like < UNMATCHED_STAR_FRACTION * n_expected

"""Choose the exposures of a campaign (a reprocessing of whole nights), from the stored summaries and raw files.

Most functions here read the stores. `is_chosen`, which applies the selection, is pure.
"""

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from typing import Any, Protocol

from rapid.base.text.known_names import find_closest
from rapid.base.text.plurals import pluralize
from rapid.coordination.requests.campaigns import CampaignSelection
from rapid.definitions.exposure.ids import exposure_id_to_seq_num
from rapid.definitions.pipeline.store import reads_guider_files
from rapid.errors import BadRequestError, NotFoundError, RapidError, RawError
from rapid.outside.arrival.listing import ExposureRaws
from rapid.outside.arrival.models import RawHeader
from rapid.stores.exclusions.rules import MetricRule, RuleError, parse_rule
from rapid.stores.results.models import DetectorState, ExposureSummary, Scalar
from rapid.stores.results.night import iter_summaries
from rapid.stores.results.store import ResultsStore

MAX_EXPOSURES = 20_000
"""Maximum size of a campaign, about two weeks of nights. The progress of a larger one would be hard to follow."""


ReasonLister = Callable[[ExposureSummary], list[str]]


class Listing(Protocol):
    """Lists raws by night."""

    def night(self, day_obs: int) -> dict[int, ExposureRaws]:
        """Return the raws of a night, by exposure id."""
        ...

    def exposure(self, exposure_id: int) -> ExposureRaws:
        """Return the raws of one exposure."""
        ...

    def read_header(self, uri: str) -> RawHeader:
        """Return the header of a raw."""
        ...


@dataclass
class CampaignExposure:
    """One exposure of a campaign.

    Attributes
    ----------
    info
        Its metadata, as in summaries; empty if it has no summary.
    detectors_without_raw
        Detectors with a result whose raw no longer exists.
    finished_detectors
        Detectors with a result in the run that is searched for missing results.
    recorded_detectors
        Detectors that have any state in that run, also if their raws never arrived.
    is_outdated
        Whether a summary in that run is known to be outdated.
    """

    exposure_id: int
    day_obs: int
    image_type: str = ""
    info: dict[str, Any] = field(default_factory=dict)
    metrics: dict[str, Scalar] = field(default_factory=dict)
    raws: ExposureRaws = field(default_factory=ExposureRaws)
    detectors_without_raw: frozenset[int] = frozenset()
    finished_detectors: frozenset[int] = frozenset()
    recorded_detectors: frozenset[int] = frozenset()
    is_outdated: bool = False

    @property
    def variables(self) -> dict[str, Scalar]:
        """The values that a ``where`` expression can use."""
        header_values = {name: value for name, value in self.info.items() if isinstance(value, Scalar)}
        identity = {
            "exposure": self.exposure_id,
            "day_obs": self.day_obs,
            "seq_num": exposure_id_to_seq_num(self.exposure_id),
        }
        return {**header_values, **self.metrics, **identity, "image_type": self.image_type}


def select_nights(select: CampaignSelection, stored_nights: frozenset[int]) -> tuple[int, ...]:
    """Return the nights of a selection: all single nights, and the known nights of its ranges."""
    single_nights = {nights.first for nights in select.nights if nights.first == nights.last}
    return tuple(
        sorted(single_nights | {day for day in stored_nights if any(nights.contains(day) for nights in select.nights)})
    )


def is_chosen(candidate: CampaignExposure, select: CampaignSelection, rule: MetricRule | None) -> bool:
    """Whether a selection includes an exposure."""
    exposure_id = candidate.exposure_id
    if select.exposures and not any(id_range.contains(exposure_id) for id_range in select.exposures):
        return False
    if any(id_range.contains(exposure_id) for id_range in select.exclude):
        return False
    if select.image_types and candidate.image_type not in {kind.value for kind in select.image_types}:
        return False
    return rule is None or rule.matches(candidate.variables)


def read_rule(select: CampaignSelection) -> MetricRule | None:
    """Parse the ``where`` expression of a selection; return None if it has none.

    Raises
    ------
    BadRequestError
        Raised if the expression is not valid; the message has the column of the error.
    """
    if not select.where.strip():
        return None
    try:
        return parse_rule(select.where, allow_metadata_only=True)
    except RuleError as error:
        raise BadRequestError("select.campaign.where", error.message.removeprefix("rule: ")) from error


def choose_exposures(
    select: CampaignSelection,
    *,
    results: ResultsStore,
    camera: str,
    listing: Listing | None,
    list_reasons: ReasonLister | None = None,
) -> list[CampaignExposure]:
    """Return the exposures of a campaign, newest first.

    Parameters
    ----------
    list_reasons
        Returns why a summary is outdated. If it is given, only exposures with such a summary are chosen.

    Raises
    ------
    BadRequestError
        Raised for a night without data and for an empty selection; the message names the field.
    """
    rule = read_rule(select)
    nights = select_nights(select, frozenset(results.list_days(camera)))
    candidates: list[CampaignExposure] = []
    for day_obs in nights:
        candidates += list_night_exposures(
            day_obs, results=results, camera=camera, listing=listing, run=select.of, list_reasons=list_reasons
        )
        if len(candidates) > MAX_EXPOSURES:
            raise BadRequestError(
                "select.campaign.nights", f"have more than {MAX_EXPOSURES} exposures: split them into several campaigns"
            )
    if not candidates:
        description = ", ".join(
            str(item.first) if item.first == item.last else f"{item.first}-{item.last}" for item in select.nights[:5]
        )
        raise BadRequestError("select.campaign.nights", f"there is no raw and no result of {description}")
    needs_header = rule is not None or bool(select.image_types)
    if needs_header and listing is not None:
        for candidate in candidates:
            if not candidate.image_type:
                read_metadata(candidate, listing)
    if rule is not None:
        _check_rule_variables(rule, candidates)
    chosen = [candidate for candidate in candidates if is_chosen(candidate, select, rule)]
    if not chosen:
        field_name = next(
            (name for name in ("where", "exposures", "image_types", "exclude") if getattr(select, name)), "nights"
        )
        raise BadRequestError(
            f"select.campaign.{field_name}",
            f"leaves none of the {pluralize(candidates, 'exposure')} of these nights",
        )
    if list_reasons and not (chosen := [candidate for candidate in chosen if candidate.is_outdated]):
        raise BadRequestError("select.campaign.outdated", "none of the selected exposures is outdated")
    return sorted(chosen, key=lambda item: item.exposure_id, reverse=True)


def _check_rule_variables(rule: MetricRule, candidates: list[CampaignExposure]) -> None:
    known_variables = {name for candidate in candidates for name in candidate.variables}
    for name in rule.names:
        if name not in known_variables:
            closest = find_closest(name, known_variables)
            hint = f" (did you mean {closest}?)" if closest else ""
            raise BadRequestError("select.campaign.where", f"no exposure of these nights has {name[:60]}{hint}")


def list_night_exposures(
    day_obs: int,
    *,
    results: ResultsStore,
    camera: str,
    listing: Listing | None,
    run: str,
    list_reasons: ReasonLister | None = None,
) -> list[CampaignExposure]:
    """Return every exposure of a night that has a raw or a summary."""
    candidates: dict[int, CampaignExposure] = {}
    for summary in iter_summaries(results, camera, day_obs=day_obs, run=None):
        candidate = candidates.setdefault(summary.exposure, CampaignExposure(summary.exposure, day_obs))
        candidate.image_type = candidate.image_type or summary.image_type
        candidate.info = candidate.info or dict(summary.info)
        if summary.run == run:
            candidate.metrics = {**candidate.metrics, **summary.metrics}
            candidate.is_outdated |= bool(list_reasons and list_reasons(summary))
            candidate.recorded_detectors |= frozenset(summary.detectors)
            candidate.finished_detectors |= {
                number for number, status in summary.detectors.items() if status.state is DetectorState.FINISHED
            }
    if listing is None:
        for candidate in candidates.values():
            candidate.raws = _read_raws_from_results(results, camera, candidate.exposure_id)
        return list(candidates.values())
    raws = listing.night(day_obs)
    for exposure_id, exposure_raws in raws.items():
        candidates.setdefault(exposure_id, CampaignExposure(exposure_id, day_obs)).raws = exposure_raws
    for candidate in candidates.values():
        exposure_raws = candidate.raws
        candidate.detectors_without_raw = frozenset(
            candidate.finished_detectors - exposure_raws.raws.keys() - exposure_raws.guiders.keys()
        )
    return list(candidates.values())


def _read_raws_from_results(results: ResultsStore, camera: str, exposure_id: int) -> ExposureRaws:
    raws = ExposureRaws()
    for result in results.results(exposure_id, camera=camera):
        by_detector = raws.guiders if reads_guider_files(result.pipeline) else raws.raws
        by_detector.setdefault(result.detector, result.provenance.raw)
    return raws


def read_metadata(candidate: CampaignExposure, listing: Listing) -> Mapping[str, Any] | None:
    """Fill in the metadata of an exposure that has no summary from one of its raws, and return that raw's header.

    Uses the first readable raw; returns None if there is none.
    """
    for uri in [*candidate.raws.raws.values(), *candidate.raws.guiders.values()][:5]:
        try:
            raw = listing.read_header(uri)
        except (RawError, NotFoundError):
            continue
        except RapidError:
            break
        candidate.image_type = raw.info.image_type.value
        candidate.info = raw.info.to_stored()
        return raw.header
    return None

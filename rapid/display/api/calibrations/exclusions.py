"""HTTP routes that keep bad exposures out of calib builds, and list the results that a bad calib or exposure affected.

A calib build combines exposures into a master calibration, such as a master bias. Exposures are excluded from builds
either by their ids or by a rule on their metrics.
"""

import asyncio
from itertools import islice
from typing import Annotated, Any

from fastapi import APIRouter, Path, Query, Response
from pydantic import BaseModel, Field, computed_field

from payloads.expressions import MAX_EXPRESSION_LENGTH
from rapid.base.http.access import Author
from rapid.base.runtime.clock import utc_now
from rapid.coordination.campaign.named_exposures import ExposureLookup, read_exposures
from rapid.definitions.exposure.identifier_fields import AS_DAY, AS_EXPOSURE
from rapid.definitions.exposure.ids import MAX_EXPOSURE_ID
from rapid.display.api.query_checks import check_exposures
from rapid.display.live.reader import EventReader
from rapid.documents import NoExtraFieldsModel, from_attributes
from rapid.errors import BadRequestError
from rapid.job_queue.models import EventKind
from rapid.stores.calibs.affected.models import AffectedCalibsAndResults
from rapid.stores.calibs.affected.store import ProvenanceStore
from rapid.stores.exclusions.bad_exposures import MAX_EXPOSURES, BadExposureStore, ExcludedExposure
from rapid.stores.exclusions.decide import parse_targets
from rapid.stores.exclusions.models import MAX_REASON_LENGTH, ExclusionError
from rapid.stores.exclusions.rule_store import ExclusionRule, RuleStore

RecordId = Annotated[int, Path(gt=0, le=2**53)]
Day = Annotated[int, Field(ge=19700101, le=99991231), AS_DAY]
MAX_PREVIEW_MATCHES = 500


class AffectedResultsView(AffectedCalibsAndResults):
    """The results that were computed from a bad calib or exposure, with their counts."""

    @computed_field  # type: ignore[prop-decorator]  # mypy does not support decorators on properties
    @property
    def n_results(self) -> int:
        """Number of affected detector results."""
        return sum(len(batch.detectors) for batch in self.batches)

    @computed_field  # type: ignore[prop-decorator]  # mypy does not support decorators on properties
    @property
    def n_exposures(self) -> int:
        """Number of exposures with affected results."""
        return len({batch.exposure for batch in self.batches})


class ExposureExclusionRequest(NoExtraFieldsModel):
    """A request to exclude exposures from calib builds."""

    exposures: list[int | str] = Field(
        min_length=1, max_length=MAX_EXPOSURES, description='Ids and ranges: 2026112000012, "2026112000012-15".'
    )
    detectors: list[int | str] = Field(default=[], max_length=300, description="Detectors to exclude; default: all.")
    reason: str = Field(min_length=1, max_length=MAX_REASON_LENGTH)
    force: bool = Field(default=False, description="Also exclude exposures that do not exist.")


class RuleRequest(NoExtraFieldsModel):
    """A request to add a rule that excludes exposures from calib builds by their metrics."""

    expression: str = Field(
        min_length=1, max_length=MAX_EXPRESSION_LENGTH, description="For example: bias_mean_e > 5 and detector in R22"
    )
    reason: str = Field(min_length=1, max_length=MAX_REASON_LENGTH)
    first_day: Day = Field(description="First observing day to which the rule applies.")
    last_day: Day | None = None


class RulePreviewRequest(NoExtraFieldsModel):
    """A request to evaluate an exclusion rule without saving it."""

    expression: str = Field(min_length=1, max_length=MAX_EXPRESSION_LENGTH)
    first_day: Day
    last_day: Day | None = None


class RuleMatchView(BaseModel):
    """One detector of one exposure that a rule excludes."""

    exposure: int
    detector: int
    detector_name: str
    image_type: str
    found: str = Field(description="The value that matched, such as 'C00: read_noise = 12.3'.")


class RulePreviewResponse(BaseModel):
    """The detectors and exposures that a previewed rule would exclude."""

    n_found: int = Field(description="Total number of matches.")
    found: list[RuleMatchView] = Field(description="The first 500 matches.")


class AddedRuleResponse(BaseModel):
    """A newly added rule, and the number of exclusions that it created among the exposures already stored."""

    rule: ExclusionRule
    n_found: int = Field(description="Number of exclusions that the rule made among the stored exposures.")


def calib_build_exclusion_routes(reader: EventReader, known_exposures: ExposureLookup) -> APIRouter:
    """Return the routes for exposures excluded from calib builds, exclusion rules, and affected results.

    Parameters
    ----------
    known_exposures
        Used to reject exposures that do not exist.
    """
    router = APIRouter(tags=["calibrations"])
    camera, engine = reader.camera, reader.results.engine
    bad_exposure_store, rule_store = BadExposureStore(engine), RuleStore(engine)

    async def announce_change(action: str, names: list[str]) -> None:
        await reader.announce(EventKind.EXCLUSION_CHANGED, "exclusions", {"what": action, "names": names[:100]})

    async def find_affected_results(**bad_input: Any) -> AffectedResultsView:
        affected = await reader.query_results(lambda: ProvenanceStore(engine).affected(camera.name, **bad_input))
        return AffectedResultsView(**dict(affected))

    @router.get("/api/calibs/{calib_id}/affected", summary="Results affected by a calib")
    async def affected_by_calib(calib_id: Annotated[str, Path(max_length=200)]) -> AffectedResultsView:
        """Return results and calibs that used a calib directly or indirectly; ``*`` in the id is a wildcard.

        To reprocess them: ``POST /api/requests`` with ``{"select": {"affected": {"calib": ID}}}``.
        """
        return await find_affected_results(calib=calib_id)

    @router.get("/api/exposures/{exposure}/affected", summary="Calibs and results affected by an exposure")
    async def affected_by_exposure(exposure: Annotated[int, Path(gt=0, le=MAX_EXPOSURE_ID)]) -> AffectedResultsView:
        """Return calibs built from an exposure, and the results that used them."""
        return await find_affected_results(exposure=exposure)

    @router.get("/api/exposure-exclusions", summary="Exposures excluded from builds")
    async def list_excluded_exposures(
        history: Annotated[bool, Query(description="Include undone exclusions.")] = False,
        exposure: Annotated[int | None, Query(gt=0, le=MAX_EXPOSURE_ID), AS_EXPOSURE] = None,
        day_obs: Annotated[int | None, Query(ge=19700101, le=99991231), AS_DAY] = None,
        rule: Annotated[int | None, Query(gt=0, le=2**53)] = None,
        limit: Annotated[int, Query(ge=1, le=5000)] = 500,
    ) -> list[ExcludedExposure]:
        """Return the exclusions, newest first, each with its reason and its author or rule."""
        return await reader.query_results(
            lambda: bad_exposure_store.list_exclusions(
                camera.name, exposure=exposure, day_obs=day_obs, rule=rule, with_history=history, limit=limit
            )
        )

    @router.post("/api/exposure-exclusions", status_code=201, summary="Exclude exposures from builds")
    async def exclude(request: ExposureExclusionRequest, user: Author) -> list[ExcludedExposure]:
        """Exclude the given exposures from calib builds, atomically. Existing results and calibs do not change."""
        try:
            requested_exposures = read_exposures(request.exposures)
            targets = parse_targets(request.detectors, camera) if request.detectors else []
            if not request.force:
                await check_exposures(reader, known_exposures, requested_exposures, field="exposures")
            exclusions = await asyncio.to_thread(
                lambda: bad_exposure_store.exclude(
                    camera.name,
                    [exposure for _, exposure_ids in requested_exposures for exposure in exposure_ids],
                    targets=targets,
                    reason=request.reason,
                    author=user.name,
                    now=utc_now(),
                )
            )
        except ExclusionError as error:
            # The exclusions store reports this field as "targets", but the request body calls it "detectors".
            raise BadRequestError(error.field.replace("targets", "detectors"), error.reason) from error
        await announce_change("exposures excluded", [exclusion.name for exclusion in exclusions])
        return exclusions

    @router.delete("/api/exposure-exclusions/{number}", summary="Include an exposure in builds again")
    async def include(
        number: RecordId,
        user: Author,
        reason: Annotated[str, Query(max_length=MAX_REASON_LENGTH)] = "",
    ) -> ExcludedExposure:
        """Undo an exclusion. It stays in the history, with the user who undid it."""
        undone_exclusion = await asyncio.to_thread(
            bad_exposure_store.undo, camera.name, number, by=user.name, now=utc_now(), reason=reason
        )
        await announce_change("exposures included", [undone_exclusion.name])
        return undone_exclusion

    @router.get("/api/exclusion-rules", summary="Exclusion rules")
    async def list_rules(
        history: Annotated[bool, Query(description="Include ended rules.")] = False,
    ) -> list[ExclusionRule]:
        """Return the rules that exclude exposures from builds."""
        return await reader.query_results(lambda: rule_store.list_rules(camera.name, with_history=history))

    preview_lock = asyncio.Lock()

    @router.post("/api/exclusion-rules/preview", summary="Preview an exclusion rule")
    async def preview(request: RulePreviewRequest) -> RulePreviewResponse:
        """Return the exposures that a rule would exclude, without any change."""
        try:
            async with preview_lock:  # One at a time, because a preview may read months of results.
                matches = await asyncio.to_thread(
                    rule_store.preview,
                    camera.name,
                    request.expression,
                    first_day=request.first_day,
                    last_day=request.last_day,
                )
                first_matches = await asyncio.to_thread(lambda: list(islice(matches, MAX_PREVIEW_MATCHES)))
                n_remaining_matches = await asyncio.to_thread(lambda: sum(1 for _ in matches))
        except ExclusionError as error:
            raise BadRequestError("expression", error.reason) from error
        match_views = [from_attributes(RuleMatchView, result, found=str(finding)) for result, finding in first_matches]
        return RulePreviewResponse(n_found=len(first_matches) + n_remaining_matches, found=match_views)

    @router.post("/api/exclusion-rules", status_code=201, summary="Add an exclusion rule")
    async def add_rule(request: RuleRequest, user: Author, response: Response) -> AddedRuleResponse:
        """Add a rule. It is applied to stored exposures now, and to new ones before each calib build."""
        try:
            rule, new_exclusions = await asyncio.to_thread(
                rule_store.add,
                camera.name,
                request.expression,
                reason=request.reason,
                author=user.name,
                first_day=request.first_day,
                last_day=request.last_day,
                now=utc_now(),
            )
        except ExclusionError as error:
            field = "expression" if error.field == "rule" else error.field
            raise BadRequestError(field, error.reason) from error
        await announce_change("rule made", [exclusion.name for exclusion in new_exclusions])
        response.headers["Location"] = f"/api/exposure-exclusions?rule={rule.id}"
        return AddedRuleResponse(rule=rule, n_found=len(new_exclusions))

    @router.delete("/api/exclusion-rules/{number}", summary="End an exclusion rule")
    async def end_rule(
        number: RecordId,
        user: Author,
        reason: Annotated[str, Query(max_length=MAX_REASON_LENGTH)] = "",
        undo: Annotated[bool, Query(description="Include its exposures in builds again.")] = False,
    ) -> ExclusionRule:
        """End a rule. It stays in the history."""
        ended_rule = await asyncio.to_thread(
            rule_store.end, camera.name, number, by=user.name, now=utc_now(), reason=reason, undo=undo
        )
        await announce_change("rule ended", [str(number)])
        return ended_rule

    return router

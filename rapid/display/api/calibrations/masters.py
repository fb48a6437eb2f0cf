"""HTTP routes for master calibs (bias, dark, flat, ...) and their verification. Changes require an access token."""

import asyncio
from datetime import datetime
from functools import partial
from typing import Annotated, Literal

from fastapi import APIRouter, Path, Query, Response
from pydantic import Field

from payloads.verification.layout import as_json, as_yaml
from rapid.base.http.access import Author
from rapid.coordination.requests.calib_actions import ACTION_BY_STATE, CalibStatus
from rapid.coordination.requests.calibs import CalibRefusedError, act_on_calibs, read_verification, verify_calibs
from rapid.definitions.exposure.identifier_fields import AS_DETECTOR
from rapid.definitions.exposure.ids import MAX_EXPOSURE_ID
from rapid.display.api.query_checks import check_detector, check_filter, check_kind
from rapid.display.live.reader import EventReader
from rapid.documents import NoExtraFieldsModel
from rapid.errors import BadRequestError
from rapid.job_queue.models import EventKind
from rapid.stores.results.models import CalibEvent, CalibRecord, CalibState

CalibId = Annotated[str, Path(min_length=1, max_length=200)]


class CalibView(CalibRecord):
    """A calib with the history of its state."""

    history: list[CalibEvent] = Field(description="Every change of its state, oldest first.")


class CalibStateRequest(NoExtraFieldsModel):
    """The new state of a calib."""

    state: Literal["certified", "rejected", "withdrawn"] = Field(description="The new state.")
    reason: str = Field(
        default="",
        max_length=1000,
        description="Reason, recorded in the history. It is optional only for certifying a calib that passed verification.",
    )
    override: bool = Field(default=False, description="Certify it although it did not pass its verification.")


def calib_routes(reader: EventReader) -> APIRouter:
    """Return the routes below ``/api/calibs`` and ``/api/verification``."""
    router = APIRouter(tags=["calibrations"])
    camera, results, run, thresholds = reader.camera, reader.results, reader.settings.run, reader.settings.thresholds

    async def announce_change(action: str, calib_id: str) -> None:
        await reader.announce(EventKind.CALIB_CERTIFIED, "calibs", {"what": action, "calibs": [calib_id]})

    @router.get("/api/calibs", summary="Calibs, in order of preference for processing")
    async def calibs(
        kind: Annotated[str | None, Query(max_length=32, description="bias, dark, flat, ptc, ...")] = None,
        detector: Annotated[int | None, Query(ge=0, le=100_000), AS_DETECTOR] = None,
        physical_filter: Annotated[str | None, Query(max_length=64)] = None,
        state: Annotated[
            CalibState | None, Query(description="Default: any state, or certified if as_of is given.")
        ] = None,
        at: Annotated[datetime | None, Query(description="Only calibs valid at this time [TAI].")] = None,
        as_of: Annotated[
            datetime | None, Query(description="List the calib registry as it was at this past time [UTC].")
        ] = None,
        limit: Annotated[int, Query(ge=1, le=5000)] = 500,
    ) -> list[CalibRecord]:
        """List calibs. Their verification results are omitted; the route of a single calib returns those."""
        state_filter = state or (CalibState.CERTIFIED if as_of else None)
        check_detector(camera, detector)

        def read_store() -> list[CalibRecord]:
            check_kind(results, camera, kind)
            check_filter(results, camera, physical_filter)
            return results.calibs(
                camera.name,
                kind=kind,
                detector=detector,
                physical_filter=physical_filter,
                at=at,
                as_of=as_of,
                state=state_filter,
                limit=limit,
            )

        records = await reader.query_results(read_store)
        return [record.model_copy(update={"verification": None, "provenance": None}) for record in records]

    async def read_calib(calib_id: str) -> CalibView:
        record, history = await reader.query_results(
            lambda: (results.calib(camera.name, calib_id), results.calib_events(camera.name, calib_id))
        )
        return CalibView(**record.model_dump(), history=history)

    @router.get("/api/calibs/{calib_id}", summary="One calib")
    async def calib(calib_id: CalibId) -> CalibView:
        """Return a calib with inputs, provenance, verification and history."""
        return await read_calib(calib_id)

    @router.post("/api/calibs/{calib_id}/state", summary="Certify, reject or withdraw")
    async def set_state(calib_id: CalibId, body: CalibStateRequest, user: Author) -> CalibView:
        """Change a calib's state for future lookups. Earlier lookups can still be reproduced with ``as_of``."""
        action = ACTION_BY_STATE[CalibState(body.state)]
        change = partial(act_on_calibs, author=user.name, reason=body.reason, override=body.override)
        try:
            await asyncio.to_thread(change, results, camera, [calib_id], action)
        except CalibRefusedError as error:
            field = "reason" if not body.reason.strip() else "override"
            raise BadRequestError(field, error.message) from error
        await announce_change(body.state, calib_id)
        return await read_calib(calib_id)

    @router.post("/api/calibs/{calib_id}/verification", summary="Verify a calib again")
    async def verify(calib_id: CalibId, user: Author) -> CalibStatus:
        """Verify a calib again with the current thresholds for its date. Its state does not change."""
        del user  # A token is required, but the result does not depend on the user.

        def verify_again() -> CalibStatus:
            verify_calibs(results, camera, [calib_id], thresholds=thresholds)
            return CalibStatus.of(results.calib(camera.name, calib_id))

        status = await reader.query_results(verify_again)
        await announce_change("verify", calib_id)
        return status

    @router.get(
        "/api/verification/{exposure}", summary="Verification results in the format of the LSST package cp_verify"
    )
    async def verification(
        exposure: Annotated[int, Path(gt=0, le=MAX_EXPOSURE_ID)],
        pipeline: Annotated[str | None, Query(max_length=64, description="bias, build_bias, ...")] = None,
        output_format: Annotated[str, Query(alias="format", pattern="^(json|yaml)$")] = "json",
    ) -> Response:
        """Return the verification of a calibration exposure or a master, with per-amplifier values under ``DETECTORS``."""
        _, _, document = await reader.query_results(
            lambda: read_verification(results, camera, exposure, run=run, pipeline=pipeline, thresholds=thresholds)
        )
        if output_format == "yaml":
            return Response(await asyncio.to_thread(as_yaml, document), media_type="application/yaml")
        return Response(as_json(document), media_type="application/json")

    return router

"""Find campaigns (requests to reprocess whole nights) in the results database by name, and resume them."""

from collections.abc import Iterable

from pydantic import ValidationError

from rapid.base.text.known_names import find_closest, suggest_names
from rapid.base.text.validation_errors import locate_first_error
from rapid.coordination.campaign.plan import select_nights
from rapid.coordination.requests.archive import RequestArchive
from rapid.coordination.requests.campaigns import CampaignSelection
from rapid.coordination.requests.models import MAX_DEADLINE_S, PROMPT, RequestPriority, RequestRecord, RequestSpec
from rapid.errors import BadRequestError, NotFoundError
from rapid.stores.results.store import ResultsStore

MAX_RUNS_LISTED = 10
"""Maximum number of runs that an error lists if none resembles the unknown name."""

MAX_CAMPAIGNS_LISTED = 1000

DEADLINE_S = MAX_DEADLINE_S
"""Campaigns get the maximum deadline, because they run only while workers are idle."""


def get_campaign_selection(record: RequestRecord) -> CampaignSelection | None:
    """Return the selection of a campaign; None for other requests."""
    return record.spec.select.campaign if record.spec is not None else None


def find_campaign(archive: RequestArchive, camera: str, name: str) -> RequestRecord:
    """Return the newest request of a campaign, by its name or by a request's id.

    Raises
    ------
    NotFoundError
        Raised if there is no campaign with that name.
    """
    record = archive.by_run(camera, name) or archive.get(camera, name)
    if record is None or get_campaign_selection(record) is None:
        raise NotFoundError("campaign", name)
    return record


def check_run(archive: RequestArchive, results: ResultsStore, camera: str, run: str) -> None:
    """Check that a processing run exists, because an unknown run would otherwise seem to have no missing results.

    Raises
    ------
    BadRequestError
        Raised for an unknown run. The message suggests the closest name.
    """
    if run == PROMPT or archive.by_run(camera, run) is not None:
        return
    if results.summaries(camera, run=run, limit=1):
        return  # the run has results, but its request has expired from the archive
    runs = [PROMPT, *archive.runs(camera)]
    closest = find_closest(run, runs)
    raise BadRequestError(
        "run", f"there is no run {run!r}{suggest_names(run, [closest] if closest else runs[:MAX_RUNS_LISTED])}"
    )


def list_campaigns(archive: RequestArchive, camera: str) -> list[RequestRecord]:
    """Return the newest request of every campaign, newest first."""
    by_run: dict[str, RequestRecord] = {}
    for record in archive.campaigns(camera, MAX_CAMPAIGNS_LISTED):
        by_run.setdefault(record.run, record)
    return list(by_run.values())


def make_resume_request(record: RequestRecord) -> RequestSpec:
    """Return the request that resumes a campaign: the same selection, with failed detectors tried again.

    Raises
    ------
    BadRequestError
        Raised if the record has no readable campaign.
    """
    spec, campaign = record.spec, get_campaign_selection(record)
    if spec is None or campaign is None:
        raise BadRequestError("run", f"campaign {record.run} cannot be read")
    select = spec.select.model_copy(update={"campaign": campaign.model_copy(update={"resume": True})})
    return spec.model_copy(
        update={"select": select, "client_key": None, "run": record.run, "priority": RequestPriority.BACKLOG}
    )


def read_nights(items: Iterable[str], stored_nights: frozenset[int]) -> list[int]:
    """Return the nights that a user has entered: every single night, and those nights of a range that have data.

    Raises
    ------
    BadRequestError
        Raised for an invalid night.
    """
    entered_nights = list(items)
    try:
        select = CampaignSelection.model_validate({"nights": entered_nights})
    except ValidationError as error:
        _, message = locate_first_error(error)
        raise BadRequestError("night", f"{', '.join(entered_nights)[:60]}: {message}") from error
    return list(select_nights(select, stored_nights))


def find_run_nights(
    archive: RequestArchive, camera: str, runs: Iterable[str], stored_nights: frozenset[int]
) -> list[int]:
    """Return the nights of the first campaign among some runs; all stored nights if there is none."""
    for run in runs:
        record = archive.by_run(camera, run)
        campaign = get_campaign_selection(record) if record is not None else None
        if campaign is not None:
            return list(select_nights(campaign, stored_nights))
    return sorted(stored_nights)

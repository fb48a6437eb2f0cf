"""`rapid night grade`: set or remove the observer's grade of exposures."""

from enum import StrEnum
from itertools import groupby
from typing import Annotated

import typer

from rapid.base.runtime.field_errors import attribute_to_field
from rapid.base.text.plurals import pluralize
from rapid.cli.exposure_names import EXPOSURES_HELP, resolve_exposures
from rapid.cli.stores import LiveStores, Stores, whoami
from rapid.errors import BadRequestError, NotFoundError


class GradeChoice(StrEnum):
    """A grade, or the return to the computed one."""

    GOOD = "good"
    USABLE = "usable"
    BAD = "bad"
    COMPUTED = "computed"


def grade(
    stores: LiveStores,
    choice: Annotated[
        GradeChoice,
        typer.Argument(
            metavar="GRADE", case_sensitive=False, help="good, usable or bad. To remove your grade, give computed."
        ),
    ],
    exposures: Annotated[list[str], typer.Argument(metavar="EXPOSURE...", help=EXPOSURES_HELP)],
    reason: Annotated[str, typer.Option(help="Reason; it is recorded with your name.")] = "",
) -> None:
    """Override the grade of exposures, on the display, in the report and in the list of files to keep.

    Example: rapid night grade bad 12..40 --reason 'too soft'
    """
    from payloads.verdict.verdict import Judgement
    from rapid.definitions.exposure.ids import exposure_id_to_day_obs
    from rapid.judging.hindsight import NO_HINDSIGHT, read_stored_hindsight
    from rapid.stores.changes.models import take_receipt
    from rapid.stores.nightlog.night import load_compact_exposure_summaries, select_main_pipeline_summaries
    from rapid.stores.nightlog.opinions import describe_overruling
    from rapid.stores.nightlog.store import NightLog
    from rapid.stores.results.due import NightKey

    results, camera, log = stores.results, stores.camera.name, NightLog(stores.results.engine)
    ranges = _read_ranges(exposures, stores)
    computed = {
        summary.exposure: summary.verdict.judgement if summary.verdict else None
        for day_obs in results.list_days(camera)
        if any(exposure_id_to_day_obs(first) <= day_obs <= exposure_id_to_day_obs(last) for first, last in ranges)
        for summary in (read_stored_hindsight(results, NightKey(camera, "prompt", day_obs)) or NO_HINDSIGHT).revise(
            select_main_pipeline_summaries(load_compact_exposure_summaries(results, camera, day_obs, run="prompt"))
        )
        if any(first <= summary.exposure <= last for first, last in ranges)
    }
    for first, last in ranges:
        if not any(first <= exposure_id <= last for exposure_id in computed):
            raise NotFoundError("exposure", first if first == last else f"{first}..{last}", owner=camera)
    if choice is GradeChoice.COMPUTED:
        entries = [entry for entry in log.entries(camera, with_verdict=True) if entry.exposure_id in computed]
        log.retract_all(camera, [entry.id for entry in entries], by=whoami(), now=stores.now)
        print(f"Removed the observer's grade of {pluralize({entry.exposure_id for entry in entries}, 'exposure')}.")
    else:
        with take_receipt() as receipt:
            log.grade(camera, computed, Judgement(choice.value), author=whoami(), now=stores.now, text=reason)
        receipt.add_remark(describe_overruling(results, camera, computed))
        print(f"{receipt.outcome} `rapid undo {receipt.change_id}` undoes this.")
    for day_obs, _ in groupby(sorted(computed), exposure_id_to_day_obs):
        stores.notify("log_changed", what="graded", day_obs=day_obs)


def _read_ranges(texts: list[str], stores: Stores) -> list[tuple[int, int]]:
    from rapid.definitions.exposure.identifier_parsing import parse_exposures

    with attribute_to_field("exposures", BadRequestError):
        return [parse_exposures(text) for text in resolve_exposures(texts, stores)]

"""`rapid calib exclude|affected|redo`: withdraw a bad calib, list the affected results, and reprocess them."""

from typing import Annotated

import typer

from rapid.base.text.plurals import pluralize
from rapid.cli.exposure_names import resolve_exposure
from rapid.cli.options import AsJson, Timeout, WaitOption
from rapid.cli.output import print_json, print_note, print_result
from rapid.cli.request import EXIT_NOT_DONE, wait_for_request
from rapid.cli.stores import LiveStores, whoami
from rapid.coordination.requests.models import RequestState
from rapid.errors import ConfigurationError
from rapid.stores.calibs.affected.models import AffectedCalibsAndResults
from rapid.stores.calibs.affected.store import ProvenanceStore
from rapid.stores.exclusions.decide import check_reason
from rapid.stores.results.models import CalibRecord
from rapid.stores.results.store import ResultsStore

REDO_TIMEOUT_S = 86_400.0
"""Timeout of the request [s]. Reprocessing a night of LSSTCam at low priority can take hours."""

MAX_LINES_SHOWN = 40
"""Maximum number of lines in each list of the text output."""

CalibId = Annotated[str, typer.Argument(help="Id of the calib; * is a wildcard, as in 'LSSTCam-*-flat-r_57-*-v1'.")]
BadExposureOption = Annotated[
    str | None, typer.Option("--exposure", "-e", help="A bad exposure that calibs were built from.")
]


def _check_calib_or_exposure(calib_id: str, exposure: str | None) -> None:
    if bool(calib_id) == (exposure is not None):
        raise ConfigurationError("calib", "give the id of a calib, or use --exposure")


def _format_affected(affected: AffectedCalibsAndResults) -> str:
    bad_inputs = ", ".join(map(str, (*affected.calibs, *affected.exposures)[:5]))
    lines = [f"What depends on {bad_inputs}{' and more' if len(affected.calibs) > 5 else ''}:"]
    lines.append(pluralize(affected.built, "affected calib"))
    lines += [
        f"  stage {calib.stage}  {calib.calib_id:60} {calib.status:11} with {', '.join(calib.because_of[:3])}"
        for calib in affected.built[:MAX_LINES_SHOWN]
    ]
    lines.append(f"{pluralize(affected.n_results, 'affected result')} of {pluralize(affected.n_exposures, 'exposure')}")
    lines += [
        f"  {batch.exposure}  {batch.pipeline:14} {batch.run:20} {pluralize(batch.detectors, 'detector')}"
        for batch in affected.batches[:MAX_LINES_SHOWN]
    ]
    if len(affected.built) > MAX_LINES_SHOWN or len(affected.batches) > MAX_LINES_SHOWN:
        lines.append("  ... (--json prints all)")
    return "\n".join(lines)


def affected(
    stores: LiveStores,
    calib_id: Annotated[str, typer.Argument(help="Id of the calib; * is a wildcard.")] = "",
    exposure: BadExposureOption = None,
    as_json: AsJson = False,
) -> None:
    """List the calibs and results that a calib or an exposure affected.

    Example: rapid calib affected LSSTCam-094-bias-20261120T200000-v1
    """
    _check_calib_or_exposure(calib_id, exposure)
    store = ProvenanceStore(stores.results.engine)
    if exposure is None:
        affected_items = store.affected(stores.camera.name, calib=calib_id)
    else:
        affected_items = store.affected(stores.camera.name, exposure=resolve_exposure(exposure, stores))
    totals = {"n_results": affected_items.n_results, "n_exposures": affected_items.n_exposures}
    print_result(affected_items.model_dump(mode="json") | totals, _format_affected(affected_items), as_json=as_json)


def exclude(
    stores: LiveStores,
    calib_id: CalibId,
    reason: Annotated[str, typer.Option(help="Reason, which is recorded with the change.")] = "",
    undo: Annotated[bool, typer.Option("--undo", help="Undo the withdrawal, and certify the calib again.")] = False,
    as_json: AsJson = False,
) -> None:
    """Withdraw a bad calib, so that no exposure uses it.

    Example: rapid calib exclude 'LSSTCam-*-flat-r_57-20261120T200100-v1' --reason 'lamp off'
    """
    from rapid.stores.calibs.replace import restore, withdraw

    reason_text = check_reason(reason) if reason.strip() or not undo else "it was a mistake"
    ids = ProvenanceStore(stores.results.engine).matching_calibs(stores.camera.name, calib_id)
    restore_or_withdraw = restore if undo else withdraw
    changed_calibs: list[CalibRecord] = restore_or_withdraw(
        ResultsStore(stores.results.engine), stores.camera.name, ids, author=whoami(), reason=reason_text
    )
    stores.notify(
        "exclusion_changed",
        what="calibs restored" if undo else "calibs withdrawn",
        names=[record.calib_id for record in changed_calibs],
    )
    if as_json:
        print_json([record.model_dump(mode="json", exclude={"verification"}) for record in changed_calibs])
        return
    for record in changed_calibs:
        print(f"{record.calib_id}  {record.state.value}")
    for calib_id in sorted(set(ids) - {record.calib_id for record in changed_calibs})[:MAX_LINES_SHOWN]:
        print_note(f"{calib_id} {'was not withdrawn' if undo else 'was not in use'}: nothing changed")
    # With --undo, the count also includes the calibs that had been withdrawn because they were built from these.
    print(f"{pluralize(changed_calibs, 'calib')} {'certified again' if undo else 'withdrawn'}")


def redo(
    stores: LiveStores,
    calib_id: Annotated[str, typer.Argument(help="Id of the bad calib; * is a wildcard.")] = "",
    exposure: BadExposureOption = None,
    replacement: Annotated[
        str,
        typer.Option("--with", help="Calib to use instead (* is a wildcard); the next best one by default."),
    ] = "",
    wait: WaitOption = False,
    timeout: Timeout = 3600.0,
    as_json: AsJson = False,
) -> None:
    """Rebuild the affected calibs and reprocess the affected results, at low priority.

    Example: rapid calib redo 'LSSTCam-*-flat-r_57-20261120T200100-v1' --wait
    """
    from rapid.client import make_spec
    from rapid.coordination.requests.store import record_to_json

    _check_calib_or_exposure(calib_id, exposure)
    bad_input: dict[str, str | int] = (
        {"calib": calib_id} if exposure is None else {"exposure": resolve_exposure(exposure, stores)}
    )
    if replacement:
        bad_input["replacement"] = replacement
    name = calib_id or str(exposure)
    spec = make_spec(
        select={"affected": bad_input}, priority="backlog", deadline_s=REDO_TIMEOUT_S, label=f"redo: {name}"[:200]
    )
    request = stores.client.submit(spec)
    record = wait_for_request(stores.client, request.ticket, should_wait=wait, timeout_s=timeout, as_json=as_json)
    if as_json:
        print_json(record_to_json(record))
    elif record.error is not None:
        print_note(record.error.message)
    if record.answer is not None and record.answer.redo is not None and not as_json:
        redo_result = record.answer.redo
        print(
            f"{redo_result.n_redone} of {pluralize(redo_result.n_results, 'result')} redone, of {pluralize(redo_result.exposures, 'exposure')}"
        )
        for old_calib_id, new_calib_id in list(redo_result.rebuilt.items())[:MAX_LINES_SHOWN]:
            print(f"  {old_calib_id} -> {new_calib_id}")
        for batch, reasons in list(_group_by_batch(redo_result.not_redone).items())[:MAX_LINES_SHOWN]:
            print(f"  not redone: {batch}, {pluralize(reasons, 'detector')}: {reasons[0]}")
    if record.state is not RequestState.DONE or record.answer is None or not record.answer.is_complete:
        raise typer.Exit(EXIT_NOT_DONE)


def _group_by_batch(reasons_by_job: dict[str, str]) -> dict[str, list[str]]:
    """Group the reasons why jobs were not redone by batch, where they mostly agree."""
    reasons_by_batch: dict[str, list[str]] = {}
    for job_id, reason_text in reasons_by_job.items():
        reasons_by_batch.setdefault(job_id.rpartition(".")[0], []).append(reason_text)
    return reasons_by_batch

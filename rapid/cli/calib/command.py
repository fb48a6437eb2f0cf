"""`rapid calib`: verify, certify, reject, list and show calibs.

The modules `calib_*` define the other subcommands.
"""

import fnmatch
import sys
from collections import defaultdict
from collections.abc import Iterator
from dataclasses import asdict
from datetime import datetime
from itertools import groupby, islice
from typing import Annotated, Any

import typer

from payloads.verification.layout import as_yaml as to_yaml
from payloads.verification.layout import detector_layout
from payloads.verification.models import Outcome, Verification
from payloads.verification.thresholds import check_detector_names, load_thresholds
from rapid.base.text.plain_text import one_line
from rapid.base.text.plurals import pluralize
from rapid.base.text.tables import format_table
from rapid.cli.calib.build import DEADLINE_S as DEADLINE_S
from rapid.cli.calib.build import MAX_LINES_SHOWN, build
from rapid.cli.calib.redo import affected, exclude, redo
from rapid.cli.calib.trend import parse_detector, trend
from rapid.cli.exposure_names import resolve_exposures
from rapid.cli.options import AsJson
from rapid.cli.output import print_json, print_note
from rapid.cli.request import EXIT_NOT_DONE
from rapid.cli.shared_options import CommandGroup
from rapid.cli.stores import DataStores, LiveStores, Stores, whoami
from rapid.coordination.requests.calib_actions import ACTION_BY_STATE
from rapid.definitions.calib_admission import COMPARED_KINDS, Standing
from rapid.definitions.calib_kinds import CALIB_KINDS
from rapid.errors import ConfigurationError, NotFoundError
from rapid.stores.calibs.chooser import CalibChooser
from rapid.stores.calibs.explain import MAX_PER_KIND, explain_calibs
from rapid.stores.results.models import CalibRecord, CalibState

calib_app = CommandGroup("Build, verify, certify and replace master calibs.")

AuthorOption = Annotated[str, typer.Option(help="Author of the change; your user name by default.")]


def _expand_ids(stores: Stores, ids: list[str]) -> list[str]:
    """Expand the wildcards in calib ids. An id with a wildcard that matches no calib is an error."""
    calibs = stores.results.calibs(stores.camera.name, state=None) if "*" in "".join(ids) else []
    known_ids = [record.calib_id for record in calibs]
    expanded: dict[str, None] = {}
    for id_glob in ids:
        matches = sorted(fnmatch.filter(known_ids, id_glob)) if "*" in id_glob else [id_glob]
        if not matches:
            raise ConfigurationError("calib", f"{id_glob} matches no calib of {stores.camera.name}")
        expanded |= dict.fromkeys(matches)
    return list(expanded)


def _resolve_unless_calib(name: str, stores: Stores) -> list[str]:
    """Return the ids of the exposures that a name stands for, or else the name itself."""
    is_calib = "*" in name or name.startswith(f"{stores.camera.name}-")
    return [name] if is_calib else resolve_exposures([name], stores)


def verify(
    stores: DataStores,
    what: Annotated[
        list[str], typer.Argument(metavar="CALIB_OR_EXPOSURE...", help="Calib ids (* is a wildcard), or exposures.")
    ],
    pipeline: Annotated[
        str, typer.Option(help="Pipeline, if an exposure was processed by several, such as bias or build_bias.")
    ] = "",
    run: Annotated[
        str, typer.Option(help="With exposure ids: the processing run to take the results from.")
    ] = "prompt",
    as_yaml: Annotated[
        bool, typer.Option("--yaml", help="Print as YAML, in the format of the LSST package cp_verify.")
    ] = False,
    show_passed: Annotated[bool, typer.Option("--all", help="Also print the tests that passed.")] = False,
    as_json: Annotated[
        bool, typer.Option("--json", help="Print as JSON, in the format of the LSST package cp_verify.")
    ] = False,
) -> None:
    """Verify calibs again with the current thresholds, or show the verification of exposures.

    Example: rapid calib verify 2026112000012

    The thresholds are those that are valid on the calib's observing day. The calib's state does not change. The exit
    status is 0 if all pass, otherwise 1.
    """
    from rapid.coordination.requests.calibs import verify_calibs

    what = [item for name in what for item in _resolve_unless_calib(name, stores)]
    exposure_ids = [int(name) for name in what if name.isdecimal()]
    ids = _expand_ids(stores, [name for name in what if not name.isdecimal()])
    verifications = (
        verify_calibs(stores.results, stores.camera, ids, thresholds=stores.settings.thresholds) if ids else []
    )
    documents: dict[str, Any] = {}
    all_passed = all(verification.outcome.is_success for verification in verifications)
    lines = []
    for calib_id, verification in zip(ids, verifications, strict=True):
        documents[calib_id] = detector_layout(verification, calib_id=calib_id)
        lines += [f"{calib_id}: {verification.outcome.value}", *_format_tests(verification, show_passed=show_passed)]
    for exposure in exposure_ids:
        document, exposure_lines, has_passed = _verify_exposure(
            stores, exposure, pipeline=pipeline, run=run, show_passed=show_passed
        )
        documents[str(exposure)] = document
        lines += exposure_lines
        all_passed = all_passed and has_passed
    if as_yaml:
        sys.stdout.write(to_yaml(documents).decode())
    elif as_json:
        print_json(documents)
    else:
        print("\n".join(lines))
    if not all_passed:
        raise typer.Exit(EXIT_NOT_DONE)


def _format_tests(verification: Verification, *, show_passed: bool) -> list[str]:
    hidden_outcomes = set() if show_passed else {Outcome.PASS, Outcome.NOT_MEASURED}
    return [f"  {result}" for result in verification.results() if result.outcome not in hidden_outcomes]


def _verify_exposure(
    stores: Stores, exposure: int, *, pipeline: str, run: str, show_passed: bool
) -> tuple[dict[str, Any], list[str], bool]:
    """Return the verification of an exposure as a document and as lines of text, and whether it passed."""
    from rapid.coordination.requests.calibs import read_verification

    site_thresholds = stores.settings.thresholds
    if site_thresholds:
        check_detector_names(load_thresholds(site_thresholds), stores.camera, file=site_thresholds)
    try:
        exposure_verification, results, document = read_verification(
            stores.results, stores.camera, exposure, run=run, pipeline=pipeline or None, thresholds=site_thresholds
        )
    except NotFoundError as error:
        pipelines = sorted(
            {result.pipeline for result in stores.results.results(exposure, camera=stores.camera.name, run=run)}
        )
        if not pipelines:
            raise ConfigurationError(
                "exposure", f"{stores.camera.name} has no results of exposure {exposure}"
            ) from error
        reason = f"under {pipeline}" if pipeline else f"it was processed by {', '.join(pipelines)}"
        raise ConfigurationError("exposure", f"exposure {exposure} has no verification: {reason}") from error
    pipeline_name = results[0].pipeline
    lines = [
        f"{exposure} {pipeline_name}: {exposure_verification.outcome.value}, {exposure_verification.n_failed_amps} of {pluralize(exposure_verification.n_amps, 'amplifier')} failed"
    ]
    for result in results:
        lines += _format_tests(Verification.from_stored(result.verification), show_passed=show_passed)
    return document, lines, exposure_verification.outcome.is_success


def certify(
    stores: LiveStores,
    ids: Annotated[list[str], typer.Argument(help="Calib ids; * is a wildcard.")],
    override: Annotated[
        bool, typer.Option("--override", help="Also certify calibs that failed verification; needs --reason.")
    ] = False,
    reason: Annotated[str, typer.Option(help="Reason, which is recorded with the change.")] = "",
    by: AuthorOption = "",
    as_json: AsJson = False,
) -> None:
    """Certify calibs, so that they are applied to exposures. If one of them cannot be certified, none is.

    Example: rapid calib certify LSSTCam-094-bias-20261120T200100-v1 --override --reason 'C07 is known to be noisy'
    """
    _change_state(stores, ids, CalibState.CERTIFIED, by=by, reason=reason, override=override, as_json=as_json)


def reject(
    stores: LiveStores,
    ids: Annotated[list[str], typer.Argument(help="Calib ids; * is a wildcard.")],
    reason: Annotated[str, typer.Option(help="Reason, which is recorded with the change.")],
    by: AuthorOption = "",
    as_json: AsJson = False,
) -> None:
    """Reject calibs, so that no exposure uses them.

    Example: rapid calib reject LSSTCam-094-bias-20261120T200100-v1 --reason 'light leak'
    """
    _change_state(stores, ids, CalibState.REJECTED, by=by, reason=reason, as_json=as_json)


def _change_state(
    stores: Stores, ids: list[str], state: CalibState, *, by: str, reason: str, override: bool = False, as_json: bool
) -> None:
    """Change the state of calibs, notify the displays, and print the calibs."""
    from rapid.coordination.requests.calibs import act_on_calibs

    calib_ids, action = _expand_ids(stores, ids), ACTION_BY_STATE[state]
    before = {record.calib_id: record for record in stores.results.calibs(stores.camera.name, state=None)}
    act_on_calibs(
        stores.results, stores.camera, calib_ids, action, author=by or whoami(), reason=reason, override=override
    )
    stores.notify("calib_certified", what=action, calibs=calib_ids)
    _print_calibs(
        stores, [stores.results.calib(stores.camera.name, calib_id) for calib_id in calib_ids], as_json=as_json
    )
    changed = [before.pop(calib_id) for calib_id in calib_ids if calib_id in before]
    for note in islice(_describe_surprises(changed, state, list(before.values())), MAX_LINES_SHOWN):
        print_note(one_line(note))


def _describe_surprises(changed: list[CalibRecord], state: CalibState, others: list[CalibRecord]) -> Iterator[str]:
    """Yield what somebody who has changed the state of calibs may not know. The records are those before the change."""
    sound = defaultdict(list)
    for other in others:
        if other.is_sound and other.inputs:
            sound[other.kind, other.detector, tuple(other.inputs)].append(other)

    for record in changed:
        if record.status == state.value:
            yield f"{record.calib_id} was already {state.value}"
        elif state is CalibState.CERTIFIED and record.admission and record.state_reason:
            yield f"{record.calib_id} was {record.status} until now: {record.state_reason}"
        elif state is CalibState.REJECTED:
            for other in sound.pop((record.kind, record.detector, tuple(record.inputs)), []):
                yield f"{other.calib_id} is from the same exposures, and is still {other.status}; reject it too if they are bad"


def list_(
    stores: DataStores,
    kind: Annotated[str | None, typer.Option(help=f"Only this kind: {', '.join(CALIB_KINDS)}.")] = None,
    detector: Annotated[str | None, typer.Option(help="Only this detector: R22_S11 or 94.")] = None,
    physical_filter: Annotated[str | None, typer.Option("--filter", help="Only this filter.")] = None,
    state: Annotated[
        str | None, typer.Option(help="Only this state: certified, unconfirmed, rejected or withdrawn.")
    ] = None,
    at: Annotated[str | None, typer.Option(help="Only calibs valid at this time (TAI, ISO 8601).")] = None,
    as_of: Annotated[
        str | None, typer.Option(help="List the calibs that were certified at this past time (UTC, ISO 8601).")
    ] = None,
    limit: Annotated[
        int, typer.Option(min=1, max=100_000, help="Maximum number of rows; the preferred calib comes first.")
    ] = 200,
    as_json: AsJson = False,
) -> None:
    """List calibs, and mark those in use.

    Example: rapid calib list --kind bias --detector R22_S11 --at 2026-11-21T03:00:00
    """
    detector_id = None if detector is None else parse_detector(stores.camera, detector)
    if state not in {None, *CalibState}:
        raise ConfigurationError("state", f"{state!r} is not one of {', '.join(CalibState)}")
    moment = _parse_time(at, "at")
    selected_state = CalibState(state) if state else CalibState.CERTIFIED if as_of else None
    records = stores.results.calibs(
        stores.camera.name,
        kind=kind,
        detector=detector_id,
        physical_filter=physical_filter,
        at=moment,
        as_of=_parse_time(as_of, "as_of"),
        state=selected_state,
        limit=limit,
    )
    if not records:
        # Check for a misspelt option only if nothing matched, because a site may have added kinds of its own.
        for option, value, choices in (("kind", kind, CALIB_KINDS), ("filter", physical_filter, stores.camera.filters)):
            if value and choices and value not in choices:
                raise ConfigurationError(option, f"{value!r} is not one of {', '.join(choices)}")
    _print_calibs(stores, records, at=moment, as_json=as_json)
    if not as_json and not any((kind, detector, physical_filter, state, at, as_of)):
        from rapid.head.calibs.missing_calibs import explain_missing_calibs

        for line in explain_missing_calibs(stores.results, stores.camera, now=stores.now):
            print(one_line(line))


def _parse_time(text: str | None, option: str) -> datetime | None:
    if text is None:
        return None
    try:
        return datetime.fromisoformat(text)
    except ValueError as error:
        raise ConfigurationError(option, f"{text!r} is not a time such as 2026-11-21T03:00:00") from error


def _describe_use(record: CalibRecord, in_use: set[str]) -> str:
    if record.calib_id in in_use:
        return "in use" if record.status == CalibState.CERTIFIED else "in use, unless the sky prefers an earlier one"
    return "" if record.status == CalibState.CERTIFIED else one_line(record.state_reason)


def _print_calibs(stores: Stores, records: list[CalibRecord], *, at: datetime | None = None, as_json: bool) -> None:
    in_use: set[str] = set()
    for detector in {record.detector for record in records}:
        in_force, _ = stores.results.calibs_in_force(stores.camera.name, detector, at or stores.now)
        in_use |= {record.calib_id for record in in_force.values()}

    if as_json:
        print_json(
            [
                record.model_dump(mode="json", exclude={"verification", "provenance"})
                | {"status": record.status, "is_in_force": record.calib_id in in_use}
                for record in records
            ]
        )
        return
    if not records:
        print("no calibs")
        return
    rows = [
        (
            record.status + ("*" if record.is_overridden else ""),
            (record.outcome or "-").replace("_", " "),
            f"{record.valid_from:%Y-%m-%dT%H:%M:%S}",
            record.certified_by,
            record.calib_id,
            ", ".join(record.failures[:4]) or _describe_use(record, in_use),
        )
        for record in records
    ]
    print(*format_table(("state", "outcome", "valid from (TAI)", "by", "calib", ""), rows), sep="\n")


def show(
    stores: DataStores,
    calib_id: Annotated[str, typer.Argument(help="Calib id, as printed by `rapid calib list`, or an exposure.")],
    show_passed: Annotated[
        bool,
        typer.Option("--all", help="Also print the tests that passed, or all calibs that an exposure did not get."),
    ] = False,
    detector: Annotated[
        str | None, typer.Option(help="With an exposure id: its detector, such as R22_S11 or 94; the first by default.")
    ] = None,
    as_json: AsJson = False,
) -> None:
    """Show a calib: validity, inputs, verification and history. Or show which calibs an exposure got, and why.

    Example: rapid calib show LSSTCam-094-bias-20261120T200100-v1
    """
    calib_id = _resolve_unless_calib(calib_id, stores)[0]
    if calib_id.isdecimal():
        detector_id = None if detector is None else parse_detector(stores.camera, detector)
        show_exposure_calibs(stores, int(calib_id), detector=detector_id, show_all=show_passed, as_json=as_json)
        return
    record = stores.results.calib(stores.camera.name, calib_id)
    events = stores.results.calib_events(stores.camera.name, calib_id)
    if as_json:
        document = record.model_dump(mode="json")
        document["file"] = str(stores.settings.calibs.absolute() / record.path)
        document["history"] = events
        print_json(document)
        return
    until = (
        f" to {record.valid_to:%Y-%m-%dT%H:%M:%S}" if record.valid_to and record.standing is not Standing.SPARE else ""
    )
    print(f"{record.calib_id}: {record.status}{', overridden' if record.is_overridden else ''}")
    if record.admission is not None and record.admission.comparison:
        print(one_line(f"  {record.admission.comparison}"))
    print(
        f"  {record.kind} of {stores.camera.by_id[record.detector].name}, {record.physical_filter or 'no filter'}, version {record.version}"
    )
    print(
        f"  valid from {record.valid_from:%Y-%m-%dT%H:%M:%S}{until} TAI; made {record.created_at:%Y-%m-%d %H:%M:%S} UTC"
    )
    print(f"  file {stores.settings.calibs.absolute() / record.path}")
    print(f"  sha256 {record.sha256}")
    if record.conditions is not None:
        conditions = record.conditions.model_dump(exclude_defaults=True)
        print(
            one_line(f"  conditions: {', '.join(f'{name} {value}' for name, value in conditions.items()) or 'unknown'}")
        )
    if record.inputs:
        print(f"  built from {pluralize(record.inputs, 'exposure')}, {record.inputs[0]} to {record.inputs[-1]}")
    if left_out := sorted(set(record.provenance.inputs if record.provenance else ()) - set(record.inputs)):
        print(f"  left out as odd or too noisy: {', '.join(map(str, left_out))}")
    for event in events:
        reason = f": {one_line(event.reason)}" if event.reason else ""
        print(
            f"  {event.at:%Y-%m-%d %H:%M:%S} {record.rewind(event).status} by {one_line(event.author)}{' (override)' if event.is_override else ''}{reason}"
        )
    if record.verification is None:
        print("  never verified")
        return
    verification = Verification.from_stored(record.verification)
    print(
        f"  verification: {verification.outcome.value}, {len(verification.failing_amps)} of {pluralize(verification.amps, 'amplifier')} failed"
    )
    for line in _format_tests(verification, show_passed=show_passed):
        print(f"  {line}")


for name, command in (
    ("build", build),
    ("verify", verify),
    ("certify", certify),
    ("reject", reject),
    ("list", list_),
    ("show", show),
    ("exclude", exclude),
    ("affected", affected),
    ("redo", redo),
    ("trend", trend),
):
    calib_app.command(name)(command)


def show_exposure_calibs(
    stores: Stores, exposure_id: int, *, detector: int | None, show_all: bool, as_json: bool
) -> None:
    """Print the calibs of one detector of an exposure, which is its first one by default."""
    camera, results = stores.camera.name, stores.results
    candidates = [
        result
        for result in results.results(exposure_id, camera=camera, run="prompt", detector=detector)
        if not result.is_build
    ]
    summaries = results.summary_versions(camera, exposure_id)
    if not candidates or not summaries:
        raise ConfigurationError("exposure", f"{camera} has no results of exposure {exposure_id}")
    result = min(candidates, key=lambda candidate: candidate.detector)
    uses = explain_calibs(
        CalibChooser(results), result, summaries[0].metadata, max_per_kind=None if show_all else MAX_PER_KIND
    )
    problem = result.metrics.get("calib_problem")
    if as_json:
        calibs = [asdict(use) for use in uses]
        print_json({"exposure_id": exposure_id, "detector": result.detector, "problem": problem, "calibs": calibs})
        return
    print(f"{exposure_id} {result.detector_name}" + (f": {problem}." if problem else ""))
    uses_by_kind = {kind: list(group) for kind, group in groupby(uses, key=lambda use: use.kind)}
    for kind in dict.fromkeys((*COMPARED_KINDS, *uses_by_kind)):
        of_kind = uses_by_kind.get(kind, [])
        if not of_kind:
            print(f"  {kind:8} there is none")
        for use in of_kind:
            outcome = "is applied" if use.is_applied else f"is not applied: {use.reason}"
            print(f"  {kind:8} {one_line(f'{use.calib_id} {outcome}')}")

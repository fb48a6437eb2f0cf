"""Decide how to restore the control state (the operators' settings) after Redis lost it, or repair it after an upgrade."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from rapid.coordination.control.models import ControlChange, ControlDocument, ControlState
from rapid.coordination.control.rules import as_patch, patch_state, validate_state
from rapid.definitions.camera.models import Camera
from rapid.definitions.pipeline.models import PipelineRegistry
from rapid.errors import ConfigurationError


@dataclass(frozen=True)
class Restoration:
    """The state to restore in Redis.

    Attributes
    ----------
    changes
        The log, oldest first.
    dropped
        The changes that cannot be applied to the restored state, with the reason.
    """

    document: ControlDocument
    changes: tuple[ControlChange, ...]
    dropped: tuple[tuple[ControlChange, str], ...] = ()


def decide_restoration(
    live: ControlDocument | None,
    live_log: Sequence[ControlChange],
    stored: ControlDocument,
    stored_log: Sequence[ControlChange],
) -> Restoration | None:
    """Return the state to restore in Redis, or None if Redis has the stored state or a later version of it.

    Changes that were made after the loss are applied on top of the stored state.

    Parameters
    ----------
    live
        The document in Redis: version 0 if there is none, and None if it cannot be read.
    live_log, stored_log
        Changes, oldest first.
    stored
        Newest document of the results store; version 0 if it has none.
    """
    stored_changes = {(change.version, change.changed_ms) for change in stored_log}
    unstored_changes = [change for change in live_log if (change.version, change.changed_ms) not in stored_changes]
    if live is not None:
        newest_stored_change = (stored.version, stored.changed_ms)
        is_continuation = any((change.version, change.changed_ms) == newest_stored_change for change in live_log)
        is_log_truncated = bool(live_log) and live_log[0].version > stored.version
        if stored.version == 0 or (live.version >= stored.version and (is_continuation or is_log_truncated)):
            return None
    elif stored.version == 0:
        return Restoration(ControlDocument(version=1, reason="the state in Redis could not be read"), ())
    document, changes, dropped = stored, list(stored_log), []
    for change in unstored_changes:
        try:
            state = patch_state(document.state, as_patch(change.after))
        except ConfigurationError as error:
            dropped.append((change, error.message))
            continue
        change = change.model_copy(update={"version": document.version + 1})
        changes.append(change)
        document = change.document(state)
    return Restoration(document, tuple(changes), tuple(dropped))


def reconstruct_states(document: ControlDocument, changes: Sequence[ControlChange]) -> dict[int, ControlState]:
    """Return the whole state after each change, by version.

    Parameters
    ----------
    document
        The state after the last of the changes.
    changes
        Oldest first. They are undone one by one from the newest; if one cannot be undone, the states before it are left out.
    """
    state, states = document.state, {}
    for change in reversed(changes):
        states[change.version] = state
        try:
            state = patch_state(state, as_patch(change.before))
        except ConfigurationError:
            break
    return states


def make_repair_patch(
    state: ControlState, camera: Camera, registry: PipelineRegistry
) -> tuple[Mapping[str, Any], list[str]]:
    """Return a patch that sets fields to their defaults until camera and pipelines allow the state.

    An upgrade may have removed a pipeline that the state names. Resetting that field lets processing continue.

    Returns
    -------
    patch : mapping
        Empty if the state is valid.
    reasons : list of str
        The validation errors, which name their fields.
    """
    patch: dict[str, Any] = {}
    reasons: list[str] = []
    for _ in range(len(ControlState.model_fields)):
        try:
            validate_state(patch_state(state, patch), camera, registry)
        except ConfigurationError as error:
            reasons.append(error.message)
            patch[error.field.partition(".")[0]] = None
        else:
            return patch, reasons
    return dict.fromkeys(ControlState.model_fields), reasons

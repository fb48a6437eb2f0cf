"""Withdraw bad calibs, replace them with good ones, and restore them."""

from collections.abc import Iterable
from functools import partial

from rapid.base.runtime.clock import utc_now
from rapid.errors import ConfigurationError
from rapid.stores.calibs.store import COPY_OF, make_calib_id
from rapid.stores.results.models import CalibRecord, CalibState, Provenance
from rapid.stores.results.store import ResultsStore


def replace_calib(
    results: ResultsStore, bad_calib: CalibRecord, replacement: CalibRecord, *, author: str, reason: str
) -> CalibRecord:
    """Register the file of another calib as the next version of a bad calib, with the bad calib's validity period.

    New exposures then use the replacement, and look-ups for earlier times stay reproducible. The replacement has a new
    calib id, which its results record. A second call changes nothing.

    Raises
    ------
    ConfigurationError
        Raised if the two are not of the same camera, detector, kind and filter, if they are the same file, or if the
        other one is rejected or withdrawn.
    """
    for field in ("camera", "detector", "kind", "physical_filter"):
        expected, actual = getattr(bad_calib, field), getattr(replacement, field)
        if expected != actual:
            raise ConfigurationError(
                "replacement", f"{replacement.calib_id} is of {field} {actual}, {bad_calib.calib_id} of {expected}"
            )
    if replacement.sha256 == bad_calib.sha256:
        raise ConfigurationError("replacement", f"{replacement.calib_id} is the same file as {bad_calib.calib_id}")
    if not replacement.is_sound:
        raise ConfigurationError("replacement", f"{replacement.calib_id} is {replacement.state.value}")
    created_at = utc_now()

    def make_record(version: int) -> CalibRecord:
        changes = {
            "calib_id": make_calib_id(
                bad_calib.kind,
                bad_calib.camera,
                bad_calib.detector,
                bad_calib.physical_filter,
                bad_calib.valid_from,
                version,
            ),
            "valid_from": bad_calib.valid_from,
            "valid_to": bad_calib.valid_to,
            "version": version,
            "state": CalibState.CERTIFIED,
            "admission": None,
            "created_at": created_at,
            "certified_by": author,
            "state_reason": reason,
            "note": f"{replacement.calib_id} in place of {bad_calib.calib_id}",
            "replaces": bad_calib.calib_id,
            "butler_dataset": None,
            "provenance": _provenance_of_copy(replacement),
        }
        return replacement.model_copy(update=changes)

    return results.add_calib(make_record)


def _provenance_of_copy(original: CalibRecord) -> Provenance | None:
    """Return the provenance of a replacement: that of the calib it copies, plus that calib's id.

    ``rapid calib affected`` then also finds the replacement if the original turns out to be bad.
    """
    if original.provenance is None:
        return None
    calibs = {**original.provenance.calibs, COPY_OF: original.calib_id}
    return original.provenance.model_copy(update={"calibs": calibs})


def withdraw(
    results: ResultsStore,
    camera: str,
    calib_ids: Iterable[str],
    *,
    author: str,
    reason: str,
    bad_input: str | None = None,
) -> list[CalibRecord]:
    """Withdraw those of some calibs that exposures may get. Look-ups for earlier times (``as_of``) still find them.

    Raises
    ------
    NotFoundError
        Raised if the camera has no such calib; none is withdrawn then.
    """
    records = [results.calib(camera, calib_id) for calib_id in calib_ids]
    return [
        results.set_calib_state(
            camera, record.calib_id, CalibState.WITHDRAWN, author=author, reason=reason, bad_input=bad_input
        )
        for record in records
        if record.is_sound
    ]


def restore(
    results: ResultsStore, camera: str, calib_ids: Iterable[str], *, author: str, reason: str
) -> list[CalibRecord]:
    """Certify withdrawn calibs again, and withdraw their replacements.

    Calibs that were withdrawn because they were built from these are certified again too. If one was rebuilt meanwhile,
    the newer version stays in use.
    """
    restored: list[CalibRecord] = []
    for calib_id in calib_ids:
        record = results.calib(camera, calib_id)
        if record.state is not CalibState.WITHDRAWN:
            continue
        set_state, is_back = partial(results.set_calib_state, camera, author=author), f"{calib_id} is back"
        for other in results.calibs(camera, kind=record.kind, detector=record.detector):
            if other.replaces == calib_id:
                set_state(other.calib_id, CalibState.WITHDRAWN, reason=is_back)
        restored.append(set_state(calib_id, CalibState.CERTIFIED, reason=reason))
        restored += [
            set_state(other.calib_id, CalibState.CERTIFIED, reason=is_back)
            for other in results.calibs(camera, detector=record.detector, state=CalibState.WITHDRAWN)
            if other.bad_input == calib_id
        ]
    return restored

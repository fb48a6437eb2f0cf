"""Record what the sky, a second series or a request has decided on a master after its build.

Each change applies only while the master still has the standing that it is meant for, so a person's decision stays.
"""

from rapid.definitions.calib_admission import Admission, Standing
from rapid.definitions.exposure.refused_calibs import CONFIRMED_METRIC, CONTRADICTED_METRIC, read_refused_calibs
from rapid.stores.results.models import POLICY, CalibRecord, CalibState, DetectorResult
from rapid.stores.results.sql import to_naive_utc
from rapid.stores.results.store import ResultsStore


def record_sky_decisions(results: ResultsStore, result: DetectorResult) -> None:
    """Certify the calibs that an image of the sky has confirmed, and reject those that it has contradicted."""
    begin = to_naive_utc(result.begin)

    def decide(calib_id: str, state: CalibState, reason: str) -> None:
        def change(record: CalibRecord) -> CalibRecord | None:
            # The camera may have changed between an earlier exposure and the series.
            is_earlier = begin is None or begin < (record.taken_at or record.valid_from)
            if not record.standing.awaits_sky or (is_earlier and state is CalibState.REJECTED):
                return None
            return record.with_decision(state, f"in exposure {result.exposure}, {reason}")

        results.change_calib(result.camera, calib_id, change, author=POLICY)

    for metric, state in ((CONFIRMED_METRIC, CalibState.CERTIFIED), (CONTRADICTED_METRIC, CalibState.REJECTED)):
        for calib_id, reason in read_refused_calibs(result.metrics, metric).items():
            decide(calib_id, state, reason)


def confirm_by_series(results: ResultsStore, master: CalibRecord, last_exposure_id: int) -> None:
    """Put an unconfirmed master into use, because another series agrees with it. The sky can still contradict both."""

    def change(record: CalibRecord) -> CalibRecord | None:
        if record.standing is not Standing.UNCONFIRMED:
            return None
        reason = f"the series up to exposure {last_exposure_id} agrees with it"
        return record.with_decision(CalibState.CERTIFIED, reason, standing=Standing.PROVISIONAL)

    results.change_calib(master.camera, master.calib_id, change, author=POLICY)


def give_way_to_requested(results: ResultsStore, master: CalibRecord, *, day_obs: int) -> None:
    """Make spares of the automatic masters of a new master's series, if somebody has requested one of that series.

    Every build calls this after it has registered its master, so it does not matter which one ends first.
    """
    certified = results.calibs(master.camera, kind=master.kind, detector=master.detector, near_night=day_obs)
    of_series = [record for record in certified if not set(record.inputs).isdisjoint(master.inputs)]
    requested = next((one for one in of_series if one.is_requested and one.standing is not Standing.SPARE), None)
    if requested is None:
        return

    def change(record: CalibRecord) -> CalibRecord | None:
        if record.is_requested or record.is_trusted or record.standing is Standing.SPARE:
            return None
        admission = Admission(
            standing=Standing.SPARE,
            rival_id=requested.calib_id,
            comparison=record.admission.comparison if record.admission else "",
            reason=f"{requested.calib_id} was requested for this series, and takes its place.",
        )
        return record.with_admission(admission)

    for record in of_series:
        results.change_calib(record.camera, record.calib_id, change, author=POLICY)

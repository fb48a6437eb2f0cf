"""Follow what changes the verdicts on the newest exposures after their summaries: observers' grades, and limits."""

from collections.abc import Sequence

from rapid.alerts.exposures import AlertExposure
from rapid.alerts.revisions import ExposureRevision
from rapid.definitions.exposure.ids import exposure_id_to_day_obs
from rapid.job_queue.models import PROMPT
from rapid.stores.nightlog.night import select_main_pipeline_summaries
from rapid.stores.nightlog.opinions import NO_OPINION, read_opinions
from rapid.stores.results.due import DueStore, NightKey
from rapid.stores.results.models import ExposureSummary
from rapid.stores.results.observer_limits import ObserverLimitStore, select_existing, select_in_force
from rapid.stores.results.store import ResultsStore


class RevisionReader:
    """Reads the revisions of a camera's exposures. Its methods block."""

    def __init__(self, results: ResultsStore, camera: str) -> None:
        self._results, self._camera = results, camera
        self._regraded: dict[tuple[int, object], AlertExposure | None] = {}
        """Exposures with their verdicts under the present limits, by id and stamp of the night's hindsight."""

    def read(self, exposures: Sequence[AlertExposure]) -> dict[int, ExposureRevision]:
        """Return the revisions of those of some exposures that have one, by id."""
        on_sky = [exposure for exposure in exposures if exposure.is_sky]
        nights = {exposure_id_to_day_obs(exposure.exposure_id) for exposure in on_sky}
        opinions = {
            exposure_id: opinion
            for day_obs in nights
            for exposure_id, opinion in read_opinions(self._results, self._camera, day_obs).items()
        }
        regraded = self._regrade(self._list_under_other_limits(on_sky))
        return {
            exposure_id: ExposureRevision(opinions.get(exposure_id, NO_OPINION), regraded.get(exposure_id))
            for exposure_id in (exposure.exposure_id for exposure in on_sky)
            if exposure_id in opinions or exposure_id in regraded
        }

    def _list_under_other_limits(self, exposures: Sequence[AlertExposure]) -> list[int]:
        """Return the exposures whose limits are not those by which they were judged."""
        limits = ObserverLimitStore(self._results.engine).list_history(self._camera) if exposures else []
        return [
            exposure.exposure_id
            for exposure in exposures
            if select_in_force(select_existing(limits), day_obs := exposure_id_to_day_obs(exposure.exposure_id))
            != select_in_force(select_existing(limits, exposure.summarised_at), day_obs)
        ]

    def _regrade(self, exposure_ids: Sequence[int]) -> dict[int, AlertExposure]:
        known, self._regraded = self._regraded, {}
        for day_obs in set(map(exposure_id_to_day_obs, exposure_ids)):
            night = NightKey(self._camera, PROMPT, day_obs)
            stamp = DueStore(self._results.engine).read_stamp(night)
            keys = [(one, stamp) for one in exposure_ids if exposure_id_to_day_obs(one) == day_obs]
            if missing := [key for key in keys if key not in known]:
                from rapid.judging.hindsight import (  # The head starts without numpy.
                    NO_HINDSIGHT,
                    read_stored_hindsight,
                )

                hindsight = read_stored_hindsight(self._results, night) or NO_HINDSIGHT
                for key in missing:
                    summaries = hindsight.revise(self._read_main_summary(key[0]))
                    known[key] = next(map(AlertExposure.from_summary, summaries), None)
            self._regraded |= {key: known[key] for key in keys}
        return {exposure_id: exposure for (exposure_id, _), exposure in self._regraded.items() if exposure}

    def _read_main_summary(self, exposure_id: int) -> list[ExposureSummary]:
        versions = reversed(self._results.summary_versions(self._camera, exposure_id))
        return select_main_pipeline_summaries(summary for summary in versions if summary.run == PROMPT)

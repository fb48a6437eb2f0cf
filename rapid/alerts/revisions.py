"""Give the rules an exposure's current verdict in place of the one that it had on arrival."""

from dataclasses import dataclass, replace

from payloads.verdict.current import GradeSource
from payloads.verdict.grades import SEVERITY, Judgement
from rapid.alerts.exposures import AlertExposure
from rapid.stores.nightlog.opinions import Opinion


@dataclass(frozen=True)
class ExposureRevision:
    """What has happened to a verdict since its summary.

    Attributes
    ----------
    regraded
        The exposure with its verdict under the present limits; None if these have not changed.
    """

    opinion: Opinion
    regraded: AlertExposure | None = None

    def apply(self, exposure: AlertExposure) -> AlertExposure:
        """Return the exposure as the rules see it now.

        An observer's decision can end a problem, but raises no alert, because that observer knows of it.
        """
        if (new := self.regraded) is not None and not exposure.is_provisional:
            exposure = replace(
                exposure,
                values=exposure.values | {"verdict": new.values["verdict"]},
                verdict_text=new.verdict_text,
                actions=new.actions,
                cause_group=new.cause_group,
                cause_groups=new.cause_groups,
                is_revised=True,
            )
        computed = exposure.values["verdict"] and Judgement(exposure.values["verdict"])
        if (decision := self.opinion.decide(computed)) is None:
            return exposure
        if decision.source is GradeSource.EXCLUSION:
            values = exposure.values | {"verdict": None}
            return replace(exposure, values=values, verdict_text=decision.note, actions=(), is_revised=True)
        if computed in {None, decision.grade}:
            return exposure
        grade = min(computed, decision.grade, key=SEVERITY.index)
        return replace(
            exposure,
            values=exposure.values | {"verdict": grade.value},
            verdict_text=decision.note,
            actions=() if grade is Judgement.GOOD else exposure.actions,
            is_revised=True,
        )

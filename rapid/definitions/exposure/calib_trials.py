"""The record of the calibs that were tried on one image. It holds for that image only, and changes no calib."""

from pydantic import Field

from rapid.documents import Model

REFUSED_METRIC = "calibs_refused"


class CalibTrials(Model):
    """What an image has shown of its calibs. It is empty if there was one of each kind, and none did harm."""

    candidates: dict[str, list[str]] = Field(
        default_factory=dict, description="The ids of the calibs that were on offer, by kind, if there was a choice."
    )
    refused: dict[str, str] = Field(default_factory=dict, description="Why each of these made the image worse, by id.")
    outvoted: dict[str, str] = Field(
        default_factory=dict, description="Why another was better than each of these, by id."
    )

    @property
    def calib_ids(self) -> set[str]:
        """All calibs that it names."""
        return {*self.refused, *self.outvoted}.union(*self.candidates.values())


def parse_refusals(text: object) -> dict[str, str]:
    """Return the reasons by calib id in a value of the metric `REFUSED_METRIC`.

    Examples
    --------
    >>> parse_refusals("a: it adds structure"), parse_refusals(None)
    ({'a': 'it adds structure'}, {})
    """
    entries = (entry.partition(": ") for entry in str(text or "").split("; "))
    return {calib_id: reason for calib_id, _, reason in entries if calib_id}

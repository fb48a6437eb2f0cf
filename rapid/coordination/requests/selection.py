"""Selections: what a processing request applies to, which also decides its kind. A *calib* is a calibration product."""

from collections.abc import Container, Iterator, Sequence
from dataclasses import dataclass
from itertools import chain
from typing import Annotated

from pydantic import BeforeValidator, Field, model_validator

from rapid.coordination.requests.calib_actions import MAX_CALIBS, CalibAction
from rapid.coordination.requests.campaigns import CampaignSelection, IdRange
from rapid.coordination.requests.message import ExposureId, ImageTypeName, RequestModel, optional_field, read_range
from rapid.coordination.requests.time_span import TimeSpan
from rapid.definitions.exposure.ids import exposure_id_to_day_obs

MAX_EXPOSURES = 1000
"""Maximum number of exposures in a request, enough for a long night."""


class ExposureRange(IdRange):
    """Exposures from one id to another, both included, of one night."""

    @model_validator(mode="after")
    def _check_extent(self) -> "ExposureRange":
        if exposure_id_to_day_obs(self.last) != exposure_id_to_day_obs(self.first):
            raise ValueError("a range must lie within one night; give one for each night")
        if self.last - self.first >= MAX_EXPOSURES:
            raise ValueError(f"{self.last - self.first + 1} exposures are too many; {MAX_EXPOSURES} at most")
        return self


ExposureItem = Annotated[ExposureId | ExposureRange, BeforeValidator(read_range)]


class NextExposures(RequestModel):
    """The next exposures after the acceptance of the request."""

    n: int = Field(ge=1, le=MAX_EXPOSURES)
    image_type: ImageTypeName | None = Field(default=None, description="Any image type if left out.")


class GroupExposures(RequestModel):
    """The exposures of a group; also those still to be taken."""

    group_id: str = Field(min_length=1, max_length=256, description="GROUPID of the headers.")
    n: int | None = Field(
        default=None,
        ge=1,
        le=MAX_EXPOSURES,
        description="Number of exposures; if left out, MAXINDEX of the headers if that is above 1.",
    )
    image_type: ImageTypeName | None = Field(default=None, description="Only this image type.")
    quiet_s: float = Field(
        default=60.0,
        gt=0,
        le=86400.0,
        description="A group of unknown size is complete when another script's exposure has followed it, or when none has joined it "
        "for this time plus its exposure time [s].",
    )


class SequenceExposures(RequestModel):
    """The exposures of a sequence, including future ones, by the header keys CURINDEX (index) and MAXINDEX (size)."""

    of: ExposureId = Field(description="Any exposure of the sequence.")


class AffectedExposures(RequestModel):
    """The results that a bad calib or a bad exposure affected; they are recomputed and replaced."""

    calib: str | None = Field(
        default=None,
        min_length=1,
        max_length=200,
        description="Id of the bad calib; `*` stands for any text, for example for the detector.",
    )
    exposure: ExposureId | None = Field(
        default=None, description="Id of an excluded exposure that calibs were built from."
    )
    replacement: str | None = Field(
        default=None,
        min_length=1,
        max_length=200,
        description="Id of the calib to use instead, `*` as above; the next best certified one if left out.",
    )

    @model_validator(mode="after")
    def _check_calib_or_exposure(self) -> "AffectedExposures":
        if (self.calib is None) == (self.exposure is None):
            raise ValueError("give either calib or exposure")
        if self.replacement is not None and self.calib is None:
            raise ValueError("replacement: needs calib; exposures have no replacement")
        return self


class CalibSelection(RequestModel):
    """Existing calibs, and an action on them."""

    ids: tuple[Annotated[str, Field(min_length=1, max_length=200)], ...] = Field(
        min_length=1, max_length=MAX_CALIBS, description="Calib ids."
    )
    action: CalibAction = Field(
        description="verify: compare with the current thresholds; certify: use for exposures; reject: do not use; "
        "withdraw: do not use, because they are bad."
    )
    override: bool = Field(default=False, description="Also certify calibs that did not pass; needs a reason.")
    reason: str = Field(default="", max_length=1000, description="Reason, which is recorded with the change.")

    @model_validator(mode="after")
    def _check_reason(self) -> "CalibSelection":
        if self.override and self.action != "certify":
            raise ValueError("override: needs action: certify")
        if (self.override or self.action in {"reject", "withdraw"}) and not self.reason.strip():
            raise ValueError("reason: give a reason")
        return self


class ControlChangeRequest(RequestModel):
    """A change of how the next exposures are processed."""

    pattern: str = Field(min_length=1, max_length=4096, description="The CCD selection pattern.")


@dataclass(frozen=True)
class RequestKind:
    """A kind of request. It is declared at its field of `Selection`, and nowhere else.

    Attributes
    ----------
    title
        Its name in messages.
    handler
        Module and class that do the work, within ``rapid.head.requests``.
    allows, needs
        The optional and the required fields of this kind, among those that only some kinds have.
    """

    title: str
    handler: str
    allows: tuple[str, ...] = ()
    needs: tuple[str, ...] = ()


_PROCESSING_FIELDS = ("detectors", "pipeline", "config", "run", "requirements")
_EXPOSURES_KIND = RequestKind(
    "exposures",
    "fulfil:ExposureRequestHandler",
    allows=(*_PROCESSING_FIELDS, "combine", "guaranteed", "when_whole", "arrival_s", "detector_metrics"),
)


class Selection(RequestModel):
    """What a request applies to: exactly one field is set."""

    exposures: Annotated[tuple[ExposureItem, ...] | None, _EXPOSURES_KIND] = Field(
        default=None,
        min_length=1,
        max_length=MAX_EXPOSURES,
        description='Ids and ranges: 2026112000012, "2026112000012-2026112000020".',
    )
    group: Annotated[GroupExposures | None, _EXPOSURES_KIND] = None
    next: Annotated[NextExposures | None, _EXPOSURES_KIND] = None
    sequence: Annotated[SequenceExposures | None, _EXPOSURES_KIND] = None
    affected: Annotated[
        AffectedExposures | None,
        RequestKind("affected results, which are recomputed as before", "redo:RedoRequestHandler"),
    ] = None
    calibs: Annotated[
        CalibSelection | None, RequestKind("an action on calibs", "decide_calibs:CalibRequestHandler")
    ] = None
    campaign: Annotated[
        CampaignSelection | None,
        RequestKind("a campaign", "campaign:CampaignRequestHandler", allows=_PROCESSING_FIELDS, needs=("run",)),
    ] = Field(
        default=None, description="Exposures of whole nights, processed at low priority under a run name of their own."
    )
    time: Annotated[
        TimeSpan | None,
        RequestKind("a time span", "analysis:AnalysisRequestHandler", allows=("config",), needs=("analysis",)),
    ] = optional_field('Start and end for an analysis: "2026-11-21T03:00" (UTC), "30m" (ago) or "now".')
    verdict: Annotated[
        Annotated[str, Field(min_length=1, max_length=1000, coerce_numbers_to_str=True)] | None,
        RequestKind("a verdict", "look_up:VerdictRequestHandler"),
    ] = optional_field(
        "An exposure's id or file name. The night's verdict on it is looked up, and nothing is processed."
    )
    control: Annotated[
        ControlChangeRequest | None, RequestKind("a change of the control", "set_control:ControlRequestHandler")
    ] = optional_field("A change for the next exposures. It may also stand in the place of `select`.")

    @property
    def kind(self) -> RequestKind:
        """The kind of the request."""
        return next(KINDS[name] for name, value in self if value is not None)

    @model_validator(mode="after")
    def _check_one_field(self) -> "Selection":
        set_fields = [name for name, value in self if value is not None]
        if len(set_fields) != 1:
            raise ValueError(f"give exactly one of {', '.join(KINDS)}; got {', '.join(set_fields) or 'none'}")
        n_exposures = sum(map(len, self._list_ranges()))
        if n_exposures > MAX_EXPOSURES:
            raise ValueError(f"{n_exposures} exposures are too many; {MAX_EXPOSURES} at most")
        return self

    def without_gaps(self, existing: Container[int]) -> "Selection":
        """Return the selection without the nonexistent ids inside its ranges. The ends of each range are always kept.

        Examples
        --------
        >>> Selection.model_validate({"exposures": ["2026112000010-2026112000090"]}).without_gaps({2026112000050}).listed()
        (2026112000010, 2026112000050, 2026112000090)
        """
        endpoints = {end for ids in self._list_ranges() for end in (ids[0], ids[-1])}
        kept = tuple(
            exposure_id for exposure_id in self.listed() if exposure_id in endpoints or exposure_id in existing
        )
        return self.model_copy(update={"exposures": kept})

    def listed(self) -> tuple[int, ...]:
        """Return the listed exposure ids without repetitions, in the order of the list."""
        return tuple(dict.fromkeys(chain.from_iterable(self._list_ranges())))

    def _list_ranges(self) -> Iterator[Sequence[int]]:
        for item in self.exposures or ():
            yield range(item.first, item.last + 1) if isinstance(item, ExposureRange) else (item,)


KINDS = {
    name: kind
    for name, field in Selection.model_fields.items()
    for kind in field.metadata
    if isinstance(kind, RequestKind)
}
FIELDS_OF_KINDS = tuple(dict.fromkeys(name for kind in KINDS.values() for name in (*kind.allows, *kind.needs)))

"""Translate between the ids of exposures and their names, so that forms take and show what the commands do."""

import re
from typing import Annotated

from fastapi import APIRouter, Query
from pydantic import BaseModel, Field

from rapid.coordination.campaign.named_exposures import read_exposures
from rapid.coordination.requests.selection import MAX_EXPOSURES
from rapid.definitions.camera.models import Camera
from rapid.definitions.exposure.identifier_fields import AS_DAY
from rapid.definitions.exposure.ids import N_SEQ_NUMS, make_exposure_id
from rapid.definitions.exposure.names import has_real_seq_num
from rapid.display.live.reader import EventReader
from rapid.errors import BadRequestError, RefusedError
from rapid.stores.results.named_exposures import find_named_exposures, read_short_name
from rapid.stores.results.store import ResultsStore

MAX_TEXT_LENGTH = 20_000
MAX_NAMES = 200
"""Number of names in one text that are no ids. Each may cost the reading of a night."""

_ID = re.compile(r"\d{13,15}(?:-\d+)?", re.ASCII)
_NUMBERS = re.compile(r"(\d{1,6})(?:-(\d{1,6}))?", re.ASCII)
_BETWEEN_NUMBERS = re.compile(r"(?<![^\s,;])(\d+)\s*(?:[-–−]|\.\.)\s*(\d+)(?![^\s,;])")


class NamedExposures(BaseModel):
    """The exposures that a text names."""

    items: list[int | str] = Field(default_factory=list, description="Ids and ranges of ids, as a request takes them.")
    exposure_ids: list[int] = Field(default_factory=list, description="The same, with the ranges written out.")
    problem: str | None = Field(default=None, description="Why the text cannot be used. The lists are then empty.")


class _NameReader:
    """Reads the names of exposures that a user has typed on the page of a night."""

    def __init__(self, results: ResultsStore, camera: Camera, day_obs: int | None) -> None:
        self._results = results
        self._camera = camera
        self._day_obs = day_obs
        self._n_names = 0

    def read(self, text: str) -> NamedExposures:
        """Return the exposures in a list of names. Spaces separate them too, unless they are part of a name."""
        try:
            parts = filter(None, map(str.strip, re.split(r"[,;\n]", text)))
            items = [item for part in parts for item in self._read_part(part)]
            exposure_ids = [exposure_id for _, ids in read_exposures(items) for exposure_id in ids]
        except BadRequestError as error:
            return NamedExposures(problem=error.message.removeprefix(f"{error.field}: "))
        except RefusedError as error:
            return NamedExposures(problem=error.message)
        return NamedExposures(items=items, exposure_ids=exposure_ids)

    def _read_part(self, part: str) -> list[int | str]:
        words = _BETWEEN_NUMBERS.sub(r"\1-\2", part).split()
        is_list_of_numbers = all(_ID.fullmatch(word) or _NUMBERS.fullmatch(word) for word in words)
        if len(words) > 1 and not is_list_of_numbers and (found := self._look_up(part)):
            return [*found]
        return [item for word in words for item in self._read_word(word)]

    def _read_word(self, word: str) -> list[int | str]:
        if _ID.fullmatch(word):
            return [int(word) if word.isdecimal() else word]

        numbers = _NUMBERS.fullmatch(word)
        if numbers and self._day_obs and has_real_seq_num({"camera": self._camera.name}):
            # The exposures need not have been taken yet.
            ends = [int(number) for number in numbers.groups() if number]
            if max(ends) < N_SEQ_NUMS:
                ids = [make_exposure_id(self._day_obs, number) for number in ends]
                return [ids[0] if len(ids) == 1 else f"{ids[0]}-{ids[1]}"]

        if found := self._look_up(word):
            return [*found]
        if len(ends_of_range := word.split("..")) == 2 and all(ends_of_range):
            if not (unknown := [name for name in ends_of_range if not self._look_up(name)]):
                raise RefusedError(f"{word[:160]} is no range. Give two exposures of one night, the earlier one first.")
            word = unknown[0]
        raise RefusedError(
            f"No exposure is called {word[:80]}. Give a file name, a time in UTC, an exposure id, or a range FIRST..LAST."
        )

    def _look_up(self, name: str) -> list[int]:
        """Return the exposures of a name in the page's night, or else wherever a command would find them."""
        self._n_names += 1
        if self._n_names > MAX_NAMES:
            raise RefusedError(f"Give at most {MAX_NAMES} names; a range FIRST..LAST counts as one.")
        in_night = self._day_obs and find_named_exposures(self._results, self._camera.name, f"{self._day_obs}/{name}")
        if in_night or (self._day_obs and re.fullmatch(r"[\d\s:.–-]{1,19}", name) and "/" not in name):
            return in_night or []  # A time or a number means another exposure in every night.
        return find_named_exposures(self._results, self._camera.name, name)


def exposure_name_routes(reader: EventReader) -> APIRouter:
    """Return the routes below ``/api/exposure-names``."""
    router = APIRouter(prefix="/api/exposure-names", tags=["exposures"])
    results, camera = reader.results, reader.camera

    @router.get("", summary="The names of exposures")
    async def list_names(
        ids: Annotated[list[int], Query(max_length=MAX_EXPOSURES, description="Exposure ids; may be repeated.")],
    ) -> dict[int, str]:
        """Return the short name of each exposure: its sequence number, a short file name, or its start in UTC."""
        return await reader.query_results(
            lambda: {one: read_short_name(results, camera.name, one) for one in ids if 0 < one <= 2**53}
        )

    @router.get("/find", summary="The exposures of some names")
    async def find(
        text: Annotated[
            str, Query(max_length=MAX_TEXT_LENGTH, description="File names, times in UTC, numbers, ids and ranges.")
        ],
        day_obs: Annotated[
            int | None, Query(ge=19900101, le=99991231, description="The night of times and numbers."), AS_DAY
        ] = None,
    ) -> NamedExposures:
        """Return the exposures that a text names, as the commands find them."""
        return await reader.query_results(lambda: _NameReader(results, camera, day_obs).read(text))

    return router

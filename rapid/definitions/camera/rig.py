"""Tell apart two cameras of one model, or the telescopes that carry them.

``INSTRUME`` often names only a model or a driver. This rule decides both how `rapid judge` groups files, and which
files a camera's definition accepts.
"""

from pydantic import Field

from rapid.documents import FrozenModel


class Rig(FrozenModel):
    """The names of one camera and its telescope in the headers. A missing name agrees with any."""

    telescopes: tuple[str, ...] = Field(default=(), description="The values of TELESCOP that mean this telescope.")
    camera_ids: tuple[str, ...] = Field(default=(), description="The values of CAMERAID that mean this camera.")

    def find_difference(self, frame: "Rig", *, has_other_optics: bool = False) -> str | None:
        """Return the header value which shows that a frame is from another rig; None if there is none.

        Parameters
        ----------
        has_other_optics
            Whether the frame has another focal length. That makes it a readout mode of its own, which needs no name.

        Examples
        --------
        >>> east = Rig(telescopes=["East"])
        >>> east.find_difference(Rig(telescopes=["West"])), east.find_difference(Rig(camera_ids=["1"]))
        ("TELESCOP is 'West', not 'East'", None)
        """
        if difference := _compare("CAMERAID", self.camera_ids, frame.camera_ids):
            return difference
        if has_other_optics:
            return None
        return _compare("TELESCOP", self.telescopes, frame.telescopes)


def _compare(key: str, expected: tuple[str, ...], found: tuple[str, ...]) -> str | None:
    if not (expected and found) or found[0].casefold() in map(str.casefold, expected):
        return None
    return f"{key} is {found[0]!r}, not {expected[0]!r}"

"""Choose the camera of a table's rows, and define one for a telescope of which we have no raw."""

import re
from collections.abc import Collection, Iterable
from itertools import islice
from pathlib import Path

from payloads.raw.camera_lines import GUESS_MARKER
from rapid.base.text.known_names import find_misspelled
from rapid.base.text.site_tables import normalize_column
from rapid.definitions.camera.models import CAMERA_NAME, Camera
from rapid.definitions.camera.store import list_cameras
from rapid.definitions.exposure.common_keys import has_rubin_headers
from rapid.errors import ConfigurationError
from rapid.system.camera import load_and_register_camera
from rapid.system.importing.files import open_table
from rapid.system.importing.quantities import ID_QUANTITIES

UNNAMED_CAMERA = "MyCamera"
N_INSPECTED_ROWS = 100
"""Number of rows of a table that are searched for a sign of its camera."""

_RUBIN_COLUMNS = {"ccdvisitid", "psfsigmamedian", "zeropointmedian", "expmidptmjd", "obsstartmjd", "mountjitterrms"}
"""Columns of ConsDB and of Rubin's data releases. Any log may have ids, nights, numbers, bands and times in TAI."""

_DEFINITION = """\
# Written by `rapid import`. It describes no raws: for those, `rapid camera new RAW` writes a definition.
name: "{name}"
code: XX
headers: {{preset: fits, number_by: time}}
pixel_arcsec: {scale}  {guess} size of a pixel on the sky
f_ratio: 5.0  {guess} focal ratio
night_turns_utc_h: 12  {guess} hour of UTC at which the observing day changes: the site's noon
witness_detector: 0
ccd_types:
  CCD:
    pixel_mm: 0.005
    amp: {{data_width: 2048, data_height: 2048, serial_prescan: 0, serial_overscan: 0, parallel_overscan: 0}}
    rows: [{{amps: [C00], row: 0, columns: ascending, flip_x: false, flip_y: false}}]
    electronics: {{gain: 1.0, read_noise: 5.0, saturation_e: 65535, is_guess: true}}
detectors: [{{id: 0, name: R00_S00, physical_type: CCD, x_mm: 0.0, y_mm: 0.0}}]
"""


def is_new_camera_name(name: str) -> bool:
    """Return whether a name that is not defined may be that of a new camera, and is no misspelling of a defined one."""
    known_names = [known.lower() for known in list_cameras()]
    return bool(re.fullmatch(CAMERA_NAME, name)) and find_misspelled(name.lower(), known_names) is None


def _is_table_of(camera: Camera, path: Path, known_columns: Collection[str]) -> bool:
    """Return whether a table has a column that only Rubin's tables have, or the camera's filters or names of exposures."""
    try:
        table = open_table(path, known_columns=known_columns)
        cells = {str(cell) for _, row in islice(table.read(table.columns), N_INSPECTED_ROWS) for cell in row.values()}
    except ConfigurationError:
        return False  # the import reports it
    has_names = any(cell in camera.filters or cell.startswith(f"{camera.code}_O_") for cell in cells)
    return has_names or not _RUBIN_COLUMNS.isdisjoint(map(normalize_column, table.columns))


class CameraChooser:
    """Chooses the camera for the rows that name none.

    Parameters
    ----------
    camera
        The camera of the settings, or the name of one that has no definition.
    is_named
        Whether the user has named it. If not, a camera of Rubin's is used only if a table shows that it is Rubin's.
    folder
        The folder for new definitions.

    Attributes
    ----------
    guesses
        What the user must be told about the choices so far.
    """

    def __init__(self, camera: Camera | str, *, is_named: bool, folder: Path) -> None:
        self._camera, self._is_named, self._folder = camera, is_named, folder
        self._has_rubin_table = False
        self.guesses: dict[str, str] = {}

    def inspect(self, paths: Iterable[Path], known_columns: Collection[str]) -> None:
        """Look for a sign of Rubin's camera. It counts for all tables with ids, because their rows are joined."""
        if not self._is_named and isinstance(camera := self._camera, Camera) and has_rubin_headers(camera):
            self._has_rubin_table = any(_is_table_of(camera, path, known_columns) for path in paths)

    def choose(self, quantities: Collection[str]) -> Camera:
        """Return the camera of a table with these quantities."""
        if isinstance(self._camera, str):
            return self._define(self._camera, quantities)
        if self._is_named or not has_rubin_headers(self._camera):
            return self._camera
        is_rubin = self._has_rubin_table and not ID_QUANTITIES.isdisjoint(quantities)
        camera = self._camera if is_rubin else self._define(UNNAMED_CAMERA, quantities)
        self.guesses[f"rows of {camera.name}"] = (
            f"no camera is named, so the rows are taken for those of {camera.name}; --camera gives another name"
        )
        return camera

    def _define(self, name: str, quantities: Collection[str]) -> Camera:
        path = self._folder / f"{name}.yaml"
        if not path.exists():
            # Without a scale, verdicts give sizes in pixels.
            scale = "null" if {"fwhm_arcsec", "pixel_arcsec"}.isdisjoint(quantities) else "1.0"
            self._folder.mkdir(parents=True, exist_ok=True)
            path.write_text(_DEFINITION.format(name=name, scale=scale, guess=GUESS_MARKER), encoding="utf-8")
            self.guesses[name] = (
                f"{name} is a new camera, with one CCD, an unknown site, and nights that change at 12:00 UTC; to correct "
                f"that, edit {'/'.join(path.parts[-3:])} in the data folder and import again"
            )
        return load_and_register_camera(str(path))

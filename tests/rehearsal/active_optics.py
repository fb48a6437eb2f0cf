"""The loop of the active optics: MTAOS asks through OCPS, reads the Butler, and its controller moves the camera.

The code of all three is the observatory's own. This module takes the place of SAL, which connects them, and of the hexapod.
"""

import asyncio
import json

import numpy as np

from tests.rehearsal.deployment import WAIT_S
from tests.rehearsal.observatory import CAMERA, CORNERS, Observatory
from tests.support.publish.active_optics import SUMMIT_TERMS
from tests.support.publish.real_mtaos import make_model, misaligned, place_terms
from tests.support.traced_donuts import nominal_telescope, wavefront_um

TERMS = np.array([6, 7, 8])
"""The Zernike terms that the simulator can draw. They show a decentred camera."""


async def read_controller_data(ofc):
    """Return the controller's configuration. Outside an event loop, it would open one and never close it."""
    return ofc.OFCData("lsst")


class ActiveOpticsLoop:
    """A camera that is off the axis by ``offset_um`` in x and y, and the observatory's programs that centre it."""

    def __init__(self, observatory: Observatory, ocps, mtaos, ofc, offset_um: tuple[float, float]) -> None:
        self.offset_um = np.array(offset_um)
        self._observatory, self._ocps, self._mtaos = observatory, ocps, mtaos
        self._data = data = asyncio.run(read_controller_data(ofc))
        unused = {"m2HexPos": np.zeros(5, bool), "M1M3Bend": np.zeros(20, bool), "M2Bend": np.zeros(20, bool)}
        data.comp_dof_idx = unused | {"camHexPos": np.isin(np.arange(5), [1, 2])}
        data.controller["truncation_index"] = 2
        data.y2_correction = {name: np.zeros(len(values)) for name, values in data.y2_correction.items()}
        data.zn_selected = TERMS
        self._estimator = ofc.StateEstimator(data)

    def expose(self, physical_filter: str, *, dark_corner: str | None = None) -> int:
        """Take an exposure with the aberrations of the present offset; return its id."""
        telescope, zernikes_um = misaligned(np.array([*self.offset_um, 0.0])), {}
        for raft in CORNERS:
            angles = np.deg2rad(self._data.sample_points[f"{raft}_SW0"])
            z6, z7, z8 = (wavefront_um(telescope, *angles) - wavefront_um(nominal_telescope(), *angles))[TERMS]
            zernikes_um[raft] = (z7, z8, -z6)
        return self._observatory.expose(physical_filter, zernikes_um, dark_corner=dark_corner)

    def ask(self, *visits: int) -> None:
        """Send the command with which MTAOS asks for the wavefront of a visit's corners, or of a pair."""
        kind = "CWFS" if len(visits) == 1 else "DONUTPAIR"
        config = json.dumps({f"{CAMERA}-FROM-OCS_{kind}": ",".join(map(str, visits))})
        asyncio.run(self._ocps.cmd_execute.set_start(config=config))

    def reconnect(self) -> None:
        """Close the connections of OCPS, which has no timeout by which it would notice that Valkey's node is lost."""
        self._ocps.redis.connection_pool.disconnect()

    def read(self, visit: int, extra: int | None = None, *, timeout_s: float = WAIT_S) -> dict[str, np.ndarray]:
        """Poll until all four corners have a table; return the wavefronts that have values [um], or none if MTAOS refuses."""
        model = make_model(self._mtaos, self._observatory.butler)
        model.intra_id, model.extra_id = visit, extra
        collection = self._mtaos.WavefrontCollection(model.zernike_column_pattern, 1)
        refusal = self._mtaos.NotEnoughRAOutputsError if extra else self._mtaos.NotEnoughWaveFrontDataError
        try:
            collection.append(*asyncio.run(model._poll_butler_outputs("lsst", timeout=timeout_s)))
        except refusal:
            return {}
        collection.pop()
        by_sensor = collection.getListOfWavefrontErrorAvgInTakenData()
        wavefronts_um = {f"{raft}_SW0": np.array(by_sensor[halves[0]][1]) for raft, halves in CORNERS.items()}
        return {name: values for name, values in wavefronts_um.items() if np.isfinite(values).all()}

    def correct(self, wavefronts_um: dict[str, np.ndarray], physical_filter: str) -> None:
        """Move the camera back by the offset that the controller estimates."""
        padded = place_terms(SUMMIT_TERMS, list(wavefronts_um.values()))
        band = physical_filter[0].upper()
        self.offset_um -= self._estimator.dof_state(band, padded, list(wavefronts_um), 0.0, subtract_intrinsics=False)

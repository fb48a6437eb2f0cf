"""A night whose results are published to a Butler repository."""

import json
from datetime import datetime

import numpy as np
from astropy.io import fits

from rapid.definitions.camera.store import load_camera
from rapid.errors import StoreError
from rapid.publish.delivery import Delivery
from rapid.rubin.butler.destination import ButlerDestination
from rapid.rubin.butler.repository import RepositorySettings, open_repository
from rapid.stores.calibs.store import CalibStore
from rapid.stores.products.naming import detector_key, summary_key
from tests.support.deliver import deliver
from tests.support.records import make_result, make_summary

CAMERA = load_camera("LSSTCam")


def make_fits(value: float) -> bytes:
    import io

    buffer = io.BytesIO()
    hdu = fits.PrimaryHDU(np.full((4, 5), value, np.float32))
    hdu.header["RAWSHA"] = "abc"
    hdu.writeto(buffer)
    return buffer.getvalue()


class Night:
    """Stores with exposures, and a sink into a repository."""

    def __init__(self, tmp_path, results, products) -> None:
        self.repo = tmp_path / "repo"
        self.results, self.products = results, products
        self.calibs = CalibStore(tmp_path / "calibs", results)
        self.opened = 0
        self.is_away = False
        where = RepositorySettings(str(self.repo))

        def open_it():
            self.opened += 1
            if self.is_away:
                raise StoreError("the database is away")
            return open_repository(where, CAMERA)

        self._open_it, self._folder = open_it, tmp_path / "calibs"
        self.start()

    def start(self) -> None:
        """Restart the destination, with no state other than what is stored."""
        root = str(self.repo)
        self.destination = ButlerDestination(self._open_it, self.results, self.products, self._folder, root=root)
        self.sink = Delivery(
            self.destination, self.results, camera="LSSTCam", pause_s=0.01, pause_max_s=0.05, look_s=0.05
        )

    async def catch_up(self) -> list[str]:
        """Start a destination that delivers all missing results, and return what it sent, in order."""
        self.start()
        sent: list[str] = []
        send = self.destination.send
        self.destination.send = lambda parcel, data: (sent.append(parcel.key), send(parcel, data))[1]
        await deliver(self.sink, self.results)
        return sent

    def certify(
        self,
        kind: str,
        physical_filter: str | None = None,
        *,
        day: str = "2026-11-01",
        value: float = 2.0,
        until: str | None = None,
    ) -> str:
        return self.calibs.certify(
            kind=kind,
            camera="LSSTCam",
            detector=94,
            image=np.full((4, 5), value, np.float32),
            valid_from=datetime.fromisoformat(f"{day}T00:00:00"),
            valid_to=None if until is None else datetime.fromisoformat(f"{until}T00:00:00"),
            physical_filter=physical_filter,
            inputs=[1],
        ).calib_id

    def take(
        self,
        seq_num: int,
        *,
        version: int = 1,
        value: float = 1.0,
        calibs=None,
        more=None,
        metrics=None,
        run="prompt",
        day_obs: int = 20261120,
    ):
        exposure = day_obs * 100_000 + seq_num
        result = make_result(
            exposure=exposure, seq_num=seq_num, detector=94, detector_name="R22_S11", run=run, day_obs=day_obs
        )
        result.metrics = {"psf_fwhm_arcsec": value, "note": None, **(metrics or {})}
        result.provenance.calibs = calibs or {}
        for kind, extension, data in (
            ("binned", "fits", make_fits(value)),
            ("stars", "json", json.dumps({"x": [1.5, None], "flux": [10, 20]}).encode()),
            ("provenance", "json", json.dumps(result.provenance.model_dump(mode="json")).encode()),
            *((kind, extension, data) for kind, (extension, data) in (more or {}).items()),
        ):
            result.products[kind] = key = detector_key(result, kind=kind, extension=extension)
            self.products.put(key, data)
        self.results.put_result(result)
        summary = make_summary(seq_num, version, run=run, day_obs=day_obs)
        summary.info = {
            "camera": "LSSTCam",
            "exposure_id": summary.exposure,
            "obs_id": f"MC_O_{day_obs}_{seq_num:06d}",
            "controller": "O",
            "day_obs": day_obs,
            "seq_num": seq_num,
            "image_type": "science",
            "physical_filter": "r_57",
            "band": "r",
            "begin": "2026-11-21T03:00:00",
            "exposure_time_s": 30.0,
        }
        summary.products = {"mosaic": summary_key(summary, kind="mosaic", extension="jpg")}
        self.products.put(summary.products["mosaic"], b"\xff\xd8 mosaic %d" % version)
        self.results.put_summary(summary)

    async def send_all(self) -> None:
        await self.catch_up()
        assert self.sink.status.n_dead == 0, self.sink.status

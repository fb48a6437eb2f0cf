"""Check after a night that every product is complete and belongs to a result or a summary (invariant I3)."""

import io
import json
import math
import warnings
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from pathlib import Path

from astropy.io import fits

from rapid.base.runtime.atomic_files import TEMPORARY_PREFIX
from rapid.definitions.camera.store import load_camera
from rapid.definitions.exposure.ids import exposure_id_to_day_obs, exposure_id_to_seq_num
from rapid.errors import NotFoundError
from rapid.gather.sweep import SERIES_RESULTS
from rapid.job_queue.models import BatchKey
from rapid.stores.products.directory import DirectoryStore
from rapid.stores.products.naming import detector_prefix, exposure_prefix
from rapid.stores.results.models import DetectorResult
from rapid.stores.results.store import ResultsStore
from replay.recording.delivered import DeliveryLog
from replay.stalls import with_progress

LATE_PRODUCT_PREFIXES = (
    "visit_summary.",
    "fwhm_map.",
    "psf_whiskers_camera.",
    "psf_whiskers_altaz.",
    "zero_point_map.",
    "psf_map.",
)
"""Products that are written after the summary. Their keys are added to the summary's database row a moment later, or
never if the gather dies in between."""

PLOT_TIMEOUT_S = 60.0
"""Maximum time from writing such a file to adding it to the summary. Plots take up to a minute on a busy machine."""

ORPHAN_TIMEOUT_S = 5.0
"""Maximum time for which the process that draws plots outlives a killed gather."""


@dataclass(frozen=True)
class Interruption:
    """A time at which a gather was killed, or could not write [s since the epoch]."""

    begin_s: float
    end_s: float

    def explains(self, written_s: float) -> bool:
        """Whether this interruption explains why no summary refers to a file written at ``written_s``."""
        return self.begin_s <= written_s + PLOT_TIMEOUT_S and written_s <= self.end_s + ORPHAN_TIMEOUT_S


class ProductChecker:
    """Compares the product files with the results and summaries of the delivered raws.

    Parameters
    ----------
    interruptions
        Interruptions of gathers, which can leave plots that no summary refers to. Read again at each check.
    """

    def __init__(
        self,
        camera: str,
        delivered: DeliveryLog,
        results: ResultsStore,
        products: DirectoryStore,
        interruptions: Sequence[Interruption] = (),
    ) -> None:
        self._camera = camera
        self._delivered = delivered
        self._results = results
        self._products = products
        self._interruptions = interruptions

    def find_unreferenced_plots(self, *, until_s: float = math.inf) -> list[str]:
        """Return the keys of plots and tables that no summary refers to, unless an interrupted gather explains it.

        Parameters
        ----------
        until_s
            Check only older files [s since the epoch]; newer ones may still be in progress.
        """
        referenced = {
            key
            for exposure_id in self._delivered.raws
            for summary in self._results.summary_versions(self._camera, exposure_id)
            for key in summary.products.values()
        }
        return [
            key
            for key, written_s in self._list_late_products()
            if key not in referenced
            and written_s < until_s
            and not any(interruption.explains(written_s) for interruption in self._interruptions)
        ]

    def _list_late_products(self) -> list[tuple[str, float]]:
        """Return the keys of products that follow a summary, with their modification times [s since the epoch]."""
        return [
            (str(path.relative_to(self._products.root)), path.stat().st_mtime)
            for path in sorted(self._products.root.rglob("*"))
            if path.name.startswith(LATE_PRODUCT_PREFIXES) and path.is_file()
        ]

    def find_problems(self, *, until_s: float = math.inf, after_kills: bool = False) -> Iterator[str]:
        """Yield violations of I3: every product is complete and belongs to the delivered raw, with no partial files.

        Parameters
        ----------
        until_s
            Only plots written before this time must be referenced by a summary [s since the epoch].
        after_kills
            Whether temporary files may remain. A killed process cannot remove its own, so the cleanup does.
        """
        referenced: set[str] = set()
        for exposure_id, raws in with_progress(self._delivered.raws.items()):
            for result in self._results.results(exposure_id, camera=self._camera):
                referenced |= set(result.products.values())
                delivery = raws.get(result.detector)
                if delivery is not None and not result.is_build and result.provenance.raw_sha256 != delivery.sha256:
                    yield f"{exposure_id} detector {result.detector}: result of another raw"
                yield from self._find_result_problems(result)
            for summary in self._results.summary_versions(self._camera, exposure_id):
                referenced |= set(summary.products.values())
                for key in summary.products.values():
                    if not self._products.exists(key):
                        yield f"{key} is missing"
                    elif key.endswith(".jpg") and self._products.get(key)[-2:] != b"\xff\xd9":
                        yield f"{key} is truncated"
        for path in with_progress(sorted(self._products.root.rglob("*"))):
            if path.is_dir() or (after_kills and path.name.startswith(TEMPORARY_PREFIX)):
                continue
            key = str(path.relative_to(self._products.root))
            if path.name.startswith("."):
                yield f"{key} is left over from a half-written product"
            elif path.suffix == ".json" and not _is_json(path):
                yield f"{key} is not JSON"
            elif (
                key not in referenced
                and path.parts[-3] not in {"night", "analyses"}
                and not path.name.startswith(("summary.", *LATE_PRODUCT_PREFIXES))
                and path.name.partition(".")[0] not in SERIES_RESULTS  # Settling withdraws a fit, but keeps its files.
                and not key.startswith(self._list_prefixes_of_failed_jobs())
            ):
                yield f"{key} belongs to no result"
        for key in self.find_unreferenced_plots(until_s=until_s):
            yield f"{key} belongs to no summary, and no gather ended while it was made"

    def _list_prefixes_of_failed_jobs(self) -> tuple[str, ...]:
        """Return the start of the product keys of each failed job.

        A job writes its products before its result. If it is killed in between, or cannot store the result, they remain.
        """
        detectors = load_camera(self._camera).by_id
        prefixes = []
        for row in self._results.failures(self._camera, limit=None):
            if row["detector"] in detectors:
                batch = BatchKey.parse(row["job_id"].rpartition(".")[0])
                day_obs, seq_num = exposure_id_to_day_obs(batch.exposure_id), exposure_id_to_seq_num(batch.exposure_id)
                folder = exposure_prefix(self._camera, batch.exposure_id, day_obs, seq_num)
                prefixes.append(detector_prefix(folder, batch.run, batch.pipeline, detectors[row["detector"]].name))
        return tuple(prefixes)

    def _find_result_problems(self, result: DetectorResult) -> Iterator[str]:
        if result.is_build:
            return
        key = result.products.get("binned")
        if key is None:
            yield f"{result.exposure} detector {result.detector} has no image"
            return
        try:
            data = io.BytesIO(self._products.get(key))
            with (
                warnings.catch_warnings(action="error"),
                fits.open(data) as hdus,
            ):  # Astropy only warns about a truncated file
                if hdus[0].header["RAWSHA"] != result.provenance.raw_sha256 or not hdus[0].data.size:
                    yield f"{key} is not the image of its result"
        except (NotFoundError, OSError, TypeError, ValueError, Warning) as error:
            yield f"{key} cannot be read: {error}"


def _is_json(path: Path) -> bool:
    try:
        json.loads(path.read_bytes())
    except ValueError:
        return False
    return True

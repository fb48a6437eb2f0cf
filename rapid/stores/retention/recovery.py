"""Get files back into a results store that has lost them, and take over files whose origin is not recorded."""

import json
import re
from collections import defaultdict
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass, field
from datetime import datetime
from pathlib import Path
from typing import Any

from pydantic import ValidationError

from rapid.base.runtime.clock import utc_now
from rapid.base.runtime.mappings import drop_keys
from rapid.base.text.checksums import sha256_hex
from rapid.base.text.validation_errors import format_first_error
from rapid.definitions.metrics import metric_catalogue
from rapid.definitions.pipeline.models import AFTERBURNER_SUFFIX
from rapid.errors import BadRecordError, NotFoundError, RawError
from rapid.image_files.fits_header import scan
from rapid.stores.calibs.store import make_calib_id
from rapid.stores.products.directory import DirectoryStore
from rapid.stores.products.naming import summary_key
from rapid.stores.results.migrations.verdicts import convert_verdict_in
from rapid.stores.results.models import (
    CalibRecord,
    CalibState,
    DetectorResult,
    DetectorState,
    ExposureSummary,
    Provenance,
)
from rapid.stores.results.store import ResultsStore
from rapid.stores.retention.calibs import CALIB_NAME, CalibUsage
from rapid.stores.retention.ledger import FileLedger, LedgerEntry
from rapid.stores.retention.night import NightIndex, ProductFolder, parse_document
from rapid.stores.retention.products import classify_product

RECOVERY_AUTHOR = "rapid cleanup --recover"
RESULT_NOTE = "Recovered from the product files, which lack the metrics of single detectors."
CALIB_NOTE = "Recovered from its file, which lacks its verification and its end of validity."
LATE_PRODUCT_PREFIXES = (
    "visit_summary",
    "psf_",
    "focus_sweep",
    "wavefront_fwhm_map",
    "wavefront_plot",
    "wavefront_donuts_plot",
    "spectrum_plot",
    "brightest_star_plot",
    "guider",
)
"""Kinds of plots and tables that are added to a summary's row after its file is written, besides the maps of metrics."""


@dataclass
class Recovery:
    """Stores the rows of files that the results store lacks. Nothing that is stored is replaced.

    Attributes
    ----------
    exposures, calibs
        The ids of what has been recovered.
    errors
        A message for each file that could not be.
    """

    results: ResultsStore
    exposures: set[int] = field(default_factory=set)
    calibs: list[str] = field(default_factory=list)
    errors: list[str] = field(default_factory=list)

    @contextmanager
    def _failing_alone(self, key: str) -> Iterator[None]:
        try:
            yield
        except (ValueError, TypeError, KeyError, NotFoundError, BadRecordError, RawError) as error:
            reason = format_first_error(error) if isinstance(error, ValidationError) else str(error)
            self.errors.append(f"cannot recover {key}: {reason}")

    def recover_night(self, night: NightIndex) -> None:
        """Store the summaries of a night that exist only as files, with results that list their detectors' products."""
        for folder in night.list_folders():
            for file in folder.unknown_summaries:
                with self._failing_alone(file.key):
                    # Files are never migrated, so this one may have the form of any release.
                    summary = ExposureSummary.model_validate(
                        convert_verdict_in(json.loads(night.products.get(file.key)))
                    )
                    if summary_key(summary) != file.key:
                        raise ValueError(f"it contains {summary_key(summary)}")
                    # The summary comes last, so that the next recovery continues one that was killed.
                    self._recover_results(night, folder, summary)
                    self.results.put_summary(summary)
                    self.exposures.add(summary.exposure)
                    self._add_late_products(folder, summary)
            # A backup may also have been made between a summary and its plots.
            for summary in folder.read_summaries() if any(not folder.is_known(file) for file in folder.files) else ():
                self._add_late_products(folder, summary)

    def _add_late_products(self, folder: ProductFolder, summary: ExposureSummary) -> None:
        late_products = _find_late_products(folder, summary.version)
        if missing := drop_keys(late_products, summary.products):
            self.results.add_to_summary(summary, products=missing)
            self.exposures.add(summary.exposure)

    def _recover_results(self, night: NightIndex, folder: ProductFolder, summary: ExposureSummary) -> None:
        stored = self.results.finished_detectors(summary.camera, summary.exposure, run=summary.run)
        keys_by_detector: defaultdict[str, dict[str, str]] = defaultdict(dict)
        for file in folder.files:
            name, _, ending = file.name.partition(".")
            keys_by_detector[name][ending] = file.key
        for number in summary.detectors.keys() & night.camera.by_id.keys() - stored.get(summary.pipeline, frozenset()):
            name = night.camera.by_id[number].name
            if summary.detectors[number].state is DetectorState.FINISHED:
                with self._failing_alone(f"{folder.key}/{name}"):
                    self._recover_result(night, summary, number, keys_by_detector[name], folder.key)

    def _recover_result(
        self, night: NightIndex, summary: ExposureSummary, detector: int, keys: Mapping[str, str], folder: str
    ) -> None:
        name = night.camera.by_id[detector].name
        if key := keys.get("provenance.json"):
            document = parse_document(night.products.get(key))
            products = document.pop("products", {}) | {"provenance": key}
            provenance = Provenance.model_validate(document)
        elif key := keys.get("binned.fits"):
            products, provenance = {"binned": key}, _read_provenance(scan(night.products.get(key)).primary)
        else:
            return
        if night.products.exists(key := f"{folder}{AFTERBURNER_SUFFIX}/{name}.afterburner_provenance.json"):
            products |= parse_document(night.products.get(key)).get("products", {}) | {"afterburner_provenance": key}
        result = DetectorResult(
            **summary.model_dump(include={"run", "camera", "exposure", "day_obs", "seq_num", "image_type", "pipeline"}),
            detector=detector,
            detector_name=name,
            physical_filter=summary.metadata.physical_filter,
            exposure_time_s=summary.metadata.exposure_time_s,
            begin=summary.metadata.begin_text,
            metrics={"result_note": RESULT_NOTE},
            products=products,
            provenance=provenance,
            finished_at=summary.gathered_at,
        )
        self.results.put_result(result)

    def recover_calibs(self, root: Path, camera: str) -> None:
        """Register the calibs that exist only as files. They are withdrawn, because their last state is not known."""
        if not root.is_dir():
            return
        store, registered = DirectoryStore(root), CalibUsage(self.results.engine).list_files(camera)
        for file in sorted(store.list_files(f"{camera}/"), key=lambda file: file.modified_at):
            if not file.is_link and file.key not in registered and CALIB_NAME.fullmatch(file.name):
                with self._failing_alone(file.key):
                    self.calibs.append(self._recover_calib(camera, file.key, store.get(file.key)).calib_id)

    def _recover_calib(self, camera: str, path: str, data: bytes) -> CalibRecord:
        sha256 = sha256_hex(data)
        if not path.endswith(f"-{sha256[:12]}.fits"):
            raise ValueError("its contents do not match the checksum in its name")
        header = scan(data).primary
        kind, detector, begin = header["CALTYPE"], header["DETECTOR"], datetime.fromisoformat(header["VALIDBEG"])

        def make_record(version: int) -> CalibRecord:
            return CalibRecord(
                calib_id=make_calib_id(kind, camera, detector, header.get("FILTER"), begin, version),
                camera=camera,
                detector=detector,
                kind=kind,
                physical_filter=header.get("FILTER"),
                valid_from=begin,
                version=version,
                path=path,
                sha256=sha256,
                inputs=[header[f"INP{number + 1:05d}"] for number in range(header.get("NINPUT", 0))],
                created_at=utc_now(),
                certified_by=RECOVERY_AUTHOR,
                provenance=_read_provenance(header) if "SOFTVER" in header else None,
                state=CalibState.WITHDRAWN,
                state_reason=CALIB_NOTE,
            )

        return self.results.add_calib(make_record)


def is_late_product(kind: str) -> bool:
    """Return whether a product is one of the gather's own plots and tables."""
    return kind.startswith(LATE_PRODUCT_PREFIXES) or any(metric.map == kind for metric in metric_catalogue().values())


def _find_late_products(folder: ProductFolder, version: int) -> dict[str, str]:
    """Return the keys of the plots and tables of one version of a summary, by kind."""
    return {
        match[1]: file.key
        for file in folder.files
        if (match := re.fullmatch(rf"([a-z0-9_]+)\.v{version}\.(png|json|ecsv|mp4)", file.name))
        and is_late_product(match[1])
    }


def _read_provenance(header: Mapping[str, Any]) -> Provenance:
    """Return what `rapid.stores.results.headers.add_provenance` has written. A header does not name the raw."""
    return Provenance(
        software_version=header["SOFTVER"],
        pipeline=header["PIPELINE"],
        pipeline_version="",
        config_hash=header["CONFHASH"],
        payloads=json.loads(header["PAYLOADS"]),
        calibs=json.loads(header["CALIBS"]),
        raw="",
        raw_sha256=header["RAWSHA"],
    )


def adopt_night(night: NightIndex, ledger: FileLedger) -> int:
    """Enter the files of a night that can expire in the ledger, on the user's word that they are ours.

    Only files that a summary or a result lists are adopted. A checksum that is already known stays, so a file that has
    changed is still kept. Returns the number of files.
    """
    n_adopted = 0
    for folder in night.list_folders():
        entries: dict[str, LedgerEntry] = {}
        for file in folder.files:
            if file.is_link or classify_product(file.key) is None:
                continue
            if (entry := folder.entries.get(file.key)) is not None:
                entries |= {file.key: entry} if entry.is_inherited else {}
            elif folder.is_listed(file) and not folder.has_other_writer:
                entries[file.key] = LedgerEntry.of(night.products.get(file.key))
        ledger.record(entries)
        n_adopted += len(entries)
    return n_adopted

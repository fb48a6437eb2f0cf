"""Collect the settings and files of a site on which the results of a night depend.

Only what is listed here is recorded, so that no address, login or receiver of alerts gets into a recording.
"""

import gzip
import math
import os
from collections.abc import Callable, Iterable, Iterator, Sequence
from functools import partial
from pathlib import Path
from typing import Any, get_args

import yaml

from payloads.astrometry.catalogue import METADATA_FILE, tile_name, tiles_around
from payloads.astrometry.plate_solving import SEARCH_RADIUS_IN_FIELD_RADII
from rapid.base.runtime.mappings import drop_keys
from rapid.base.text.checksums import sha256_hex
from rapid.base.text.site_files import list_yaml_files, read_yaml
from rapid.definitions.camera.models import Camera
from rapid.definitions.exposure.detector_files import split_uri
from rapid.definitions.exposure.times import as_utc
from rapid.definitions.sky_folder import GAIA_FOLDER, SKY_FOLDER
from rapid.errors import ConfigurationError, NotFoundError
from rapid.outside.arrival.bucket import read_object
from rapid.outside.arrival.raw_locator import list_folders
from rapid.outside.arrival.source import read_raw
from rapid.outside.telemetry.point_files import TELEMETRY_SUFFIX, name_copy_of_analysis
from rapid.redaction import redact_document
from rapid.stores.products.s3 import is_s3_uri, parse_object_uri
from rapid.stores.products.store import open_products
from rapid.stores.results.models import CalibRecord, ExposureSummary
from rapid.stores.results.scheduled_analyses import ScheduledAnalysisStore
from rapid.stores.results.store import ResultsStore
from rapid.system.adapters.registry import list_recorded_files
from rapid.system.settings import RoleSettings
from replay.recording.arrivals import RecordedRaw
from replay.recording.input_models import (
    FOLDER_PLACEHOLDER,
    TELEMETRY_FOLDER,
    InputFile,
    NightInputs,
    RecordedFile,
    ValueSetting,
)
from replay.recording.learned_rows import has_input_after, read_rows
from replay.recording.night_calibs import END_OF_TIME, NightCalibs

PIPELINE_PATH_KEYS = ("reference_catalogue", "reference_values", "templates")
"""The settings of our payloads that name an input. The files of other payloads are left alone: they may have secrets."""

POINTING_MARGIN_DEG = 0.5


class SiteInputs:
    """Collects the inputs of a night, and reads their files.

    Parameters
    ----------
    raws
        The raws of the night.
    """

    def __init__(self, settings: RoleSettings, camera: Camera, raws: Iterable[RecordedRaw]) -> None:
        self._settings = settings
        self._camera = camera
        self._raws = [raw for raw in raws if raw.info is not None]
        self._files: list[InputFile] = []
        self._readers: dict[str, Callable[[], bytes]] = {}
        self._pipeline_inputs: dict[str, str] = {}
        self._not_recorded: list[str] = []

    def collect(
        self,
        results: ResultsStore,
        summaries: Sequence[ExposureSummary],
        calibs: NightCalibs,
        request_ids: Iterable[str],
    ) -> NightInputs:
        """Return the inputs of some summaries and requests, without the raws."""
        rows = read_rows(results, self._camera.name, summaries)
        first_verdict_at = min(
            (as_utc(summary.gathered_at) for summary in summaries if summary.gathered_at), default=END_OF_TIME
        )

        sky = self._settings.astrometry_folder
        for path in (*sky.glob("*.json"), *sky.glob(GAIA_FOLDER)):
            self._add_path(f"data/{SKY_FOLDER}/{path.name}", path)
        telemetry = self._add_telemetry(results, summaries, request_ids)

        earlier_calibs = [calib for calib in calibs.earlier if self._add_calib(calib)]
        paths = self._add_setting_files()
        pipelines = self._add_pipelines()
        values: Any = self._settings.model_dump(mode="json", include=set(get_args(ValueSetting)), exclude_defaults=True)
        return NightInputs(
            values=values,
            paths=paths,
            pipelines=pipelines,
            files=self._files,
            calibs=earlier_calibs,
            late_calibs=calibs.find_late(),
            builds=calibs.list_builds(),
            rows=rows,
            has_late_input=has_input_after(rows, first_verdict_at),
            telemetry=telemetry,
            not_recorded=self._not_recorded,
        )

    def collect_raws(self) -> dict[int, dict[str, RecordedFile]]:
        """Return the files of the raws. They keep their names and folders, from which the type of image may be read."""
        files: dict[str, InputFile] = {}
        raws: dict[int, dict[str, RecordedFile]] = {}
        for raw in self._raws:
            location = split_uri(raw.uri)[0]
            if location not in files:
                files[location] = self._describe_raw_file(location)
            raw_sha256 = sha256_hex(read_raw(raw.uri))
            raws.setdefault(raw.exposure, {})[raw.detector] = RecordedFile(file=files[location], raw_sha256=raw_sha256)
        return raws

    def read(self, file: InputFile) -> bytes:
        """Return the content of a collected file.

        Raises
        ------
        ConfigurationError
            Raised if it has changed since it was collected.
        """
        content = self._readers[file.sha256]()
        if sha256_hex(content) != file.sha256:
            raise ConfigurationError("recording", f"{file.origin or file.name} has just changed; record again")
        return content

    def _describe(self, name: str, read: Callable[[], bytes], origin: str = "") -> InputFile:
        content = read()
        file = InputFile(name=name, sha256=sha256_hex(content), size_bytes=len(content), origin=origin)
        self._readers[file.sha256] = read
        return file

    def _describe_raw_file(self, location: str) -> InputFile:
        if is_s3_uri(location):
            return self._describe(f"raws/{parse_object_uri(location).path}", partial(read_object, location))
        path = Path(location).absolute()
        roots = [folder for folder in list_folders(self._settings.raws) if path.is_relative_to(folder)]
        root = roots[0] if roots else path.parent
        return self._describe(f"raws/{root.resolve().name}/{path.relative_to(root)}", path.read_bytes, str(path))

    def _add_telemetry(
        self, results: ResultsStore, summaries: Sequence[ExposureSummary], request_ids: Iterable[str]
    ) -> dict[str, Any] | None:
        """Add the copies of the samples that steps and analyses have read, and return the setting with which to read them."""
        camera, products = self._camera.name, open_products(self._settings.products)
        scheduled = ScheduledAnalysisStore(results.engine)
        runs = [run for day_obs in {one.day_obs for one in summaries} for run in scheduled.list_runs(camera, day_obs)]
        of_steps = [key for one in summaries for kind, key in one.products.items() if kind.endswith(TELEMETRY_SUFFIX)]
        of_analyses = [name_copy_of_analysis(camera, one) for one in (*request_ids, *(run.request_id for run in runs))]

        lines: set[bytes] = set()
        for key in (*of_steps, *of_analyses):
            try:
                lines.update(gzip.decompress(products.get(key)).splitlines(keepends=True))
            except NotFoundError:  # Most requests read none.
                if key in of_steps and "the telemetry" not in self._not_recorded:
                    self._not_recorded.append("the telemetry")
        if not (lines or self._settings.telemetry):
            return None
        content = b"".join(sorted(lines))
        self._files.append(self._describe(f"{TELEMETRY_FOLDER}/samples.txt", lambda: content))
        return drop_keys(self._settings.telemetry, {"url", "user", "password"})

    def _add_calib(self, calib: CalibRecord) -> bool:
        return self._add_path(f"data/calibs/{calib.path}", self._settings.calibs / calib.path)

    def _add_path(self, name: str, path: Path) -> bool:
        """Add a file or a folder, and return whether it could be read."""
        try:
            for file in self._list_needed(path):
                place = Path(name) / file.relative_to(path)
                self._files.append(self._describe(str(place), file.read_bytes, str(file.absolute())))
        except OSError as error:
            self._not_recorded.append(f"{error.filename} ({error.strerror})")
            return False
        return True

    def _list_needed(self, path: Path) -> list[Path]:
        """Return a file itself, the files of a folder of templates, or those of a star catalogue that cover the night's fields."""
        if not path.is_dir():
            return [path]
        if not (path / METADATA_FILE).is_file():
            return sorted([*path.glob("templates.yaml"), *path.rglob("*.fits")])
        tiles = set(self._list_tiles())
        return [path / METADATA_FILE, *sorted(tile for tile in path.glob("tiles/*") if tile.stem in tiles)]

    def _list_tiles(self) -> Iterator[str]:
        radius_mm = max(
            math.hypot(detector.x_mm, detector.y_mm) + math.hypot(*detector.focal_plane_size_mm) / 2
            for detector in self._camera.detectors
        )
        field_radius_deg = radius_mm * self._camera.plate_scale_arcsec_per_mm / 3600
        radius_deg = SEARCH_RADIUS_IN_FIELD_RADII * field_radius_deg + POINTING_MARGIN_DEG
        for ra_deg, dec_deg in {(raw.info.ra_deg, raw.info.dec_deg) for raw in self._raws if raw.info}:
            if ra_deg is not None and dec_deg is not None:
                yield from (tile_name(*tile) for tile in tiles_around(ra_deg, dec_deg, radius_deg))

    def _add_document(self, name: str, document: Any, origin: str = "") -> str:
        """Add a YAML file without its comments and secrets, and return its name."""
        text = yaml.safe_dump(redact_document(document), sort_keys=False)
        self._files.append(self._describe(name, text.encode, origin))
        return name

    def _add_setting_files(self) -> dict[str, str]:
        settings = self._settings
        paths: dict[str, str] = {}
        if settings.requirements:
            origin = str(Path(settings.requirements).absolute())
            paths["requirements"] = self._add_document(
                "site/requirements.yaml", read_yaml(settings.requirements), origin
            )
        if settings.thresholds:
            paths["thresholds"] = self._add_document("site/thresholds.yaml", read_yaml(settings.thresholds))
        for name in list_recorded_files():
            if file := settings.adapter_settings.get(name):
                paths[name] = self._add_document(f"site/adapters/{name}.yaml", read_yaml(file))
        if settings.alerts:
            rules = (read_yaml(settings.alerts, is_secret=True) or {}).get("alerts")
            paths["alerts"] = self._add_document("site/alerts.yaml", {"alerts": rules})

        if settings.templates and settings.templates.is_dir() and self._add_path("site/templates", settings.templates):
            paths["templates"] = "site/templates"
        if "://" in settings.seeing_monitor:
            self._not_recorded.append("the readings of the seeing monitor")
        elif settings.seeing_monitor and self._add_path("site/seeing.txt", Path(settings.seeing_monitor)):
            paths["seeing_monitor"] = "site/seeing.txt"

        for index, file in enumerate(_list_definitions("RAPID_METRICS_PATH")):
            self._add_document(f"site/metrics/{index:03d}.yaml", read_yaml(file))
            paths["metrics_path"] = "site/metrics"
        return paths

    def _add_pipelines(self) -> str:
        """Return the site's pipelines and rules as one YAML document, and add the files that they name."""
        pipelines: list[Any] = []
        complete_names = set()
        rules: list[Any] = []
        of_all: dict[str, list[Any]] = {}
        for file in _list_definitions("RAPID_PIPELINE_PATH"):
            document = read_yaml(file) or {}
            rules += document.get("rules") or []
            for key in ("gather", "analyses"):  # In one file, a later entry has priority.
                if entries := document.get(key):
                    of_all[key] = [*self._replace_paths(entries), *of_all.get(key, ())]
            for pipeline in document.get("pipelines") or []:
                if pipeline["name"] not in complete_names:
                    pipelines.append(self._replace_paths(pipeline))
                if pipeline.get("extends") != pipeline["name"]:
                    complete_names.add(pipeline["name"])
        if not (pipelines or rules or of_all):
            return ""

        complete = {"pipelines": pipelines, "rules": rules, **of_all}
        redacted = redact_document(complete)
        if redacted != complete:
            self._not_recorded.append("the passwords and tokens in the site's pipelines")
        return yaml.safe_dump(redacted, sort_keys=False)

    def _replace_paths(self, value: Any, key: str = "") -> Any:
        """Return a part of a pipeline in which the paths of inputs lead into the replay's folder."""
        if key in PIPELINE_PATH_KEYS and isinstance(value, str):
            if value not in self._pipeline_inputs:
                self._pipeline_inputs[value] = f"site/{key}_{len(self._pipeline_inputs)}{Path(value).suffix}"
                self._add_path(self._pipeline_inputs[value], Path(value).expanduser())
            return f"{FOLDER_PLACEHOLDER}/{self._pipeline_inputs[value]}"
        if key in PIPELINE_PATH_KEYS and value:
            self._not_recorded.append(f"the {key} in a Butler")
        if isinstance(value, dict):
            return {name: self._replace_paths(item, name) for name, item in value.items()}
        if isinstance(value, list):
            return [self._replace_paths(item) for item in value]
        return value


def _list_definitions(variable: str) -> Iterator[Path]:
    for folder in filter(None, os.environ.get(variable, "").split(os.pathsep)):
        yield from list_yaml_files(Path(folder))

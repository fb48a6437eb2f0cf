"""Keep the former names of modules and classes working: importing one returns the object at its current location.

Other packages import ``rapid``, and configurations and entry points may name its modules. An entry of `MODULES` also
applies to the submodules of that module, unless they have entries of their own.

New entries are only for the public modules, which ``docs/python.md`` lists. An internal name gets no alias.
"""

import functools
import sys
from collections.abc import Callable, Mapping, Sequence
from importlib import import_module
from importlib.abc import Loader, MetaPathFinder
from importlib.machinery import ModuleSpec, PathFinder
from importlib.util import find_spec
from pkgutil import resolve_name
from types import CodeType, ModuleType
from typing import Any

# Current names of modules, by their former names.
MODULES = {
    "payloads.quality.astrometry": "payloads.astrometry.matching",
    "payloads.quality.calibration_checks": "payloads.calib_stats.payload",
    "payloads.quality.catalogue": "payloads.astrometry.catalogue",
    "payloads.verdict.signatures": "payloads.verdict.rules",
    "rapid.board.dispatch": "rapid.job_queue",
    "rapid.butler": "rapid.outside.butler",
    "rapid.calibs": "rapid.stores.calibs",
    "rapid.camera": "rapid.definitions.camera",
    "rapid.cli.calib_build": "rapid.cli.calib.build",
    "rapid.cli.calib_redo": "rapid.cli.calib.redo",
    "rapid.cli.calib_trend": "rapid.cli.calib.trend",
    "rapid.cli.camera_new": "rapid.cli.camera.new",
    "rapid.cli.cleanup_report": "rapid.cli.cleanup.report",
    "rapid.cli.exclude_exposures": "rapid.cli.exclude.exposures",
    "rapid.cli.import_output": "rapid.cli.import_tables.output",
    "rapid.cli.judge_cameras": "rapid.cli.judge.cameras",
    "rapid.cli.judge_nights": "rapid.cli.judge.nights",
    "rapid.cli.judge_notes": "rapid.cli.judge.notes",
    "rapid.cli.judge_output": "rapid.cli.judge.output",
    "rapid.cli.judge_overrides": "rapid.cli.judge.overrides",
    "rapid.cli.judge_report": "rapid.cli.judge.report",
    "rapid.cli.night_choice": "rapid.cli.night.choice",
    "rapid.cli.night_grade": "rapid.cli.night.grade",
    "rapid.cli.night_keep": "rapid.cli.night.keep",
    "rapid.cli.night_settling": "rapid.cli.night.settling",
    "rapid.cli.night_state": "rapid.cli.night.state",
    "rapid.cli.process_table": "rapid.cli.process.table",
    "rapid.cli.publish_status": "rapid.cli.publish.status",
    "rapid.cli.sinks_compare": "rapid.cli.sinks.compare",
    "rapid.cli.status_advice": "rapid.cli.status.advice",
    "rapid.cli.status_alerts": "rapid.cli.status.alerts",
    "rapid.cli.status_folder": "rapid.cli.status.folder",
    "rapid.cli.status_labels": "rapid.cli.status.labels",
    "rapid.cli.status_last_hour": "rapid.cli.status.last_hour",
    "rapid.cli.status_progress": "rapid.cli.status.progress",
    "rapid.cli.status_settling": "rapid.cli.status.settling",
    "rapid.cli.up_camera": "rapid.cli.up.camera",
    "rapid.cli.up_guesses": "rapid.cli.up.guesses",
    "rapid.cli.up_settings": "rapid.cli.up.settings",
    "rapid.client_tables": "rapid.client.tables",
    "rapid.control": "rapid.board.control",
    "rapid.dispatch": "rapid.job_queue",
    "rapid.exposure": "rapid.definitions.exposure",
    "rapid.job_queue.board": "rapid.job_queue.client",
    "rapid.nightlog": "rapid.stores.nightlog",
    "rapid.patterns": "rapid.definitions.patterns",
    "rapid.pipeline": "rapid.definitions.pipeline",
    "rapid.plugins": "rapid.base.runtime.plugins",
    "rapid.products": "rapid.stores.products",
    "rapid.publish.catalogue": "rapid.publish.rubintv.channels",
    "rapid.publish.decide": "rapid.publish.rubintv.decide",
    "rapid.requests": "rapid.board.requests",
    "rapid.results": "rapid.stores.results",
    "rapid.results.verdicts": "rapid.judging.verdicts",
    "rapid.stores.alerts.messages": "rapid.alerts.messages",
    "rapid.stores.alerts.receivers": "rapid.alerts.receivers",
    "rapid.stores.alerts.site_file": "rapid.alerts.site_file",
    "rapid.stores.results.verdicts": "rapid.judging.verdicts",
    "rapid.trends": "rapid.stores.trends",
    "rapid.trends.table": "payloads.trend.table",
    "rapid.verification": "payloads.verification",
    "rapid.wiring": "rapid.system",
    "replay.check": "replay.checking.compare",
    "replay.nightbook": "replay.checking.golden_nights",
}

COMMAND_FOLDERS = {
    "rapid.cli.calib",
    "rapid.cli.camera",
    "rapid.cli.cleanup",
    "rapid.cli.exclude",
    "rapid.cli.import_tables",
    "rapid.cli.judge",
    "rapid.cli.night",
    "rapid.cli.process",
    "rapid.cli.publish",
    "rapid.cli.sinks",
    "rapid.cli.status",
    "rapid.cli.up",
}
"""The folders that were modules, and whose names are now in their module ``command``."""

FORMER_NAMES = {
    "payloads.analyses": {"entries_of": "rapid.base.runtime.plugins:list_entry_points"},
    "payloads.plugin": {"FixedDocument": "rapid.documents:FrozenModel"},
    "payloads.verdict.rules": {"SIGNATURE_TESTS": "RULES"},
    "payloads.verdict.verdict": {"FixedDocument": "rapid.documents:FrozenModel", "Require": "LimitedQuantity"},
    "rapid.base.runtime.plugins": {"entries_of": "list_entry_points"},
    "rapid.client": {
        "AsyncRequestBoard": "AsyncRequestQueue",
        "RequestBoard": "RequestQueue",
        "Awaited": "AsyncClient",
        "AwaitedSession": "AsyncSession",
        "Blocking": "BlockingClient",
        "why_no_answer": "explain_timeout",
        "wait_for_place": "rapid.job_queue.marked_positions:wait_for_position",
        "MarkedPlace": "rapid.job_queue.marked_positions:MarkedPosition",
        "wait_for_verdict": "rapid.job_queue.verdicts:wait_for_verdict",
        "patiently": "rapid.job_queue.redis_operation:with_retries",
        "Talk": "rapid.job_queue.redis_operation:RedisOperation",
    },
    "rapid.client.tables": {"without_login": "rapid.base.text.plain_text:strip_credentials"},
    "rapid.definitions.camera.models": {"Purpose": "DetectorPurpose", "FixedDocument": "rapid.documents:FrozenModel"},
    "rapid.definitions.camera.store": {
        "folder_files": "rapid.base.text.site_files:list_yaml_files",
        "describe_error": "rapid.base.text.validation_errors:describe_error",
        "reason_of": "rapid.base.text.validation_errors:describe_error",
        "refusal_of": "rapid.base.text.validation_errors:describe_file_error",
        "closest": "rapid.base.text.known_names:find_closest",
        "module_on_use": "rapid.base.runtime.lazy_modules:lazy_module",
    },
    "rapid.definitions.exposure.formats": {
        "RawFacts": "RawMetadata",
        "ccd_type_of": "identify_ccd_type",
        "format_of": "choose_format",
        "is_of_rubin": "has_rubin_headers",
        "joined_header": "merge_headers",
        "entries_of": "rapid.base.runtime.plugins:list_entry_points",
        "tell_ccd_type": "rapid.definitions.exposure.identity:identify_ccd_type",
    },
    "rapid.definitions.exposure.models": {
        "FixedDocument": "rapid.documents:FrozenModel",
        "FiniteDocument": "rapid.documents:FiniteFrozenModel",
        "exposure_id_of": "make_exposure_id",
        "is_of_sky": "is_on_sky",
    },
    "rapid.definitions.exposure.naming": {
        "FixedDocument": "rapid.documents:FrozenModel",
        "exposure_id_of": "make_exposure_id",
    },
    "rapid.definitions.patterns": {
        "means_yes": "is_truthy",
        "pattern_of": "format_pattern",
        "phase_of": "choose_phase",
    },
    "rapid.definitions.pipeline.models": {
        "HeaderCondition": "ValueCondition",
        "Purpose": "DetectorPurpose",
        "FixedDocument": "rapid.documents:FrozenModel",
        "PipelineBook": "PipelineRegistry",
        "base_of": "base_pipeline_name",
        "is_build": "rapid.definitions.pipeline.store:is_calib_build_pipeline",
        "is_calib_build_pipeline": "rapid.definitions.pipeline.store:is_calib_build_pipeline",
        "name_built_calib": "rapid.definitions.pipeline.store:name_built_calib",
        "AFTER": "AFTERBURNER_SUFFIX",
        "BUILD": "CALIB_BUILD_PREFIX",
        "WHOLE": "PIPELINE_CONFIG_KEY",
        "LAST": "LAST_PAYLOAD_KEY",
    },
    "rapid.definitions.pipeline.store": {
        "Purpose": "DetectorPurpose",
        "Document": "rapid.documents:NoExtraFieldsModel",
        "folder_files": "rapid.base.text.site_files:list_yaml_files",
        "PipelineBook": "PipelineRegistry",
        "base_of": "base_pipeline_name",
        "default_book": "default_pipeline_registry",
        "is_build": "is_calib_build_pipeline",
        "AFTER": "AFTERBURNER_SUFFIX",
        "load_book": "load_pipeline_registry",
        "packaged_book": "packaged_pipeline_registry",
        "refusal_of": "rapid.base.text.validation_errors:describe_file_error",
        "describe_file_error": "rapid.base.text.validation_errors:describe_file_error",
        "read_yaml": "rapid.base.text.site_files:read_yaml",
        "misspelt": "rapid.base.text.known_names:find_misspelled",
        "entries_of": "rapid.base.runtime.plugins:list_entry_points",
    },
    "rapid.publish.delivery": {
        "Changes": "DeliveryLedger",
        "COUNT_S": "COUNT_INTERVAL_S",
        "Former": "LegacyDeliveryState",
        "Had": "DeliveryCheckpoint",
        "N_SLICE": "CHUNK_SIZE",
        "Parcel": "OutboxMessage",
    },
    "rapid.publish.outbox": {"Parcel": "OutboxMessage"},
    "rapid.publish.rubintv.decide": {"row_of": "make_row"},
    "rapid.stores.calibs.store": {
        "CalibFacts": "CalibMetadata",
        "InForce": "rapid.stores.results.registry:CalibCandidates",
        "ValidCalibs": "rapid.stores.results.registry:CalibCandidates",
        "calib_key": "rapid.definitions.exposure.calib_keys:calib_key",
        "Verified": "VerificationOutcome",
        "calib_id_of": "make_calib_id",
        "filter_in_names": "sanitise_filter_name",
        "naive": "rapid.stores.results.sql:to_naive_utc",
        "to_naive_utc": "rapid.stores.results.sql:to_naive_utc",
        "Recent": "rapid.base.runtime.lru_cache:LruCache",
        "lazy_module": "rapid.base.runtime.lazy_modules:lazy_module",
        "module_on_use": "rapid.base.runtime.lazy_modules:lazy_module",
        "read_planes": "rapid.stores.calibs.file:read_planes",
    },
    "rapid.stores.products.store": {
        "path_of": "url_to_path",
        "without_login": "rapid.base.text.plain_text:strip_credentials",
    },
    "rapid.stores.results.models": {
        "Document": "rapid.documents:NoExtraFieldsModel",
        "LONGEST_REASON": "MAX_REASON_LENGTH",
        "StoredFacts": "StoredMetadata",
        "is_of_sky": "is_on_sky",
    },
    "rapid.stores.results.store": {
        "BATCH": "BATCH_COLUMNS",
        "FACTS": "IDENTITY_COLUMNS",
        "LONGEST_REASON": "rapid.stores.results.models:MAX_REASON_LENGTH",
        "alike": "match_record",
        "document_of": "record_to_document",
        "equal": "match_values",
        "naive": "rapid.stores.results.sql:to_naive_utc",
        "record_of": "rapid.stores.results.sql:row_to_record",
        "row_of": "record_to_row",
        "text_of": "cast_to_text",
        "finite": "rapid.base.text.json_text:replace_non_finite",
        "note_change": "rapid.stores.results.changes_schema:count_change",
        "record_sky_exposure": "rapid.base.runtime.former_names:record_sky_exposure",
        "note_for_trends": "rapid.stores.results.trend_schema:queue_for_trends",
        "DetectorResult": "rapid.stores.results.models:DetectorResult",
        "JsonText": "rapid.stores.results.sql:JsonText",
        "MAX_REASON_LENGTH": "rapid.stores.results.models:MAX_REASON_LENGTH",
        "NOT_A_RAW_CODES": "rapid.errors:NOT_A_RAW_CODES",
        "OutdatedError": "rapid.stores.results.afterburner:OutdatedError",
        "QuarantineRecord": "rapid.stores.results.models:QuarantineRecord",
        "join_results": "rapid.stores.results.afterburner:join_results",
        "keep_joined": "rapid.stores.results.afterburner:keep_joined",
        "queue_for_trends": "rapid.stores.results.trend_schema:queue_for_trends",
        "read_results": "rapid.stores.results.damaged_rows:read_results",
        "record_result_uses": "rapid.stores.results.calib_uses:record_result_uses",
        "replace_non_finite": "rapid.base.text.json_text:replace_non_finite",
        "row_to_record": "rapid.stores.results.sql:row_to_record",
        "to_naive_utc": "rapid.stores.results.sql:to_naive_utc",
    },
    "rapid.stores.trends.store": {
        "TrendFeed": "TrendUpdater",
        "SeriesFacts": "SeriesSummary",
        "SeriesNumbers": "SeriesArrays",
        "history_of": "make_detector_history",
        "ITEM": "ITEM_BYTES",
        "equal": "match_values",
        "unit_of": "find_unit",
        "STRETCHES": "payloads.trend.drift:N_SEGMENTS",
        "drift_of": "payloads.trend.drift:measure_drift",
    },
    "replay.cli": {"register": "rapid.cli.commands:add_replay_commands"},
    "replay.simulated.fits_writer": {"write_whole": "write_atomically"},
}
"""For each module, the current name of each object that was renamed or moved, by its former name.

A current name of the form ``module:name`` is in another module.
"""

FORMER_KEYWORDS = {
    "rapid.client": {"patiently": {"talk": "operation"}},
    "rapid.client.tables": {
        "table_of_rows": {"known": "metric_descriptions"},
        "with_units": {"endings": "units_by_suffix"},
    },
    "rapid.definitions.camera.store": {"closest": {"known": "known_names"}},
    "rapid.definitions.pipeline.store": {"misspelt": {"known": "known_names"}},
    "rapid.stores.calibs.store": {"read_table": {"hdus": "structure"}, "write_calib": {"facts": "metadata"}},
    "rapid.stores.results.store": {"record_of": {"kind": "model"}},
    "rapid.stores.trends.store": {
        "history_of": {"found": "series", "places": "channels", "first_place": "first_column"},
        "map_drift": {"found": "series"},
    },
}
"""For each module and function, the current name of each renamed parameter, by its former name."""


def record_sky_exposure(connection: object, summary: object) -> None:
    """Do nothing. The table that this function of `rapid.stores.results.store` filled is no longer read."""


def find_current_name(name: str) -> str | None:
    """Return the current name of a module with this former name; None if it is not a former name."""
    package, submodule_suffix = name, ""
    while package not in MODULES:
        package, _, module = package.rpartition(".")
        if not package:
            return None
        submodule_suffix = f".{module}{submodule_suffix}"
    return MODULES[package] + submodule_suffix


class _AliasLoader(Loader):
    """Return the existing module for an import, instead of a second copy."""

    def __init__(self, current: str) -> None:
        self._current_name = current
        self._spec: ModuleSpec | None = None

    def create_module(self, spec: ModuleSpec) -> ModuleType:
        """Return the module at its current name."""
        del spec
        module = import_module(self._current_name)
        self._spec = module.__spec__
        return module

    def exec_module(self, module: ModuleType) -> None:
        """Restore the module's original spec, which the import system has replaced with that of the former name."""
        module.__spec__ = self._spec

    def get_code(self, _name: str) -> CodeType | None:
        """Return the module's code, for ``python -m FORMER.NAME``."""
        spec = find_spec(self._current_name)
        loader: Any = spec.loader if spec else None
        code: CodeType | None = loader.get_code(self._current_name) if loader else None
        return code


def _accept_former_keywords(function: Callable[..., Any], current_names: Mapping[str, str]) -> Callable[..., Any]:
    """Return a function that also accepts its keyword arguments under their former names."""

    @functools.wraps(function)
    def call(*arguments: Any, **keywords: Any) -> Any:
        renamed = {current_names[name]: keywords.pop(name) for name in current_names if name in keywords}
        return function(*arguments, **keywords, **renamed)

    vars(call)["former_keywords"] = current_names
    return call


def call_after_import(spec: ModuleSpec, action: Callable[[ModuleType], None]) -> ModuleSpec:
    """Return a module spec whose loader runs the module unchanged, and then passes it to ``action``."""
    loader: Any = spec.loader
    execute = loader.exec_module

    def exec_module(module: ModuleType) -> None:
        execute(module)
        action(module)

    loader.exec_module = exec_module
    return spec


def _has_submodule(package: ModuleType, name: str) -> bool:
    return find_spec(f"{package.__name__}.{name}") is not None


def _add_former_names(module: ModuleType) -> None:
    """Add a module's entries in `FORMER_NAMES` and `FORMER_KEYWORDS` to it."""
    current_names, keywords = FORMER_NAMES.get(module.__name__, {}), FORMER_KEYWORDS.get(module.__name__, {})

    def get_attribute(name: str) -> Any:
        if module.__name__ in COMMAND_FOLDERS and not name.startswith("__") and not _has_submodule(module, name):
            return getattr(import_module(f"{module.__name__}.command"), name)
        if name not in current_names:
            raise AttributeError(f"module {module.__name__!r} has no attribute {name!r}")
        target = current_names[name]
        value = resolve_name(target if ":" in target else f"{module.__name__}:{target}")
        return _accept_former_keywords(value, keywords[name]) if name in keywords else value

    for name in keywords.keys() & vars(module).keys():
        setattr(module, name, _accept_former_keywords(getattr(module, name), keywords[name]))
    module.__dict__.setdefault("__getattr__", get_attribute)


class FormerNames(MetaPathFinder):
    """Finds modules by their former names."""

    def find_spec(
        self, fullname: str, path: Sequence[str] | None = None, target: ModuleType | None = None
    ) -> ModuleSpec | None:
        """Return the specification of a module that has moved or has former names; None for other modules."""
        del target
        if fullname in FORMER_NAMES or fullname in FORMER_KEYWORDS or fullname in COMMAND_FOLDERS:
            spec = PathFinder.find_spec(fullname, path)
            return None if spec is None else call_after_import(spec, _add_former_names)
        current = find_current_name(fullname)
        return None if current is None else ModuleSpec(fullname, _AliasLoader(current))


def install() -> None:
    """Enable imports by former names in this process."""
    if not any(isinstance(finder, FormerNames) for finder in sys.meta_path):
        # Put it first: otherwise, the usual finders would load the modules of a renamed package a second time.
        sys.meta_path.insert(0, FormerNames())

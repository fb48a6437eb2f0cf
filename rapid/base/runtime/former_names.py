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
    "payloads.quality.calibration_sums": "payloads.calib_stats.kernels",
    "payloads.quality.catalogue": "payloads.astrometry.catalogue",
    "payloads.quality.crosstalk": "payloads.calibration.crosstalk_fit",
    "payloads.quality.mirrored_tables": "payloads.astrometry.mirrored_tables",
    "payloads.quality.new_version": "rapid.system.cluster.canary_comparison",
    "payloads.quality.residuals": "payloads.calib_stats.residuals",
    "payloads.quality.seeing_text": "rapid.gather.seeing_table",
    "payloads.quality.star_table": "payloads.astrometry.star_table",
    "payloads.quality.table_size": "payloads.astrometry.table_size",
    "rapid.access": "rapid.base.http.access",
    "rapid.arrival": "rapid.outside.arrival",
    "rapid.arrival.dedupe": "rapid.outside.arrival.arrival_filter",
    "rapid.arrival.door": "rapid.outside.arrival.arrival_filter",
    "rapid.arrival.look": "rapid.outside.arrival.inspect_file",
    "rapid.arrival.settled": "rapid.outside.arrival.decided_files",
    "rapid.arrival.sweep": "rapid.outside.arrival.newest_first",
    "rapid.base.http.http_call": "rapid.base.http.http_client",
    "rapid.base.runtime.pause": "rapid.base.runtime.backoff",
    "rapid.base.runtime.recent": "rapid.base.runtime.lru_cache",
    "rapid.base.text.wrong_values": "rapid.base.text.validation_errors",
    "rapid.board.campaign.holes": "rapid.board.campaign.missing_results",
    "rapid.board.control.rubintv_words": "rapid.board.control.rubintv_protocol",
    "rapid.board.dispatch.marked_places": "rapid.board.dispatch.marked_positions",
    "rapid.board.dispatch.refusals": "rapid.board.dispatch.redis_errors",
    "rapid.board.dispatch.silent_stores": "rapid.board.dispatch.unavailable_stores",
    "rapid.board.dispatch.talk": "rapid.board.dispatch.redis_operation",
    "rapid.board.dispatch.worker_facts": "rapid.board.dispatch.worker_stats",
    "rapid.butler": "rapid.outside.butler",
    "rapid.calibs": "rapid.stores.calibs",
    "rapid.calibs.template_inputs": "payloads.difference.inputs",
    "rapid.calibs.verification": "payloads.verification",
    "rapid.camera": "rapid.definitions.camera",
    "rapid.camera.plot": "rapid.definitions.camera.describe",
    "rapid.campaign": "rapid.board.campaign",
    "rapid.cli.new_camera": "rapid.cli.camera_new",
    "rapid.cli.trend": "rapid.cli.calib_trend",
    "rapid.cli.undo": "rapid.cli.calib_redo",
    "rapid.cli.whereabouts": "rapid.cli.status_progress",
    "rapid.campaign.holes": "rapid.board.campaign.missing_results",
    "rapid.client_tables": "rapid.client.tables",
    "rapid.cluster": "rapid.system.cluster",
    "rapid.cluster.compare": "rapid.system.cluster.canary_comparison",
    "rapid.cluster.costs": "replay.simulated.job_costs",
    "rapid.cluster.plan": "replay.simulated.cluster_plan",
    "rapid.control": "rapid.board.control",
    "rapid.control.keeper": "rapid.board.control.backup",
    "rapid.control.rubintv": "rapid.board.control.rubintv_commands",
    "rapid.control.spelling": "rapid.board.control.rubintv_protocol",
    "rapid.definitions.exposure.corrections": "rapid.definitions.exposure.header_corrections",
    "rapid.definitions.exposure.read_out": "rapid.definitions.exposure.skipped_detectors",
    "rapid.definitions.exposure.spelled_fields": "rapid.definitions.exposure.identifier_fields",
    "rapid.definitions.exposure.spellings": "rapid.definitions.exposure.identifier_parsing",
    "rapid.definitions.exposure.values": "rapid.definitions.exposure.header_values",
    "rapid.definitions.patterns.placement": "rapid.definitions.patterns.worker_pinning",
    "rapid.definitions.patterns.visits": "rapid.definitions.patterns.phases",
    "rapid.outside.arrival.ranged": "rapid.outside.arrival.range_reader",
    "rapid.outside.butler.contents": "rapid.outside.butler.table_conversion",
    "rapid.outside.butler.middleware": "rapid.outside.butler.lazy_import",
    "rapid.definitions.exposure.stored_facts": "rapid.definitions.exposure.stored_metadata",
    "rapid.dispatch": "rapid.board.dispatch",
    "rapid.dispatch.async_board": "rapid.board.dispatch.board",
    "rapid.dispatch.blocking_board": "rapid.board.dispatch.board",
    "rapid.dispatch.talk": "rapid.board.dispatch.redis_operation",
    "rapid.dispatch.worker_facts": "rapid.board.dispatch.worker_stats",
    "rapid.display.alerts": "rapid.display.api.alerts",
    "rapid.display.archive": "rapid.display.live.archive",
    "rapid.display.asked": "rapid.display.api.query_checks",
    "rapid.display.available_roles": "rapid.display.live.available_roles",
    "rapid.display.bad_inputs": "rapid.display.api.calibrations.exclusions",
    "rapid.display.calibrations": "rapid.display.api.calibrations",
    "rapid.display.calibrations.assemble": "rapid.display.api.calibrations.verification_views",
    "rapid.display.calibs": "rapid.display.api.calibrations.masters",
    "rapid.display.cameras": "rapid.display.api.cameras",
    "rapid.display.campaigns": "rapid.display.api.campaigns",
    "rapid.display.catalogue": "rapid.display.live.metric_catalogue",
    "rapid.display.cluster": "rapid.display.api.cluster",
    "rapid.display.drawing": "rapid.display.api.detector_selection",
    "rapid.display.exclusions": "rapid.display.api.exclusions",
    "rapid.display.files": "rapid.display.api.files",
    "rapid.display.first_word": "rapid.display.live.provisional_verdict",
    "rapid.display.focus": "rapid.display.api.focus",
    "rapid.display.hub": "rapid.display.live.broadcast",
    "rapid.display.images.darkroom": "rapid.display.images.image_cache",
    "rapid.display.images.develop": "rapid.display.images.image_process",
    "rapid.display.images.full_resolution": "rapid.display.images.image_cache",
    "rapid.display.images.full_resolution_process": "rapid.display.images.image_process",
    "rapid.display.images.place_routes": "rapid.display.images.position_routes",
    "rapid.display.last_image": "rapid.display.live.image_age",
    "rapid.display.night_csv": "rapid.display.api.night_csv",
    "rapid.display.nightlog": "rapid.display.api.nightlog",
    "rapid.display.page_addresses": "rapid.display.pages.url_parameters",
    "rapid.display.parameters": "rapid.display.api.unknown_parameters",
    "rapid.display.query_checks": "rapid.display.api.query_checks",
    "rapid.display.reader": "rapid.display.live.reader",
    "rapid.display.report": "rapid.display.pages.report",
    "rapid.display.rows": "rapid.display.live.table_rows",
    "rapid.display.shared_answers": "rapid.display.live.single_flight",
    "rapid.display.sources": "rapid.display.live.backend_health",
    "rapid.display.staff": "rapid.display.live.available_roles",
    "rapid.display.summaries": "rapid.display.live.summaries",
    "rapid.display.timeline": "rapid.display.live.processing_timeline",
    "rapid.display.tracks": "rapid.display.live.exposure_state",
    "rapid.display.trends": "rapid.display.api.trends",
    "rapid.display.watch_pages": "rapid.display.pages.routes",
    "rapid.exclusions": "rapid.stores.exclusions",
    "rapid.exposure": "rapid.definitions.exposure",
    "rapid.exposure.pairs": "payloads.focus.pairs",
    "rapid.gather.binned_images": "payloads.focal_plane.binned_images",
    "rapid.gather.field": "payloads.focal_plane.field",
    "rapid.gather.kernels": "payloads.focal_plane.kernels",
    "rapid.gather.mosaic": "payloads.focal_plane.mosaic",
    "rapid.gather.movie": "payloads.focal_plane.movie",
    "rapid.gather.pieces": "payloads.focal_plane.binned_images",
    "rapid.gather.plots": "payloads.focal_plane.plots",
    "rapid.gather.pyramid": "payloads.focal_plane.pyramid",
    "rapid.gather.rollup": "rapid.stores.nightlog.rollup",
    "rapid.gather.sky_angles": "payloads.focal_plane.sky_angles",
    "rapid.gather.stretch": "payloads.focal_plane.stretch",
    "rapid.gather.studio": "rapid.gather.plot_queue",
    "rapid.gather.studio_child": "rapid.gather.plot_process",
    "rapid.gather.studio_models": "rapid.gather.plot_messages",
    "rapid.gather.visit_summary": "payloads.focal_plane.visit_summary",
    "rapid.gather.whiskers": "payloads.focal_plane.whiskers",
    "rapid.head.acting": "rapid.head.requests.decide_calibs",
    "rapid.head.after_runs": "rapid.head.services.run_plans",
    "rapid.head.afterburners": "rapid.head.services.afterburners",
    "rapid.head.alerts.outside_values": "rapid.head.alerts.external_values",
    "rapid.head.answers": "rapid.head.requests.answers",
    "rapid.head.assemble": "rapid.head.exposures",
    "rapid.head.build_inputs": "rapid.head.calibs.build_inputs",
    "rapid.head.building": "rapid.head.requests.build_calib",
    "rapid.head.builds": "rapid.head.calibs.builds",
    "rapid.head.campaign": "rapid.head.requests.campaign",
    "rapid.head.failures": "rapid.head.services.failures",
    "rapid.head.fulfil": "rapid.head.requests.fulfil",
    "rapid.head.fulfilment": "rapid.head.requests.request_handler",
    "rapid.head.gate": "rapid.head.requests.wait_for_exposures",
    "rapid.head.intake": "rapid.head.requests.accept",
    "rapid.head.known": "rapid.head.requests.known_exposures",
    "rapid.head.lost_results": "rapid.head.services.lost_results",
    "rapid.head.members": "rapid.head.requests.find_exposures",
    "rapid.head.moved_raws": "rapid.head.services.moved_raws",
    "rapid.head.open_requests": "rapid.head.requests.open_requests",
    "rapid.head.orders": "rapid.head.services.cluster_orders",
    "rapid.head.posted_raws": "rapid.head.exposures",
    "rapid.head.processing": "rapid.head.requests.process_exposures",
    "rapid.head.redo_plan": "rapid.head.requests.redo_plan",
    "rapid.head.redoing": "rapid.head.requests.redo",
    "rapid.head.requests.cluster_orders": "rapid.head.services.cluster_orders",
    "rapid.head.requests.context": "rapid.head.requests.request_handler",
    "rapid.head.requests.fulfilment": "rapid.head.requests.request_handler",
    "rapid.head.requests.serve": "rapid.head.requests.request_server",
    "rapid.head.run_plans": "rapid.head.services.run_plans",
    "rapid.head.shedding": "rapid.head.decide",
    "rapid.head.targets": "rapid.head.requests.batches",
    "rapid.http_call": "rapid.base.http.http_client",
    "rapid.http_server": "rapid.base.http.http_server",
    "rapid.ingest.archived": "rapid.ingest.already_ingested",
    "rapid.ingest.butler_thread": "rapid.ingest.butler_writer",
    "rapid.ingest.desk": "rapid.ingest.butler_writer",
    "rapid.ingest.door": "rapid.ingest.http",
    "rapid.ingest.feeds": "rapid.ingest.sources",
    "rapid.ingest.inspect_file": "rapid.ingest.inspect_raw",
    "rapid.ingest.ledger": "rapid.ingest.outcomes",
    "rapid.ingest.look": "rapid.ingest.inspect_raw",
    "rapid.ingest.tree": "rapid.ingest.other_files",
    "rapid.ingest.triggered": "rapid.ingest.butler_source",
    "rapid.kafka": "rapid.outside.kafka",
    "rapid.known_names": "rapid.base.text.known_names",
    "rapid.line_process": "rapid.base.runtime.line_process",
    "rapid.metrics": "rapid.definitions.metrics",
    "rapid.next_visit": "rapid.board.next_visit",
    "rapid.next_visit.desk": "rapid.board.next_visit.announcements",
    "rapid.nightlog": "rapid.stores.nightlog",
    "rapid.nightlog.chart": "payloads.night.chart",
    "rapid.nightlog.sun": "payloads.night.sun",
    "rapid.numbers_of_tables": "rapid.base.text.table_numbers",
    "rapid.offline": "rapid.base.runtime.offline",
    "rapid.on_use": "rapid.base.runtime.lazy_modules",
    "rapid.open_files": "rapid.base.runtime.open_files",
    "rapid.operations": "rapid.stores.results.orders",
    "rapid.outage": "rapid.base.runtime.outage",
    "rapid.patterns": "rapid.definitions.patterns",
    "rapid.patterns.plot": "payloads.focal_plane.detectors",
    "rapid.pause": "rapid.base.runtime.backoff",
    "rapid.pipeline": "rapid.definitions.pipeline",
    "rapid.plain_text": "rapid.base.text.plain_text",
    "rapid.plugins": "rapid.base.runtime.plugins",
    "rapid.process_start": "rapid.base.runtime.process_start",
    "rapid.products": "rapid.stores.products",
    "rapid.provenance": "rapid.stores.calibs.affected",
    "rapid.butler.place": "rapid.outside.butler.uris",
    "rapid.outside.butler.place": "rapid.outside.butler.uris",
    "rapid.publish.bucket": "rapid.publish.rubintv.bucket",
    "rapid.publish.catalogue": "rapid.publish.rubintv.channels",
    "rapid.publish.cluster": "rapid.publish.rubintv.cluster_status",
    "rapid.publish.decide": "rapid.publish.rubintv.decide",
    "rapid.publish.keys": "rapid.publish.rubintv.keys",
    "rapid.publish.models": "rapid.publish.rubintv.models",
    "rapid.publish.mount": "rapid.publish.mount_motion",
    "rapid.publish.mount_motion.afterburner": "rapid.publish.mount_motion",
    "rapid.publish.mount_motion.influx": "rapid.outside.telemetry.influx",
    "rapid.publish.mount_motion.models": "rapid.outside.telemetry.models",
    "rapid.publish.night": "rapid.publish.rubintv.night",
    "rapid.publish.pictures": "payloads.focal_plane.timeline",
    "rapid.publish.report": "rapid.publish.rubintv.night_report",
    "rapid.publish.rubintv.parcels": "rapid.publish.rubintv.publisher",
    "rapid.publish.sinks": "rapid.publish.destinations",
    "rapid.publish.status": "rapid.board.publishing.status",
    "rapid.publish.store": "rapid.board.publishing.store",
    "rapid.requests": "rapid.board.requests",
    "rapid.requests.combine": "payloads.focus.exposures",
    "rapid.requests.faults": "rapid.board.requests.errors",
    "rapid.results": "rapid.stores.results",
    "rapid.results.afterburned": "rapid.stores.results.missing_afterburner",
    "rapid.results.damaged": "rapid.stores.results.damaged_rows",
    "rapid.results.uses": "rapid.stores.results.calib_uses",
    "rapid.roles": "rapid.system",
    "rapid.roles.health": "rapid.base.http.health",
    "rapid.roles.preparing": "rapid.system.preparation",
    "rapid.sinks": "rapid.publish.metric_stores",
    "rapid.sinks.catalogue": "rapid.definitions.metrics",
    "rapid.sinks.http_call": "rapid.base.http.http_client",
    "rapid.site_files": "rapid.base.text.site_files",
    "rapid.telemetry": "rapid.outside.telemetry",
    "rapid.telemetry.mount": "payloads.mount.metrics",
    "rapid.templates": "rapid.stores.calibs",
    "rapid.templates.inputs": "payloads.difference.inputs",
    "rapid.trends": "rapid.stores.trends",
    "rapid.trends.fold": "rapid.stores.trends.update",
    "rapid.trends.models": "payloads.trend.models",
    "rapid.trends.packing": "rapid.stores.trends.arrays",
    "rapid.trends.plot": "payloads.trend.plot",
    "rapid.trends.policy": "payloads.trend.policy",
    "rapid.trends.simulate": "replay.simulated.trends",
    "rapid.trends.table": "payloads.trend.table",
    "rapid.trends.watch": "rapid.stores.trends.search",
    "rapid.typed_text": "rapid.base.text.pasted_text",
    "rapid.verdict": "payloads.verdict",
    "rapid.verdict.models": "payloads.verdict.verdict",
    "rapid.verification": "payloads.verification",
    "rapid.wiring": "rapid.system",
    "rapid.wiring.health": "rapid.base.http.health",
    "rapid.wiring.ingesting": "rapid.system.ingest",
    "rapid.wiring.lifeline": "rapid.system.supervisor_pipe",
    "rapid.wiring.publishing": "rapid.system.publish",
    "rapid.wiring.roles": "rapid.system.run",
    "rapid.wiring.telemetry": "rapid.system.mount_motion",
    "rapid.worker.preparing": "rapid.worker.preloads",
    "rapid.wrong_values": "rapid.base.text.validation_errors",
    "rapid.yaml_text": "rapid.base.text.yaml_text",
    "replay.announced": "replay.recording.announced_visits",
    "replay.asked": "replay.checking.same_requests",
    "replay.check": "replay.checking.compare",
    "replay.clock": "replay.playing.clock",
    "replay.commit": "replay.playing.inject_faults",
    "replay.control": "replay.playing.control",
    "replay.corners": "replay.simulated.corner_donuts",
    "replay.dead_letters": "replay.recording.dead_letters",
    "replay.delivered": "replay.recording.delivered",
    "replay.door": "replay.playing.direct_source",
    "replay.events": "replay.recording.events",
    "replay.fault_check": "replay.playing.fault_check",
    "replay.fault_files": "replay.playing.fault_files",
    "replay.faults": "replay.playing.faults",
    "replay.fits_writer": "replay.simulated.fits_writer",
    "replay.headers": "replay.simulated.headers",
    "replay.incident": "replay.recording.incident",
    "replay.invariants": "replay.checking.invariants",
    "replay.keep": "replay.recording.kept_pixels",
    "replay.kernels": "replay.simulated.kernels",
    "replay.live": "replay.recording.live",
    "replay.misbehave": "replay.playing.misbehaving_payload",
    "replay.night_time": "replay.playing.night_time",
    "replay.nightbook": "replay.checking.golden_nights",
    "replay.outcome": "replay.recording.outcome",
    "replay.pace": "replay.playing.machine_speed",
    "replay.plan": "replay.simulated.plan",
    "replay.planned": "replay.simulated.recording_of_plan",
    "replay.play": "replay.playing.player",
    "replay.playing.bucket_gate": "replay.playing.bucket_proxy",
    "replay.playing.keep_pace_with_system": "replay.playing.exposure_limit",
    "replay.processes": "replay.playing.processes",
    "replay.progress": "replay.playing.progress",
    "replay.promises": "replay.checking.invariant_questions",
    "replay.queueing": "replay.recording.queueing",
    "replay.record": "replay.recording.recorder",
    "replay.regenerate": "replay.recording.regenerate",
    "replay.render": "replay.simulated.render",
    "replay.report": "replay.checking.report",
    "replay.rice_encoder": "replay.simulated.rice_encoder",
    "replay.runs": "replay.checking.compare_runs",
    "replay.s3_gate": "replay.playing.bucket_proxy",
    "replay.seen": "replay.recording.arrivals",
    "replay.simulate": "replay.simulated.night",
    "replay.subject": "replay.recording.incident_subject",
    "replay.surroundings": "replay.recording.settings_of_night",
    "replay.system": "replay.playing.system",
    "replay.targets": "replay.playing.targets",
    "replay.truth": "replay.simulated.truth",
    "replay.turnstile": "replay.playing.exposure_limit",
    "replay.witness": "replay.playing.board_events",
}

FORMER_NAMES = {
    "payloads.analyses": {"entries_of": "rapid.base.runtime.plugins:list_entry_points"},
    "payloads.plugin": {"FixedDocument": "rapid.documents:FrozenModel"},
    "payloads.trend.models": {"SeriesFacts": "SeriesSummary", "SeriesNumbers": "SeriesArrays"},
    "payloads.trend.search": {"clusters": "payloads.trend.findings:cluster_findings"},
    "payloads.verdict.image_quality": {"GuideStar": "payloads.verdict.contributions:GuideStar"},
    "payloads.verdict.verdict": {"FixedDocument": "rapid.documents:FrozenModel", "Require": "LimitedQuantity"},
    "rapid.base.http.access": {
        "ErrorFacts": "rapid.base.http.error_responses:ErrorDetails",
        "ErrorAnswer": "ErrorResponse",
    },
    "rapid.base.http.health": {"Health": "HealthChecks", "health_app": "make_health_app"},
    "rapid.base.http.http_client": {"Caller": "HttpClient", "Answer": "HttpResponse"},
    "rapid.base.runtime.backoff": {"growing_pauses": "backoff_delays"},
    "rapid.base.runtime.line_process": {"NoAnswerError": "ChildProcessFailedError"},
    "rapid.base.runtime.lru_cache": {"Recent": "LruCache"},
    "rapid.base.runtime.plugins": {"entries_of": "list_entry_points"},
    "rapid.board.campaign.missing_results": {"HolesReport": "MissingResultsReport", "Hole": "MissingResults"},
    "rapid.board.campaign.named_exposures": {"KnownExposures": "ExposureLookup"},
    "rapid.board.campaign.plan": {"Candidate": "CampaignExposure"},
    "rapid.board.control.backup": {"ControlKeeper": "ControlBackup"},
    "rapid.board.control.http": {"PatternFacts": "PatternDescription"},
    "rapid.board.control.rubintv_commands": {"RubinTVDoor": "RubinTVCommands"},
    "rapid.board.control.rubintv_protocol": {"Control": "RubinTVControl"},
    "rapid.board.dispatch.board": {"Board": "JobQueue", "AsyncBoard": "AsyncJobQueue"},
    "rapid.board.dispatch.commands": {"BoardCommands": "JobQueueCommands"},
    "rapid.board.dispatch.event_pace": {"EventPace": "EventThrottle"},
    "rapid.board.dispatch.marked_positions": {"MarkedPlace": "MarkedPosition"},
    "rapid.board.dispatch.models": {"BoardStatus": "JobQueueStatus", "BoardTime": "JobQueueTime"},
    "rapid.board.dispatch.redis_operation": {"patiently": "with_retries", "Talk": "RedisOperation"},
    "rapid.board.dispatch.redo": {"NotRedone": "RedoSkipped"},
    "rapid.board.dispatch.settings": {"BoardSettings": "JobQueueSettings"},
    "rapid.board.dispatch.unavailable_stores": {"SilentStore": "UnavailableStore"},
    "rapid.board.dispatch.worker_stats": {"WorkerFacts": "WorkerStats"},
    "rapid.board.next_visit.announcements": {"VisitDesk": "VisitAnnouncements"},
    "rapid.board.next_visit.store": {"VisitNews": "VisitUpdate"},
    "rapid.board.publishing.status": {"DeadParcel": "UndeliveredMessage"},
    "rapid.board.requests.calib_actions": {"CalibStanding": "CalibStatus"},
    "rapid.board.requests.completion": {"Lacking": "MissingInputs"},
    "rapid.board.requests.message": {"Message": "RequestModel"},
    "rapid.board.requests.pushed": {"PUSHED": "PUSHED_LISTS"},
    "rapid.board.requests.selection": {"Kind": "RequestKind"},
    "rapid.board.requests.store": {"RequestBoard": "RequestQueue", "AsyncRequestBoard": "AsyncRequestQueue"},
    "rapid.client": {
        "AsyncRequestBoard": "AsyncRequestQueue",
        "RequestBoard": "RequestQueue",
        "Awaited": "AsyncClient",
        "AwaitedSession": "AsyncSession",
        "Blocking": "BlockingClient",
        "why_no_answer": "explain_timeout",
        "wait_for_place": "rapid.board.dispatch.marked_positions:wait_for_position",
        "MarkedPlace": "rapid.board.dispatch.marked_positions:MarkedPosition",
        "patiently": "rapid.board.dispatch.redis_operation:with_retries",
        "Talk": "rapid.board.dispatch.redis_operation:RedisOperation",
    },
    "rapid.client.tables": {"without_login": "rapid.base.text.plain_text:strip_credentials"},
    "rapid.definitions.camera.models": {"Purpose": "DetectorPurpose", "FixedDocument": "rapid.documents:FrozenModel"},
    "rapid.definitions.camera.store": {
        "folder_files": "rapid.base.text.site_files:list_yaml_files",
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
        "is_build": "is_calib_build_pipeline",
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
        "misspelt": "rapid.base.text.known_names:find_misspelled",
        "entries_of": "rapid.base.runtime.plugins:list_entry_points",
    },
    "rapid.display.api.campaigns.routes": {"CampaignDoor": "CampaignService"},
    "rapid.stores.trends.feed": {"TrendFeed": "TrendUpdater"},
    "rapid.display.headline": {"Staff": "AvailableRoles"},
    "rapid.display.images.image_cache": {
        "Darkroom": "ImageCache",
        "Developed": "CachedImage",
        "DevelopError": "ImageNotMadeError",
    },
    "rapid.display.images.image_process": {"Developer": "ImageMaker"},
    "rapid.display.images.models": {"DevelopTask": "ImageTask", "DevelopAnswer": "ImageResponse"},
    "rapid.display.images.routes": {"Pyramids": "rapid.display.images.pyramids:Pyramids"},
    "rapid.documents": {
        "FixedDocument": "FrozenModel",
        "Document": "NoExtraFieldsModel",
        "FiniteDocument": "FiniteFrozenModel",
    },
    "rapid.gather.plot_messages": {"StudioTask": "PlotProcessTask", "StudioAnswer": "PlotProcessResponse"},
    "rapid.gather.plot_process": {"Artist": "PlotMaker"},
    "rapid.gather.plot_queue": {"Studio": "PlotQueue", "StudioMetrics": "PlotQueueMetrics"},
    "rapid.head.alerts.external_values": {"OutsideValues": "ExternalValueReader"},
    "rapid.head.decide": {"Waits": "GatherTimeouts"},
    "rapid.head.requests.find_exposures": {"Members": "MemberTracker"},
    "rapid.head.requests.known_exposures": {"KnownExposure": "LocatedExposure", "KnownExposures": "ExposureFinder"},
    "rapid.head.services.failures": {"FailureKeeper": "FailureRecorder"},
    "rapid.head.requests": {"RequestDesk": "rapid.head.requests.request_server:RequestServer"},
    "rapid.head.requests.analysis_messages": {"AnalysisOrder": "AnalysisTask"},
    "rapid.head.requests.batches": {"Stage": "BatchStage", "Target": "RequestBatch"},
    "rapid.head.requests.build_calib": {"Means": "rapid.head.requests.request_context:RequestContext"},
    "rapid.head.services.cluster_orders": {"OrderDesk": "ClusterOrderRunner"},
    "rapid.head.requests.process_exposures": {"Processing": "ExposureProcessor"},
    "rapid.head.requests.request_handler": {"Fulfilment": "RequestHandler"},
    "rapid.head.requests.request_server": {"RequestDesk": "RequestServer"},
    "rapid.head.requests.wait_for_exposures": {"Gate": "ExposureWait"},
    "rapid.ingest.butler_writer": {"IngestDesk": "ButlerWriter"},
    "rapid.ingest.http": {"DoorSettings": "NotificationSettings", "IngestDoor": "NotificationEndpoint"},
    "rapid.outside.arrival.arrival_filter": {"Door": "ArrivalFilter"},
    "rapid.outside.arrival.decided_files": {"SettledFiles": "DecidedFiles"},
    "rapid.outside.butler.calibs": {"CalibShelf": "CalibDatasets"},
    "rapid.outside.butler.output": {"ResultsShelf": "ResultDatasets"},
    "rapid.outside.butler.raws": {"RawShelf": "RawDatasets"},
    "rapid.publish.delivery": {
        "Changes": "DeliveryLedger",
        "COUNT_S": "COUNT_INTERVAL_S",
        "Former": "LegacyDeliveryState",
        "Had": "DeliveryCheckpoint",
        "N_SLICE": "CHUNK_SIZE",
        "Parcel": "OutboxMessage",
    },
    "rapid.publish.outbox": {"LaterError": "rapid.publish.messages:DeferredError", "Parcel": "OutboxMessage"},
    "rapid.publish.mount_motion": {"__path__": "rapid.outside.telemetry:__path__"},
    "rapid.publish.rubintv": {
        "BucketDestination": "rapid.publish.rubintv.publisher:BucketDestination",
        "RubinTVPublisher": "rapid.publish.rubintv.publisher:RubinTVPublisher",
    },
    "rapid.stores.calibs.store": {
        "CalibFacts": "CalibMetadata",
        "InForce": "rapid.stores.calibs.chooser:ValidCalibs",
        "ValidCalibs": "rapid.stores.calibs.chooser:ValidCalibs",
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
    "rapid.stores.nightlog.report_models": {
        "Gap": "payloads.night.models:Gap",
        "SeriesPoint": "payloads.night.models:SeriesPoint",
    },
    "rapid.stores.nightlog.rollup": {"Spread": "payloads.night.rollup:Spread"},
    "rapid.stores.products.store": {
        "path_of": "url_to_path",
        "without_login": "rapid.base.text.plain_text:strip_credentials",
    },
    "rapid.stores.results.changes": {"Changes": "DeliveryLedger"},
    "rapid.stores.results.models": {
        "Document": "rapid.documents:NoExtraFieldsModel",
        "LONGEST_REASON": "MAX_REASON_LENGTH",
        "StoredFacts": "StoredMetadata",
        "is_of_sky": "is_on_sky",
    },
    "rapid.stores.results.store": {
        "BATCH": "BATCH_COLUMNS",
        "FACTS": "IDENTITY_COLUMNS",
        "LONGEST_REASON": "MAX_REASON_LENGTH",
        "alike": "match_record",
        "document_of": "record_to_document",
        "equal": "match_values",
        "naive": "to_naive_utc",
        "record_of": "row_to_record",
        "row_of": "record_to_row",
        "text_of": "cast_to_text",
        "finite": "rapid.base.text.json_text:replace_non_finite",
        "note_change": "rapid.stores.results.changes_schema:count_change",
        "note_for_trends": "rapid.stores.results.trend_schema:queue_for_trends",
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
    "rapid.system.supervisor_pipe": {"Lifeline": "SupervisorPipe"},
    "replay.checking.invariants": {"Accountant": "RawStateChecker"},
    "replay.cli": {"register": "rapid.cli.commands:add_replay_commands"},
    "replay.playing.board_events": {"Witness": "QueueEventFollower", "Heard": "QueueEventHistory"},
    "replay.playing.bucket_proxy": {"S3Gate": "BucketProxy"},
    "replay.playing.direct_source": {"DoorSource": "DirectSource"},
    "replay.playing.exposure_limit": {"Turnstile": "ExposureLimit"},
    "replay.playing.targets": {"SystemDoor": "SystemTarget"},
    "replay.recording": {
        "PixelKind": "replay.recording.models:PixelKind",
        "NightSystem": "replay.recording.models:NightSystem",
        "SlowJob": "replay.recording.models:SlowJob",
        "Wait": "replay.recording.models:Wait",
        "Incident": "replay.recording.models:Incident",
        "Manifest": "replay.recording.models:Manifest",
        "ResultTable": "replay.recording.models:ResultTable",
        "SummaryFacts": "replay.recording.models:RecordedSummary",
        "Recording": "replay.recording.models:Recording",
    },
    "rapid.publish.rubintv.decide": {"row_of": "make_row"},
    "replay.simulated.fits_writer": {
        "CARD": "rapid.definitions.exposure.fits_cards:CARD_BYTES",
        "BLOCK": "BLOCK_BYTES",
        "write_whole": "write_atomically",
    },
}
"""For each module, the current name of each object that was renamed or moved, by its former name.

A current name of the form ``module:name`` is in another module. An entry for ``__path__`` lets a package that has become
a single module still import its former submodules.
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


def _with_former_names(spec: ModuleSpec) -> ModuleSpec:
    """Return a module spec whose loader adds the module's entries in `FORMER_NAMES` and `FORMER_KEYWORDS`."""
    loader: Any = spec.loader
    execute = loader.exec_module

    def exec_module(module: ModuleType) -> None:
        execute(module)
        current_names, keywords = FORMER_NAMES.get(spec.name, {}), FORMER_KEYWORDS.get(spec.name, {})

        def get_attribute(name: str) -> Any:
            if name not in current_names:
                raise AttributeError(f"module {spec.name!r} has no attribute {name!r}")
            target = current_names[name]
            value = resolve_name(target if ":" in target else f"{spec.name}:{target}")
            return _accept_former_keywords(value, keywords[name]) if name in keywords else value

        for name in keywords.keys() & vars(module).keys():
            setattr(module, name, _accept_former_keywords(getattr(module, name), keywords[name]))
        module.__dict__.setdefault("__getattr__", get_attribute)

    loader.exec_module = exec_module
    return spec


class FormerNames(MetaPathFinder):
    """Finds modules by their former names."""

    def find_spec(
        self, fullname: str, path: Sequence[str] | None = None, target: ModuleType | None = None
    ) -> ModuleSpec | None:
        """Return the specification of a module that has moved or has former names; None for other modules."""
        del target
        if fullname in FORMER_NAMES or fullname in FORMER_KEYWORDS:
            spec = PathFinder.find_spec(fullname, path)
            return None if spec is None else _with_former_names(spec)
        current = find_current_name(fullname)
        return None if current is None else ModuleSpec(fullname, _AliasLoader(current))


def install() -> None:
    """Enable imports by former names in this process."""
    if not any(isinstance(finder, FormerNames) for finder in sys.meta_path):
        # Put it first: otherwise, the usual finders would load the modules of a renamed package a second time.
        sys.meta_path.insert(0, FormerNames())

"""The fixture and marker ``rapid_night``, which play a small night through the real system to test a payload.

pytest finds it when Rapid Analysis is installed. The roles and a Valkey are separate processes in the
test's temporary folder. A payload given to the marker is registered only for them. See docs/howto/replay.md.
"""

import inspect
import math
import os
import sys
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from functools import cached_property
from pathlib import Path
from typing import TYPE_CHECKING, Any

import pytest

from rapid.stores.results.store import open_results_in

if TYPE_CHECKING:
    from replay.recording.models import OutputTable, RecordedSummary, Recording
    from replay.simulated.plan import PlannedExposure

__all__ = ["PlayedNight", "play_night", "rapid_night"]

MARKER = "rapid_night"

CAMERA = "MiniCam9"
CAMERA_YAML = f"""
name: {CAMERA}
base: TestCam205
only: R22
code: MN
"""
"""A small test camera with nine CCDs of 250 x 248 pixels, whose exposures take a second to process on two cores."""

MARKER_DEFAULTS: dict[str, Any] = {
    "plan": None,
    "recording": None,
    "archive": None,
    "camera": None,
    "exposures": 2,
    "payload": None,
    "after": ("assemble",),
    "config": None,
    "workers": 1,
    "rate": math.inf,
    "seed": None,
    "settings": None,
    "telemetry": None,
    "stall_s": 120.0,
    "strict": True,
}
"""Options of the marker, with their defaults."""

ACCEPT_OPTION = "--rapid-accept"
REPORT_FILE = "report.html"

_configs: list[pytest.Config] = []
"""The running pytest sessions; a test may run another one."""

_pending_notes: list[str] = []
"""What the running test has compared and left out, until it is put into the test's report."""


def pytest_addoption(parser: pytest.Parser) -> None:
    """Add the option that accepts changed results."""
    parser.addoption(
        ACCEPT_OPTION, action="store_true", help="Store the results of played nights as the expected ones."
    )


def pytest_configure(config: pytest.Config) -> None:
    """Register the marker."""
    _configs.append(config)
    config.add_cleanup(lambda: _configs.remove(config))
    config.addinivalue_line(
        "markers",
        f"{MARKER}(plan, recording, camera, exposures, payload, after, config, workers, rate, seed, settings, telemetry, "
        "stall_s, strict, archive): the night that fixture rapid_night plays through the real system",
    )


@pytest.hookimpl(tryfirst=True)
def pytest_runtest_makereport(item: pytest.Item) -> None:
    """Put the notes into the test's properties, which also reach the main process of pytest-xdist."""
    item.user_properties.extend((MARKER, note) for note in _pending_notes)
    _pending_notes.clear()


def pytest_terminal_summary(terminalreporter: "pytest.TerminalReporter") -> None:
    """List what the passed tests have left out."""
    lines = []
    for report in terminalreporter.getreports("passed"):
        if notes := dict.fromkeys(note for name, note in report.user_properties if name == MARKER):
            lines += [report.nodeid, *(f"  {note}" for note in notes)]
    if lines:
        terminalreporter.section(f"{MARKER}: what was compared, and what was left out")
        terminalreporter.write_line("\n".join(lines))


@dataclass
class PlayedNight:
    """The results of a night.

    Attributes
    ----------
    failures
        Jobs that failed permanently: rows of the results store, with ``code`` and ``message``. Failed optional steps
        follow, with the code ``step_failed``.
    folder
        Raws, products, results and logs of the system.
    """

    _played: "Recording"
    failures: list[dict[str, Any]]
    folder: Path
    pipeline: str | None = None
    truth: "Mapping[int, PlannedExposure]" = field(default_factory=dict)
    _publish: "Callable[[], list[OutputTable]]" = list

    @cached_property
    def recording(self) -> "Recording":
        """Results, summaries, outputs and invariants, as `rapid replay check` compares them.

        A simulated night is published only when this is first read, because most tests never look at the outputs.
        """
        self._played.outputs += self._publish()
        return self._played

    def assert_matches(
        self,
        expected: str | Path | None = None,
        *,
        tolerances: str | Path | None = None,
        orchestration_only: bool = False,
    ) -> None:
        """Fail the test unless the night has the expected results. With ``pytest --rapid-accept``, store them instead.

        Parameters
        ----------
        expected
            The recording with the expected results; by default the one that was played.
        tolerances
            A YAML file; by default ``tolerances.yaml`` in the expected recording's folder, if there is one.
        orchestration_only
            Whether to compare only what was processed and how it ended, and no values.
        """
        from rapid.errors import RapidError
        from replay.checking.expected_results import accept_replay, check_replay
        from replay.checking.report import describe_scope, render_html, render_text
        from replay.recording.pictures import draw_pictures

        __tracebackhide__ = True
        source = expected or self.recording.source
        if source is None:
            raise TypeError("a simulated night needs the path of its expected results")
        advice = f"To store the present results as the expected ones, run pytest with {ACCEPT_OPTION}."

        if _configs and _configs[-1].getoption(ACCEPT_OPTION):
            accept_replay(Path(source), self.recording)
            return
        try:
            allowed = Path(tolerances) if tolerances else None
            report = check_replay(Path(source), self.recording, allowed, orchestration_only=orchestration_only)
        except RapidError as error:
            raise AssertionError(f"{error.message}. {advice}") from None

        if report.is_inconclusive or not report.is_good:
            lacking = {now.exposure for _, now in report.changed_verdicts} - {
                one.exposure for one in self.recording.pictures
            }
            self.recording.pictures += draw_pictures(self.folder / "data", self.recording.manifest.camera, lacking)
            (self.folder / REPORT_FILE).write_text(render_html(report), encoding="utf-8")
            raise AssertionError(f"{render_text(report)}\n\nThe report is {self.folder / REPORT_FILE}. {advice}")
        _pending_notes.extend([describe_scope(report), *report.notes])

    def metric(self, name: str, *, pipeline: str | None = None) -> dict[tuple[int, int], Any]:
        """Return a metric by exposure id and detector number, from the pipeline of the marker's payload if it has one.

        Raises
        ------
        KeyError
            Raised if no result has it; the message lists the known metrics.
        """
        selected = pipeline or self.pipeline
        tables = [table for table in self._played.results if selected in {None, table.pipeline}]
        values = {
            (table.exposure, detector): table.metrics[name][index]
            for table in tables
            if name in table.metrics
            for index, detector in enumerate(table.detectors)
        }
        if not values:
            names = sorted({metric for table in tables for metric in table.metrics})
            raise KeyError(
                f"no result has {name}; failed: {self.describe_failures()}; there are: {', '.join(names) or 'none'}"
            )
        return values

    @property
    def summaries(self) -> "list[RecordedSummary]":
        """The newest summary of each exposure and pipeline."""
        return self._played.summaries

    @property
    def is_complete(self) -> bool:
        """Whether every detector of every exposure has a result."""
        return bool(self.summaries) and all(summary.is_complete for summary in self.summaries)

    def describe_failures(self) -> str:
        """Return a one-line description of the failed jobs."""
        messages = sorted({f"{row['code']}: {row['message']}" for row in self.failures})
        return "; ".join(messages[:3]) or "nothing"


@pytest.fixture
def rapid_night(request: pytest.FixtureRequest, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> PlayedNight:
    """Play the night that the test's marker ``rapid_night`` describes, and return its results."""
    marker = request.node.get_closest_marker(MARKER)
    keywords = dict(marker.kwargs) if marker else {}
    unknown = sorted(set(keywords) - set(MARKER_DEFAULTS))
    if unknown or (marker and marker.args):
        pytest.fail(
            f"marker {MARKER}: takes keywords {', '.join(MARKER_DEFAULTS)}; got {unknown or marker.args}", pytrace=False
        )
    return play_night(tmp_path / "night", monkeypatch, **keywords)


def play_night(folder: Path, monkeypatch: pytest.MonkeyPatch, **options: Any) -> PlayedNight:
    """Play a night in a new folder. The options and their defaults are those of the marker."""
    from rapid.errors import RapidError
    from replay.playing.night import replay_night
    from replay.playing.system import ReplaySystem, SystemOptions
    from replay.recording.dead_letters import list_failed_steps

    if unknown := sorted(options.keys() - MARKER_DEFAULTS.keys()):
        raise TypeError(f"play_night has no option {', '.join(unknown)}")
    options = MARKER_DEFAULTS | options

    definitions = folder.with_name(f"{folder.name}-definitions")
    definitions.mkdir(parents=True)
    try:
        night = _load_night(definitions, monkeypatch, options)
        pipeline = (
            _register_payload(definitions, monkeypatch, options, night) if options["payload"] is not None else None
        )
        settings = dict(options["settings"] or {})
        if options["telemetry"]:
            settings["telemetry"] = _serve_telemetry(definitions, options["telemetry"], night, settings)
        systems: list[ReplaySystem] = []
        is_compared = options["recording"] is not None
        replayed = replay_night(
            night,
            folder,
            rate=options["rate"],
            options=SystemOptions(n_workers=options["workers"], settings=settings or None, with_outputs=is_compared),
            on_end=systems.append,
            stall_s=options["stall_s"],
        )
    except RapidError as error:
        pytest.fail(f"{MARKER}: {error}", pytrace=False)
    with open_results_in(folder / "data") as results:
        failures = results.failures(replayed.manifest.camera, limit=1000)
        for run, exposure in sorted({(summary.run, summary.exposure) for summary in replayed.summaries}):
            failures += list_failed_steps(results, replayed.manifest.camera, exposure, run=run)
    if options["strict"] and any(replayed.manifest.invariants.values()):
        pytest.fail(f"{MARKER}: the system violated invariants\n{_describe_violations(night, replayed)}", pytrace=False)
    _pending_notes.extend(replayed.manifest.notes)
    return PlayedNight(replayed, failures, folder, pipeline, replayed.exposures, systems[0].publish_later)


def _serve_telemetry(
    definitions: Path, telemetry: bool | str | Path, night: "Recording", settings: Mapping[str, Any]
) -> dict[str, Any]:
    """Return the setting for a folder of telemetry. For True, write that of the simulated exposures first."""
    from replay.playing.recorded_site import serve_folder
    from replay.simulated.telemetry import format_line_protocol

    folder = definitions / "telemetry" if isinstance(telemetry, bool) else Path(telemetry)
    if telemetry is True:
        folder.mkdir()
        lines = (format_line_protocol(exposure) for exposure in night.exposures.values() if exposure.sees_sky)
        (folder / "simulated.txt").write_text("".join(lines), encoding="utf-8")
    return serve_folder(folder, settings.get("telemetry", {}))


def _describe_violations(night: "Recording", replayed: "Recording") -> str:
    """Return the broken invariants. If the night has results, add the other differences, which may have other causes."""
    from replay.checking.expected_results import check_replay
    from replay.checking.report import render_text
    from replay.recording.models import PLAYED

    if night.source is not None and night.summaries:
        return render_text(check_replay(night.source, replayed))
    violations = {PLAYED: [], **replayed.manifest.invariants}
    return "\n".join(f"{name}: {problem}" for name, problems in violations.items() for problem in problems)


def _load_night(definitions: Path, monkeypatch: pytest.MonkeyPatch, options: Mapping[str, Any]) -> "Recording":
    """Return the night to play."""
    from rapid.definitions.camera.store import load_camera
    from rapid.system.camera import load_and_register_camera
    from replay.recording.files import read_recording
    from replay.recording.models import Recording
    from replay.simulated.plan import choose_default_filter, load_plan, make_plan
    from replay.simulated.recording_of_plan import recording_of_plan

    # Register the variable with monkeypatch, so that load_and_register_camera's change to it is undone after the test.
    monkeypatch.setenv("RAPID_CAMERA_PATH", os.environ.get("RAPID_CAMERA_PATH", ""))
    if isinstance(options["recording"], Recording):
        return options["recording"]
    if options["recording"] is not None:
        archives = [Path(options["archive"])] if options["archive"] else []
        return read_recording(Path(options["recording"]), archives=archives)
    plan = options["plan"]
    if isinstance(plan, str | Path):
        return recording_of_plan(load_plan(Path(plan)))
    camera_yaml = ""
    camera = options["camera"]
    if camera is None:
        (definitions / f"{CAMERA}.yaml").write_text(CAMERA_YAML, encoding="utf-8")
        camera, camera_yaml = load_and_register_camera(str(definitions / f"{CAMERA}.yaml")).name, CAMERA_YAML
    fields: dict[str, Any] = {"camera": camera, "day_obs": 20261120, "seed": 5, "stars_per_detector": 25}
    if isinstance(plan, Mapping):
        fields |= plan
    else:
        band = choose_default_filter(load_camera(camera))
        fields["blocks"] = plan or [{"kind": "science", "n": options["exposures"], "physical_filter": band}]
    if options["seed"] is not None:
        fields["seed"] = options["seed"]
    night = recording_of_plan(make_plan(fields))
    return night.with_manifest(camera_yaml=camera_yaml) if night.manifest.camera == CAMERA else night


def _register_payload(
    definitions: Path, monkeypatch: pytest.MonkeyPatch, options: Mapping[str, Any], night: "Recording"
) -> str:
    """Register a payload for the system's processes, in a pipeline for every image; return the pipeline's name."""
    import yaml

    payload = options["payload"]
    name = getattr(payload, "name", None)
    if not inspect.isclass(payload) or not isinstance(name, str):
        pytest.fail(f"{MARKER}: payload must be a payload class, got {payload!r}", pytrace=False)
    if "<locals>" in payload.__qualname__ or payload.__module__ == "__main__":
        pytest.fail(f"{MARKER}: {payload.__qualname__} must be defined in a module: workers import it", pytrace=False)
    module = sys.modules[payload.__module__]
    source = Path(inspect.getfile(module)).resolve()
    # Find the folder above the module's top-level package, which must be on the workers' PYTHONPATH.
    root = source.parents[payload.__module__.count(".") + (source.name == "__init__.py")]
    # The metadata of an installed package, which declares the entry point.
    dist_info = definitions / "rapid_night_payload-0.dist-info"
    dist_info.mkdir()
    (dist_info / "METADATA").write_text("Metadata-Version: 2.1\nName: rapid-night-payload\nVersion: 0\n")
    (dist_info / "entry_points.txt").write_text(
        f"[rapid.payloads]\n{name} = {payload.__module__}:{payload.__qualname__}\n", encoding="utf-8"
    )
    types = sorted({exposure.image_type.value for exposure in night.exposures.values()})
    steps = [{"payload": step} for step in options["after"]]
    pipeline = f"night_{name}"
    pipeline_file = {
        "pipelines": [
            {
                "name": pipeline,
                "version": "1",
                "description": "The payload that is tested.",
                "steps": [*steps, {"payload": name, "config": dict(options["config"] or {})}],
            }
        ],
        "rules": [{"pipeline": pipeline, "image_types": types}],
    }
    (definitions / "pipelines").mkdir()
    (definitions / "pipelines" / "night.yaml").write_text(yaml.safe_dump(pipeline_file), encoding="utf-8")
    _prepend(monkeypatch, "RAPID_PIPELINE_PATH", str(definitions / "pipelines"))
    _prepend(monkeypatch, "PYTHONPATH", str(root))
    _prepend(monkeypatch, "PYTHONPATH", str(definitions))
    return pipeline


def _prepend(monkeypatch: pytest.MonkeyPatch, variable: str, folder: str) -> None:
    previous_value = os.environ.get(variable)
    monkeypatch.setenv(variable, f"{folder}{os.pathsep}{previous_value}" if previous_value else folder)

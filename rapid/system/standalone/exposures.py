"""Group files into exposures, by the same rules as the head applies to arriving raws."""

from collections import Counter, defaultdict
from collections.abc import Hashable, Iterable, Mapping
from dataclasses import dataclass, field, replace
from datetime import datetime
from functools import cached_property
from itertools import chain
from pathlib import Path

from rapid.base.runtime.iterables import drop_repeats
from rapid.definitions.camera.models import Camera
from rapid.definitions.exposure.detector_files import split_uri
from rapid.definitions.exposure.ids import N_SEQ_NUMS, chronological_key
from rapid.definitions.exposure.models import ExposureInfo, ImageType
from rapid.errors import NOT_A_RAW_CODES, NotFoundError, RapidError, RawError, WrongCameraError
from rapid.head.header_vote import HeaderVote
from rapid.outside.arrival.copies import KeptRaws
from rapid.outside.arrival.decide import FileKind, classify_file
from rapid.outside.arrival.exposure_numbers import SequenceNumberAssigner
from rapid.outside.arrival.inspect_file import FileSnapshot, inspect_file, make_raw_version
from rapid.outside.arrival.messages import make_arrivals, make_expected_sensors, make_quarantine
from rapid.outside.arrival.models import RawArrived, RawHeader, RawQuarantined, RawVersion
from rapid.outside.arrival.raw_relation import compare_raws
from rapid.outside.arrival.stacks import find_repetition
from rapid.outside.arrival.undated_files import sort_by_name

DUPLICATE = "duplicate"
"""Code of a file that is skipped because another file has the same exposure and detector."""

LATEST_TIME = datetime.max  # noqa: DTZ901 - TAI has no time zone


@dataclass(frozen=True)
class FileProblem:
    """The reason why a file was not judged, with a stable code."""

    path: Path
    code: str
    message: str

    @property
    def is_error(self) -> bool:
        """Whether this is an error. Duplicates, processed copies and stacked images are valid files that are only skipped."""
        return self.code not in {DUPLICATE, *NOT_A_RAW_CODES} - {WrongCameraError.code}

    @classmethod
    def from_error(cls, path: Path, error: RapidError) -> "FileProblem":
        """Return the problem that an error describes."""
        return cls(path, error.code, error.message.removeprefix(f"{path}: "))


@dataclass
class FileExposure:
    """An exposure and its files.

    Attributes
    ----------
    raws
        Its readable raws, by detector and by whether the raw is a guider file.
    paths
        The file of each raw as the user named it, by the raw's URI.
    read_out
        Names of the detectors that were read out, from the camera's ``_expectedSensors.json``; None without one.
    quarantined
        The reason why a detector's raw cannot be read, by detector.
    """

    camera: Camera
    raws: dict[tuple[int, bool], RawHeader] = field(default_factory=dict)
    paths: dict[str, Path] = field(default_factory=dict)
    read_out: frozenset[str] | None = None
    quarantined: dict[int, str] = field(default_factory=dict)

    @cached_property
    def info(self) -> ExposureInfo:
        """The header values that most of its raws have. Read it only once all raws are added."""
        return HeaderVote(self.raws.values()).info or next(iter(self.raws.values())).info

    @property
    def files(self) -> list[Path]:
        """Its readable files."""
        return drop_repeats(self.paths[raw.uri] for raw in self.raws.values())

    @property
    def time_order(self) -> tuple[int, datetime, int]:
        """A key that sorts exposures in the order in which they were taken."""
        info = self.info
        return info.day_obs, info.begin or LATEST_TIME, chronological_key(info.exposure_id)


def read_exposures(
    paths: Iterable[Path], camera: Camera, *, elsewhere: Iterable[RawHeader] = ()
) -> tuple[list[FileExposure], list[FileProblem]]:
    """Return the exposures of the files in time order, and a problem for every file that belongs to none of them.

    ``elsewhere`` has the raws of other cameras. They may be the sub-frames of a stack that has lost its camera's keys.
    """
    path_by_uri = {str(path.absolute()): path for path in paths}
    files = {uri: inspect_file(uri, kind=FileKind.RAW, camera=camera, unpacks=False) for uri in path_by_uri}
    for uri in _list_possible_copies({uri: file.header for uri, file in files.items() if file and file.header}):
        files[uri] = inspect_file(uri, kind=FileKind.RAW, camera=camera)
    headers = [*(file.header for file in files.values() if file and file.header), *elsewhere]
    for uri, file in files.items():
        if file and (problem := find_repetition(file.header, headers)):
            files[uri] = replace(file, header=None, problem=problem)
    files |= _number_undated_files({uri: file for uri, file in files.items() if file}, camera)
    problems = [
        FileProblem.from_error(path, NotFoundError("file", path)) for uri, path in path_by_uri.items() if not files[uri]
    ]
    exposures: dict[int, FileExposure] = {}
    info_by_uri: dict[str, ExposureInfo] = {}
    versions: dict[Path, RawVersion] = {}
    quarantined_files: dict[str, RawQuarantined] = {}
    exposure_numbers, kept_raws = SequenceNumberAssigner(camera), KeptRaws()
    # Sort by time, because exposures that start in the same second get their sequence numbers in order of arrival.
    for uri, file in sorted(
        ((uri, file) for uri, file in files.items() if file), key=lambda item: _get_arrival_order(item[1])
    ):
        try:
            header = exposure_numbers.assign(_require_header(file, camera))
        except RawError as error:
            quarantined_files[uri] = make_quarantine(uri, error, file.stat_signature.size_bytes)
            continue
        info_by_uri[uri] = header.info
        version = versions[path_by_uri[uri]] = make_raw_version(header.uri, file.stat_signature, file.fingerprint_text)
        for arrival in chain.from_iterable(map(kept_raws.admit, make_arrivals(header, version))):
            if isinstance(arrival, RawQuarantined):
                quarantined_files[split_uri(arrival.uri)[0]] = arrival
            elif isinstance(arrival, RawArrived) and (raw := arrival.header) is not None:
                exposure = exposures.setdefault(arrival.exposure_id, FileExposure(camera))
                earlier = exposure.raws.get((arrival.detector, arrival.is_guider))
                if earlier and compare_raws(version, versions[exposure.paths[earlier.uri]]).has_same_pixels:
                    continue  # It is a copy with another header.
                exposure.raws[arrival.detector, arrival.is_guider] = raw
                exposure.paths[raw.uri] = path_by_uri[uri]
    used_paths = {path for exposure in exposures.values() for path in exposure.files}
    for uri, path in path_by_uri.items():
        if path in used_paths:
            continue
        if (quarantine := quarantined_files.get(uri)) is not None:
            problems.append(FileProblem(path, quarantine.code, quarantine.reason))
            _quarantine_detector(exposures, quarantine)
        elif uri in info_by_uri:
            problems.append(_describe_duplicate(path, info_by_uri[uri], exposures[info_by_uri[uri].exposure_id]))
    _read_expected_sensors({path.parent for path in used_paths}, exposures, camera)
    return sorted(exposures.values(), key=lambda exposure: exposure.time_order), problems


def _list_possible_copies(headers: Mapping[str, RawHeader]) -> set[str]:
    """Return the compressed files whose pixels must be unpacked, because they may be those of another file."""
    if not (packed := {uri for uri, header in headers.items() if header.has_stand_in_fingerprint}):
        return set()

    groups: defaultdict[Hashable, set[str]] = defaultdict(set)
    formats: defaultdict[ImageType, set[str]] = defaultdict(set)
    for uri, header in headers.items():
        info, digest = header.info, header.fingerprint and header.fingerprint.pixel_digest
        for key in (info.exposure_id, digest, info.begin and info.begin.replace(microsecond=0)):
            groups[info.detector, key or uri].add(uri)
        formats[info.image_type].add(Path(uri).suffix.lower() if uri in packed else "")

    alike = {uri for group in groups.values() if len(group) > 1 for uri in group}
    return {uri for uri in packed if uri in alike or len(formats[headers[uri].info.image_type]) > 1}


def _number_undated_files(files: Mapping[str, FileSnapshot], camera: Camera) -> dict[str, FileSnapshot]:
    """Return the files without a start time and an id of their own, numbered in the order of their names.

    Modification times are ignored, because copying changes them. Files without any date join the newest night, after its
    other exposures, so that they share its calibs and baselines.
    """
    headers = {uri: file.header for uri, file in files.items() if file.header is not None}
    own_ids = Counter(
        (header.info.exposure_id, header.info.detector) for header in headers.values() if not header.has_stand_in_id
    )

    def needs_number(header: RawHeader) -> bool:
        is_whole_exposure = bool(header.parts) or len(camera.detectors) == 1
        has_shared_id = own_ids[header.info.exposure_id, header.info.detector] > 1 and is_whole_exposure
        return header.has_stand_in_id or (header.info.begin is None and has_shared_id)

    undated = {Path(uri): header for uri, header in headers.items() if needs_number(header)}
    last_seq_nums: Counter[int] = Counter()
    for uri, header in headers.items():
        if Path(uri) not in undated:
            last_seq_nums[header.info.day_obs] = max(last_seq_nums[header.info.day_obs], header.info.seq_num)
    nights = {path: None if header.is_night_from_file_time else header.info.day_obs for path, header in undated.items()}
    known_nights = [*last_seq_nums, *filter(None, nights.values())]
    newest_night = max(known_nights or [header.info.day_obs for header in undated.values()], default=0)
    numbered = {}
    for path in sort_by_name(undated):
        day_obs = nights[path] or newest_night
        last_seq_nums[day_obs] += 1
        header = undated[path].with_stand_in_id(day_obs, last_seq_nums[day_obs] % N_SEQ_NUMS)
        numbered[str(path)] = replace(files[str(path)], header=header)
    return numbered


def _get_arrival_order(file: FileSnapshot) -> tuple[datetime, int]:
    if file.header is None:
        return LATEST_TIME, 0
    return file.header.info.begin or LATEST_TIME, file.header.info.exposure_id if file.header.has_stand_in_id else 0


def _require_header(file: FileSnapshot, camera: Camera) -> RawHeader:
    """Return the header of a raw; raise `RawError` if the raw cannot be used."""
    if file.problem is not None or file.header is None:
        raise file.problem or RawError("the file has no header")
    if file.header.info.detector not in camera.by_id:
        raise WrongCameraError(f"{camera.name} has no detector {file.header.info.detector_name}")
    return file.header


def _describe_duplicate(path: Path, info: ExposureInfo, exposure: FileExposure) -> FileProblem:
    """Return the problem of a file that has the same exposure id and detector as another file."""
    other = exposure.raws[info.detector, info.is_guider]
    other_path = exposure.paths[other.uri]
    if other.info.begin == info.begin:
        return FileProblem(path, DUPLICATE, f"the same exposure as {other_path}, which is judged")
    message = (
        f"{other_path} has the same exposure id, {info.exposure_id}, but another start time; judge this file separately"
    )
    return FileProblem(path, "same_exposure_id", message)


def _quarantine_detector(exposures: dict[int, FileExposure], quarantine: RawQuarantined) -> None:
    """Record an unreadable raw in its exposure, if its name gives exposure and detector."""
    exposure = exposures.get(quarantine.exposure_id or 0)
    if exposure is not None and (detector := exposure.camera.by_name.get(quarantine.detector_name or "")) is not None:
        exposure.quarantined[detector.id] = quarantine.reason


def _read_expected_sensors(folders: Iterable[Path], exposures: dict[int, FileExposure], camera: Camera) -> None:
    """Read the ``_expectedSensors.json`` files, which list the detectors read out. Without one, all are expected."""
    for folder in folders:
        for uri in (
            str(path) for path in folder.glob("*.json") if classify_file(path.name) is FileKind.EXPECTED_SENSORS
        ):
            file = inspect_file(uri, kind=FileKind.EXPECTED_SENSORS, camera=camera)
            expected_sensors = make_expected_sensors(uri, file.sensors, camera) if file and file.sensors else None
            if expected_sensors is not None and expected_sensors.exposure_id in exposures:
                exposures[expected_sensors.exposure_id].read_out = expected_sensors.detector_names

"""Write to the Butler repository: ingest batches of files, and return an outcome for each file.

A batch is one transaction. If the repository rejects it, the batch is bisected until the bad file is isolated, so that
the others are ingested. If the repository does not respond, the whole batch is retried later.
"""

from collections.abc import Callable, Sequence
from dataclasses import dataclass

import structlog

from rapid.definitions.camera.models import Camera
from rapid.errors import NotFoundError, PayloadError, RapidError, Retry, StoreError, WrongCameraError
from rapid.ingest.files import FileHandler, FileRule, FoundFile, fill_template, find_rule, is_day_obs, load_handler
from rapid.ingest.models import FinalState, IngestItem
from rapid.outside.arrival.inspect_raw import inspect_raw, read_size
from rapid.rubin.butler.files import PlainFile, ingest_file
from rapid.rubin.butler.raws import IngestResult, RawDatasets, RawToIngest, TransferMode
from rapid.rubin.butler.repository import Repository
from rapid.rubin.ingest.decide import IngestFailureKind

log = structlog.get_logger()

_FINAL_STATES = {
    IngestResult.NEW: FinalState.INGESTED,
    IngestResult.ALREADY: FinalState.ALREADY_INGESTED,
    IngestResult.REPLACED: FinalState.REPLACED,
}


@dataclass(frozen=True)
class IngestOutcome:
    """The outcome of an attempt to ingest a file: either its final state, or a failure with its reason."""

    item: IngestItem
    final_state: FinalState | None = None
    failure: IngestFailureKind | None = None
    code: str = ""
    reason: str = ""


class ButlerWriter:
    """Ingests raws, and other files by their rules. Call `ingest` from one thread only.

    Parameters
    ----------
    open_repository
        Opens the repository; called again after a failure. Raises `StoreError` if a later attempt may succeed.
    """

    def __init__(
        self,
        camera: Camera,
        open_repository: Callable[[], Repository],
        *,
        run: str,
        transfer: TransferMode = TransferMode.DIRECT,
        formatter: str = "",
        rules: tuple[FileRule, ...] = (),
    ) -> None:
        self._camera = camera
        self._open_repository = open_repository
        self.run = run
        """RUN collection of raws."""
        self._transfer = transfer
        self._formatter = formatter
        self._rules = rules
        self._handlers: dict[str, FileHandler | None] = {rule.pattern: load_handler(rule) for rule in rules}
        self._repository: Repository | None = None
        self._raw_datasets: RawDatasets | None = None

    def open(self) -> None:
        """Open the repository if it is not open.

        Raises
        ------
        StoreError
            Raised if it does not respond.
        ConfigurationError
            Raised if it cannot be used.
        """
        if self._raw_datasets is None:
            if self._repository is None:
                self._repository = self._open_repository()
            self._raw_datasets = RawDatasets(
                self._repository, run=self.run, transfer=self._transfer, formatter=self._formatter
            )

    def close(self) -> None:
        """Close the repository."""
        if self._repository is not None:
            self._repository.close()
        self._repository = self._raw_datasets = None

    def inspect(self, item: IngestItem) -> IngestOutcome | None:
        """Read an item's size and header. Return a failed outcome if it cannot be ingested, else None. Thread-safe."""
        try:
            rule_match = find_rule(item.uri, self._rules, self._camera.name)
            if rule_match is not None:
                if item.size_bytes is None and rule_match[0].handler != "ignore":
                    item.size_bytes = read_size(item.uri)
                return None
            if item.header is None:
                item.header, item.size_bytes = inspect_raw(item.uri, self._camera, item.size_bytes)
            if item.header.info.detector not in self._camera.by_id:
                raise WrongCameraError(f"{self._camera.name} has no detector {item.header.info.detector_name}")
        except NotFoundError as error:
            return IngestOutcome(item, failure=IngestFailureKind.REFUSED, code="file_gone", reason=error.message)
        except StoreError as error:
            return IngestOutcome(item, failure=IngestFailureKind.UNREACHABLE, code=error.code, reason=error.message)
        except RapidError as error:
            return IngestOutcome(item, failure=IngestFailureKind.BAD_FILE, code=error.code, reason=error.message)
        return None

    def ingest(self, items: Sequence[IngestItem]) -> list[IngestOutcome]:
        """Ingest files after `inspect`.

        Returns
        -------
        outcomes : list of IngestOutcome
            One for each file, in any order. If the repository does not respond, the remaining files fail with an outage.
        """
        outcomes: list[IngestOutcome] = []
        raws: dict[tuple[int, int, bool], IngestItem] = {}
        duplicates: list[IngestItem] = []
        for item in items:
            if find_rule(item.uri, self._rules, self._camera.name) is not None:
                outcomes.append(self._ingest_non_raw(item))
            elif item.header is not None:
                info = item.header.info
                if raws.setdefault((info.exposure_id, info.detector, info.is_guider), item) is not item:
                    duplicates.append(item)  # the same raw was reported twice: ingest it again afterwards
        outcomes += self._ingest_raws(list(raws.values()))
        for item in duplicates:
            outcomes += self._ingest_raws([item])
        return outcomes

    def _ingest_raws(self, items: list[IngestItem]) -> list[IngestOutcome]:
        if not items:
            return []
        files = [
            RawToIngest(item.uri, item.header.info, item.size_bytes or 0, replaces=item.replaces)
            for item in items
            if item.header is not None
        ]
        try:
            self.open()
            assert self._raw_datasets is not None  # noqa: S101 - set by open()
            ingested = self._raw_datasets.ingest(files)
        except StoreError as error:
            return [
                IngestOutcome(item, failure=IngestFailureKind.OUTAGE, code=error.code, reason=error.message)
                for item in items
            ]
        except Exception as error:  # noqa: BLE001 - an error for one file must not stop the others
            if len(items) > 1:
                half = len(items) // 2
                return self._ingest_raws(items[:half]) + self._ingest_raws(items[half:])
            code = "file_gone" if isinstance(error, FileNotFoundError) else "ingest_refused"
            return [
                IngestOutcome(items[0], failure=IngestFailureKind.REFUSED, code=code, reason=_describe_error(error))
            ]
        return [
            IngestOutcome(item, final_state=_FINAL_STATES[result]) for item, result in zip(items, ingested, strict=True)
        ]

    def _ingest_non_raw(self, item: IngestItem) -> IngestOutcome:
        """Pass a file that is not a raw to its rule's handler."""
        match = find_rule(item.uri, self._rules, self._camera.name)
        assert match is not None  # noqa: S101 - checked by the caller
        rule, fields = match
        if rule.handler == "ignore":
            return IngestOutcome(item, final_state=FinalState.IGNORED)
        try:
            if rule.handler == "dataset":
                fields = {**fields, "day_obs": fill_template(rule.day_obs, fields, template_name="day_obs")}
                self.open()
                assert self._repository is not None  # noqa: S101 - set by open()
                is_new = ingest_file(
                    self._repository, _make_plain_file(item.uri, rule, fields), transfer=self._transfer
                )
                return IngestOutcome(item, final_state=FinalState.HANDLED if is_new else FinalState.ALREADY_INGESTED)
            handler = self._handlers[rule.pattern]
            assert handler is not None  # noqa: S101 - neither dataset nor ignore
            handler(FoundFile(item.uri, item.size_bytes or 0, rule, fields))
        except StoreError as error:
            # An unresponsive repository is an outage. If a handler's server does not respond, only this file waits.
            failure = IngestFailureKind.OUTAGE if rule.handler == "dataset" else IngestFailureKind.REFUSED
            return IngestOutcome(item, failure=failure, code=error.code, reason=error.message)
        except RapidError as error:
            failure = IngestFailureKind.BAD_FILE if error.retry is Retry.NEVER else IngestFailureKind.REFUSED
            return IngestOutcome(item, failure=failure, code=error.code, reason=error.message)
        except Exception as error:  # noqa: BLE001 - an error in a site's handler must not stop other files
            return IngestOutcome(
                item, failure=IngestFailureKind.REFUSED, code="handler_failed", reason=_describe_error(error)
            )
        return IngestOutcome(item, final_state=FinalState.HANDLED)

    def has_external_handler(self, item: IngestItem) -> bool:
        """Return whether an item goes to a webhook or plugin. Unlike the repository, those cannot detect a repeated file."""
        match = find_rule(item.uri, self._rules, self._camera.name)
        return match is not None and match[0].handler not in {"dataset", "ignore"}


def _make_plain_file(uri: str, rule: FileRule, fields: dict[str, str]) -> PlainFile:
    day_obs = fields["day_obs"]
    if not is_day_obs(day_obs):
        raise PayloadError(f"day_obs {day_obs!r} is not a day as YYYYMMDD")
    return PlainFile(
        uri=uri,
        dataset_type=fill_template(rule.dataset_type, fields, template_name="dataset_type"),
        storage_class=rule.storage_class,
        formatter=rule.formatter,
        run=fill_template(rule.run, fields, template_name="run"),
        day_obs=int(day_obs),
        group=fill_template(rule.group, fields, template_name="group"),
    )


def _describe_error(error: Exception) -> str:
    return f"{type(error).__name__}: {str(error).strip().splitlines()[0] if str(error).strip() else ''}"[:500]

"""`rapid sinks`: show and retry deliveries of results to other systems ("sinks")."""

from collections.abc import Iterator
from datetime import UTC, datetime, timedelta
from typing import Annotated, Any

import typer

from rapid.base.text.plain_text import one_line
from rapid.cli.options import AsJson, DataFolderOption
from rapid.cli.output import print_list, print_note, print_result
from rapid.cli.shared_options import CommandGroup, OpenedBy
from rapid.cli.sinks.notes import list_publish_notes
from rapid.cli.stores import Stores
from rapid.coordination.publishing.status import DestinationStatus, PublishStatus
from rapid.coordination.publishing.store import get_status
from rapid.errors import ConfigurationError, StoreError
from rapid.publish.metric_stores.documents import make_documents
from rapid.stores.products.naming import summary_key
from rapid.stores.results.changes import DeliveryLedger, DueSummary
from rapid.system.adapters.registry import load_adapter_classes
from rapid.system.adapters.selection import select_adapters

sinks_app = CommandGroup("Show the outbox: results that wait for delivery to other systems.")

MIRRORS = tuple(name for adapter in load_adapter_classes().values() for name in adapter.mirror_names)
"""The sinks that the results store does not track, because other programs may change them."""


def _open_stores(data: DataFolderOption = None) -> Stores:
    return Stores(None, data=data)


SinkStores = Annotated[Stores, OpenedBy(_open_stores)]
"""The first parameter of a command that covers all cameras of a data folder."""


def _read_role_status(stores: Stores) -> PublishStatus | None:
    """Return the status of the publish role, which alone knows the mirrors. Print a note if they remain unknown."""
    settings = stores.settings
    expected = [adapter.mirror_names[0] for adapter in select_adapters(settings).values() if adapter.mirror_names]
    if "redis_url" not in settings.model_fields_set and not expected:
        return None  # the command is only used on a data folder
    subject = " and ".join(expected or MIRRORS[:1] or ["the publish role"])
    try:
        role_status = stores.job_queue.execute(get_status)
    except StoreError as error:
        print_note(f"the state of {subject} is unknown: {error.message}")
        return None
    if expected and not _list_mirrors(role_status):
        print_note(f"the state of {subject} is unknown: no publish role reports on it")
    return role_status


def _list_mirrors(role_status: PublishStatus | None, sink: str = "") -> list[DestinationStatus]:
    """Return the states of the mirrors, or of the one that is named."""
    destinations = role_status.destinations if role_status else ()
    return [entry for entry in destinations if entry.name in MIRRORS and sink in {"", entry.name}]


def _list_mirror_totals(role_status: PublishStatus | None) -> Iterator[dict[str, Any]]:
    """Yield the mirrors' rows of `status`, if their state is known."""
    if role_status is None:
        return
    for mirror in _list_mirrors(role_status):
        oldest = datetime.fromtimestamp(role_status.at_ms / 1000, UTC) - timedelta(seconds=mirror.oldest_s)
        yield {
            "sink": mirror.name,
            "camera": role_status.camera,
            "n_waiting": mirror.n_waiting,
            "oldest": oldest.isoformat(timespec="seconds") if mirror.n_waiting else None,
            "n_dead": mirror.n_dead,
            "n_sent": mirror.n_sent,
        }


def _list_mirror_failures(mirror: DestinationStatus, *, limit: int) -> Iterator[dict[str, Any]]:
    """Yield a mirror's rows of `list_failed`, newest first."""
    for message in sorted(mirror.dead, key=lambda message: message.at, reverse=True)[:limit]:
        died_at = message.at.isoformat(timespec="seconds")
        yield {
            "sink": mirror.name,
            "what": message.key,
            "died_at": died_at,
            "why": message.error,
            "n_documents": 0,
            "file": "",
        }


def _list_destinations(deliveries: DeliveryLedger, sink: str = "") -> list[tuple[str, tuple[str, str]]]:
    """Open the record of deliveries. Yield it with a (sink name, (destination, camera)) pair for each selected sink.

    The sink name, such as ``influx``, is the first word of the destination.
    """
    destinations = [(destination[0].partition(" ")[0], destination) for destination in deliveries.list_destinations()]
    selected = [(name, destination) for name, destination in destinations if sink in {"", name}]
    if sink not in {"", *MIRRORS} and not selected:
        names = ", ".join(sorted({name for name, _ in destinations})) or "none"
        raise ConfigurationError("sink", f"nothing was sent to {sink[:60]!r} (known: {names})")
    return selected


@sinks_app.command("status")
def status(stores: SinkStores, as_json: AsJson = False) -> None:
    """Show how many results wait for each system, and the last errors of destinations and alert receivers.

    Example: rapid sinks status --json
    """
    deliveries, rows = DeliveryLedger(stores.results.engine), []
    for name, destination in _list_destinations(deliveries):
        n_waiting, oldest = deliveries.waiting(*destination)
        since = oldest.isoformat(timespec="seconds") if oldest else None
        n_failed = len(deliveries.list_rejected(*destination))
        rows.append(
            {"sink": name, "camera": destination[1], "n_waiting": n_waiting, "oldest": since, "n_dead": n_failed}
        )
    role_status = _read_role_status(stores)
    rows += _list_mirror_totals(role_status)

    def format_row(row: dict[str, Any]) -> str:
        since = f" since {row['oldest']}" if row["oldest"] else ""
        sent = f", sent: {row['n_sent']}" if "n_sent" in row else ""
        return f"{row['sink']:12} {row['camera']:10} waiting: {row['n_waiting']}{since}, failed: {row['n_dead']}{sent}"

    print_list(
        rows,
        format_row,
        as_json=as_json,
        if_empty="no deliveries are recorded"
        + "".join(f"; those to {name} are shown only while the publish role runs" for name in MIRRORS[:1]),
    )
    if not as_json and role_status and (notes := list_publish_notes(role_status)):
        print("", *notes, sep="\n")


def _describe_contents(stores: Stores, camera: str, undelivered: DueSummary) -> dict[str, int | str]:
    """Return the number of metric documents that an undelivered result has, and the location of its summary file."""
    from rapid.stores.products.store import open_products, url_to_path

    run_and_pipeline: dict[str, Any] = {"run": undelivered.run, "pipeline": undelivered.pipeline}
    summary = stores.results.latest_summary(camera, undelivered.exposure, **run_and_pipeline)
    if summary is None:  # the result is a calib, or it was deleted
        return {"n_documents": 0, "file": ""}
    documents = make_documents(summary, stores.results.results(undelivered.exposure, camera=camera, **run_and_pipeline))
    url = open_products(stores.settings.products).url(summary_key(summary))
    return {"n_documents": len(documents), "file": str(url_to_path(url)) if url.startswith("file:") else url}


@sinks_app.command("failed")
def list_failed(
    stores: SinkStores,
    sink: Annotated[
        str, typer.Argument(help="Sink: rubintv, consdb, influx, sasquatch or butler; all by default.")
    ] = "",
    limit: Annotated[int, typer.Option(min=1, max=1000, help="Maximum number of rows for each sink.")] = 50,
    as_json: AsJson = False,
) -> None:
    """List results that another system refused, newest first.

    Example: rapid sinks failed influx
    """
    deliveries = DeliveryLedger(stores.results.engine)
    rows = [
        {
            "sink": name,
            "what": failure.due.name,
            "died_at": failure.at.isoformat(timespec="seconds"),
            "why": failure.error,
            **(_describe_contents(stores, destination[1], failure.due) if as_json else {}),
        }
        for name, destination in _list_destinations(deliveries, sink)
        for failure in deliveries.list_rejected(*destination, limit=limit)
    ]
    if sink in {"", *MIRRORS}:
        for mirror in _list_mirrors(_read_role_status(stores), sink):
            rows += _list_mirror_failures(mirror, limit=limit)

    def format_row(row: dict[str, Any]) -> str:
        return f"{row['died_at']}  {row['sink']:10} {one_line(row['what'])}: {one_line(row['why'])}"

    print_list(rows, format_row, as_json=as_json, if_empty="nothing has failed")


@sinks_app.command("retry")
def retry(
    stores: SinkStores,
    sink: Annotated[str, typer.Argument(help="Sink: consdb, influx, sasquatch or butler.")],
    as_json: AsJson = False,
) -> None:
    """Retry the failed deliveries to a sink. The publish role sends them within 10 s.

    Example: rapid sinks retry influx
    """
    if sink in MIRRORS:
        raise ConfigurationError("sink", f"{sink} is compared with the results instead: run rapid publish --night DAY")
    deliveries = DeliveryLedger(stores.results.engine)
    n_retried = sum(deliveries.retry_rejected(*destination) for _, destination in _list_destinations(deliveries, sink))
    print_result({"sink": sink, "n_revived": n_retried}, f"queued again: {n_retried}", as_json=as_json)

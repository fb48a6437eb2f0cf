"""`rapid ingest`: ingest raws into a Butler repository (the LSST data store), retry failures, wait for an exposure."""

import asyncio
from pathlib import Path
from typing import Annotated, Any

import typer

from rapid.base.text.plain_text import one_line
from rapid.cli.exposure_names import resolve_exposure
from rapid.cli.options import (
    AsJson,
    RawsOption,
    make_option,
)
from rapid.cli.output import print_json, print_list
from rapid.cli.roles import ROLE_OPTIONS, run_role
from rapid.cli.shared_options import CommandGroup, add_options
from rapid.cli.stores import LiveStores

ingest = CommandGroup("Run the ingest role: ingest raws into a Butler repository.", no_args_is_help=False)


@ingest.callback(invoke_without_command=True)
@add_options(
    raws=RawsOption,
    butler_repo=make_option("--repo", "Butler repository; created if it does not exist [RAPID_BUTLER_REPO]."),
    butler_db=make_option("--db", "Database of a new repository [RAPID_BUTLER_DB]."),
    ingest_transfer=make_option(
        "--transfer", "Transfer mode: direct, copy, link, hardlink, symlink or move [RAPID_INGEST_TRANSFER]."
    ),
    ingest_buckets=make_option(
        "--buckets", "Other buckets whose notifications are accepted, comma separated [RAPID_INGEST_BUCKETS]."
    ),
    ingest_queues=make_option(
        "--queues",
        "Buckets whose Redis queues from the LSST embargo-butler (QUEUE:bucket) are read [RAPID_INGEST_QUEUES].",
    ),
    ingest_rules=make_option("--rules", "YAML file with rules for files that are not raws [RAPID_INGEST_RULES].", Path),
    ingest_files=make_option("--files", "Folder or bucket where files other than raws arrive [RAPID_INGEST_FILES]."),
    **ROLE_OPTIONS,
)
def run(context: typer.Context, **settings: Any) -> None:
    """Ingest raws into a Butler repository as they arrive, until stopped.

    Example: rapid ingest --camera LSSTCam --raws "s3://raws?endpoint_url=http://s3:9000" --repo /repo/main

    With --metrics-port, POST /notify accepts bucket notifications, and POST /records accepts batches of them.
    """
    if context.invoked_subcommand is None:
        run_role("rapid.rubin.ingest.run:run_ingest", **settings)


@ingest.command()
def status(stores: LiveStores) -> None:
    """Print the state of the running ingest processes as JSON. The exit status is 1 if there is none or one has a problem.

    Example: rapid ingest status --camera LSSTCam
    """
    from rapid.ingest.store import get_statuses

    statuses = stores.job_queue.execute(get_statuses)
    print_json(statuses)
    if not statuses or not all(process.is_up for process in statuses):
        raise typer.Exit(1)


@ingest.command("failed")
def list_failed(stores: LiveStores, as_json: AsJson = False) -> None:
    """List files that could not be ingested, and why.

    Example: rapid ingest failed --camera LSSTCam
    """
    from rapid.ingest.store import get_failed_files

    failed_files = stores.job_queue.execute(get_failed_files)
    print_list(
        failed_files,
        lambda record: f"{record.at:%Y-%m-%d %H:%M:%S}  {record.code:<18} {record.uri}\n    {one_line(record.reason)}",
        as_json=as_json,
        if_empty="no files have failed",
    )


@ingest.command()
def retry(
    stores: LiveStores,
    uris: Annotated[list[str] | None, typer.Argument(help="Files to retry.")] = None,
    all_: Annotated[bool, typer.Option("--all", help="Retry all files listed by `rapid ingest failed`.")] = False,
) -> None:
    """Retry files that could not be ingested.

    Example: rapid ingest retry --all --camera LSSTCam
    """
    from rapid.ingest.store import get_failed_files, retry_failed_files

    if not uris and not all_:
        raise typer.BadParameter("name files, or give --all")
    selected = [record.uri for record in stores.job_queue.execute(get_failed_files)] if all_ else list(uris or ())
    retried = stores.job_queue.execute(retry_failed_files, selected)
    for uri in retried:
        print(uri)
    not_failed_uris = set(uris or ()) - set(retried)
    for uri in sorted(not_failed_uris):
        print(f"not a failed file: {uri}")
    if not_failed_uris:
        raise typer.Exit(1)


@ingest.command()
def wait(
    stores: LiveStores,
    exposure_id: Annotated[str, typer.Argument(metavar="EXPOSURE", help="Exposure, e.g. 2026112000123.")],
    detectors: Annotated[
        str | None, typer.Option(help="Detectors to wait for, as a CCD selection or a list; by default any one.")
    ] = None,
    timeout_s: Annotated[float, typer.Option("--timeout", min=0, help="Timeout [s].")] = 60.0,
) -> None:
    """Wait until raws of an exposure are in the repository. The exit status is 1 after a timeout.

    Example: rapid ingest wait 2026112000123 --detectors 94 --timeout 30 --camera LSSTCam
    """
    from rapid.definitions.patterns.pattern import parse_pattern
    from rapid.rubin.ingest.run import wait_for_exposure

    exposure = resolve_exposure(exposure_id, stores)
    expected_detectors = parse_pattern(detectors).detectors(stores.camera) if detectors else None
    ingested_detectors = asyncio.run(
        wait_for_exposure(stores.settings, exposure, expected_detectors, timeout_s=timeout_s)
    )
    missing_detectors = sorted(expected_detectors - ingested_detectors) if expected_detectors is not None else []
    print_json({"exposure_id": exposure, "ingested": sorted(ingested_detectors), "missing": missing_detectors})
    if missing_detectors or not ingested_detectors:
        raise typer.Exit(1)

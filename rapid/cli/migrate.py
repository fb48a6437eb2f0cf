"""`rapid migrate`: convert the results store of an older version."""

import asyncio
from typing import Annotated

import typer

from rapid.cli.options import CameraName, DataFolderOption
from rapid.cli.output import print_note


def migrate(
    camera: CameraName = None,
    data: DataFolderOption = None,
    stops_pods: Annotated[
        bool,
        typer.Option(
            "--stop-pods",
            help="In Kubernetes: wait for the stores, and stop the older version's pods if a format has changed.",
        ),
    ] = False,
) -> None:
    """Migrate the results store to this version's schema.

    Example: rapid migrate --data rapid-data

    Stop all roles first. An interrupted migration continues at the next call, and a current store is left as it is.
    The job queue needs no command, because the new head rebuilds it.
    """
    from rapid.stores.results.engine import migrate_store
    from rapid.stores.results.location import check_database_exists
    from rapid.stores.results.migrations import NEWEST_REVISION
    from rapid.stores.results.store import open_results
    from rapid.system.settings import make_settings

    settings = make_settings(camera=camera, data=data)
    if stops_pods:
        from rapid.system.cluster.upgrade import upgrade_cluster

        asyncio.run(upgrade_cluster(settings, report=print_note))
    else:
        check_database_exists(settings.results)
        migrate_store(settings.results)
        open_results(settings.results).close()
    print(f"The results store is at revision {NEWEST_REVISION}.")

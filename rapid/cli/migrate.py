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
    follows_rollbacks: Annotated[
        bool,
        typer.Option(
            "--follow-rollbacks", help="In Kubernetes: keep running, and take the stores back if the roles go back."
        ),
    ] = False,
    back_to: Annotated[
        str | None, typer.Option(metavar="VERSION", help="Go back to the schema of this version, such as 0.10.0.")
    ] = None,
    dry_run: Annotated[bool, typer.Option("--dry-run", help="With --back-to: only say what would be lost.")] = False,
) -> None:
    """Migrate the results store to this version's schema, or back to an earlier one.

    Example: rapid migrate --data rapid-data

    Stop all roles first. An interrupted migration continues at the next call, and a current store is left as it is.
    The job queue needs no command, because the new head rebuilds it.
    """
    from rapid.stores.results.engine import migrate_store, take_store_back
    from rapid.stores.results.location import check_database_exists
    from rapid.stores.results.migrations import NEWEST_REVISION
    from rapid.stores.results.store import open_results
    from rapid.system.settings import make_settings

    if (dry_run and not back_to) or stops_pods + follows_rollbacks + bool(back_to) > 1:
        raise typer.BadParameter("--dry-run needs --back-to, which excludes --stop-pods and --follow-rollbacks")
    settings = make_settings(camera=camera, data=data)
    if follows_rollbacks:
        from rapid.system.cluster.rollback import run_rollback_follower

        run_rollback_follower(settings, report=print_note)
    if back_to:
        check_database_exists(settings.results)
        take_store_back(settings.results, back_to, report=print, dry_run=dry_run)
        print(
            "Nothing was changed."
            if dry_run
            else f"Version {back_to} can use the results store. Empty Redis before it starts."
        )
        return
    if stops_pods:
        from rapid.system.cluster.upgrade import upgrade_cluster

        asyncio.run(upgrade_cluster(settings, report=print_note))
    else:
        check_database_exists(settings.results)
        migrate_store(settings.results)
        open_results(settings.results).close()
    print(f"The results store is at revision {NEWEST_REVISION}.")

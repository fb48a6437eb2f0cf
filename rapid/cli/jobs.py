"""`rapid jobs`: list and retry failed jobs."""

import time
from typing import Annotated, Any

import typer

from rapid.cli.options import AsJson, CameraName, DataFolderOption, RedisUrlOption
from rapid.cli.output import print_json, print_list, print_note
from rapid.cli.shared_options import CommandGroup
from rapid.cli.stores import OpenJobQueue, open_job_queue

jobs_app = CommandGroup("List and retry failed jobs.")

JobId = Annotated[str, typer.Argument(help="Id of the job, as printed by `rapid jobs failed`.")]


@jobs_app.command("failed")
def failed(
    job_queue: OpenJobQueue,
    as_json: AsJson = False,
    limit: Annotated[int, typer.Option(min=1, help="Maximum number of rows.")] = 50,
) -> None:
    """List failed jobs, jobs that will be retried, and faulty processes."""
    from rapid.coordination.health.findings import FindingKind
    from rapid.coordination.health.reader import read_findings
    from rapid.job_queue.redo import list_delayed_jobs

    jobs = job_queue.dead_letters(limit)

    def format_job(job: Any) -> str:
        failed_at = time.strftime("%H:%M:%S", time.gmtime(job.at_ms / 1000))
        where = " on ".join(str(job.error[name]) for name in ("worker", "host") if job.error.get(name))
        return (
            f"{failed_at}  {job.job_id}  {job.error.get('code')}: {job.error.get('message')}{where and f' ({where})'}"
        )

    print_list(jobs, format_job, as_json=as_json, if_empty="no failed jobs")
    for job_id in [] if as_json else job_queue.execute(list_delayed_jobs)[:limit]:
        print(f"waiting   {job_id}")
    for finding in [] if as_json else read_findings(job_queue):
        if finding.kind is FindingKind.ODD_PROCESS:
            print(finding.cause)


@jobs_app.command("show")
def show(job_queue: OpenJobQueue, job_id: JobId) -> None:
    """Show one failed job with its traceback."""
    job = next((failed_job for failed_job in job_queue.dead_letters(5000) if failed_job.job_id == job_id), None)
    if job is None:
        from rapid.errors import NotFoundError

        raise NotFoundError("failed job", job_id)
    print_json(job.model_dump(mode="json", exclude={"error": {"traceback"}}))
    print(job.error.get("traceback", "(no traceback)"))


@jobs_app.command("retry")
def retry(job_queue: OpenJobQueue, job_id: JobId) -> None:
    """Retry a failed job."""
    job_queue.retry_dead_letter(job_id)
    _notify_displays(job_queue, "retry")
    print(f"{job_id} is queued again")


@jobs_app.command("discard")
def discard(
    job_id: JobId, camera: CameraName = None, redis: RedisUrlOption = None, data: DataFolderOption = None
) -> None:
    """Remove a failed, waiting or running job. For all CCDs, leave out the id's last number."""
    from rapid.system.settings import make_settings

    with open_job_queue(camera, redis, data) as job_queue:
        if job_queue.discard_dead_letter(job_id):
            _forget_stored_failure(make_settings(camera=camera, data=data).results, job_id)
        elif not _discard_open_jobs(job_queue, job_id):
            print(f"{job_id} is not a failed job, and does not wait or run")
            raise typer.Exit(1)
        _notify_displays(job_queue, "discard")
    print(f"{job_id} is discarded")


def _notify_displays(job_queue: Any, action: str) -> None:
    from rapid.job_queue.models import EventKind

    job_queue.publish(EventKind.CLUSTER_CHANGED, data={"kind": action})


def _forget_stored_failure(results_url: str, job_id: str) -> None:
    from rapid.stores.results.location import is_missing_database
    from rapid.stores.results.store import open_results

    if is_missing_database(results_url):
        print_note("the display still lists the failure, because the results store was not found; see --data")
        return
    with open_results(results_url) as results:
        results.forget_failure(job_id)


def _discard_open_jobs(job_queue: Any, job_id: str) -> int:
    from rapid.job_queue.models import BatchKey
    from rapid.job_queue.redo import discard_jobs

    batch_id, _, detector = job_id.rpartition(".") if job_id.count(".") > 2 else (job_id, "", "")
    try:
        key, number = BatchKey.parse(batch_id), int(detector) if detector else None
    except ValueError:
        return 0
    return int(job_queue.execute(discard_jobs, key, number))

"""`rapid jobs`: list and retry failed jobs."""

import time
from typing import Annotated, Any

import typer

from rapid.cli.options import AsJson
from rapid.cli.output import print_json, print_list
from rapid.cli.shared_options import CommandGroup
from rapid.cli.stores import OpenJobQueue

jobs_app = CommandGroup("List and retry failed jobs.")

JobId = Annotated[str, typer.Argument(help="Id of the job, as printed by `rapid jobs failed`.")]


@jobs_app.command("failed")
def failed(
    job_queue: OpenJobQueue,
    as_json: AsJson = False,
    limit: Annotated[int, typer.Option(min=1, help="Maximum number of rows.")] = 50,
) -> None:
    """List failed jobs, newest first."""
    jobs = job_queue.dead_letters(limit)

    def format_job(job: Any) -> str:
        failed_at = time.strftime("%H:%M:%S", time.gmtime(job.at_ms / 1000))
        return f"{failed_at}  {job.job_id}  {job.error.get('code')}: {job.error.get('message')}"

    print_list(jobs, format_job, as_json=as_json, if_empty="no failed jobs")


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
    print(f"{job_id} is queued again")


@jobs_app.command("discard")
def discard(job_queue: OpenJobQueue, job_id: JobId) -> None:
    """Remove a failed job from the list."""
    discarded = job_queue.discard_dead_letter(job_id)
    print(f"{job_id} is discarded" if discarded else f"{job_id} is not a failed job")
    if not discarded:
        raise typer.Exit(1)

"""The worker process: claim a job, run its payloads in a child process, and report the outcome."""

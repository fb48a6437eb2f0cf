"""The worker process: claim a job, run its payloads (steps of science code) in a child process, and report the outcome."""

"""Commands to the cluster: restart workers, retry or discard a failed job, scale the workers.

The display writes a command to a table (see `store`). The active head, or the supervisor that starts workers, carries it
out and records the outcome. So every command is logged with its author, and the display's Redis user needs no permission
to change jobs.
"""

"""Orders, which are commands to the cluster: restart workers, retry or discard a failed job, scale the workers.

The display writes an order to a table (see `store`). The active head, or the supervisor that starts workers, carries it
out and records the outcome. So every order is logged with its author, and the display's Redis user needs no permission
to change jobs.
"""

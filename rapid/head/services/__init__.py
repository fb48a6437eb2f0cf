"""Leader services: the tasks that the leading head runs in addition to enqueueing exposures.

`registry` lists all of them, including those in `rapid.head.alerts`, `rapid.head.calibs` and `rapid.head.requests`.
"""

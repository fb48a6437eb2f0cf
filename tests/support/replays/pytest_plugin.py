"""The options with which tests run pytest itself."""

QUIET = tuple(
    f"-p{name}" for name in ("no:cacheprovider", "no:asyncio", "no:schemathesis", "no:zarr", "replay.pytest_plugin")
)
"""Options that disable unrelated plugins and load the one under test."""

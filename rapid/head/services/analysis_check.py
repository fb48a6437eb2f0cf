"""Import the analyses of other packages once, so that a broken one is shown before an alert or a request needs it."""

import asyncio
import sys

from rapid.base.runtime.plugins import ANALYSES, list_entry_points, report_unusable
from rapid.head.services.protocol import LeaderService, ServiceSettings

IMPORT_TIMEOUT_S = 120.0

IMPORT_SCRIPT = "import sys, payloads.analyses; payloads.analyses.load_analysis(sys.argv[1])"


class AnalysisCheck(LeaderService):
    """Leader service that imports each analysis in a child process, as a request would."""

    name = "check of analyses"

    @classmethod
    def is_enabled(cls, settings: ServiceSettings) -> bool:
        """Return whether another package has an analysis."""
        return settings.analyses is not None and bool(list_entry_points(ANALYSES))

    async def run(self) -> None:
        """Check the analyses, and then wait until cancelled."""
        for name in list_entry_points(ANALYSES):
            if reason := await _try_import(name):
                report_unusable(ANALYSES, name, reason)
        await asyncio.Event().wait()


async def _try_import(name: str) -> str:
    """Return why an analysis cannot be imported; empty if it can."""
    process = await asyncio.create_subprocess_exec(
        sys.executable, "-P", "-c", IMPORT_SCRIPT, name, stderr=asyncio.subprocess.PIPE
    )
    try:
        async with asyncio.timeout(IMPORT_TIMEOUT_S):
            _, errors = await process.communicate()
    except TimeoutError:
        return f"its import has not ended within {IMPORT_TIMEOUT_S:g} s"
    finally:
        if process.returncode is None:
            process.kill()

    last_line = errors.decode(errors="replace").strip().rpartition("\n")[2]
    reason = last_line.rpartition(f"analysis {name}: ")[2] or "its import has ended the process"
    return reason if process.returncode else ""

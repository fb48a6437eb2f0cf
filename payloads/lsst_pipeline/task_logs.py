"""Record INFO messages in the log datasets of tasks, as ``pipetask`` does, but keep them out of the process's log."""

import contextlib
import logging
from collections.abc import Iterator


@contextlib.contextmanager
def capture_info_logs() -> Iterator[None]:
    """Emit the middleware's INFO records, but only to handlers that are added within the context."""
    logger = logging.getLogger("lsst")
    original_level, effective_level = logger.level, logger.getEffectiveLevel()
    handlers = list(logging.getLogger().handlers)

    def passes_original_level(record: logging.LogRecord) -> bool:
        return record.levelno >= effective_level or record.name.partition(".")[0] != logger.name

    for handler in handlers:
        handler.addFilter(passes_original_level)
    logger.setLevel(min(effective_level, logging.INFO))
    try:
        yield
    finally:
        logger.setLevel(original_level)
        for handler in handlers:
            handler.removeFilter(passes_original_level)

"""Let the log datasets of tasks have the level of ``pipetask``, without filling the process's own log."""

import contextlib
import logging
from collections.abc import Iterator


@contextlib.contextmanager
def informative_task_logs() -> Iterator[None]:
    """Emit the middleware's INFO records, but only to handlers that are added within the context."""
    logger = logging.getLogger("lsst")
    own_level, effective_level = logger.level, logger.getEffectiveLevel()
    handlers = list(logging.getLogger().handlers)

    def was_emitted_before(record: logging.LogRecord) -> bool:
        return record.levelno >= effective_level or record.name.partition(".")[0] != logger.name

    for handler in handlers:
        handler.addFilter(was_emitted_before)
    logger.setLevel(min(effective_level, logging.INFO))
    try:
        yield
    finally:
        logger.setLevel(own_level)
        for handler in handlers:
            handler.removeFilter(was_emitted_before)

"""Logs the errors of work that has been told to stop, which do not reach the caller."""

import asyncio
import concurrent.futures

from ._errors import LockLostError
from ._names import describe_lock
from ._reactor import logger

#: A chain of causes can be circular.
_MAX_CAUSES = 16


def log_late_error(lock: str | None, error: BaseException) -> None:
    """The error may be a failed flush, or only a driver's way to report the stop, so it changes no result."""
    if not reports_stop(error):
        logger.warning("the work under %s failed after it was told to stop", describe_lock(lock), exc_info=error)


def reports_stop(error: BaseException | None, depth: int = _MAX_CAUSES) -> bool:
    """Whether the error or one of its causes is the loss or a cancellation.

    `__context__` is not a cause: a flush that fails in a `finally` block has the loss as its context.
    """
    # asyncio implements a timeout as a cancellation, which becomes the cause of the TimeoutError.
    if error is None or not depth or isinstance(error, TimeoutError):
        return False
    if isinstance(error, BaseExceptionGroup):
        return all(reports_stop(member, depth - 1) for member in error.exceptions)
    is_stop = isinstance(error, LockLostError | asyncio.CancelledError | concurrent.futures.CancelledError)
    return is_stop or reports_stop(error.__cause__, depth - 1)

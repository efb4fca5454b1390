"""Recognizes return values and exceptions which show that work has not run to completion."""

import asyncio
import concurrent.futures
import inspect
import signal
import sys
import threading
from contextlib import suppress
from subprocess import Popen

from ._request import Outcome


def is_lazy(result: object) -> bool:
    """Whether the result has code left that runs only if it is awaited or iterated."""
    if inspect.isgenerator(result):
        return inspect.getgeneratorstate(result) != inspect.GEN_CLOSED and not _is_executor_map(result)
    return inspect.iscoroutine(result) or inspect.isasyncgen(result) or isinstance(result, map | filter)


def is_failure(error: BaseException) -> bool:
    """Whether the leader's function has failed, as opposed to being cancelled or exiting because of a signal."""
    if isinstance(error, SystemExit):
        return error.code not in (None, 0, 128 + signal.SIGINT, 128 + signal.SIGTERM)
    return isinstance(error, Exception) and not isinstance(error, concurrent.futures.CancelledError)


def outcome_of(result: object, errors: list[BaseException]) -> Outcome:
    """Work that may still be running counts as interrupted, because a retry could duplicate it.

    The errors of failed work are added to `errors`.
    """
    if isinstance(result, list | tuple | set):
        # Other awaitables are ignored here, because the rows of some ORMs are awaitable.
        outcomes = {_outcome_of_work(item, errors) for item in tuple(result)}  # Other threads may change the original.
        return "interrupted" if "interrupted" in outcomes else "failed" if "failed" in outcomes else "succeeded"
    return _outcome_of_work(result, errors) or ("interrupted" if inspect.isawaitable(result) else "succeeded")


def _is_executor_map(result: object) -> bool:
    """`Executor.map` returns a generator of results, whose work runs whether or not it is iterated."""
    frame = result.gi_frame if inspect.isgenerator(result) else None
    return frame is not None and frame.f_globals.get("__package__") == "concurrent.futures"


def _outcome_of_exit(status: int | None, errors: list[BaseException]) -> Outcome:
    if status:
        errors.append(ChildProcessError(f"the child process exited with status {status}"))
    return "interrupted" if status is None else "failed" if status else "succeeded"


def _outcome_of_work(result: object, errors: list[BaseException]) -> Outcome | None:
    """Returns None unless the result is a known kind of deferred or concurrent work."""
    if is_lazy(result):
        return "failed"
    if _is_executor_map(result):
        return "interrupted"
    if isinstance(result, asyncio.Future | concurrent.futures.Future):
        if not result.done() or result.cancelled():
            return "interrupted"
        if (failure := result.exception()) is None:
            return outcome_of(result.result(), errors)
        errors.append(failure)
        return "failed"
    if isinstance(result, threading.Thread):
        return "succeeded" if result.ident and not result.is_alive() else "interrupted"
    if isinstance(result, Popen):
        return _outcome_of_exit(result.poll(), errors)
    if (module := sys.modules.get("multiprocessing.process")) and isinstance(result, module.BaseProcess):
        with suppress(ValueError):  # The function has closed the process, which had therefore exited.
            return _outcome_of_exit(result.exitcode, errors)
    if (module := sys.modules.get("greenlet")) and isinstance(result, module.greenlet):
        # gevent has `get` and eventlet has `wait`. A plain greenlet does not keep its result.
        get = getattr(result, "get", None) or getattr(result, "wait", None)
        if not result.dead or get is None:
            return "interrupted"
        try:
            value = get()
        except Exception as error:
            errors.append(error)
            return "failed"
        except BaseException:
            return "interrupted"
        return "interrupted" if isinstance(value, module.GreenletExit) else outcome_of(value, errors)
    return None

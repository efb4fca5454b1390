"""Recognizes return values which show that the work of a job has not run to completion."""

import asyncio
import concurrent.futures
import inspect
import sys
import threading

from ._request import Outcome


def is_lazy(result: object) -> bool:
    """Whether the result has code left that runs only if it is awaited or iterated."""
    if inspect.isgenerator(result):
        return inspect.getgeneratorstate(result) != inspect.GEN_CLOSED
    return inspect.iscoroutine(result) or inspect.isasyncgen(result) or isinstance(result, map | filter)


def outcome_of(result: object) -> Outcome:
    """Work that may still be running counts as interrupted, because a retry could duplicate it."""
    if is_lazy(result):
        return "failed"
    if isinstance(result, asyncio.Future | concurrent.futures.Future):
        if not result.done() or result.cancelled():
            return "interrupted"
        return outcome_of(result.result()) if result.exception() is None else "failed"
    if isinstance(result, threading.Thread):
        return "succeeded" if result.ident and not result.is_alive() else "interrupted"
    if (module := sys.modules.get("greenlet")) and isinstance(result, module.greenlet):
        # gevent has `get` and eventlet has `wait`. A plain greenlet does not keep its result.
        get = getattr(result, "get", None) or getattr(result, "wait", None)
        if not result.dead or get is None:
            return "interrupted"
        try:
            value = get()
        except BaseException as error:
            return "failed" if isinstance(error, Exception) else "interrupted"
        return "interrupted" if isinstance(value, module.GreenletExit) else outcome_of(value)
    return "interrupted" if inspect.isawaitable(result) else "succeeded"

"""`run` and `run_async`: acquire the lock, call the function, and start over after a loss."""

import asyncio
import os
import signal
import sys
from collections.abc import Awaitable, Callable, Iterator
from contextlib import contextmanager
from functools import partial
from inspect import iscoroutinefunction
from typing import TypeVar

from ._client import close_request, endpoint_for, make_spec, open_request
from ._durations import Duration
from ._errors import LockLostError
from ._fork import fork_handlers, notice_fork
from ._hold import AsyncHold, Hold
from ._names import describe_lock
from ._reactor import logger, mutex, reactor
from ._request import Request, Spec, open_requests
from ._results import is_failure
from ._runtime import spawn
from ._signals import SharedHandler, call_interruptibly
from ._waiting import block, checking_signals, suspend

T = TypeVar("T")

_MAX_CAUSES = 16

#: The active calls, by sidecar address, name, and whether the name is that of a set.
_runs: dict[tuple[str, str | None, bool], Request] = {}
fork_handlers.append(_runs.clear)


def run(
    work: Callable[[Hold], T],
    *,
    lock: str | None = None,
    share: str | None = None,
    of: int | None = None,
    stop_time: Duration | None = None,
    max_hold: Duration | None = None,
    on_overrun: Callable[[], None] | None = None,
    continuous: bool = False,
    url: str | None = None,
) -> T | None:
    """Waits for the lock, and calls `work` while this process holds it.

    When the lock is lost, `work` must return. `run` then releases the lock, acquires it again, and calls `work` again.

    Returns the result of `work` if it returns while the lock is held, or None after SIGTERM or `tenure.stop()`. An
    exception from `work` is raised, or only logged if the lock was already lost. The lock is always released.

    :param lock: the name of the lock; by default, the default lock is used
    :param share: the name of a set of partitions, which are divided evenly among all processes that request the set.
        `work` runs in one thread per partition, which is released when `work` returns. `run` ends when the process is
        stopping, or with the first exception
    :param of: the number of partitions in the set, which must be the same in all pods
    :param stop_time: how long before the deadline `hold.lost` becomes true; by default a quarter of the lease
    :param max_hold: the time after which the lock is no longer renewed, even if `work` is still running
    :param on_overrun: called instead of exiting the process if `work` is still running at the deadline
    :param continuous: set this if the process is never paused or blocked for seconds. A frozen leader is then replaced
        after TENURE_RENEWAL_TIMEOUT instead of TENURE_APPLICATION_TIMEOUT. It applies only to the default lock
    :param url: the sidecar's address; by default TENURE_URL or 127.0.0.1:4040
    """
    if iscoroutinefunction(work):
        raise TypeError("run() does not accept an async function: use asyncio.run(tenure.run_async(work))")
    spec = _run_spec(lock, share, of, stop_time, max_hold, on_overrun, continuous)
    with _open_run(spec, url) as request:
        if share is not None:
            _serve_share(request, work)
            return None
        try:
            while hold := block(request.next_hold()):
                try:
                    result = call_interruptibly(work, hold)
                except Exception as error:
                    if not hold.wait(0):
                        request.failed_token = hold.token
                        raise
                    _report_late_error(hold, error)
                except SystemExit as error:
                    if is_failure(error) and not hold.lost:
                        request.failed_token = hold.token
                    raise
                else:
                    if not hold.wait(0):
                        return result
                if hold._failure is not None:
                    raise hold._failure
                _finish(hold)
            return None
        finally:
            block(close_request(request, confirm=True))


async def run_async(
    work: Callable[[AsyncHold], Awaitable[T]],
    *,
    lock: str | None = None,
    share: str | None = None,
    of: int | None = None,
    stop_time: Duration | None = None,
    max_hold: Duration | None = None,
    on_overrun: Callable[[], None] | None = None,
    continuous: bool = False,
    url: str | None = None,
) -> T | None:
    """Like `run`, for a coroutine function. Cancelling it cancels `work`, waits for `work`, and releases the lock."""
    spec = _run_spec(lock, share, of, stop_time, max_hold, on_overrun, continuous)
    with checking_signals(), _open_run(spec, url) as request:
        if share is not None:
            await _serve_share_async(request, work)
            return None
        try:
            while hold := await suspend(request.next_hold()):
                try:
                    result = await work(AsyncHold(hold))
                except Exception as error:
                    if not await suspend(hold._wait(0)):
                        request.failed_token = hold.token
                        raise
                    _report_late_error(hold, error)
                except SystemExit as error:
                    if is_failure(error) and not hold.lost:
                        request.failed_token = hold.token
                    raise
                else:
                    if not await suspend(hold._wait(0)):
                        return result
                if hold._failure is not None:
                    raise hold._failure
                _finish(hold)
            return None
        finally:
            await suspend(close_request(request, confirm=True), shield=True)


def stop() -> None:
    """Stops every `run` and `try_run` of this process. It can be called from any thread or from a signal handler."""
    notice_fork()
    _stop([*_runs.values(), *(request for request in list(open_requests) if request.spec.job)])


def _stop(requests: list[Request]) -> None:
    # A signal handler may have interrupted code that holds the mutex, so it only sets flags. The background thread does
    # the rest.
    with mutex:
        for request in requests:
            request.is_stopping = True
            for hold in list(request.running.values()):
                hold._stop_at = 0
            reactor.call_soon(request.stop)


_sigterm = SharedHandler(signal.SIGTERM, lambda _number, _frame: _stop(list(_runs.values())))


def _run_spec(
    lock: str | None,
    share: str | None,
    of: int | None,
    stop_time: Duration | None,
    max_hold: Duration | None,
    on_overrun: Callable[[], None] | None,
    continuous: bool,
) -> Spec:
    if (share is None) != (of is None) or (share is not None and lock is not None):
        raise ValueError('share and of must be used together, and without lock: for example, share="orders", of=64')
    name = lock if share is None else share
    return make_spec(
        name, stop_time, max_hold, of=of, repeats=True, is_continuous=continuous, on_overrun=on_overrun or _exit_process
    )


@contextmanager
def _open_run(spec: Spec, url: str | None) -> Iterator[Request]:
    key = (endpoint_for(url).url, spec.name, spec.of is not None)
    with _sigterm.installed():
        with mutex:
            if key in _runs:
                raise RuntimeError("run() is already active for this lock; a process can run one function per lock")
            request = _runs[key] = open_request(spec, url)
            request.warn_if_held_by_caller()
        try:
            yield request
        finally:
            with mutex:
                if _runs.get(key) is request:
                    del _runs[key]


def _serve_share(request: Request, work: Callable[[Hold], object]) -> None:
    errors: list[BaseException] = []

    def serve(hold: Hold) -> None:
        try:
            work(hold)
        except Exception as error:
            if not hold.wait(0):
                _fail_share(request, errors, error)
            else:
                _report_late_error(hold, error)
        finally:
            if hold._failure is not None:
                _fail_share(request, errors, hold._failure)
            _finish(hold)

    try:
        while hold := block(request.next_hold()):
            try:
                spawn(f"tenure {hold.name}", partial(serve, hold))
            except RuntimeError:  # No more threads can be started.
                _finish(hold)
                raise
    finally:
        block(close_request(request, confirm=True))
    if errors:
        raise errors[0]


async def _serve_share_async(request: Request, work: Callable[[AsyncHold], Awaitable[object]]) -> None:
    errors: list[BaseException] = []
    tasks: dict[asyncio.Task[None], Hold] = {}

    async def serve(hold: Hold) -> None:
        try:
            await work(AsyncHold(hold))
        except Exception as error:
            if not await suspend(hold._wait(0)):
                _fail_share(request, errors, error)
            else:
                _report_late_error(hold, error)
        finally:
            if hold._failure is not None:
                _fail_share(request, errors, hold._failure)

    try:
        while hold := await suspend(request.next_hold()):
            task = asyncio.create_task(serve(hold), name=f"tenure {hold.name}")
            tasks[task] = hold
            # A `finally` block would not run in a task that is cancelled before it starts.
            task.add_done_callback(lambda done: _finish(tasks.pop(done)))
    except asyncio.CancelledError:
        for task in tasks:
            task.cancel()
        raise
    finally:
        await suspend(close_request(request, confirm=True), shield=True)
    if errors:
        raise errors[0]


def _report_late_error(hold: Hold, error: Exception) -> None:
    """The error may be a failed flush, or only a driver's word for the cancellation, so the result does not change."""
    cause: BaseException | None = error
    for _ in range(_MAX_CAUSES):
        if isinstance(cause, LockLostError):
            return
        cause = cause.__cause__ if cause is not None else None
    message = "the work under %s ended with an error after it was told to stop"
    logger.warning(message, describe_lock(hold.name), exc_info=error)


def _finish(hold: Hold) -> None:
    with mutex:
        hold._request.finish(hold)


def _fail_share(request: Request, errors: list[BaseException], error: BaseException) -> None:
    with mutex:
        errors.append(error)
        request.stop()


def _exit_process() -> None:
    try:
        print(
            "tenure: the function was still running at the lock's deadline. Exiting, because another holder may be "
            "starting. Sleep with hold.wait(), and use step.left as the timeout of every blocking call in a step. "
            "A planned handover waits for at most TENURE_DRAIN_TIMEOUT.",
            file=sys.stderr,
            flush=True,
        )
    finally:
        os._exit(1)

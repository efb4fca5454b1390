"""`run` and `run_async`: acquire the lock, call the function, and start over after a loss."""

import asyncio
import os
import sys
from collections.abc import Awaitable, Callable, Iterator
from contextlib import contextmanager
from functools import partial
from inspect import iscoroutinefunction

from ._client import close_request, endpoint_for, make_spec, open_request
from ._durations import Duration
from ._hold import AsyncHold, Hold
from ._late_errors import log_late_error
from ._reactor import logger, mutex
from ._request import Request
from ._results import is_failure
from ._runtime import spawn
from ._signals import call_interruptibly
from ._spec import Spec
from ._stopping import runs, sigterm
from ._waiting import block, checking_signals, suspend


def run[T](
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
            with _raising_first(request) as errors:
                _serve_share(request, work, errors)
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
                _finish(request, hold)
            return None
        finally:
            block(close_request(request, confirm=True))


async def run_async[T](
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
            with _raising_first(request) as errors:
                await _serve_share_async(request, work, errors)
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
                _finish(request, hold)
            return None
        finally:
            await suspend(close_request(request, confirm=True), shield=True)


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
    with sigterm.installed():
        with mutex:
            if key in runs:
                raise RuntimeError("run() is already active for this lock; a process can run one function per lock")
            request = runs[key] = open_request(spec, url)
            request.warn_if_held_by_caller()
        try:
            yield request
        finally:
            with mutex:
                if runs.get(key) is request:
                    del runs[key]


def _serve_share(request: Request, work: Callable[[Hold], object], errors: list[BaseException]) -> None:
    def serve(hold: Hold) -> None:
        try:
            work(hold)
        except (Exception, SystemExit) as error:
            if isinstance(error, SystemExit) and not is_failure(error):
                return  # In a thread, a clean exit is a return.
            if not hold.wait(0):
                _fail_share(request, errors, error)
            else:
                _report_late_error(hold, error)
        finally:
            if hold._failure is not None:
                _fail_share(request, errors, hold._failure)
            _finish(request, hold)

    try:
        while hold := block(request.next_hold()):
            try:
                spawn(f"tenure {hold.name}", partial(serve, hold))
            except RuntimeError:  # No more threads can be started.
                _finish(request, hold)
                raise
    finally:
        block(close_request(request, confirm=True))


async def _serve_share_async(
    request: Request, work: Callable[[AsyncHold], Awaitable[object]], errors: list[BaseException]
) -> None:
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
            task.add_done_callback(lambda done: _finish(request, tasks.pop(done)))
    except asyncio.CancelledError:
        for task in tasks:
            task.cancel()
        raise
    finally:
        await suspend(close_request(request, confirm=True), shield=True)


def _report_late_error(hold: Hold, error: BaseException) -> None:
    if error is not hold._failure:
        log_late_error(hold.name, error)


def _finish(request: Request, hold: Hold) -> None:
    with mutex:
        request.finish(hold)


def _fail_share(request: Request, errors: list[BaseException], error: BaseException) -> None:
    with mutex:
        if error not in errors:
            errors.append(error)
        request.stop()


@contextmanager
def _raising_first(request: Request) -> Iterator[list[BaseException]]:
    """Collects the errors of a share. Only one exception can reach the caller, so the others are logged."""
    errors: list[BaseException] = []
    try:
        yield errors
        if errors:
            raise errors.pop(0)
    finally:
        for error in errors:
            logger.error("the work of a partition of %r has failed", request.spec.name, exc_info=error)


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

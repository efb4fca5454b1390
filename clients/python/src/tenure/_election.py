"""`elect`: leader callbacks for a service that keeps serving while it is not the leader."""

import asyncio
import os
import threading
from collections.abc import Awaitable, Callable
from functools import partial
from inspect import isawaitable, iscoroutinefunction
from types import TracebackType
from typing import Any, Self

from ._client import close_request, installed_fake, make_spec, open_request, start_client, submit_request
from ._durations import Duration
from ._hold import AsyncHold, Hold
from ._names import describe_lock
from ._reactor import logger, mutex
from ._request import Request
from ._results import is_failure
from ._runtime import is_preloading, monotonic, spawn
from ._waiting import Operation, block, running_loop, suspend, until

#: The delay after a callback has raised an exception that does not count as a failed term, in seconds.
_FAILURE_DELAY = 1.0
#: The pauses after consecutive failed terms, in seconds. The last one repeats.
_PAUSES = (1, 1, 1, 2, 4, 8, 15)
#: A term that lasts this many seconds starts the pauses over, even if it ends in a failure.
_GOOD_TERM = 15.0
_FORK_REMEDY = (
    "Call elect() in each worker: in gunicorn's post_worker_init hook, uWSGI's postfork hook or Celery's "
    "worker_process_init signal."
)


def elect(
    on_elected: Callable[[Any], object] | None = None,
    on_revoked: Callable[[], object] | None = None,
    *,
    lock: str | None = None,
    stop_time: Duration | None = None,
    max_hold: Duration | None = None,
    continuous: bool = False,
    url: str | None = None,
) -> Election:
    """Joins the leader election in the background, and returns immediately.

    The callbacks alternate strictly: `on_revoked` is called after `on_elected` has returned, and the lock is released
    after `on_revoked` has returned. Plain functions run in the election's own thread, and coroutine functions in the
    caller's event loop. An exception from a callback is logged and ends that term of leadership, as does `hold.fail`.

    :param on_elected: receives a Hold, or an AsyncHold if it is a coroutine function, when leadership begins
    :param on_revoked: called when leadership ends
    :param lock: the name of the lock; by default, the default lock is used
    :param stop_time: how long before the deadline leadership is revoked; by default a quarter of the lease
    :param max_hold: the longest term of leadership
    :param continuous: set this if the process is never paused or blocked for seconds. A frozen leader is then replaced
        after TENURE_RENEWAL_TIMEOUT instead of TENURE_APPLICATION_TIMEOUT. It applies only to the default lock
    :param url: the sidecar's address; by default TENURE_URL or 127.0.0.1:4040
    """
    log_overrun = partial(logger.warning, "leadership expired before on_revoked returned; another leader may start")
    spec = make_spec(lock, stop_time, max_hold, repeats=True, is_continuous=continuous, on_overrun=log_overrun)
    loop = running_loop()
    if loop is None and (iscoroutinefunction(on_elected) or iscoroutinefunction(on_revoked)):
        raise RuntimeError("elect() must be called from a running event loop if a callback is a coroutine function")
    if is_preloading():
        logger.warning(
            "elect() was called in the server's master process, which is about to fork its workers. The workers do not "
            "inherit the election, so none of them will lead. %s",
            _FORK_REMEDY,
        )
    return Election(open_request(spec, url), on_elected, on_revoked, loop)


class Election:
    """The handle that `tenure.elect` returns. As a context manager, for `with` or `async with`, it closes itself."""

    def __init__(
        self,
        request: Request,
        on_elected: Callable[[Any], object] | None,
        on_revoked: Callable[[], object] | None,
        loop: asyncio.AbstractEventLoop | None,
    ) -> None:
        self._request = request
        #: The request of a failed term, until its release has ended.
        self._failed_request: Request | None = None
        self._failed_terms = 0
        self._fake = installed_fake()
        self._on_elected = on_elected
        self._on_revoked = on_revoked
        self._loop = loop
        self._needs_loop = iscoroutinefunction(on_elected) or iscoroutinefunction(on_revoked)
        self._callback_task: asyncio.Task[Any] | None = None
        self._hold: Hold | None = None
        self._pid = os.getpid()
        self._thread_id: int | None = None
        spawn("tenure-election", self._run)

    @property
    def is_leader(self) -> bool:
        """Whether this process is the leader. Every read compares the clock with the deadline, and never waits.

        Raises RuntimeError in a forked child, where it could never become true.
        """
        if os.getpid() != self._pid:
            raise RuntimeError(
                f"the election for {describe_lock(self._request.spec.name)} was started before this process was "
                f"forked, so this process never leads. {_FORK_REMEDY}"
            )
        hold = self._hold
        return hold is not None and hold._is_current()

    def close(self) -> None:
        """Leaves the election, and waits for `on_revoked` and the release.

        It does not wait if that would deadlock: in a callback, or in the event loop that has to run a callback.
        """
        is_callback_loop = self._needs_loop and running_loop() is self._loop
        block(self._close(wait=threading.get_ident() != self._thread_id and not is_callback_loop))

    async def aclose(self) -> None:
        """Like `close`, without blocking the event loop."""
        await suspend(self._close(wait=asyncio.current_task() is not self._callback_task))

    def __enter__(self) -> Self:
        return self

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, traceback: TracebackType | None
    ) -> None:
        self.close()

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(
        self, kind: type[BaseException] | None, error: BaseException | None, traceback: TracebackType | None
    ) -> None:
        await self.aclose()

    def _close(self, *, wait: bool) -> Operation[None]:
        request = self._request
        request.stop()
        if wait:
            yield from until(request.changed, lambda: not request.running)
            yield from close_request(request, confirm=True)
            if self._failed_request:
                yield from close_request(self._failed_request, confirm=True)

    def _run(self) -> None:
        self._thread_id = threading.get_ident()
        try:
            while hold := block(self._request.next_hold()):
                started_at = monotonic()
                succeeded = self._lead(hold)
                if not self._failed_request or monotonic() - started_at >= _GOOD_TERM:
                    self._failed_terms = 0

                if self._failed_request:
                    self._rejoin(self._failed_request)
                elif not succeeded:
                    self._sleep(_FAILURE_DELAY)
        except Exception:
            logger.exception("leaving the election")
        finally:
            block(close_request(self._request, confirm=True))

    def _rejoin(self, failed_request: Request) -> None:
        """Submits the next request after a pause, because a lock that is granted meanwhile would go unused."""
        block(close_request(failed_request, confirm=True))
        with mutex:
            self._failed_request = None

        seconds = _PAUSES[min(self._failed_terms, len(_PAUSES) - 1)]
        self._failed_terms += 1
        logger.warning("rejoining the election in %d s (consecutive failures: %d)", seconds, self._failed_terms)
        self._sleep(seconds)

        with mutex:
            if not self._request.is_stopping:
                submit_request(self._request, start_client(self._request.endpoint.url), self._fake)

    def _sleep(self, seconds: float) -> None:
        request = self._request
        block(until(request.changed, lambda: request.is_stopping, monotonic() + seconds))

    def _lead(self, hold: Hold) -> bool:
        """Runs one term of leadership. Returns whether both callbacks succeeded."""
        self._hold = hold
        succeeded = self._call(self._on_elected, AsyncHold(hold) if iscoroutinefunction(self._on_elected) else hold)
        if succeeded:
            hold.wait()
        with mutex:
            hold._signal_loss()
        succeeded &= self._call(self._on_revoked)
        with mutex:
            if self._needs_loop and self._loop and self._loop.is_closed():
                self._request.stop()
            request = self._request
            if request.failed_token == hold.token and not request.is_stopping:
                request.stop()
                self._failed_request = request
                self._request = Request(request.spec, request.endpoint)
            request.finish(hold)
        return succeeded

    def _call(self, callback: Callable[..., object] | None, *args: object) -> bool:
        try:
            result = callback(*args) if callback else None
            if isawaitable(result):
                if self._loop is None:
                    raise TypeError("the callback returned an awaitable, but elect() was called outside an event loop")
                asyncio.run_coroutine_threadsafe(self._await(result), self._loop).result()
        except BaseException as error:
            logger.exception("an election callback failed, which ends this term of leadership")
            if is_failure(error) and self._hold and not self._hold.lost:
                with mutex:
                    self._request.on_failed(self._hold)
            return False
        return True

    async def _await(self, result: Awaitable[object]) -> None:
        self._callback_task = asyncio.current_task()
        await result

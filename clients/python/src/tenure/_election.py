"""`elect`: leader callbacks for a service that keeps serving while it is not the leader."""

import asyncio
from collections.abc import Awaitable, Callable
from contextlib import suppress
from functools import partial
from inspect import isawaitable, iscoroutinefunction
from threading import current_thread
from time import monotonic
from types import TracebackType
from typing import Any, Self

from ._client import check_spec, open_request
from ._hold import AsyncHold, Hold
from ._reactor import logger, mutex, spawn
from ._request import Request, Spec
from ._waiting import Operation, block, suspend, until

#: The pause after a callback has raised an exception, in seconds, so that a persistent fault causes no busy loop.
_FAILURE_DELAY = 1.0


def elect(
    on_elected: Callable[[Any], object] | None = None,
    on_revoked: Callable[[], object] | None = None,
    *,
    lock: str | None = None,
    stop_time: float | None = None,
    max_hold: float | None = None,
    url: str | None = None,
) -> "Election":
    """Joins the leader election in the background, and returns immediately.

    The callbacks alternate strictly: `on_revoked` is called after `on_elected` has returned, and the lock is released
    after `on_revoked` has returned. Plain functions run in the election's own thread, and coroutine functions in the
    caller's event loop. An exception from a callback is logged and ends that term of leadership.

    :param on_elected: receives a Hold, or an AsyncHold if it is a coroutine function, when leadership begins
    :param on_revoked: called when leadership ends
    :param lock: the name of the lock; by default, the default lock is used
    :param stop_time: how many seconds before the deadline leadership is revoked; by default a quarter of the lease
    :param max_hold: the longest term of leadership, in seconds
    :param url: the sidecar's address; by default TENURE_URL or 127.0.0.1:4040
    """
    log_overrun = partial(logger.warning, "leadership expired before on_revoked returned; another leader may start")
    spec = Spec(lock, repeats=True, stop_time=stop_time, max_hold=max_hold, on_overrun=log_overrun)
    check_spec(spec)
    loop = _running_loop()
    if loop is None and (iscoroutinefunction(on_elected) or iscoroutinefunction(on_revoked)):
        raise RuntimeError("elect() must be called from a running event loop if a callback is a coroutine function")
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
        self._on_elected = on_elected
        self._on_revoked = on_revoked
        self._loop = loop
        self._needs_loop = iscoroutinefunction(on_elected) or iscoroutinefunction(on_revoked)
        self._callback_task: asyncio.Task[Any] | None = None
        self._hold: Hold | None = None
        with mutex:  # The thread starts by acquiring the mutex, so no callback runs before this assignment.
            self._thread = spawn("tenure-election", self._run)

    @property
    def is_leader(self) -> bool:
        """Whether this process is the leader. Every read compares the clock with the deadline."""
        hold = self._hold
        return hold is not None and monotonic() < hold._stop_at

    def close(self) -> None:
        """Leaves the election, and waits for `on_revoked` and the release.

        It does not wait if that would deadlock: in a callback, or in the event loop that has to run a callback.
        """
        is_callback_loop = self._needs_loop and _running_loop() is self._loop
        block(self._close(wait=current_thread() is not self._thread and not is_callback_loop))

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
            yield from request.close(confirm=True)

    def _run(self) -> None:
        request = self._request
        try:
            while hold := block(request.next_hold()):
                if not self._lead(hold):
                    block(until(request.changed, lambda: request.is_stopping, monotonic() + _FAILURE_DELAY))
        except Exception:
            logger.exception("leaving the election")
        finally:
            block(request.close(confirm=True))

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
            self._request.finish(hold)
        return succeeded

    def _call(self, callback: Callable[..., object] | None, *args: object) -> bool:
        try:
            result = callback(*args) if callback else None
            if isawaitable(result):
                if self._loop is None:
                    raise TypeError("the callback returned an awaitable, but elect() was called outside an event loop")
                asyncio.run_coroutine_threadsafe(self._await(result), self._loop).result()
        except BaseException:
            logger.exception("an election callback failed, which ends this term of leadership")
            return False
        return True

    async def _await(self, result: Awaitable[object]) -> None:
        self._callback_task = asyncio.current_task()
        await result


def _running_loop() -> asyncio.AbstractEventLoop | None:
    with suppress(RuntimeError):
        return asyncio.get_running_loop()
    return None

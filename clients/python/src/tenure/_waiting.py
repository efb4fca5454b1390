"""Waiting logic that is written once for both threads and asyncio.

An *operation* is a generator that yields whenever it has to wait. `block` runs one in the calling thread, and `suspend`
runs one in an asyncio task. Both hold the mutex while the generator runs and release it while it waits. An interrupted
operation is discarded, so its caller is responsible for cleaning up.
"""

import asyncio
import threading
from collections.abc import Callable, Generator, Iterator
from contextlib import contextmanager, suppress
from functools import partial
from math import inf
from typing import NamedTuple, cast

from ._fork import notice_fork
from ._reactor import Timer, caller_turn, mutex, reactor
from ._runtime import is_green_hub, monotonic

Condition = Callable[[], object]


class Notifier:
    """Runs each subscribed action once, at the first notification at which its condition is true."""

    __slots__ = ("_subscriptions",)

    def __init__(self) -> None:
        self._subscriptions: dict[Callable[[], None], Condition] = {}

    def subscribe(self, condition: Condition, action: Callable[[], None]) -> None:
        self._subscriptions[action] = condition

    def unsubscribe(self, action: Callable[[], None]) -> None:
        self._subscriptions.pop(action, None)

    def when(self, condition: Condition, action: Callable[[], None]) -> None:
        """Like `subscribe`, but runs the action immediately if the condition is already true."""
        if condition():
            action()
        else:
            self.subscribe(condition, action)

    def notify(self) -> None:
        for action, condition in list(self._subscriptions.items()):
            if condition() and self._subscriptions.pop(action, None):
                action()


class Wait(NamedTuple):
    """Without a condition, any notification ends the wait."""

    notifier: Notifier
    deadline: float = inf
    condition: Condition = lambda: True


type Operation[T] = Generator[Wait, None, T]


def until(notifier: Notifier, condition: Condition, deadline: float = inf) -> Operation[bool]:
    """Returns whether the condition became true by the deadline."""
    while not condition():
        if monotonic() >= deadline:
            return False
        yield Wait(notifier, deadline, condition)
    return True


#: A signal that reaches another thread, or arrives just before a wait, does not interrupt the main thread. Python runs
#: its handler only when the main thread wakes up, so that thread waits at most this long at a time, in seconds.
_SIGNAL_CHECK_INTERVAL = 0.2


def _acquire_by(gate: threading.Lock, deadline: float) -> bool:
    longest = _SIGNAL_CHECK_INTERVAL if threading.current_thread() is threading.main_thread() else threading.TIMEOUT_MAX
    while not gate.acquire(timeout=max(0, min(deadline - monotonic(), longest))):
        if monotonic() >= deadline:
            return False
    return True


@contextmanager
def checking_signals() -> Iterator[None]:
    """Wakes the running event loop regularly if it is in the main thread, so that signal handlers run."""
    loop = asyncio.get_running_loop()
    timer: asyncio.TimerHandle | None = None

    def schedule() -> None:
        nonlocal timer
        timer = loop.call_later(_SIGNAL_CHECK_INTERVAL, schedule)

    if threading.current_thread() is threading.main_thread():
        schedule()
    try:
        yield
    finally:
        if timer:
            timer.cancel()


def running_loop() -> asyncio.AbstractEventLoop | None:
    with suppress(RuntimeError):
        return asyncio.get_running_loop()
    return None


def running_task() -> object:
    """Returns the caller's asyncio task, or None outside of one."""
    return asyncio.current_task() if asyncio._get_running_loop() else None


def can_block() -> bool:
    """False if waiting would stop the background thread, as in a signal handler that has interrupted this package."""
    return not mutex._is_owned() and not is_green_hub()  # type: ignore[attr-defined]


def block[T](operation: Operation[T]) -> T:
    notice_fork()
    while True:
        with caller_turn(), mutex:
            try:
                notifier, deadline, condition = next(operation)
            except StopIteration as done:
                return cast(T, done.value)
            gate = threading.Lock()
            gate.acquire()
            notifier.subscribe(condition, gate.release)
        is_notified = False
        try:
            is_notified = _acquire_by(gate, deadline)
        finally:
            if not is_notified:
                with caller_turn(), mutex:
                    notifier.unsubscribe(gate.release)


async def suspend[T](operation: Operation[T], *, shield: bool = False, is_idle: bool = False) -> T:
    """With `shield`, a cancellation is raised only after the operation has completed.

    With `is_idle`, it sets no timer in the background thread, which would then keep waking up to detect pauses.
    """
    notice_fork()
    loop = asyncio.get_running_loop()
    cancellation: asyncio.CancelledError | None = None
    while True:
        with caller_turn(), mutex:
            try:
                notifier, deadline, condition = next(operation)
            except StopIteration as done:
                if cancellation:
                    raise cancellation from None
                return cast(T, done.value)
            future: asyncio.Future[None] = loop.create_future()
            wake = partial(_resolve_threadsafe, future)
            notifier.subscribe(condition, wake)
            timer: Timer | asyncio.TimerHandle | None = None
            # The event loop's own timers stop when a test freezes time.
            if deadline < inf and reactor.is_started and not is_idle:
                timer = reactor.call_at(deadline, wake)
            elif deadline < inf:
                timer = loop.call_later(deadline - monotonic(), _resolve, future)
        try:
            await future
        except asyncio.CancelledError as error:
            if not shield:
                raise
            cancellation = error
        finally:
            with caller_turn(), mutex:
                if timer:
                    timer.cancel()
                notifier.unsubscribe(wake)


def _resolve(future: asyncio.Future[None]) -> None:
    if not future.done():
        future.set_result(None)


def _resolve_threadsafe(future: asyncio.Future[None]) -> None:
    with suppress(RuntimeError):  # The event loop has been closed.
        future.get_loop().call_soon_threadsafe(_resolve, future)

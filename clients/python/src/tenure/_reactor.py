"""The client's background thread, which runs all timers and reads all session sockets.

One mutex guards all state of the client. Code that holds it never blocks and never calls the application, not even a
log handler, so one lock cannot delay the deadlines of another. Such code must not yield to another green thread either:
a mutex that was created before monkey patching does not exclude the green threads of one native thread.
"""

import _thread
import logging
import os
import selectors
import socket
import sys
import threading
import time
from collections import deque
from collections.abc import Callable
from contextlib import suppress
from heapq import heapify, heappop, heappush
from itertools import count
from math import inf
from typing import NamedTuple
from weakref import WeakSet

from ._runtime import has_green_threads, monotonic, spawn
from ._sockets import new_selector, receive_now, send_now

logger = logging.getLogger("tenure")
mutex = threading.RLock()
caller_queue = threading.RLock()

#: While timers are pending, the thread wakes at least this often, in seconds, so that it detects process pauses.
_HEARTBEAT = 0.1
#: A wakeup that is later than this, in seconds, counts as a process pause.
MIN_PAUSE = 0.1
#: The longest time for which a pause explains a missing response, in seconds.
_MAX_RECOVERY = 1.0
_MIN_TIMERS_TO_COMPACT = 1024
#: The pause after an unexpected error, in seconds, so that a persistent fault cannot starve the application.
_FAILURE_DELAY = 0.1


def caller_turn() -> threading.RLock:
    """Take this before the mutex, so that the background thread competes with only one of a burst of callers."""
    # The first caller in the queue may be waiting for this thread.
    # Signal handlers run while the main thread waits, and may join a thread that needs its turn.
    is_exempt = mutex._is_owned() or threading.current_thread() is threading.main_thread()  # type: ignore[attr-defined]
    return mutex if is_exempt else caller_queue


def log_later(level: int, message: str) -> None:
    """Logs from another thread, because the caller holds the mutex."""
    if logger.isEnabledFor(level):
        spawn("tenure-log", lambda: logger.log(level, "%s", message))


class Pause(NamedTuple):
    number: int
    end: float
    length: float


class Timer:
    __slots__ = ("action", "when")

    def __init__(self, when: float, action: Callable[[], None] | None) -> None:
        self.when = when
        self.action = action

    def cancel(self) -> None:
        self.when, self.action = inf, None


class Reactor:
    """Callers must hold the mutex, except for `call_soon`. Callbacks run with the mutex held."""

    def __init__(self) -> None:
        self._sockets: WeakSet[socket.socket] = WeakSet()
        self._sequence = count()
        #: Whether the thread has yet to end, and whether it is a green thread.
        self.is_running = False
        self.is_green = False
        self._timers: list[tuple[float, int, Timer]] = []
        self.reset()

    def reset(self) -> None:
        """Restores the initial state, and closes all sockets without shutting them down, as a forked child must."""
        for sock in list(self._sockets):
            with suppress(OSError):
                if sock.fileno() >= 0:
                    (socket.close if sys.platform == "win32" else os.close)(sock.detach())
        self._sockets.clear()
        self._waker: socket.socket | None = None
        while self._timers:
            self._timers.pop()[2].cancel()
        self._compact_at = _MIN_TIMERS_TO_COMPACT
        self._ready: deque[Callable[[], None]] = deque()
        self._watched: dict[int, tuple[int, Callable[[], None]]] = {}
        self._wakes_by = inf
        #: The pauses that no later one is as long as, so the first is the longest and the last is the latest.
        self._pauses = [Pause(0, -inf, 0)]
        self._failure: str | None = None

    @property
    def is_started(self) -> bool:
        return self._waker is not None

    def start(self) -> None:
        if not self.is_started:
            reader, writer = socket.socketpair()
            self._sockets.update((reader, writer))
            reader.setblocking(False)
            writer.setblocking(False)
            self._waker, self.is_green = writer, has_green_threads()
            self.is_running = True

            def run() -> None:
                self._run(reader, writer)
                self.is_running = self.is_started

            try:
                _thread.start_new_thread(run, ())  # A threading.Thread fails if it ends after monkey patching.
            except BaseException:
                self._waker, self.is_running = None, False
                raise

    def stop(self) -> None:
        """Ends the thread, and discards all sockets and timers."""
        waker, self._waker = self._waker, None
        if waker:
            with suppress(OSError):  # The thread may have ended by now, which closes the other end.
                waker.send(b"\0")
        self.reset()

    def describe_fault(self) -> str | None:
        """Explains why the thread is not processing the sidecar's messages, if that is the case."""
        if self._failure:
            return f"the client's background thread has failed: {self._failure}"
        if self.was_just_paused():
            return (
                "the client's background thread could not run, because this process was paused, blocked or overloaded"
            )
        return None

    def new_socket(self, family: int) -> socket.socket:
        """Returns a TCP socket that a forked child does not keep open."""
        sock = socket.socket(family, socket.SOCK_STREAM)
        self._sockets.add(sock)
        return sock

    def call_soon(self, action: Callable[[], None]) -> None:
        """Safe to call from a signal handler."""
        self._ready.append(action)
        self._wake()

    def call_at(self, when: float, action: Callable[[], None]) -> Timer:
        if len(self._timers) >= self._compact_at:
            self._timers = [entry for entry in self._timers if entry[2].action]
            heapify(self._timers)
            self._compact_at = max(_MIN_TIMERS_TO_COMPACT, 2 * len(self._timers))
        timer = Timer(when, action)
        heappush(self._timers, (when, next(self._sequence), timer))
        now = monotonic()
        if min(when, now + _HEARTBEAT) < self._wakes_by:
            # Recorded here, because the caller may keep the interpreter lock so that the thread cannot run.
            self._wakes_by = min(self._wakes_by, now)
            self._wake()
        return timer

    def watch(self, sock: socket.socket, on_ready: Callable[[], None], *, for_writing: bool) -> None:
        self._watched[sock.fileno()] = (selectors.EVENT_READ | (selectors.EVENT_WRITE if for_writing else 0), on_ready)
        self._wake()

    def unwatch(self, sock: socket.socket) -> None:
        self._watched.pop(sock.fileno(), None)

    def last_pause(self) -> Pause:
        """Also detects a pause that the thread has not noticed yet."""
        self._detect_pause()
        return self._pauses[-1]

    def longest_pause_since(self, when: float) -> float:
        """Returns the length of the longest pause that ended at or after this time, or 0."""
        self._detect_pause()
        return next((pause.length for pause in self._pauses if pause.end >= when), 0)

    def was_just_paused(self) -> bool:
        pause = self.last_pause()
        return monotonic() < pause.end + min(pause.length, _MAX_RECOVERY)

    def _detect_pause(self) -> float:
        """Returns the current time. A second reading of the clock could follow a pause, and so conceal it."""
        now = monotonic()
        if now - self._wakes_by > MIN_PAUSE:
            pause = Pause(self._pauses[-1].number + 1, now, now - self._wakes_by + _HEARTBEAT)
            self._pauses = [*(earlier for earlier in self._pauses if earlier.length > pause.length), pause]
            self._wakes_by = now
        return now

    def _wake(self) -> None:
        if self._waker:
            with suppress(BlockingIOError):
                send_now(self._waker, b"\0")

    def _run(self, reader: socket.socket, writer: socket.socket) -> None:
        """Runs until the next reset. A green thread survives a fork, and must end in the child."""
        while self._waker is writer:
            try:
                with new_selector() as selector:
                    with mutex:
                        if self._waker is not writer:
                            return
                        timeout = self._prepare(selector, reader)
                    ready = selector.select(timeout)
                if self._waker is not writer:
                    return  # After eventlet has replaced the mutex, a native thread must not wait for it.
                with mutex:
                    if self._waker is writer:
                        self._dispatch([key.fd for key, _ in ready], reader)
                        self._failure = None
            except Exception as error:
                if self._waker is not writer:
                    return
                if repr(error) != self._failure:
                    self._failure = repr(error)
                    logger.exception("unexpected error in the background thread")
                time.sleep(_FAILURE_DELAY)

    def _prepare(self, selector: selectors.BaseSelector, waker: socket.socket) -> float | None:
        """Registers the sockets, and returns how long to wait for them."""
        selector.register(waker.fileno(), selectors.EVENT_READ)
        for descriptor, (events, _) in self._watched.items():
            selector.register(descriptor, events)
        now = self._detect_pause()
        self._wakes_by = max(now, min(self._timers[0][0], now + _HEARTBEAT)) if self._timers else inf
        return 0 if self._ready else self._wakes_by - now if self._timers else None

    def _dispatch(self, ready: list[int], waker: socket.socket) -> None:
        self._wakes_by = self._detect_pause()
        if waker.fileno() in ready:
            with suppress(BlockingIOError):
                receive_now(waker, 4096)
        # Sockets come before timers, because a buffered renewal may extend a deadline that is due. All of them are
        # read, because the renewal may have arrived while this thread waited for the interpreter lock.
        for _, on_ready in list(self._watched.values()):
            on_ready()
        while self._ready:
            self._ready.popleft()()
        while self._timers and self._timers[0][0] <= monotonic():
            timer = heappop(self._timers)[2]
            if action := timer.action:
                timer.cancel()
                action()


reactor = Reactor()

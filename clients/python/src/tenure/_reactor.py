"""The client's background thread, which runs all timers and reads all session sockets.

One mutex guards all state of the client. Code that holds it never blocks and never calls the application, not even a
log handler, so one lock cannot delay the deadlines of another.
"""

import logging
import os
import select
import socket
from collections import deque
from collections.abc import Callable
from contextlib import suppress
from heapq import heapify, heappop, heappush
from itertools import count
from math import inf
from threading import RLock, Thread
from time import monotonic
from weakref import WeakSet

logger = logging.getLogger("tenure")
mutex = RLock()

#: While timers are pending, the thread wakes at least this often, in seconds, so that it detects process pauses.
_HEARTBEAT = 0.5
#: A wakeup that is later than this, in seconds, counts as a process pause.
_MIN_PAUSE = 0.25
#: The longest time for which a renewal is awaited after a pause, in seconds.
_MAX_GRACE = 1.0
_MIN_TIMERS_TO_COMPACT = 1024


def spawn(name: str, target: Callable[[], object]) -> Thread:
    thread = Thread(target=target, name=name, daemon=True)
    thread.start()
    return thread


def log_later(level: int, message: str) -> None:
    """Logs from another thread, because the caller holds the mutex."""
    if logger.isEnabledFor(level):
        spawn("tenure-log", lambda: logger.log(level, "%s", message))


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
        self.reset()

    def reset(self) -> None:
        """Restores the initial state. In a forked child, this closes the copies of the parent's sockets."""
        for sock in list(self._sockets):
            with suppress(OSError):
                os.close(sock.detach())
        self._waker: socket.socket | None = None
        self._timers: list[tuple[float, int, Timer]] = []
        self._compact_at = _MIN_TIMERS_TO_COMPACT
        self._ready: deque[Callable[[], None]] = deque()
        self._watched: dict[int, tuple[int, Callable[[], None]]] = {}
        self._wakes_by = inf
        self._grace_until = 0.0

    def start(self) -> None:
        if self._waker is None:
            reader, writer = socket.socketpair()
            self._sockets.update((reader, writer))
            writer.setblocking(False)
            spawn("tenure", lambda: self._run(reader))
            self._waker = writer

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
        self._watched[sock.fileno()] = (select.POLLIN | (select.POLLOUT if for_writing else 0), on_ready)
        self._wake()

    def unwatch(self, sock: socket.socket) -> None:
        self._watched.pop(sock.fileno(), None)

    def pause_grace(self) -> float:
        """Returns the time until which a loss should not be signalled, because the process has just been paused."""
        now = monotonic()
        if now - self._wakes_by > _MIN_PAUSE:
            self._grace_until = now + min(_MAX_GRACE, now - self._wakes_by)
            self._wakes_by = now
        return self._grace_until

    def _wake(self) -> None:
        if self._waker:
            with suppress(BlockingIOError):
                self._waker.send(b"\0")

    def _run(self, waker: socket.socket) -> None:
        while True:
            try:
                self._run_once(waker)
            except Exception:
                logger.exception("unexpected error in the background thread")

    def _run_once(self, waker: socket.socket) -> None:
        poll = select.poll()
        poll.register(waker, select.POLLIN)
        with mutex:
            for descriptor, (events, _) in self._watched.items():
                poll.register(descriptor, events)
            self.pause_grace()
            now = monotonic()
            self._wakes_by = max(now, min(self._timers[0][0], now + _HEARTBEAT)) if self._timers else inf
            timeout_ms = 0 if self._ready else (self._wakes_by - now) * 1000 if self._timers else None
        ready = poll.poll(timeout_ms)
        with mutex:
            self.pause_grace()
            self._wakes_by = now = monotonic()
            # Sockets come before timers, because a buffered renewal may extend a deadline that is due.
            for descriptor, _ in ready:
                if descriptor == waker.fileno():
                    waker.recv(4096)
                elif watched := self._watched.get(descriptor):
                    watched[1]()
            while self._ready:
                self._ready.popleft()()
            while self._timers and self._timers[0][0] <= now:
                timer = heappop(self._timers)[2]
                if action := timer.action:
                    timer.cancel()
                    action()


reactor = Reactor()


def _after_fork_in_child() -> None:
    reactor.reset()
    mutex.release()


os.register_at_fork(before=mutex.acquire, after_in_parent=mutex.release, after_in_child=_after_fork_in_child)

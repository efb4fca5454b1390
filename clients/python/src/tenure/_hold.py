"""The application's handle on a lock that it holds.

Members with a leading underscore are internal to this package, and require the mutex unless noted.
"""

import asyncio
import signal
import threading
from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager
from functools import partial
from math import inf
from types import TracebackType
from typing import Protocol

from ._durations import Duration, to_seconds
from ._errors import LockLostError
from ._fork import FORKS_WITHOUT_HOOKS, notice_fork
from ._late_errors import log_late_error
from ._names import describe_lock
from ._pauses import MAX_GRACE, Grace
from ._reactor import Timer, logger, mutex, reactor
from ._runtime import monotonic, spawn
from ._spec import Spec
from ._waiting import Notifier, Operation, Wait, block, can_block, running_task, suspend, until

#: How often the interruption of a step is repeated while the main thread is inside this package, in seconds.
_INTERRUPT_INTERVAL = 0.01
#: How long a signal may remain unhandled before it is repeated, in seconds. psycopg restarts its wait of 0.1 s after
#: each signal, and runs the handler only once such a wait has ended.
_SIGNAL_TIMEOUT = 0.15
#: How often a hold checks whether a starved thread has read its response, in seconds.
_STARVED_INTERVAL = 0.02
#: How long work has to return before an overrun is reported, if a pause has used up its stop time, in seconds.
_RETURN_TIME = 0.1


class StepInterrupt(BaseException):
    """Interrupts a step in the main thread. It is not an Exception, so that libraries do not catch it and retry."""


class Owner(Protocol):
    """What a hold needs of the request that has acquired it."""

    spec: Spec
    stop_time: float
    changed: Notifier
    running: dict[str | None, Hold]
    lapsed_token: int | None

    def has_time(self, hold: Hold, seconds: float) -> bool: ...
    def renew(self) -> None: ...
    def is_starved(self) -> bool: ...
    def abandon(self, hold: Hold) -> None: ...
    def on_failed(self, hold: Hold) -> None: ...
    def on_expired(self, hold: Hold) -> None: ...
    def warn(self, message: str) -> None: ...
    def flush_warnings(self) -> Operation[None]: ...


class Hold:
    """A lock that this process holds."""

    #: The fencing token, which is larger than that of every earlier holder of this lock.
    token: int = 0
    #: The name of the lock, or None for the default lock.
    name: str | None = None
    #: In a share: whether this partition should move to another process. Return when it is convenient.
    wanted: bool = False
    #: Shared by all holds, because they signal the same thread. The signal handler resets it to 0.
    _signal_pending_until = 0.0

    def __init__(self, request: Owner, name: str | None, token: int, deadline: float) -> None:
        self.token = token
        self.name = name
        self._request = request
        self._changed = Notifier()
        #: When another holder may start.
        self._deadline = deadline
        #: The latest time at which the first grant can have expired.
        self._first_deadline = inf
        #: When the work must stop. It is 0 once the loss has been signalled, and stays 0.
        self._stop_at = deadline - request.stop_time
        self._abandon_at = inf
        #: When the caller first found too little time left to start the work.
        self._unusable_since = inf
        self._grace = Grace()
        self._grace_until = 0.0
        self._return_by = 0.0
        #: The sidecar no longer renews the lock. The deadline remains valid.
        self._is_revoked = False
        #: The maximum hold time has elapsed, before any other loss.
        self._is_abandoned = False
        self._is_expired = False
        self._has_returned = False
        #: The error with which `fail` ended the work.
        self._failure: Exception | None = None
        #: A check has told the work that the lock is lost.
        self._has_reported_loss = False
        self._timer = Timer(inf, None)
        #: The end times of the steps in progress. Steps modify these lists without the mutex.
        self._steps: list[float] = []
        self._interruptible_steps: list[float] = []
        #: The main thread, if SIGALRM can interrupt its steps.
        self._interruptible_thread = 0
        #: The handler of SIGALRM that interrupts this hold's steps, while its function runs.
        self._alarm_handler: object = None
        self._latest_step: Step | None = None
        #: The thread and the task that acquired the lock.
        self._thread = 0
        self._task: object = None

    @property
    def lost(self) -> bool:
        """Whether the work must stop. Every read compares the clock, and after a pause waits for the renewal."""
        if FORKS_WITHOUT_HOOKS:
            notice_fork()
        now = monotonic()
        if now < self._stop_at and now < self._abandon_at:
            return False
        return self._report(not self._stop_at or not can_block() or block(self._settle()))

    def wait(self, seconds: Duration | None = None) -> bool:
        """Sleeps for `seconds`, or until the lock is lost. Returns whether it is lost."""
        timeout = to_seconds(seconds)
        return self.lost if timeout == 0 else self._report(block(self._wait(timeout)))

    def step(self, *, at_least: Duration = 0) -> Step:
        """Returns a context manager for one unit of work, which raises LockLostError if the lock is lost.

        :param at_least: waits for a renewal if the step would have less than this much time
        """
        step, seconds = self._latest_step, to_seconds(at_least)
        if step is None or step.end - monotonic() <= seconds:
            return block(self._next_step(seconds))
        return step

    def fail(self, error: BaseException | None = None) -> None:
        """Reports that work in the background has failed, or has stopped without an error.

        It logs the error and signals a loss. The lock is released once the work has stopped, or moves on after the
        drain timeout. An election then rejoins after a pause, and any other call fails with the error. Any thread may
        call it, and it does not wait. On a hold that is lost, it only logs the error.
        """
        failure = error
        if not isinstance(failure, Exception):  # A cancellation or an exit must not pass for that of `run`.
            failure = RuntimeError("the work has stopped" if error is None else f"the work has stopped: {error!r}")

        notice_fork()
        with mutex:
            if is_held := bool(self._stop_at):
                self._failure = failure
                self._request.on_failed(self)

        if is_held:
            logger.error("the work under %s has failed", describe_lock(self.name), exc_info=failure)
        elif error is not None and error is not self._failure:
            log_late_error(self.name, error if isinstance(error, BaseException) else failure)

    def _wait(self, seconds: float | None) -> Operation[bool]:
        yield from until(self._changed, lambda: not self._stop_at, inf if seconds is None else monotonic() + seconds)
        return (yield from self._settle())

    def _is_current(self) -> bool:
        """Whether the lock counts as held, according to the clock. It does not require the mutex."""
        return monotonic() < min(self._abandon_at, self._stop_at)

    def _settle(self) -> Operation[bool]:
        """Returns whether the lock is lost. After a process pause, the pending renewal decides."""
        yield from self._await_verdict(lambda: not self._stop_at or self._is_current())
        return not self._stop_at

    def _await_verdict(self, is_decided: Callable[[], bool]) -> Operation[None]:
        """The background thread decides, because it reads buffered renewals first. The caller does if that fails."""
        while not (yield from until(self._changed, is_decided, monotonic() + MAX_GRACE)):
            self._check()

    def _next_step(self, at_least: float) -> Operation[Step]:
        while not (yield from self._settle()) and not self._request.has_time(self, at_least):
            yield Wait(self._changed)
        self._latest_step = Step(self)
        return self._latest_step

    def _report(self, is_lost: bool) -> bool:
        """Returns the result of a check, and records that the work knows of the loss."""
        if is_lost and not self._stop_at:  # A check that cannot wait may report a loss that never comes.
            self._has_reported_loss = True
        return is_lost

    def _has_overrun(self) -> Operation[bool]:
        """Returns whether the last deadline has passed. After a process pause, the pending renewal decides."""
        yield from self._await_verdict(lambda: self._is_expired or monotonic() < self._deadline)
        return self._is_expired

    def _is_held_by_caller(self) -> bool:
        return self._thread == threading.get_ident() and self._task in (None, running_task())

    def _is_running(self) -> bool:
        return self._request.running.get(self.name) is self

    def _start(self) -> None:
        self._thread, self._task = threading.get_ident(), running_task()
        max_hold = self._request.spec.max_hold
        self._abandon_at = inf if max_hold is None else monotonic() + max_hold
        self._schedule_check()

    def _extend(self, deadline: float) -> None:
        if deadline <= self._deadline or self._is_expired:
            return
        if monotonic() < deadline - self._request.stop_time:
            self._grace = Grace()
        else:  # The renewal was buffered during a pause.
            self._grace.waits_since = inf
        self._deadline, self._grace_until, self._latest_step = deadline, 0.0, None
        if self._stop_at:
            self._stop_at = max(self._stop_at, deadline - self._request.stop_time)
        if self._is_running():
            self._schedule_check()
        self._changed.notify()

    def _signal_loss(self) -> None:
        self._stop_at = 0
        self._changed.notify()

    def _lapse(self) -> None:
        """Signals the loss of a hold that has reached its stop time, unless the work is stopping for another reason."""
        if self._stop_at:
            self._request.lapsed_token = self.token
        self._lose()

    def _revoke(self) -> None:
        self._is_revoked, self._grace_until = True, 0.0
        self._lose()
        if self._is_running():
            self._schedule_check()

    def _lose(self) -> None:
        is_new = bool(self._stop_at) and self._is_running()
        self._signal_loss()
        if is_new and self._grace.was_paused:
            self._return_by = monotonic() + _RETURN_TIME
            cause = self._grace.explain_loss(
                self._deadline, is_revoked=self._is_revoked, is_continuous=self._request.spec.is_continuous
            )
            if cause and not self._is_abandoned:
                self._request.warn(f"{describe_lock(self.name)} was lost {cause}")

    def _expire(self) -> None:
        self._is_expired = True
        self._signal_loss()

    def _has_steps(self) -> bool:
        return bool(self._steps or self._interruptible_steps)

    def _interrupt_at(self) -> float:
        return min(self._interruptible_steps, default=inf) if self._alarm_handler else inf

    def _check(self) -> None:
        """Enforces the maximum hold time, the stop time, the deadline and the timeouts of interruptible steps."""
        now = monotonic()
        if now >= self._abandon_at:
            self._is_abandoned = bool(self._stop_at)
            self._request.abandon(self)
            self._abandon_at = inf  # Only now, because checks read it without the mutex.
        if not self._is_expired and now >= (self._stop_at or self._deadline):
            self._grace_until = 0.0 if self._is_revoked else self._grace_end(now)
            if now < self._grace_until:
                self._request.renew()
            else:
                self._lapse()
                if now >= self._deadline:
                    self._expire()
                    self._request.on_expired(self)
                    if on_overrun := self._request.spec.on_overrun:
                        spawn("tenure-overrun", partial(self._report_overrun, on_overrun))
        # The application may have replaced the handler since its function started.
        is_due = now >= max(self._interrupt_at(), Hold._signal_pending_until)
        if is_due and signal.getsignal(signal.SIGALRM) is self._alarm_handler:
            Hold._signal_pending_until = now + _SIGNAL_TIMEOUT
            signal.pthread_kill(self._interruptible_thread, signal.SIGALRM)
        self._schedule_check()

    def _grace_end(self, now: float) -> float:
        if self._request.is_starved():
            self._grace.on_starved(now)
            return now + _STARVED_INTERVAL
        return self._grace.ends_at(self._deadline, now)

    def _report_overrun(self, on_overrun: Callable[[], None]) -> None:
        """Runs in its own thread, without the mutex."""
        if self._return_by:
            block(self._request.flush_warnings())
            if block(until(self._request.changed, lambda: not self._is_running(), self._return_by)):
                return
        on_overrun()

    def _schedule_check(self) -> None:
        """A renewal does not postpone the timer: the timer fires early and then schedules itself again."""
        when = inf if self._is_expired else max(self._stop_at or self._deadline, self._grace_until)
        interrupt_at = max(self._interrupt_at(), monotonic() + _INTERRUPT_INTERVAL)
        when = min(when, interrupt_at, self._abandon_at)
        if when < self._timer.when:
            self._timer.cancel()
            self._timer = reactor.call_at(when, self._check)


class Step:
    """One unit of work. Steps that start between two renewals share one instance."""

    token: int = 0

    def __init__(self, hold: Hold) -> None:
        #: The fencing token. Send it with every write, to a store that rejects older tokens.
        self.token = hold.token
        #: When the step times out, on the clock of `time.monotonic()`.
        self.end = hold._stop_at
        self._hold = hold

    @property
    def left(self) -> float:
        """The time until the step times out, in seconds. It is 0 once the lock has been released."""
        # A thread that a cancelled task has started can outlive both the step and the hold.
        return max(0, self.end - monotonic()) if self._hold._is_running() else 0

    def __enter__(self) -> Step:
        hold = self._hold
        is_lost = hold.lost
        (hold._interruptible_steps if threading.get_ident() == hold._interruptible_thread else hold._steps).append(
            self.end
        )
        # The step is registered before this check, so that the lock cannot be released in between.
        if hold._report(is_lost or not hold._stop_at):
            self.__exit__(None, None, None)
            raise LockLostError("the lock is lost, or the process is stopping")
        return self

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, traceback: TracebackType | None
    ) -> None:
        hold = self._hold
        (hold._interruptible_steps if threading.get_ident() == hold._interruptible_thread else hold._steps).pop()
        if not hold._stop_at:
            with mutex:
                hold._changed.notify()
        if kind is StepInterrupt:
            raise TimeoutError("the step timed out") from None


class AsyncHold:
    """A lock that this process holds, for use with asyncio."""

    #: The fencing token, which is larger than that of every earlier holder of this lock.
    token: int = 0
    #: The name of the lock, or None for the default lock.
    name: str | None = None

    def __init__(self, hold: Hold) -> None:
        self.token = hold.token
        self.name = hold.name
        self._hold = hold

    @property
    def lost(self) -> bool:
        """Like `Hold.lost`. While it waits for a renewal, it blocks the event loop, unlike `await hold.wait(0)`."""
        return self._hold.lost

    @property
    def wanted(self) -> bool:
        """In a share: whether this partition should move to another process. Return when it is convenient."""
        return self._hold.wanted

    async def wait(self, seconds: Duration | None = None) -> bool:
        """Sleeps for `seconds`, or until the lock is lost. Returns whether it is lost."""
        await asyncio.sleep(0)  # A loop around this call must let other tasks run, even if it never has to wait.
        return self._hold._report(await suspend(self._hold._wait(to_seconds(seconds))))

    def fail(self, error: BaseException | None = None) -> None:
        """Like `Hold.fail`. It is not a coroutine, so that a callback can call it."""
        self._hold.fail(error)

    @asynccontextmanager
    async def step(self, *, at_least: Duration = 0) -> AsyncIterator[Step]:
        """Like `Hold.step`. A step that times out is cancelled and raises TimeoutError."""
        with await suspend(self._hold._next_step(to_seconds(at_least))) as step:
            async with asyncio.timeout(step.left):
                yield step

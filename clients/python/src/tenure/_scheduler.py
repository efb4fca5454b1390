"""`Scheduler`: several schedules that start and stop together, in the foreground or in a server."""

import asyncio
import os
from collections.abc import Callable
from contextlib import suppress
from datetime import datetime, tzinfo
from functools import partial
from inspect import iscoroutinefunction
from types import TracebackType
from typing import Any, Self

from ._durations import Duration
from ._endpoint import RESPONSE_TIMEOUT
from ._reactor import logger, mutex
from ._runtime import monotonic, spawn
from ._schedule import ActiveSchedule, ScheduledJob, define_job
from ._stopping import sigterm
from ._waiting import Notifier, Operation, block, checking_signals, suspend, until


class Scheduler:
    """A set of scheduled jobs. Each plain function has its own thread, and each coroutine function its own task.

        scheduler = tenure.Scheduler()
        scheduler.add("report", "30 2 * * *", report, time_zone="Europe/Berlin")
        scheduler.add("cleanup", "*/15 * * * *", cleanup)
        scheduler.run()

    In a server, run the jobs in the background instead, with `start` and `close`, `with` or `async with`. Coroutine
    functions need `run_async` or `async with`. A scheduler that has stopped can start again.
    """

    def __init__(self) -> None:
        self._jobs: dict[str, ScheduledJob] = {}
        self._active: list[ActiveSchedule] = []
        #: The event loop keeps only weak references to its tasks.
        self._tasks: list[asyncio.Task[None]] = []
        self._changed = Notifier()
        self._pid = os.getpid()

    def add(
        self,
        name: str,
        cron: str,
        work: Callable[[Any, datetime], object],
        *,
        time_zone: str | tzinfo = "UTC",
        attempts: int = 1,
        max_delay: Duration | None = None,
        stop_time: Duration | None = None,
        max_hold: Duration | None = None,
        on_overrun: Callable[[], None] | None = None,
        url: str | None = None,
    ) -> None:
        """Adds a job before the scheduler starts. The parameters are those of `tenure.schedule`."""
        job = define_job(name, cron, work, time_zone, attempts, max_delay, stop_time, max_hold, on_overrun, url)
        if name in self._jobs:
            raise ValueError(f'the scheduler already has a job named "{name}"; give each job its own name')
        if self._running():
            raise RuntimeError(f'cannot add job "{name}" to a running scheduler; add it earlier, or use another one')
        self._jobs[name] = job

    def run(self) -> None:
        """Runs the jobs until SIGTERM or `tenure.stop()`, and then waits for the runs in progress.

        If the sidecar rejects one of the schedules, it stops them all and raises ValueError.
        """
        with sigterm.installed(), self:
            block(self._await_end())

    async def run_async(self) -> None:
        """Like `run`. Cancelling it also stops the schedules, and waits for the runs in progress."""
        with checking_signals(), sigterm.installed():
            async with self:
                await suspend(self._await_end())

    def start(self) -> None:
        """Runs the jobs in the background. It installs no signal handler, so call `close` at shutdown.

        Raises ValueError if the sidecar rejects a schedule. If the sidecar is unreachable, the call returns within
        3 s, and a later rejection is logged.
        """
        if any(iscoroutinefunction(job.work) for job in self._jobs.values()):
            raise TypeError("a scheduler with an async function needs `async with` or run_async()")
        self._check_can_start()
        try:
            self._launch()
            block(self._await_checks())
        except BaseException:
            self.close()
            raise

    def close(self) -> None:
        """Stops the schedules, and waits for the runs in progress. In a job's function, call `tenure.stop` instead."""
        block(self._close())

    def __enter__(self) -> Self:
        self.start()
        return self

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, traceback: TracebackType | None
    ) -> None:
        self.close()

    async def __aenter__(self) -> Self:
        self._check_can_start()
        try:
            self._launch()
            await suspend(self._await_checks())
        except BaseException:
            await suspend(self._close())
            raise
        return self

    async def __aexit__(
        self, kind: type[BaseException] | None, error: BaseException | None, traceback: TracebackType | None
    ) -> None:
        await suspend(self._close())

    def _running(self) -> list[ActiveSchedule]:
        """A forked child has none of its parent's schedules."""
        return [active for active in self._active if not active.has_ended] if os.getpid() == self._pid else []

    def _check_can_start(self) -> None:
        if self._running():
            raise RuntimeError("the scheduler is already running")

    def _launch(self) -> None:
        self._active, self._tasks, self._pid = [], [], os.getpid()
        for job in self._jobs.values():
            active = ActiveSchedule(job)
            self._active.append(active)
            with mutex:
                active.changed.when(partial(getattr, active, "has_ended"), self._changed.notify)

            if iscoroutinefunction(job.work):
                self._tasks.append(task := active.create_task())
                task.add_done_callback(_log_task_error)
                continue
            try:
                spawn(f"tenure {job.name}", partial(_serve, active))
            except RuntimeError:  # No more threads can be started.
                active.end()
                raise

    def _await_checks(self) -> Operation[None]:
        deadline = monotonic() + RESPONSE_TIMEOUT
        for active in self._active:
            yield from until(active.changed, partial(getattr, active, "is_checked"), deadline)
        self._raise_error()

    def _await_end(self) -> Operation[None]:
        """One schedule suffices, because a signal may have arrived before the others were launched."""
        yield from until(self._changed, lambda: not self._active or any(active.has_ended for active in self._active))
        self._raise_error()

    def _raise_error(self) -> None:
        for active in self._active:
            if active.error:
                raise active.error

    def _close(self) -> Operation[None]:
        for active in self._running():
            active.stop()
        yield from until(self._changed, lambda: not self._running())


def _serve(active: ActiveSchedule) -> None:
    try:
        active.serve()
    except Exception as error:
        logger.error("a schedule has ended: %s", error)


def _log_task_error(task: asyncio.Task[None]) -> None:
    with suppress(asyncio.CancelledError):
        if error := task.exception():
            logger.error("a schedule has ended: %s", error)

"""Executors for APScheduler 3 that pass each run's scheduled time to `tenure.try_run`.

    scheduler = BlockingScheduler(executors={"default": tenure.apscheduler.ThreadPoolExecutor()})

A job that is decorated with `@tenure.try_run(name)` then runs once per occurrence, however late a pod reaches it. Other
jobs still run in every pod.
"""

from collections.abc import Iterator
from copy import copy
from datetime import UTC, datetime, timedelta
from typing import Any

from apscheduler.executors import asyncio, base, pool
from apscheduler.triggers.interval import IntervalTrigger

from ._jobs import Occurrence, scheduled_as

__all__ = ["AsyncIOExecutor", "ExecutorMixin", "ProcessPoolExecutor", "ThreadPoolExecutor"]


class ExecutorMixin(base.BaseExecutor):
    """Adds the behavior to any other executor: `class Executor(ExecutorMixin, GeventExecutor)`."""

    def submit_job(self, job: Any, run_times: list[datetime]) -> None:
        super().submit_job(job, _RunTimes([(time, _occurrence_of(job.trigger, time)) for time in run_times]))


class ThreadPoolExecutor(ExecutorMixin, pool.ThreadPoolExecutor):
    """Replaces the default executor of BlockingScheduler and BackgroundScheduler."""


class ProcessPoolExecutor(ExecutorMixin, pool.ProcessPoolExecutor):
    """Replaces APScheduler's ProcessPoolExecutor."""


class AsyncIOExecutor(ExecutorMixin, asyncio.AsyncIOExecutor):
    """Replaces the default executor of AsyncIOScheduler."""


class _RunTimes:
    """APScheduler iterates over the run times in the thread or task of the job, and calls the job once for each."""

    def __init__(self, runs: list[tuple[datetime, Occurrence]]) -> None:
        self._runs = runs

    def __iter__(self) -> Iterator[datetime]:
        for run_time, occurrence in self._runs:
            with scheduled_as(occurrence):
                yield run_time


def _occurrence_of(trigger: Any, run_time: datetime) -> Occurrence:
    """Returns a due time on which all pods agree, if there is one."""
    if isinstance(trigger, IntervalTrigger):
        # Each pod counts intervals from its own start, but has one run in every interval since the Unix epoch.
        period_ms = max(1, round(trigger.interval_length * 1000))
        return Occurrence(round(run_time.timestamp() * 1000) // period_ms * period_ms, trigger.interval_length)
    due = run_time
    if jitter := getattr(trigger, "jitter", None):
        trigger = copy(trigger)
        trigger.jitter = None
        earliest = run_time.astimezone(UTC) - timedelta(seconds=jitter)
        candidate = trigger.get_next_fire_time(None, earliest.astimezone(run_time.tzinfo))
        while candidate is not None and candidate.timestamp() <= run_time.timestamp():
            due, candidate = candidate, trigger.get_next_fire_time(candidate, run_time + timedelta(microseconds=1))
    if due.microsecond:
        return Occurrence()  # The time comes from this pod's clock, as for a job that is added to run immediately.
    following = trigger.get_next_fire_time(due, due + timedelta(microseconds=1))
    return Occurrence(round(due.timestamp() * 1000), following.timestamp() - due.timestamp() if following else None)

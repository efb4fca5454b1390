"""Executors for APScheduler 3 that pass each run's scheduled time to `tenure.try_run`.

    scheduler = BlockingScheduler(executors={"default": tenure.apscheduler.ThreadPoolExecutor()})

A job that is decorated with `@tenure.try_run(name)` then runs once per occurrence, however late a pod reaches it. Other
jobs still run in every pod.
"""

from collections.abc import Iterator
from datetime import datetime
from typing import Any

from apscheduler import events
from apscheduler.executors import asyncio, base, pool

from ._jobs import JOB_NAME_ATTRIBUTE, warn_once
from ._occurrence import Occurrence, scheduled_as
from ._run_times import occurrence_of

__all__ = ["AsyncIOExecutor", "ExecutorMixin", "ProcessPoolExecutor", "ThreadPoolExecutor"]


class ExecutorMixin(base.BaseExecutor):
    """Adds the behavior to any other executor: `class Executor(ExecutorMixin, GeventExecutor)`."""

    def start(self, scheduler: Any, alias: str) -> None:
        super().start(scheduler, alias)
        #: By job ID: the last run time, or the first one. A manual run of an interval job is out of step with it.
        self._anchors: dict[str, datetime | None] = {}
        #: By the name passed to `try_run`: the ID of the first job that uses it, and the call that this job makes.
        self._calls: dict[str, tuple[str, object]] = {}
        scheduler.add_listener(self._on_job_added, events.EVENT_JOB_ADDED)
        scheduler.add_listener(self._on_job_removed, events.EVENT_JOB_REMOVED)

    def submit_job(self, job: Any, run_times: list[datetime]) -> None:
        runs = []
        for time in run_times:
            runs.append((time, occurrence_of(job.trigger, time, self._anchors.get(job.id))))
            self._anchors[job.id] = time
        super().submit_job(job, _RunTimes(runs))

    def _on_job_added(self, event: Any) -> None:
        job = self._scheduler.get_job(event.job_id, event.jobstore)
        if job is None:
            return
        self._anchors[job.id] = job.next_run_time
        if name := getattr(job.func, JOB_NAME_ATTRIBUTE, None):
            call = (job.func, job.args, job.kwargs)
            first_id, first_call = self._calls.setdefault(name, (job.id, call))
            if first_id != job.id and first_call != call:
                warn_once(f'several jobs are named "{name}" and suppress each other\'s runs; give each its own name')

    def _on_job_removed(self, event: Any) -> None:
        self._anchors.pop(event.job_id, None)
        self._calls = {name: first for name, first in list(self._calls.items()) if first[0] != event.job_id}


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

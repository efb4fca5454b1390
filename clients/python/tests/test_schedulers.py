"""Tests the integrations with Celery beat and APScheduler against the in-memory fake."""

import asyncio
import unittest
from datetime import UTC, datetime, timedelta
from typing import Any
from unittest.mock import patch

import tenure
from apscheduler.events import EVENT_JOB_ERROR, EVENT_JOB_EXECUTED
from apscheduler.schedulers.asyncio import AsyncIOScheduler
from celery import Celery
from celery.schedules import crontab
from tenure._beat import Scheduler
from tenure.apscheduler import AsyncIOExecutor, ThreadPoolExecutor
from tenure.testing import FakeSidecar

NOON = datetime(2020, 6, 1, 12, tzinfo=UTC)


def at(minutes: float) -> datetime:
    return NOON + timedelta(minutes=minutes)


class CeleryTest(unittest.TestCase):
    def setUp(self) -> None:
        self.enterContext(FakeSidecar())

    def sends(self, name: str, schedule: Any, started: datetime, fired: datetime) -> bool:
        """Returns whether a new beat process sends the entry."""
        app = Celery(broker="memory://")
        app.conf.update(timezone="Asia/Kathmandu", result_expires=None)
        app.conf.beat_schedule = {name: {"task": "report", "schedule": schedule, "last_run_at": started}}
        scheduler = Scheduler(app)
        entry = scheduler.schedule[name]
        scheduler.reserve(entry).last_run_at = fired
        with patch.object(Scheduler, "apply_async") as apply_async:
            scheduler.apply_entry(entry)
        return bool(apply_async.called)

    def test_each_occurrence_is_sent_once(self) -> None:
        for name, schedule in {"interval": 900, "crontab": crontab(minute="*/15")}.items():
            with self.subTest(name):
                self.assertTrue(self.sends(name, schedule, at(-1), at(0)))
                self.assertFalse(self.sends(name, schedule, at(-50), at(14)))
                self.assertTrue(self.sends(name, schedule, at(14), at(15.1)))

    def test_long_and_invalid_names_stay_distinct(self) -> None:
        names = ["€" * 100 + "a", "€" * 100 + "b", "a\nb", "a\tb"]
        for expected in (True, False):
            self.assertEqual([self.sends(name, 60, at(-1), at(0)) for name in names], [expected] * 4)

    def test_decorated_tasks_are_callable(self) -> None:
        app = Celery(broker="memory://")
        app.conf.update(task_always_eager=True, task_eager_propagates=True)
        calls = []

        @app.task(bind=True)
        @tenure.try_run("task")
        def task(self: Any, hold: tenure.Hold, month: int) -> None:
            calls.append((self.name, hold.name, month))

        task.delay(3)
        self.assertEqual(calls, [(task.name, "task", 3)])


class APSchedulerTest(unittest.IsolatedAsyncioTestCase):
    async def results(self, run_times: list[datetime], trigger: str, **options: Any) -> list[bool]:
        """Returns whether the job ran at each time, which must be the same for threads and coroutines."""

        async def coroutine(_: tenure.AsyncHold) -> None:
            pass

        loop = asyncio.get_running_loop()
        events: asyncio.Queue[Any] = asyncio.Queue()
        results = []
        for executor, function in ((ThreadPoolExecutor(), lambda _: None), (AsyncIOExecutor(), coroutine)):
            scheduler = AsyncIOScheduler(executors={"default": executor}, timezone=UTC)
            scheduler.add_listener(
                lambda event: loop.call_soon_threadsafe(events.put_nowait, event), EVENT_JOB_EXECUTED | EVENT_JOB_ERROR
            )
            scheduler.start(paused=True)
            job = scheduler.add_job(tenure.try_run("report")(function), trigger, misfire_grace_time=None, **options)
            with FakeSidecar():
                executor.submit_job(job, run_times)
                results.append([(await events.get()).retval for _ in run_times])
            scheduler.shutdown()
        self.assertEqual(results[0], results[1])
        return results[0]

    async def test_cron_runs_once_per_scheduled_time(self) -> None:
        self.assertEqual(await self.results([at(0), at(0), at(1)], "cron", minute="*"), [True, False, True])

    async def test_jitter_is_ignored(self) -> None:
        run_times = [at(0.1001), at(0.4002), at(1.2003)]
        self.assertEqual(await self.results(run_times, "cron", minute="*", jitter=30), [True, False, True])

    async def test_intervals_with_different_phases_agree(self) -> None:
        self.assertEqual(await self.results([at(1), at(9), at(11)], "interval", minutes=10), [True, False, True])

    async def test_an_immediate_job_uses_the_keep_time(self) -> None:
        self.assertEqual(await self.results([at(0.0001), at(0.0002)], "date"), [True, False])

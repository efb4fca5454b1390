"""Tests the integrations with Celery beat and APScheduler against the in-memory fake."""

import asyncio
import time
import unittest
from copy import copy
from datetime import UTC, datetime, timedelta
from itertools import product
from typing import Any
from unittest.mock import patch
from zoneinfo import ZoneInfo

import tenure
import time_machine
from apscheduler.events import EVENT_JOB_ERROR, EVENT_JOB_EXECUTED
from apscheduler.schedulers.asyncio import AsyncIOScheduler
from apscheduler.triggers.calendarinterval import CalendarIntervalTrigger
from apscheduler.triggers.combining import OrTrigger
from apscheduler.triggers.cron import CronTrigger
from apscheduler.triggers.interval import IntervalTrigger
from celery import Celery
from celery.schedules import crontab
from tenure._beat import Scheduler
from tenure._request import Denial, Request
from tenure.apscheduler import AsyncIOExecutor, ThreadPoolExecutor
from tenure.testing import FakeSidecar

NOON = datetime(2020, 6, 1, 12, tzinfo=UTC)
BERLIN = ZoneInfo("Europe/Berlin")
#: When daylight saving time begins and ends in Berlin.
CLOCK_CHANGES = [datetime(2027, 3, 28, 1, tzinfo=UTC), datetime(2027, 10, 31, 1, tzinfo=UTC)]


def at(minutes: float) -> datetime:
    return NOON + timedelta(minutes=minutes)


def in_job_pod() -> Any:
    """The fake's denials then come from the pod of a Kubernetes Job, and do not report a success."""
    on_denied = Request.on_denied

    def deny(request: Request, denial: Denial) -> None:
        request.on_job_pod()
        on_denied(request, denial)

    return patch.object(Request, "on_denied", deny)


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

    def ticks(self, name: str, schedule: Any, start: datetime, end: datetime, late: timedelta) -> list[list[float]]:
        """Returns when each of two beat processes sends the entry. Their ticks are 5 minutes apart."""
        sent: list[list[float]] = [[], []]
        with time_machine.travel(start, tick=False) as clock:
            schedulers = []
            for times in sent:
                app = Celery(broker="memory://")
                app.conf.update(timezone=BERLIN.key, result_expires=None)
                app.conf.beat_schedule = {name: {"task": "report", "schedule": copy(schedule)}}
                schedulers.append(scheduler := Scheduler(app))
                scheduler.apply_async = lambda *_, times=times, **__: times.append(time.time())
            while (start := start + timedelta(minutes=5)) < end:
                for index, scheduler in enumerate(schedulers):
                    clock.move_to(start + index * late)
                    scheduler.tick()
        return sent

    def test_a_late_process_repeats_and_drops_nothing_when_the_clocks_change(self) -> None:
        schedules = [
            3600,
            crontab(minute=0),
            crontab(minute="*/30"),
            crontab(hour=2, minute=30),
            crontab(hour=3, minute=0),
        ]
        for change, schedule in product(CLOCK_CHANGES, schedules):
            with self.subTest(change=change, schedule=schedule):
                span = (change - timedelta(minutes=99), change + timedelta(minutes=159), timedelta(minutes=1))
                with patch("tenure._beat.try_run", lambda _, send: send(None)):
                    unguarded, _ = self.ticks("unguarded", schedule, *span)
                self.assertTrue(unguarded)
                self.assertEqual(self.ticks(f"{change} {schedule}", schedule, *span), [unguarded, []])

    def test_an_entry_is_skipped_in_the_pod_of_a_kubernetes_job_as_in_any_other(self) -> None:
        with in_job_pod(), self.assertNoLogs("tenure", "WARNING"):
            self.assertEqual([self.sends("report", 900, at(-1), at(0)) for _ in range(2)], [True, False])

    def test_a_failure_to_send_is_recorded(self) -> None:
        app = Celery(broker="memory://")
        app.conf.beat_schedule = {"report": {"task": "report", "schedule": 900}}
        scheduler = Scheduler(app)
        entry = scheduler.schedule["report"]
        with patch.object(app, "send_task", side_effect=OSError), self.assertLogs() as logs:
            scheduler.apply_entry(entry)
            scheduler.apply_entry(entry)
        self.assertIn("already failed", logs.output[-1])

    def test_a_retry_of_a_task_runs_on_request(self) -> None:
        app = Celery(broker="memory://")
        app.conf.update(task_always_eager=True)
        attempts = []

        @app.task(bind=True, autoretry_for=(ConnectionError,))
        @tenure.try_run("fetch-rates", due=NOON, retry_failed=True)
        def fetch(self: Any, hold: tenure.Hold) -> None:
            attempts.append(self.request.retries)
            if len(attempts) == 1:
                raise ConnectionError

        self.assertEqual([fetch.delay().get(), fetch.delay().get()], [True, False])
        self.assertEqual(attempts, [0, 1])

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
    async def results(self, pods: list[list[datetime]], trigger: Any, period: Any = None, **options: Any) -> list[bool]:
        """Runs the job at the times of each pod in turn, and returns whether it ran at each of them.

        The results must be the same for threads and coroutines.
        """

        async def coroutine(_: tenure.AsyncHold) -> None:
            pass

        loop = asyncio.get_running_loop()
        events: asyncio.Queue[Any] = asyncio.Queue()
        results: dict[type, list[bool]] = {}
        for kind, function in ((ThreadPoolExecutor, lambda _: None), (AsyncIOExecutor, coroutine)):
            guarded, results[kind] = tenure.try_run("report", period=period)(function), []
            with FakeSidecar():
                for run_times in pods:
                    scheduler = AsyncIOScheduler(executors={"default": (executor := kind())}, timezone=BERLIN)
                    scheduler.add_listener(
                        lambda event: loop.call_soon_threadsafe(events.put_nowait, event),
                        EVENT_JOB_EXECUTED | EVENT_JOB_ERROR,
                    )
                    scheduler.start(paused=True)
                    settings = {"misfire_grace_time": None, "max_instances": 2, "next_run_time": run_times[0]}
                    job = scheduler.add_job(guarded, trigger, **settings, **options)
                    for run_time in run_times:
                        with time_machine.travel(run_time.timestamp(), tick=False):
                            executor.submit_job(job, [run_time])
                            results[kind].append((await events.get()).retval)
                    scheduler.shutdown()
        self.assertEqual(results[ThreadPoolExecutor], results[AsyncIOExecutor])
        return results[ThreadPoolExecutor]

    async def test_cron_runs_once_per_scheduled_time(self) -> None:
        self.assertEqual(await self.results([[at(0)], [at(0), at(1)]], "cron", minute="*"), [True, False, True])

    async def test_jitter_is_ignored(self) -> None:
        pods = [[at(0.0101)], [at(0.4902), at(1.2003)]]
        for trigger in (CronTrigger(minute="*", jitter=30), OrTrigger([CronTrigger(minute="*", jitter=30)])):
            self.assertEqual(await self.results(pods, trigger), [True, False, True])

    async def test_intervals_with_different_phases_agree(self) -> None:
        self.assertEqual(await self.results([[at(1)], [at(9), at(19)]], "interval", minutes=10), [True, False, True])

    async def test_an_immediate_job_uses_the_keep_time(self) -> None:
        self.assertEqual(await self.results([[at(0.0001)], [at(0.0002)]], "date"), [True, False])

    async def test_a_run_at_startup_does_not_suppress_the_next_occurrence(self) -> None:
        pods = [[at(-0.1001), at(0)], [at(0.1001)]]
        self.assertEqual(await self.results(pods, "cron", minute=0), [True, True, False])

    async def test_a_manual_run_is_not_mistaken_for_an_occurrence(self) -> None:
        for trigger in (IntervalTrigger(days=1), CronTrigger(hour=12, timezone=UTC), weekly()):
            for period in (None, timedelta(days=1)):
                with self.subTest(trigger=trigger, period=period):
                    self.assertEqual(await self.results([[at(0), at(1), at(2.001)]], trigger, period), [True] * 3)

    async def test_a_calendar_interval_runs_once_whichever_day_a_pod_has_started_on(self) -> None:
        def days(*numbers: int) -> list[datetime]:
            return [NOON + timedelta(days=number) for number in numbers]

        self.assertEqual(await self.results([days(0, 7), days(3, 10, 17)], weekly()), [True, True, False, False, True])
        monthly = CalendarIntervalTrigger(months=1, hour=12, timezone=UTC)
        self.assertEqual(await self.results([days(0), days(20, 50)], monthly), [True, False, True])

    async def test_two_pods_run_each_occurrence_once_when_the_clocks_change(self) -> None:
        schedules = [
            (CronTrigger(minute=0, timezone=BERLIN), 1, 6),
            (CronTrigger(minute=0, timezone=BERLIN, jitter=600), 1, 6),
            (CronTrigger(minute="*/30", timezone=BERLIN, jitter=60), 1, 8),
            (CronTrigger(hour=2, minute=30, timezone=BERLIN, jitter=60), 48, 2),
            (IntervalTrigger(hours=1, start_date=NOON, timezone=BERLIN), 1, 6),
            (CalendarIntervalTrigger(days=1, hour=2, minute=30, timezone=BERLIN, jitter=60), 48, 4),
        ]
        for change, (trigger, hours_before, count) in product(CLOCK_CHANGES, schedules):
            with self.subTest(change=change, trigger=trigger):
                start = (change - timedelta(hours=hours_before, minutes=15)).astimezone(BERLIN)
                if isinstance(trigger, CalendarIntervalTrigger):
                    trigger.start_date = start.date()
                pods = [fire_times(trigger, start, count) for _ in range(2)]
                self.assertEqual(await self.results(pods, trigger), [True] * count + [False] * count)

    async def test_the_repeated_hour_counts_twice_only_with_a_wildcard_or_a_step(self) -> None:
        def cron(hour: object, minute: object) -> Any:
            return CronTrigger(hour=hour, minute=minute, timezone=BERLIN)

        triggers = [
            (cron(2, 30), False),
            (cron("2,14", "15,30"), False),
            (cron("0-23", 30), False),
            (CronTrigger(hour=2, minute=30, jitter=60, timezone=BERLIN), False),
            (OrTrigger([cron(2, 30), cron("*", 45)]), False),
            (cron("*", 30), True),
            (cron("*/2", 30), True),
            (cron("0-6/2", 30), True),
            (cron(2, "*/30"), True),
            (cron(2, "*"), True),
            (OrTrigger([cron(2, 30), cron("*", 30)]), True),
        ]
        # 02:30 comes twice on the day of the change, and once on the next day.
        times = [(CLOCK_CHANGES[1] + timedelta(minutes=minutes)).astimezone(BERLIN) for minutes in (-30, 30, 1470)]
        for trigger, runs_twice in triggers:
            with self.subTest(trigger):
                self.assertEqual(await self.results([times], trigger), [True, runs_twice, True])

    async def test_a_job_skips_in_the_pod_of_a_kubernetes_job_as_in_any_other(self) -> None:
        with in_job_pod():
            self.assertEqual(await self.results([[at(0)], [at(0)]], "cron", minute="*"), [True, False])
            with FakeSidecar():
                tenure.try_run("report", id, due=NOON)
                self.assertRaises(tenure.LockUnknownError, tenure.try_run, "report", id, due=NOON)

    async def test_different_jobs_with_one_name_are_reported(self) -> None:
        scheduler = AsyncIOScheduler(executors={"default": ThreadPoolExecutor()}, timezone=UTC)
        report = tenure.try_run("tenant-report")(lambda hold, tenant: None)
        scheduler.add_job(report, "cron", hour=3, args=["a"])
        scheduler.add_job(report, "cron", hour=15, args=["a"])
        with self.assertNoLogs("tenure"):
            scheduler.start(paused=True)
        with self.assertLogs("tenure") as logs:
            scheduler.add_job(report, "cron", hour=3, args=["b"])
        scheduler.shutdown()
        self.assertIn('several jobs are named "tenant-report"', logs.output[0])


def weekly() -> Any:
    return CalendarIntervalTrigger(weeks=1, hour=12, timezone=UTC)


def fire_times(trigger: Any, start: datetime, count: int) -> list[datetime]:
    times = [trigger.get_next_fire_time(None, start)]
    while len(times) < count:
        now = (times[-1].astimezone(UTC) + timedelta(seconds=1)).astimezone(BERLIN)
        times.append(trigger.get_next_fire_time(times[-1], now))
    return times

"""Tests `schedule` and `Scheduler` against the in-memory fake, and against a local server that sends plans."""

import asyncio
import json
import signal
import sys
import threading
import unittest
from concurrent.futures import ThreadPoolExecutor
from datetime import UTC, date, datetime, timedelta
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from unittest.mock import Mock, patch
from urllib.parse import parse_qsl, urlsplit
from zoneinfo import ZoneInfo

import tenure
from tenure.testing import FakeSidecar

#: A limit that only a hang reaches, even on an overloaded machine.
TIMEOUT = 600
DUE = datetime(2030, 1, 1, 23, 30, tzinfo=UTC)


def scheduler_of(work: object, **options: object) -> tenure.Scheduler:
    scheduler = tenure.Scheduler()
    scheduler.add("report", "30 0 * * *", work, **options)
    return scheduler


class FakeTest(unittest.IsolatedAsyncioTestCase):
    def setUp(self) -> None:
        self.sidecar = self.enterContext(FakeSidecar())
        self.enterContext(patch("tenure.testing._START_TIMEOUT", TIMEOUT))

    def test_the_due_time_is_in_the_zone_of_the_job(self) -> None:
        for index, zone in enumerate(["Europe/Berlin", " europe/berlin ", ZoneInfo("Europe/Berlin")]):
            with self.subTest(zone), scheduler_of(work := Mock(), time_zone=zone):
                self.sidecar.run_schedule("report", DUE + timedelta(days=index))
                self.assertEqual(work.call_args.args[1].date(), date(2030, 1, 2 + index))

    def test_an_occurrence_runs_until_it_succeeds_or_has_no_attempts_left(self) -> None:
        for day, (results, calls) in enumerate([([OSError, None], 2), ([OSError] * 9, 3)]):
            work = Mock(side_effect=results)
            with scheduler_of(work, attempts=3), self.assertLogs("tenure", "ERROR") as logs:
                for _ in range(5):
                    self.sidecar.run_schedule("report", DUE + timedelta(days=day))
            self.assertEqual(work.call_count, calls)
            self.assertRegex(logs.output[0], r"(?s)attempt 1 of 3.*Traceback.*OSError")

    def test_an_exit_of_the_function_does_not_end_the_schedule(self) -> None:
        work = Mock(side_effect=[SystemExit(0), SystemExit(3), None])
        with scheduler_of(work), self.assertLogs("tenure", "ERROR") as logs:
            for _ in range(3):
                self.sidecar.run_schedule("report")
        self.assertEqual((work.call_count, len(logs.output)), (3, 1))
        self.assertIn("SystemExit: 3", logs.output[0])

    def test_an_exit_from_a_signal_handler_ends_the_schedule(self) -> None:
        self.addCleanup(signal.signal, signal.SIGTERM, signal.signal(signal.SIGTERM, lambda *_: sys.exit(0)))
        with ThreadPoolExecutor(1) as pool, self.assertLogs("tenure") as logs, self.assertRaises(SystemExit):
            pool.submit(self.sidecar.run_schedule, "report")
            tenure.schedule("report", "@daily", lambda *_: signal.raise_signal(signal.SIGTERM))
        self.assertIn("was interrupted", logs.output[0])

    def test_a_stop_ends_all_schedules_and_lets_a_run_finish(self) -> None:
        for stop in (tenure.stop, lambda: signal.raise_signal(signal.SIGTERM)):
            losses = []

            def work(hold: tenure.Hold, _: datetime, stop=stop, losses=losses) -> None:
                stop()
                losses.append(hold.wait(0.3))

            scheduler = scheduler_of(work)
            scheduler.add("cleanup", "@hourly", Mock())
            with ThreadPoolExecutor(1) as pool, self.assertNoLogs("tenure"):
                pool.submit(self.sidecar.run_schedule, "report")
                scheduler.run()
                self.assertEqual((losses, self.sidecar.held), ([False], {}))
            self.assertIs(signal.getsignal(signal.SIGTERM), signal.SIG_DFL)

    def test_a_scheduler_can_start_again_but_not_twice(self) -> None:
        scheduler = scheduler_of(work := Mock())
        for _ in range(2):
            with scheduler:
                self.assertRaisesRegex(RuntimeError, "already running", scheduler.start)
                self.assertRaisesRegex(RuntimeError, "running scheduler", scheduler.add, "late", "@daily", work)
                self.sidecar.run_schedule("report")
        self.assertEqual(work.call_count, 2)

        with patch("tenure.testing._START_TIMEOUT", 0):
            self.assertRaisesRegex(LookupError, "no schedule of that name", self.sidecar.run_schedule, "report")

    def test_mistakes_fail_at_the_call(self) -> None:
        async def coroutine(hold: object, due: object) -> None:
            pass

        work = Mock()
        calls = {
            r"must accept the arguments \(hold, due\)": lambda: tenure.schedule("a", "@daily", lambda hold: None),
            "schedule_async": lambda: tenure.schedule("a", "@daily", coroutine),
            "needs `async with`": scheduler_of(coroutine).start,
            "unknown time zone 'Europe/Berln'": lambda: scheduler_of(work, time_zone="Europe/Berln"),
            "attempts must be": lambda: scheduler_of(work, attempts="3"),
            "max_delay must be": lambda: scheduler_of(work, max_delay="1h"),
            "cron must be": lambda: tenure.schedule("a", timedelta(hours=1), work),
            'already has a job named "report"': lambda: scheduler_of(work).add("report", "@daily", work),
        }
        for message, call in calls.items():
            with self.subTest(message):
                self.assertRaisesRegex((TypeError, ValueError), message, call)

    async def test_a_cancellation_lets_the_run_finish_and_a_second_one_does_not(self) -> None:
        async def work(hold: tenure.AsyncHold, _: datetime) -> None:
            started.set()
            await may_finish.wait()
            finished.append(hold.lost)

        for cancellations, expected in {1: [False], 2: []}.items():
            started, may_finish, finished = asyncio.Event(), asyncio.Event(), []
            task = asyncio.create_task(tenure.schedule_async("report", "@daily", work))
            occurrence = asyncio.create_task(self.sidecar.run_schedule_async("report"))
            await started.wait()

            with patch("logging.lastResort", Mock(level=100)):
                for _ in range(cancellations):
                    task.cancel()
                    await asyncio.sleep(0.05)
                may_finish.set()
                await asyncio.wait([task, occurrence])
            self.assertEqual((task.cancelled(), finished, self.sidecar.held), (True, expected, {}))

    async def test_a_cancelled_task_of_the_function_does_not_end_the_schedule(self) -> None:
        async def work(*_: object) -> None:
            (task := asyncio.create_task(asyncio.sleep(TIMEOUT))).cancel()
            await task

        async with scheduler_of(work):
            with self.assertLogs("tenure") as logs:
                for _ in range(2):
                    await self.sidecar.run_schedule_async("report")
        self.assertEqual(len(logs.output), 2)

    async def test_a_scheduler_runs_coroutines_in_the_loop_and_functions_in_threads(self) -> None:
        threads = []

        async def report(*_: object) -> None:
            threads.append(threading.current_thread())

        scheduler = scheduler_of(report)
        scheduler.add("cleanup", "@hourly", lambda *_: threads.append(threading.current_thread()))
        task = asyncio.create_task(scheduler.run_async())
        await self.sidecar.run_schedule_async("report")
        await self.sidecar.run_schedule_async("cleanup")
        tenure.stop()
        await task
        self.assertEqual([thread is threading.current_thread() for thread in threads], [True, False])


class ServerTest(unittest.IsolatedAsyncioTestCase):
    def setUp(self) -> None:
        #: The client's port and the query of each request.
        self.requests: list[tuple[int, dict[str, str]]] = []
        self.may_respond = threading.Event()
        self.may_respond.set()
        test = self

        class Handler(BaseHTTPRequestHandler):
            protocol_version = "HTTP/1.1"
            disable_nagle_algorithm = True
            log_message = Mock()

            def do_GET(self) -> None:
                test.may_respond.wait()
                test.requests.append((self.client_address[1], query := dict(parse_qsl(urlsplit(self.path).query))))
                is_valid = query["cron"] != "@reboot"
                error = {"error": {"code": "parameter_invalid", "message": "expected five fields"}}
                body = json.dumps({"cursor": "1", "waitMs": 1000 * TIMEOUT} if is_valid else error).encode()
                self.send_response(200 if is_valid else 400)
                self.send_header("Content-Length", str(len(body)))
                self.end_headers()
                self.wfile.write(body)

        server = self.enterContext(ThreadingHTTPServer(("127.0.0.1", 0), Handler))
        threading.Thread(target=server.serve_forever, args=[0.01]).start()
        self.addCleanup(server.shutdown)
        self.enterContext(patch.dict("os.environ", TENURE_URL=f"127.0.0.1:{server.server_port}"))
        for module in ("_scheduler", "_endpoint"):
            self.enterContext(patch(f"tenure.{module}.RESPONSE_TIMEOUT", TIMEOUT))

    def test_a_zone_and_a_delay_can_be_objects(self) -> None:
        with scheduler_of(Mock(), time_zone=ZoneInfo("Asia/Tokyo"), max_delay=timedelta(minutes=10)):
            [(_, query)] = self.requests
        self.assertEqual((query["timeZone"], query["maxDelayMs"]), ("Asia/Tokyo", "600000"))

    async def test_a_rejected_schedule_fails_the_start_and_stops_the_others(self) -> None:
        scheduler = scheduler_of(Mock())
        scheduler.add("cleanup", "@reboot", Mock())
        with patch("logging.lastResort", Mock(level=100)):
            for start in (scheduler.start, scheduler.run):
                self.assertRaisesRegex(ValueError, '"cleanup".*expected five fields', start)
            with self.assertRaisesRegex(ValueError, "expected five fields"):
                await scheduler.run_async()

    async def test_many_schedules_share_one_connection(self) -> None:
        async def work(*_: object) -> None:
            pass

        self.may_respond.clear()
        scheduler = tenure.Scheduler()
        for index in range(200):
            scheduler.add(f"report/{index}", "@daily", work)
        # The tasks of the schedules start before this callback does.
        loop = asyncio.get_running_loop()
        loop.call_soon(loop.call_soon, self.may_respond.set)
        async with scheduler:
            self.assertEqual((len(self.requests), len({port for port, _ in self.requests})), (200, 1))

"""Tests the public API against the in-memory fake."""

import asyncio
import inspect
import signal
import socket
import sys
import threading
import time
import unittest
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from datetime import UTC, datetime, timedelta
from queue import Queue
from unittest.mock import Mock, patch

import tenure
import time_machine
from freezegun import freeze_time
from tenure._reactor import Reactor, mutex
from tenure.testing import FakeSidecar

#: A limit that only a hang reaches, even on an overloaded machine.
TIMEOUT = 600


def wait_until(condition: Callable[[], object]) -> None:
    deadline = time.monotonic() + TIMEOUT
    while not condition():
        if time.monotonic() > deadline:
            raise AssertionError("the condition did not become true")
        time.sleep(0.005)


def reports_failure(hold: tenure.Hold) -> bool:
    return hold._request.failed_token == hold.token


class ThreadTest(unittest.TestCase):
    def setUp(self) -> None:
        self.sidecar = self.enterContext(FakeSidecar())

    def test_threads_that_share_a_lock_object_exclude_each_other(self) -> None:
        lock, tokens = tenure.lock("counter"), []
        counter = 0

        def increment(_: int) -> None:
            nonlocal counter
            with lock as hold:
                value = counter
                time.sleep(0)
                counter = value + 1
                tokens.append(hold.token)

        with ThreadPoolExecutor(8) as pool:
            list(pool.map(increment, range(400)))
        self.assertEqual(counter, 400)
        self.assertEqual(tokens, sorted(set(tokens)))
        self.assertEqual(self.sidecar.held, {})

    def test_a_watch_survives_a_callback_that_exits(self) -> None:
        with tenure.watch_leader(sys.exit) as watch, self.assertLogs("tenure", "ERROR"):
            self.sidecar.set_leader(tenure.Leader("app-1"))
            self.sidecar.set_leader(None)
            self.assertIsNone(watch.leader)

    def test_another_server_does_not_confirm_the_priority(self) -> None:
        self.sidecar.close()
        with (
            patch("tenure._endpoint.Connection.exchange", return_value={"ok": True}),
            patch("tenure._priority._TIMEOUT", 0),
            patch.dict("tenure._priority._priorities"),
            self.assertRaisesRegex(tenure.LockUnknownError, "not from a tenure sidecar"),
        ):
            tenure.set_priority(5)

    def test_continuous_renewal_is_announced_only_on_request(self) -> None:
        self.sidecar.close()
        for options in ({}, {"continuous": True}):
            with (
                socket.create_server(("127.0.0.1", 0)) as server,
                tenure.elect(url=f"127.0.0.1:{server.getsockname()[1]}", **options),
                server.accept()[0] as connection,
            ):
                self.assertEqual(b"continuous=true" in connection.recv(4096), bool(options))

    def test_a_lock_can_be_left_in_another_thread(self) -> None:
        lock = tenure.lock("a")
        lock.__enter__()
        with ThreadPoolExecutor(1) as pool:
            pool.submit(lock.__exit__, None, None, None).result()
        self.assertEqual(self.sidecar.held, {})

    def test_a_denied_lock_times_out_until_it_is_granted(self) -> None:
        self.sidecar.deny("a")
        for timeout in (0, 0.01):
            with self.assertRaisesRegex(tenure.LockTimeoutError, "'a'.*other-pod"), tenure.lock("a", timeout=timeout):
                self.fail("the block ran")
        self.sidecar.grant("a")
        with tenure.lock("a", timeout=0) as hold:
            self.assertEqual(self.sidecar.held, {"a": hold.token})

    def test_a_revoked_lock_raises_unless_the_block_raises(self) -> None:
        with self.assertRaises(tenure.LockLostError), tenure.lock("a") as hold:
            self.sidecar.revoke("a")
        with self.assertRaises(KeyError), tenure.lock("a") as hold:
            self.sidecar.revoke("a")
            self.assertTrue(hold.lost)
            raise KeyError

    def test_a_semaphore_admits_as_many_callers_as_it_has_permits(self) -> None:
        with tenure.lock("a", permits=2), tenure.lock("a", permits=2):
            self.assertEqual(set(self.sidecar.held), {"a/0", "a/1"})
            with self.assertRaises(tenure.LockTimeoutError), tenure.lock("a", permits=2, timeout=0):
                self.fail("the block ran")

    def test_a_step_has_no_time_left_after_the_release(self) -> None:
        with tenure.lock("a") as hold, hold.step() as step:
            self.assertGreater(step.left, 0)
        self.assertEqual(step.left, 0)

    def test_the_lock_is_held_until_a_step_in_another_thread_has_ended(self) -> None:
        steps: Queue[tenure.Step] = Queue()

        def start_step() -> None:
            with tenure.lock("a") as hold:
                steps.put(hold.step().__enter__())

        with ThreadPoolExecutor(1) as pool:
            call = pool.submit(start_step)
            step = steps.get(timeout=TIMEOUT)
            time.sleep(0.1)
            held = set(self.sidecar.held)
            step.__exit__(None, None, None)
            call.result(TIMEOUT)
        self.assertEqual((held, self.sidecar.held), ({"a"}, {}))

    def test_run_starts_again_with_a_new_token_after_a_revocation(self) -> None:
        tokens = []

        def work(hold: tenure.Hold) -> str:
            tokens.append(hold.token)
            if len(tokens) == 1:
                self.sidecar.revoke()
            return "done"

        self.assertEqual(tenure.run(work), "done")
        self.assertEqual(tokens, [1, 2])

    def test_sigterm_stops_every_run_and_the_handler_is_removed(self) -> None:
        def terminate(hold: tenure.Hold) -> None:
            wait_until(lambda: len(self.sidecar.held) == 4)
            signal.raise_signal(signal.SIGTERM)
            hold.wait(TIMEOUT)

        with ThreadPoolExecutor(1) as pool:
            share = pool.submit(tenure.run, lambda hold: hold.wait(), share="orders", of=3)
            self.addCleanup(tenure.stop)
            tenure.run(terminate, lock="mails")
            share.result(TIMEOUT)
        self.assertEqual(self.sidecar.held, {})
        self.assertIs(signal.getsignal(signal.SIGTERM), signal.SIG_DFL)

    def test_a_failing_callback_ends_the_term(self) -> None:
        events: Queue[object] = Queue()

        def on_elected(hold: tenure.Hold) -> None:
            events.put(hold.token)
            if hold.token == 1:
                raise KeyError

        with self.assertLogs("tenure"), tenure.elect(on_elected, lambda: events.put("revoked")) as election:
            self.assertEqual([events.get(timeout=TIMEOUT) for _ in range(3)], [1, "revoked", 2])
            self.assertTrue(election.is_leader)
        self.assertEqual((events.get_nowait(), election.is_leader, self.sidecar.held), ("revoked", False, {}))

    def test_an_exit_is_a_failure_unless_it_is_clean_or_follows_a_signal(self) -> None:
        holds: list[tenure.Hold] = []
        for status, is_failure in {None: False, 0: False, 130: False, 143: False, 1: True, "message": True}.items():

            def work(hold: tenure.Hold, status: str | int | None = status) -> None:
                holds.append(hold)
                sys.exit(status)

            async def async_work(hold: tenure.AsyncHold) -> None:
                work(hold._hold)

            with self.subTest(status=status):
                self.assertRaises(SystemExit, tenure.run, work)
                self.assertRaises(SystemExit, asyncio.run, tenure.run_async(async_work))
                self.assertEqual([reports_failure(hold) for hold in holds[-2:]], [is_failure, is_failure])

    @unittest.skipIf(sys.platform == "win32", "Windows has no SIGALRM")
    def test_a_step_does_not_signal_a_handler_that_the_work_has_installed(self) -> None:
        handler = Mock()

        def work(hold: tenure.Hold) -> None:
            previous = signal.signal(signal.SIGALRM, handler)
            step = hold.step()
            step.end = time.monotonic()
            with self.assertRaises(TimeoutError), step:
                with mutex:
                    hold._check()  # The timer may not fire for another second.
                signal.signal(signal.SIGALRM, previous)
                time.sleep(TIMEOUT)

        tenure.run(work)
        handler.assert_not_called()

    def test_a_callback_can_close_its_election(self) -> None:
        self.sidecar.deny()
        revoked = threading.Event()
        election: tenure.Election = tenure.elect(lambda _: election.close(), revoked.set)
        self.sidecar.grant()
        self.assertTrue(revoked.wait(TIMEOUT))
        wait_until(lambda: not self.sidecar.held)

    def test_a_job_runs_once_per_occurrence(self) -> None:
        first = datetime(2030, 1, 1, tzinfo=UTC)
        dues = [first, first, first + timedelta(seconds=1), first]
        self.assertEqual([tenure.try_run("a", id, due=due) for due in dues], [True, False, True, False])
        self.assertEqual([tenure.try_run("b", id, keep=3600) for _ in range(2)], [True, False])

    def test_the_decorator_passes_the_hold_after_self(self) -> None:
        calls = []

        class Reports:
            @tenure.try_run("method")
            def send(self, hold: tenure.Hold, month: int, *, copies: int) -> None:
                calls.append((self, hold.name, month, copies))

        reports = Reports()
        self.assertTrue(reports.send(3, copies=2))
        self.assertEqual(calls, [(reports, "method", 3, 2)])
        self.assertEqual(list(inspect.signature(reports.send).parameters), ["month", "copies"])

    def test_every_duration_can_be_a_timedelta(self) -> None:
        short, limits = timedelta(milliseconds=1), {"max_hold": timedelta(hours=1), "stop_time": timedelta(seconds=1)}
        with tenure.lock("a", timeout=timedelta(0), **limits) as hold, hold.step(at_least=short):
            self.assertFalse(hold.wait(short))
        self.assertEqual(tenure.run(lambda hold: hold.name, lock="a", **limits), "a")
        self.assertEqual([tenure.try_run("b", id, keep=timedelta(days=1), **limits) for _ in range(2)], [True, False])
        revoked = threading.Event()
        with tenure.elect(None, revoked.set, max_hold=short):
            self.assertTrue(revoked.wait(TIMEOUT))

    def test_the_errors_have_a_common_base_class(self) -> None:
        for error in (tenure.LockLostError, tenure.LockTimeoutError, tenure.LockUnknownError):
            self.assertTrue(issubclass(error, tenure.TenureError))
        self.assertTrue(issubclass(tenure.LockTimeoutError, TimeoutError))

    def test_a_timeout_names_a_holder_in_this_process(self) -> None:
        def enter() -> None:
            with tenure.lock("a", timeout=0.01):
                self.fail("the block ran")

        with tenure.lock("a"), ThreadPoolExecutor(1) as pool:
            self.assertRaisesRegex(tenure.LockTimeoutError, "this thread already holds it.*not reentrant", enter)
            self.assertIn("another thread or task of this process", str(pool.submit(enter).exception()))

    def test_a_second_election_for_one_lock_is_logged(self) -> None:
        with self.assertLogs("tenure") as logs, tenure.elect(lock="a"), tenure.elect(), tenure.elect():
            wait_until(lambda: logs.output)
        self.assertEqual(len(logs.output), 1)
        self.assertIn("already called elect() or run() for the default lock", logs.output[0])

    def test_a_job_whose_code_never_runs_raises(self) -> None:
        with self.assertRaisesRegex(TypeError, "whose code does not run"):
            tenure.try_run("generator", lambda hold: (yield))

    def test_a_decorator_that_reuses_its_due_time_raises(self) -> None:
        job = tenure.try_run("fixed", due=datetime.now(UTC))(id)
        self.assertTrue(job())
        with self.assertRaisesRegex(ValueError, "decorated with one due time"):
            job()

    def test_a_job_is_retried_only_after_a_failure(self) -> None:
        endings = {KeyError(): True, SystemExit(3): True, SystemExit(0): False, KeyboardInterrupt(): False}
        for ending, is_retried in endings.items():
            with self.subTest(repr(ending)):
                job = tenure.try_run(repr(ending), keep=3600, retry_failed=True)
                self.assertRaises(type(ending), job(Mock(side_effect=ending)))
                self.assertEqual(job(id)(), is_retried)

    def test_jobs_follow_a_frozen_clock_and_timeouts_do_not(self) -> None:
        report = tenure.try_run("report", period=3600)(id)
        self.sidecar.deny("busy")

        async def enter() -> None:
            async with tenure.lock("busy", timeout=0.01):
                self.fail("the block ran")

        for frozen in (freeze_time("2031-05-06"), time_machine.travel(datetime(2032, 1, 1, tzinfo=UTC), tick=False)):
            with frozen as clock, tenure.lock("a") as hold:
                self.assertEqual([report(), report()], [True, False])
                (getattr(clock, "shift", None) or clock.tick)(3600)
                self.assertEqual([report(), hold.wait(0.01)], [True, False])
                self.assertRaises(tenure.LockTimeoutError, tenure.lock("busy", timeout=0.01).__enter__)
                self.assertRaises(tenure.LockTimeoutError, asyncio.run, enter())

    def test_the_background_thread_may_end_while_it_is_being_stopped(self) -> None:
        stopping = Reactor()
        stopping.start()
        with patch("socket.socket.send", side_effect=BrokenPipeError) as send:
            stopping.stop()
        send.assert_called_once()
        self.assertFalse(stopping.is_started)

    def test_invalid_arguments_raise_immediately(self) -> None:
        calls: list[Callable[[], object]] = [
            lambda: tenure.lock("\ud800"),
            lambda: tenure.lock("a", timeout=-1),
            lambda: tenure.lock("a", timeout="2s"),  # type: ignore[arg-type]
            lambda: tenure.lock("a", permits=0),
            lambda: tenure.lock("a", max_hold=0),
            lambda: tenure.lock("a", stop_time=timedelta(seconds=-1)),
            lambda: tenure.elect(lock=""),
            lambda: tenure.elect(lock="a", continuous=True),
            lambda: tenure.run(id, share="a" * 126, of=64),
            lambda: tenure.try_run("a", keep=32 * 86400),
            lambda: tenure.try_run("a", period=0),
        ]
        for index, call in enumerate(calls):
            with self.subTest(index):
                self.assertRaises(ValueError, call)


class AsyncioTest(unittest.IsolatedAsyncioTestCase):
    async def asyncSetUp(self) -> None:
        self.sidecar = self.enterContext(FakeSidecar())
        # Any use of the default executor now raises.
        executor = ThreadPoolExecutor()
        executor.shutdown()
        asyncio.get_running_loop().set_default_executor(executor)

    async def test_tasks_acquire_in_order(self) -> None:
        order = []

        async def enter(index: int) -> None:
            async with tenure.lock("a") as hold, hold.step():
                await hold.wait(0)
                order.append(index)

        await asyncio.gather(*map(enter, range(50)))
        self.assertEqual(order, list(range(50)))

    async def test_a_cancelled_call_holds_its_lock_until_it_has_cleaned_up(self) -> None:
        started, may_finish = asyncio.Event(), asyncio.Event()

        async def work(_: tenure.AsyncHold) -> None:
            started.set()
            try:
                await asyncio.Event().wait()
            finally:
                await may_finish.wait()

        for call in (tenure.try_run("a")(work)(), tenure.run_async(work), tenure.run_async(work, share="s", of=1)):
            started.clear()
            may_finish.clear()
            task = asyncio.create_task(call)
            await started.wait()
            task.cancel()
            await asyncio.sleep(0.05)
            held = len(self.sidecar.held)
            may_finish.set()
            with self.assertRaises(asyncio.CancelledError):
                await task
            self.assertEqual((held, self.sidecar.held), (1, {}))

    async def test_a_cancelled_callback_is_not_a_failure(self) -> None:
        async def is_reported(error: type[BaseException]) -> bool:
            holds: list[tenure.Hold] = []
            revoked = asyncio.Event()

            async def on_elected(hold: tenure.AsyncHold) -> None:
                holds.append(hold._hold)
                raise error

            async def on_revoked() -> None:
                revoked.set()

            with self.assertLogs("tenure"):
                async with tenure.elect(on_elected, on_revoked):
                    await asyncio.wait_for(revoked.wait(), TIMEOUT)
            return reports_failure(holds[0])

        self.assertFalse(await is_reported(asyncio.CancelledError))
        self.assertTrue(await is_reported(KeyError))

    async def test_coroutine_callbacks_run_in_the_event_loop(self) -> None:
        events: asyncio.Queue[object] = asyncio.Queue()

        async def on_elected(hold: tenure.AsyncHold) -> None:
            events.put_nowait((hold.name, asyncio.get_running_loop()))

        async def on_revoked() -> None:
            events.put_nowait(set(self.sidecar.held))

        async with tenure.elect(on_elected, on_revoked, lock="a"):
            self.assertEqual(await events.get(), ("a", asyncio.get_running_loop()))
        self.assertEqual((events.get_nowait(), self.sidecar.held), ({"a"}, {}))

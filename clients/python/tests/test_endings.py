"""No error disappears, work that was cut short never looks finished, and failed work gives up its lock."""

import asyncio
import threading
import unittest
from concurrent.futures import Future
from contextlib import suppress
from datetime import UTC, datetime
from unittest.mock import Mock, patch

import tenure
from tenure.testing import FakeSidecar

DUE = datetime(2030, 1, 1, tzinfo=UTC)


def caused_by(cause: BaseException, kind: type[Exception] = OSError) -> Exception:
    error = kind()
    error.__cause__ = cause
    return error


class EndingTest(unittest.IsolatedAsyncioTestCase):
    def setUp(self) -> None:
        self.sidecar = self.enterContext(FakeSidecar())
        self.enterContext(patch("logging.lastResort", Mock(level=100)))

    async def test_a_late_error_is_logged_unless_it_reports_the_stop(self) -> None:
        during_cleanup, circular = OSError(), OSError()
        during_cleanup.__context__, circular.__cause__ = tenure.LockLostError(), circular
        errors = {
            OSError(): True,
            during_cleanup: True,
            circular: True,
            caused_by(asyncio.CancelledError(), TimeoutError): True,
            ExceptionGroup("", [tenure.LockLostError(), OSError()]): True,
            ExceptionGroup("", [tenure.LockLostError()]): False,
            tenure.LockLostError(): False,
            caused_by(caused_by(tenure.SupersededError())): False,
            caused_by(asyncio.CancelledError()): False,
        }

        def work(_: object) -> None:
            tenure.stop()
            raise error

        async def async_work(hold: object) -> None:
            work(hold)

        def report(hold: tenure.Hold) -> None:
            tenure.stop()
            hold.fail(error)

        for error, is_logged in errors.items():
            for options in ({}, {"share": "orders", "of": 1}):
                with self.subTest(repr(error), **options), patch("tenure._reactor.logger.handle") as handle:
                    self.assertIsNone(tenure.run(work, **options))
                    self.assertIsNone(await tenure.run_async(async_work, **options))
                    self.assertIsNone(tenure.run(report, **options))
                    logged = [call.args[0].exc_info[1] for call in handle.call_args_list]
                    self.assertEqual(logged, [error] * 3 * is_logged)

    def test_a_share_raises_one_error_and_logs_the_others(self) -> None:
        barrier = threading.Barrier(2)

        def work(hold: tenure.Hold) -> None:
            # Both partitions have failed before either is told to stop.
            hold.wait = lambda _: barrier.wait() < 0
            raise OSError(hold.name)

        with self.assertLogs("tenure") as logs, self.assertRaises(OSError) as raised:
            tenure.run(work, share="orders", of=2)
        self.assertEqual({str(raised.exception), str(logs.records[0].exc_info[1])}, {"orders/0", "orders/1"})

    def test_the_failing_exit_of_a_partition_reaches_the_caller(self) -> None:
        work = Mock(side_effect=[SystemExit(0), SystemExit(3), AssertionError("the partition has started again")])
        with self.assertRaises(SystemExit) as raised:
            tenure.run(work, share="orders", of=1)
        self.assertEqual(raised.exception.code, 3)

    async def test_a_mutex_fails_after_any_check_that_has_reported_the_loss(self) -> None:
        def step(hold: tenure.Hold) -> None:
            with suppress(tenure.LockLostError), hold.step():
                pass

        async def async_step(hold: tenure.AsyncHold) -> None:
            with suppress(tenure.LockLostError):
                async with hold.step():
                    pass

        for permits in (1, 2):
            for check in (lambda hold: hold.lost, lambda hold: hold.wait(1), step):
                with self.assertRaises(tenure.LockLostError), tenure.lock("a", permits=permits) as hold:
                    self.sidecar.drain("a")
                    check(hold)
            for check in (lambda hold: asyncio.sleep(0, hold.lost), lambda hold: hold.wait(1), async_step):
                with self.assertRaises(tenure.LockLostError):
                    async with tenure.lock("a", permits=permits) as async_hold:
                        self.sidecar.drain("a")
                        await check(async_hold)

    async def test_a_mutex_or_a_job_raises_the_failure_that_it_has_reported(self) -> None:
        async def report(hold: tenure.AsyncHold) -> None:
            hold.fail(OSError())

        with self.assertRaises(OSError), tenure.lock("a") as hold:
            hold.fail(OSError())
        with self.assertRaises(OSError):
            async with tenure.lock("a") as async_hold:
                await report(async_hold)

        self.assertRaises(OSError, tenure.try_run, "b", lambda hold: hold.fail(OSError()), due=DUE)
        with self.assertRaises(OSError):
            await tenure.try_run("b", report, due=DUE, retry_failed=True)
        self.assertTrue(tenure.try_run("b", id, due=DUE, retry_failed=True))

    def test_a_mutex_reports_an_overrun_after_a_failure(self) -> None:
        with self.assertRaises(tenure.LockLostError) as raised, tenure.lock("a") as hold:
            hold.fail(error := OSError())
            self.sidecar.revoke("a")
        self.assertIs(raised.exception.__cause__, error)

    def test_a_late_failure_need_not_be_an_exception(self) -> None:
        with self.assertLogs("tenure") as logs, tenure.lock("a") as hold:
            self.sidecar.drain("a")
            hold.fail("the consumer has died")
        self.assertIn("the consumer has died", logs.output[0])

    def test_the_error_of_a_returned_future_is_logged(self) -> None:
        (future := Future[None]()).set_exception(error := OSError())
        with self.assertLogs("tenure", "ERROR") as logs:
            tenure.try_run("a", lambda _: [future])
        self.assertIs(logs.records[0].exc_info[1], error)

    def test_an_annotation_is_not_evaluated(self) -> None:
        exec("def work(hold: Missing, due: Missing = None): pass", names := {})
        self.assertTrue(tenure.try_run("a", names["work"]))
        tenure.Scheduler().add("a", "@daily", names["work"])

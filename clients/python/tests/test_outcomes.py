"""A job is recorded as succeeded only if its work ran to completion."""

import asyncio
import multiprocessing
import re
import signal
import subprocess
import sys
import threading
import time
import unittest
from collections.abc import AsyncIterator, Callable
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import suppress
from datetime import UTC, datetime
from itertools import count
from unittest.mock import Mock, patch

import tenure
from tenure.testing import FakeSidecar

DUE = datetime(2030, 1, 1, tzinfo=UTC)


def future(finish: Callable[[Future[object]], object]) -> Future[object]:
    finish(result := Future[object]())
    return result


class Record:
    """The rows of some asynchronous ORMs are awaitable."""

    __await__ = Mock()


class OutcomeTest(unittest.IsolatedAsyncioTestCase):
    def setUp(self) -> None:
        self.enterContext(FakeSidecar())
        self.enterContext(patch("logging.lastResort", Mock(level=100)))

    def outcome(self, name: str) -> str:
        with self.assertLogs("tenure", "INFO") as logs:
            self.assertFalse(tenure.try_run(name, id, due=DUE))
        return re.findall("succeeded|failed|interrupted", logs.output[0])[0]

    async def test_results(self) -> None:
        async def items() -> AsyncIterator[int]:
            yield 1

        coroutine, thread = asyncio.sleep(0), threading.Timer(3600, id)
        self.addCleanup(coroutine.close)
        self.addCleanup(thread.cancel)
        thread.start()
        pool = self.enterContext(ThreadPoolExecutor())
        list(exhausted := (letter for letter in "a"))
        results = [
            ("succeeded", None),
            ("succeeded", [1]),
            ("succeeded", exhausted),
            ("succeeded", future(lambda it: it.set_result(1))),
            ("failed", future(lambda it: it.set_exception(KeyError()))),
            ("failed", future(lambda it: it.set_result(coroutine))),
            ("interrupted", Future()),
            ("interrupted", future(Future.cancel)),
            ("interrupted", asyncio.create_task(asyncio.sleep(60))),
            ("interrupted", thread),
            ("succeeded", [future(lambda it: it.set_result(1))]),
            ("interrupted", [1, Future()]),
            ("failed", (coroutine,)),
            ("interrupted", [coroutine, Future()]),
            ("succeeded", [Record()]),
            ("interrupted", Record()),
            ("interrupted", pool.map(str, "a")),
            ("interrupted", {thread}),
        ]

        async def return_async(_: object, result: object) -> object:
            return result

        for index, (expected, result) in enumerate(results):
            with self.subTest(repr(result)):
                self.assertTrue(tenure.try_run(f"sync/{index}", due=DUE)(lambda _, value: value)(result))
                self.assertTrue(await tenure.try_run(f"async/{index}", due=DUE)(return_async)(result))
                self.assertEqual([self.outcome(f"sync/{index}"), self.outcome(f"async/{index}")], [expected] * 2)

        for index, lazy in enumerate([coroutine, (letter for letter in "a"), items(), map(print, "a")]):
            with self.subTest(repr(lazy)):
                self.assertRaises(TypeError, tenure.try_run(f"lazy/{index}", due=DUE)(lambda _, value: value), lazy)
                with self.assertRaises(TypeError):
                    await tenure.try_run(f"lazy async/{index}", due=DUE)(return_async)(lazy)
                self.assertEqual([self.outcome(f"lazy/{index}"), self.outcome(f"lazy async/{index}")], ["failed"] * 2)

    def test_a_child_process_must_have_exited_with_status_0(self) -> None:
        def check(expected: str, child: object) -> None:
            name = str(next(numbers))
            tenure.try_run(name, lambda _: child, due=DUE)
            self.assertEqual(self.outcome(name), expected)

        numbers = count()
        for status, expected in enumerate(["succeeded", "failed"]):
            program = f"import sys; sys.stdin.read(); sys.exit({status})"
            with subprocess.Popen([sys.executable, "-S", "-c", program], stdin=subprocess.PIPE) as child:
                check("interrupted", child)
            check(expected, child)
        process = multiprocessing.get_context("spawn").Process(target=time.sleep, args=(0,))
        check("interrupted", process)
        process.start()
        process.join()
        check("succeeded", process)
        process.close()
        check("succeeded", process)

    def test_exits(self) -> None:
        endings = [
            ("failed", Mock(side_effect=KeyError)),
            ("failed", lambda _: sys.exit(3)),
            ("succeeded", lambda _: sys.exit(0)),
            ("succeeded", lambda _: sys.exit()),
            ("interrupted", Mock(side_effect=KeyboardInterrupt)),
            ("interrupted", lambda _: tenure.stop()),
        ]
        for index, (expected, work) in enumerate(endings):
            with self.subTest(index):
                with suppress(KeyError, SystemExit, KeyboardInterrupt):
                    tenure.try_run(str(index), work, due=DUE)
                self.assertEqual(self.outcome(str(index)), expected)

    def test_an_exit_with_status_0_completes_a_kubernetes_job_only_after_a_success(self) -> None:
        def work(hold: tenure.Hold, interrupt: Callable[[tenure.Hold], object]) -> None:
            hold._request.is_job_pod = True
            interrupt(hold)
            sys.exit(0)

        self.addCleanup(signal.signal, signal.SIGTERM, signal.signal(signal.SIGTERM, lambda *_: None))
        cases: list[tuple[type[BaseException], float | None, Callable[[tenure.Hold], object]]] = [
            (SystemExit, None, lambda _: None),
            (tenure.LockLostError, None, lambda _: signal.raise_signal(signal.SIGTERM)),
            (tenure.LockLostError, 0.05, lambda hold: hold.wait(60)),
        ]
        for index, (expected, max_hold, interrupt) in enumerate(cases):
            with self.subTest(index), self.assertRaises(BaseException) as raised:
                tenure.try_run(str(index), due=DUE, max_hold=max_hold)(work)(interrupt)
            self.assertIsInstance(raised.exception, expected)

    def test_an_exit_with_status_0_is_interrupted_only_by_a_signal(self) -> None:
        def exit_at_once(_number: int, _frame: object) -> None:
            sys.exit(0)

        def set_flag(_number: int, _frame: object) -> None:
            pass

        def work(_: object, number: int | None, own_handler: Callable[..., None] | None) -> None:
            if own_handler:
                signal.signal(signal.SIGTERM, own_handler)
            try:
                if number:
                    signal.raise_signal(number)
            except KeyboardInterrupt:
                sys.exit(0)
            sys.exit(0)

        self.addCleanup(signal.signal, signal.SIGTERM, signal.getsignal(signal.SIGTERM))
        self.addCleanup(signal.signal, signal.SIGINT, signal.signal(signal.SIGINT, signal.default_int_handler))
        cases: list[tuple[str, Callable[..., None], int | None, Callable[..., None] | None]] = [
            ("succeeded", exit_at_once, None, None),
            ("interrupted", exit_at_once, signal.SIGTERM, None),
            ("interrupted", set_flag, signal.SIGTERM, None),
            ("interrupted", set_flag, signal.SIGINT, None),
            ("interrupted", set_flag, signal.SIGTERM, exit_at_once),
            ("interrupted", set_flag, signal.SIGTERM, lambda *_: sys.exit(0)),
        ]
        for index, (expected, program_handler, sent, own_handler) in enumerate(cases):
            with self.subTest(index):
                signal.signal(signal.SIGTERM, program_handler)
                self.assertRaises(SystemExit, tenure.try_run(str(index), due=DUE)(work), sent, own_handler)
                self.assertEqual(self.outcome(str(index)), expected)
                self.assertIs(signal.getsignal(signal.SIGTERM), own_handler or program_handler)

    async def test_a_cancellation_interrupts_even_if_it_is_caught(self) -> None:
        async def work(_: object, *caught: type[BaseException]) -> None:
            task.cancel()
            with suppress(*caught):
                await asyncio.sleep(60)

        for name, caught in {"raised": (), "caught": (asyncio.CancelledError,)}.items():
            task = asyncio.create_task(tenure.try_run(name, due=DUE)(work)(*caught))
            await asyncio.wait([task])
            self.assertEqual(self.outcome(name), "interrupted")

    async def test_a_handled_timeout_is_not_a_cancellation(self) -> None:
        async def work(_: object) -> None:
            with suppress(TimeoutError):
                async with asyncio.timeout(0):
                    await asyncio.sleep(60)

        await tenure.try_run("a", work, due=DUE)
        self.assertEqual(self.outcome("a"), "succeeded")

"""The tests of the client that depend on real time, so that a stall of the machine can fail them."""

import asyncio
import signal
import socket
import sys
import threading
import time
import unittest
from contextlib import suppress
from unittest.mock import patch

import tenure
from tenure._reactor import reactor
from tenure.testing import FakeSidecar
from test_client import wait_until

TIMEOUT = 20


class TimingTest(unittest.TestCase):
    def setUp(self) -> None:
        self.sidecar = self.enterContext(FakeSidecar())

    def test_max_hold_frees_the_lock_of_a_blocked_holder(self) -> None:
        with self.assertRaises(tenure.LockLostError), tenure.lock("a", max_hold=0.01) as first:  # noqa: SIM117
            with tenure.lock("a", timeout=TIMEOUT):
                self.assertTrue(first.lost)

    def test_sigterm_stops_a_run_if_another_thread_receives_it(self) -> None:
        was_stopped: list[bool] = []

        def terminate(hold: tenure.Hold) -> None:
            time.sleep(0.1)  # The main thread must be waiting by now.
            signal.raise_signal(signal.SIGTERM)
            was_stopped.append(hold.wait(TIMEOUT))

        tenure.run(terminate, share="orders", of=1)
        self.assertEqual(was_stopped, [True])

    def test_sigterm_stops_an_async_run_if_another_thread_receives_it(self) -> None:
        was_stopped: list[bool] = []

        def terminate() -> None:
            signal.raise_signal(signal.SIGTERM)

        async def work(hold: tenure.AsyncHold) -> None:
            threading.Timer(0.1, terminate).start()  # The event loop must be idle by then.
            started = time.monotonic()
            was_stopped.append(await hold.wait(TIMEOUT) and time.monotonic() - started < TIMEOUT)

        asyncio.run(tenure.run_async(work))
        self.assertEqual(was_stopped, [True])

    @unittest.skipIf(sys.platform == "win32", "Windows has no SIGALRM")
    def test_a_step_is_signalled_often_while_it_cannot_be_interrupted(self) -> None:
        def work(hold: tenure.Hold) -> None:
            step = hold.step()
            step.end = time.monotonic()
            with suppress(TimeoutError), step:
                hold.wait(2.5)

        with patch("signal.pthread_kill", wraps=signal.pthread_kill) as pthread_kill:
            tenure.run(work)
        self.assertGreater(pthread_kill.call_count, 20)

    def test_waiting_for_the_callers_own_lock_without_a_timeout_is_logged(self) -> None:
        with self.assertLogs("tenure") as logs, self.assertRaises(tenure.LockLostError):  # noqa: SIM117
            with tenure.lock("a", max_hold=1), tenure.lock("a"):
                wait_until(lambda: logs.output)
        self.assertIn("possible deadlock on lock 'a': this thread already holds it", logs.output[0])

    def test_a_failure_of_the_background_thread_is_not_blamed_on_the_sidecar(self) -> None:
        self.sidecar.close()
        with socket.create_server(("127.0.0.1", 0)) as server, self.assertLogs("tenure") as logs:
            url = f"127.0.0.1:{server.getsockname()[1]}"
            with patch("tenure._reactor.new_selector", side_effect=OSError("broken")):
                reactor.start()
                reactor.call_soon(lambda: None)
                wait_until(lambda: logs.output)
                with self.assertRaisesRegex(tenure.LockTimeoutError, "background thread has failed.*broken"):
                    tenure.lock("a", timeout=0.3, url=url).__enter__()
        self.assertEqual(len(logs.output), 1)

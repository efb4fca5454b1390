"""A signal handler in the main thread may join a worker that still has to release its lock."""

import unittest
from concurrent.futures import ThreadPoolExecutor

from tenure._reactor import caller_queue, caller_turn, mutex


class CallerTurnTest(unittest.TestCase):
    def test_only_other_threads_take_the_queue_before_the_mutex(self) -> None:
        with ThreadPoolExecutor(1) as pool:
            self.assertIs(pool.submit(caller_turn).result(), caller_queue)
        self.assertIs(caller_turn(), mutex)

"""Distinguishes a job that ends with `sys.exit(0)` from one that a signal makes exit in the middle of its work."""

import signal
import threading
import traceback
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from itertools import pairwise
from types import FrameType

from ._runtime import has_green_threads
from ._signals import is_own_handler


class _CountingHandler:
    """Wraps the program's SIGTERM handler, which may only set a flag that makes the job exit later."""

    def __init__(self, handler: Callable[[int, FrameType | None], object]) -> None:
        self.handler = handler
        self.signals = 0
        self.users = 0

    def __call__(self, number: int, frame: FrameType | None) -> None:
        self.signals += 1
        self.handler(number, frame)


@contextmanager
def watching_sigterm() -> Iterator[Callable[[], bool]]:
    """Yields a function that returns whether the program has handled SIGTERM since. Only the main thread can watch."""
    handler = signal.getsignal(signal.SIGTERM)
    if (
        not callable(handler)
        or is_own_handler(handler)
        or threading.current_thread() is not threading.main_thread()
        or has_green_threads()
    ):
        yield lambda: False
        return
    counter = handler if isinstance(handler, _CountingHandler) else _CountingHandler(handler)
    original, earlier_signals = counter.handler, counter.signals
    counter.users += 1
    signal.signal(signal.SIGTERM, counter)
    try:
        yield lambda: counter.signals > earlier_signals
    finally:
        counter.users -= 1
        # The garbage collector can close an abandoned job in another thread.
        is_main_thread = threading.current_thread() is threading.main_thread()
        if not counter.users and is_main_thread and signal.getsignal(signal.SIGTERM) is counter:
            signal.signal(signal.SIGTERM, original)


def follows_interruption(error: BaseException | None) -> bool:
    """Whether the exception, or one that was being handled, is a cancellation or comes from a signal handler."""
    seen: set[int] = set()
    while error is not None and id(error) not in seen:
        seen.add(id(error))
        frames = [frame for frame, _ in traceback.walk_tb(error.__traceback__)]
        if not isinstance(error, Exception | SystemExit) or any(_is_handler(*pair) for pair in pairwise(frames)):
            return True
        error = error.__context__
    return False


def _is_handler(caller: FrameType, frame: FrameType) -> bool:
    """A signal handler receives the interrupted frame as an argument, possibly in `*args`."""
    return any(
        value is caller or (type(value) is tuple and any(item is caller for item in value))
        for value in list(frame.f_locals.values())
    )

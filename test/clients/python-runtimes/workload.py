"""What the application does in every runtime. Each event is appended to the file EVENTS as a line of JSON.

An interval is reported only after the library has confirmed that it ended before the deadline.
"""

import asyncio
import json
import os
import time
from contextlib import suppress
from datetime import UTC, datetime
from queue import SimpleQueue

import tenure

PREFIX = os.environ["LOCK_PREFIX"]
DUE = datetime(2020, 1, 1, tzinfo=UTC)
TIMEOUT = 90
HOLD_TIME = 0.05


def emit(seen: str, **fields: object) -> None:
    with open(os.environ["EVENTS"], "a") as events:
        events.write(json.dumps({"seen": seen, "pid": os.getpid(), **fields}) + "\n")


def migrate() -> None:
    """Runs when the application is loaded, so that a preloading master has used the client before it forks."""
    with tenure.lock(f"{PREFIX}/migrations", timeout=TIMEOUT):
        emit("migrated")
    if busy := os.environ.get("BUSY_LOCK"):
        with suppress(tenure.LockTimeoutError), tenure.lock(busy, timeout=0):
            raise AssertionError(f"{busy} was free")


def serve() -> None:
    with tenure.lock(f"{PREFIX}/cart", timeout=TIMEOUT) as hold:
        start = time.monotonic()
        time.sleep(HOLD_TIME)
        end = time.monotonic()
    emit("locked", token=hold.token, start=start, end=end)
    emit("ran" if tenure.try_run(f"{PREFIX}/report", lambda _: time.sleep(HOLD_TIME), due=DUE) else "skipped")


async def serve_async() -> None:
    async def report(_: tenure.AsyncHold) -> None:
        await asyncio.sleep(HOLD_TIME)

    async with tenure.lock(f"{PREFIX}/cart", timeout=TIMEOUT) as hold:
        start = time.monotonic()
        await asyncio.sleep(HOLD_TIME)
        end = time.monotonic()
    emit("locked", token=hold.token, start=start, end=end)
    emit("ran" if await tenure.try_run(f"{PREFIX}/report", report, due=DUE) else "skipped")


def lead_once() -> None:
    """Leads until the lock has been renewed, and then leaves the election to the next worker."""
    elections: SimpleQueue[tenure.Election] = SimpleQueue()

    def on_elected(hold: tenure.Hold) -> None:
        start, first_end = time.monotonic(), hold.step().end
        while not hold.wait(HOLD_TIME):
            end = time.monotonic()
            if hold.step().end > first_end and not elections.empty():
                emit("led", token=hold.token, start=start, end=end)
                elections.get().close()

    elections.put(tenure.elect(on_elected))

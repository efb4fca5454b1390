"""The Python worker of the pause sweep, for threads or asyncio. trial.ts describes its commands and events."""

import asyncio
import ctypes
import json
import os
import sys
import threading
import time
from collections.abc import Iterator
from contextlib import closing, contextmanager, suppress
from math import inf
from pathlib import Path
from typing import Any

sys.path.insert(0, str(Path(__file__).parents[3] / "clients" / "python" / "src"))

import tenure

ITEM_SECONDS = 0.1
BUSY_THREADS = 16
#: A call through PyDLL keeps the interpreter lock as a computation does, but this one uses no CPU time.
usleep = ctypes.PyDLL(None).usleep
pending: dict[str, dict[str, Any]] = {}


def occupy(until: float) -> None:
    while time.monotonic() < until:
        usleep(2000)


class Call:
    resume_at = inf

    def __init__(self, command: dict[str, Any]) -> None:
        self.name, self.kind, self.check = command["lock"], command["call"], command["check"]
        self.work_seconds = command["workMs"] / 1000
        self.has_started = False
        self.options = {
            "lock": None if self.kind == "leader" else self.name,
            "on_overrun": lambda: self.emit("overrun"),
        }

    def emit(self, seen: str, value: object = 0) -> None:
        os.write(1, f"{json.dumps({'seen': seen, 'lock': self.name, 'value': value})}\n".encode())

    def pause(self, stop_at: float) -> float:
        """Returns the time for which the item must still sleep."""
        command = pending.pop(self.name)
        until = Call.resume_at = stop_at + command["offsetMs"] / 1000
        self.emit("pausing", until * 1000)
        seconds = max(0, until - time.monotonic())
        match command["cause"]:
            case "a held interpreter lock":
                usleep(int(seconds * 1e6))
            case "a blocked event loop":
                time.sleep(seconds)
            case "busy threads":
                for _ in range(BUSY_THREADS):
                    threading.Thread(target=occupy, args=[until]).start()
        return max(0, until - time.monotonic())

    def actions(self, token: int) -> Iterator[str]:
        """Yields each check and item of the loop. The caller closes the generator when a check fails."""
        self.emit("started", token)
        if self.has_started:
            return
        self.has_started, held_at = True, 0.0
        try:
            while True:
                began_at = time.monotonic()
                if self.check != "none":
                    yield self.check
                    held_at = began_at
                if began_at >= Call.resume_at + self.work_seconds:
                    break
                yield "pause" if self.name in pending else "item"
            self.emit("finished")
        finally:
            self.emit("stopped", held_at * 1000)

    def work(self, hold: tenure.Hold) -> None:
        with closing(self.actions(hold.token)) as actions, suppress(tenure.LockLostError):
            for action in actions:
                if (action == "lost" and hold.lost) or (action == "wait" and hold.wait(0)):
                    return
                if action in ("step", "pause"):
                    with hold.step() as step:
                        pass
                if action == "item":
                    time.sleep(ITEM_SECONDS)
                elif action == "pause" and (seconds := self.pause(step.end)):
                    time.sleep(seconds)

    async def work_async(self, hold: tenure.AsyncHold) -> None:
        with closing(self.actions(hold.token)) as actions, suppress(tenure.LockLostError):
            for action in actions:
                if (action == "lost" and hold.lost) or (action == "wait" and await hold.wait(0)):
                    return
                if action in ("step", "pause"):
                    async with hold.step() as step:
                        pass
                if action == "item":
                    await asyncio.sleep(ITEM_SECONDS)
                elif action == "pause" and (seconds := self.pause(step.end)):
                    await asyncio.sleep(seconds)

    @contextmanager
    def reporting(self) -> Iterator[None]:
        try:
            yield
            self.emit("returned", "ok")
        except (Exception, asyncio.CancelledError) as error:
            self.emit("returned", repr(error))

    def run(self) -> None:
        with self.reporting():
            if self.kind == "mutex":
                with tenure.lock(self.name) as hold:
                    self.work(hold)
            else:
                (tenure.try_run if self.kind == "job" else tenure.run)(work=self.work, **self.options)

    async def run_async(self) -> None:
        with self.reporting():
            if self.kind == "mutex":
                async with tenure.lock(self.name) as hold:
                    await self.work_async(hold)
            else:
                await (tenure.try_run if self.kind == "job" else tenure.run_async)(work=self.work_async, **self.options)


def main() -> None:
    loop = asyncio.new_event_loop()
    threading.Thread(target=loop.run_forever, daemon=True).start()
    for command in map(json.loads, sys.stdin):
        if command["program"] == "pause":
            pending[command["lock"]] = command
            continue
        Call.resume_at = inf
        if "asyncio" in sys.argv:
            asyncio.run_coroutine_threadsafe(Call(command).run_async(), loop)
        else:
            threading.Thread(target=Call(command).run, daemon=True).start()


main()

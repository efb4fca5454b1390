"""The driver commands for the mutex and elections, with threads and with asyncio: clients/scenarios/README.md."""

import asyncio
import json
import os
import sys
from collections import defaultdict
from collections.abc import Iterator
from contextlib import contextmanager
from datetime import UTC, datetime
from math import inf
from queue import Queue
from threading import Event, Semaphore, Thread
from typing import Any

import tenure
from tenure._waiting import block, suspend
from tenure.testing import FakeSidecar

Command = dict[str, Any]

#: The commands with which a driver starts in this mode.
STARTING_COMMANDS = ("locks", "elects", "schedules", "denies", "grants", "revokes", "watches", "sets the priority")

fake = FakeSidecar()
if os.environ.get("DRIVER_FAKE") == "1":
    fake.install()
FAKE_COMMANDS = {"denies": fake.deny, "grants": fake.grant, "revokes": fake.revoke, "drains": fake.drain}
#: The holds of the election, by token.
terms: dict[int, tenure.Hold | tenure.AsyncHold] = {}


def report_election(command: Command, hold: tenure.Hold | tenure.AsyncHold) -> None:
    terms[hold.token] = hold
    emit("elected", token=hold.token)
    if command.get("throws"):
        raise RuntimeError("the callback fails")


class BodyError(Exception):
    """The error of the `fails` command."""


def emit(seen: str, **fields: object) -> None:
    os.write(1, f"{json.dumps({'seen': seen, **fields})}\n".encode())


def report_leader(leader: tenure.Leader | None) -> None:
    if leader is None:
        emit("no leader")
    else:
        emit("leader", name=leader.name, address=leader.address, isSelf=leader.is_self)


def control_fake(command: Command) -> None:
    match command["program"]:
        case "sets the leader" if "name" in command:
            fake.set_leader(tenure.Leader(command["name"], command.get("address"), command.get("isSelf", False)))
        case "sets the leader":
            fake.set_leader(None)
        case "reads the priority":
            emit("priority", priority=fake.priority)
        case program if program in FAKE_COMMANDS:
            FAKE_COMMANDS[program](command.get("lock"))


def seconds(command: Command, field: str) -> float | None:
    return command[field] / 1000 if field in command else None


def job_options(command: Command) -> dict[str, Any]:
    return {
        "keep": seconds(command, "keepMs"),
        "period": seconds(command, "periodMs"),
        "due": datetime.fromtimestamp(command["dueAt"] / 1000, UTC) if "dueAt" in command else None,
        "retry_failed": command.get("retryFailed", False),
    }


def make_job(command: Command) -> Any:
    return tenure.try_run(command["lock"], **job_options(command), max_hold=seconds(command, "maxHoldMs"))


def make_lock(command: Command) -> tenure.Lock:
    return tenure.lock(
        command["lock"],
        timeout=seconds(command, "timeoutMs"),
        permits=command.get("permits", 1),
        max_hold=seconds(command, "maxHoldMs"),
    )


OUTCOMES: dict[type[BaseException], str] = {
    BodyError: "failed",
    tenure.LockTimeoutError: "timed out",
    tenure.LockLostError: "lock lost",
    tenure.LockUnknownError: "unknown",
    asyncio.CancelledError: "cancelled",
    ValueError: "invalid",
}


@contextmanager
def reporting_errors(call: str) -> Iterator[None]:
    try:
        yield
    except tuple(OUTCOMES) as error:
        print(repr(error), file=sys.stderr, flush=True)
        emit(OUTCOMES[type(error)], call=call)


class ThreadedCalls:
    election: tenure.Election
    watch: tenure.LeaderWatch

    def __init__(self) -> None:
        self.endings: dict[str, Queue[str]] = defaultdict(Queue)
        self.continues = Semaphore(0)

    def execute(self, command: Command) -> None:
        call = command.get("call", "a")
        match command["program"]:
            case "locks" | "schedules":
                Thread(target=self.call, args=(command, call, self.endings[call]), daemon=True).start()
            case "returns" | "fails":
                self.endings[call].put(command["program"])
            case "stops watching":
                self.watch.close()
                emit("closed")
            case "elects":
                self.elect(command)
            case "ends the term":
                terms[command["token"]].fail(OSError("the consumer has died"))
            case "continues":
                self.continues.release()
            case "checks":
                emit("leading" if self.election.is_leader else "not leading")
            case "closes":
                Thread(target=self.close, daemon=True).start()
            case "watches":
                self.watch = tenure.watch_leader(report_leader)
            case "sets the priority":
                with reporting_errors(call):
                    tenure.set_priority(command["priority"])
                    emit("returned")
            case _:
                control_fake(command)

    def call(self, command: Command, call: str, endings: Queue[str]) -> None:
        has_ended = Event()

        def report_loss(hold: tenure.Hold) -> None:
            # Like a notification in the other libraries. The public wait is a check, which would fail the call.
            if block(hold._wait(inf)) and not has_ended.is_set():
                emit("lost", call=call, lock=hold.name)

        def body(hold: tenure.Hold) -> None:
            emit("held", call=call, token=hold.token, lock=hold.name)
            Thread(target=report_loss, args=(hold,), daemon=True).start()
            ending = endings.get()
            has_ended.set()
            if ending == "fails":
                raise BodyError

        with reporting_errors(call):
            if command["program"] == "schedules":
                return emit("ran" if make_job(command)(body)() else "skipped", call=call)
            with make_lock(command) as hold:
                body(hold)
            emit("returned", call=call)

    def elect(self, command: Command) -> None:
        def on_revoked() -> None:
            emit("revoked")
            if command.get("blocks"):
                self.continues.acquire()

        self.election = tenure.elect(
            lambda hold: report_election(command, hold),
            on_revoked,
            lock=command.get("lock"),
            max_hold=seconds(command, "maxHoldMs"),
        )

    def close(self) -> None:
        self.election.close()
        emit("closed")


class AsyncCalls:
    election: tenure.Election
    watch: tenure.LeaderWatch

    def __init__(self) -> None:
        self.endings: dict[str, asyncio.Queue[str]] = defaultdict(asyncio.Queue)
        self.continues = asyncio.Semaphore(0)
        self.tasks: dict[str, asyncio.Task[None]] = {}

    def execute(self, command: Command) -> None:
        call = command.get("call", "a")
        match command["program"]:
            case "locks" | "schedules":
                self.tasks[call] = asyncio.create_task(self.call(command, call))
            case "returns" | "fails":
                self.endings[call].put_nowait(command["program"])
            case "cancels":
                self.tasks[call].cancel()
            case "stops watching":
                self.watch.close()
                emit("closed")
            case "elects":
                self.elect(command)
            case "ends the term":
                terms[command["token"]].fail(OSError("the consumer has died"))
            case "continues":
                self.continues.release()
            case "checks":
                emit("leading" if self.election.is_leader else "not leading")
            case "closes":
                self.closing = asyncio.create_task(self.close())
            case "watches":
                self.watch = tenure.watch_leader(self.on_change)
            case "sets the priority":
                self.tasks[call] = asyncio.create_task(self.set_priority(command["priority"], call))
            case _:
                control_fake(command)

    async def on_change(self, leader: tenure.Leader | None) -> None:
        report_leader(leader)

    async def set_priority(self, priority: int, call: str) -> None:
        with reporting_errors(call):
            await tenure.set_priority_async(priority)
            emit("returned")

    async def call(self, command: Command, call: str) -> None:
        async def report_loss(hold: tenure.AsyncHold) -> None:
            await suspend(hold._hold._wait(inf))
            emit("lost", call=call, lock=hold.name)

        async def body(hold: tenure.AsyncHold) -> None:
            emit("held", call=call, token=hold.token, lock=hold.name)
            reporter = asyncio.create_task(report_loss(hold))
            ending = await self.endings[call].get()
            reporter.cancel()
            if ending == "fails":
                raise BodyError

        with reporting_errors(call):
            if command["program"] == "schedules":
                return emit("ran" if await make_job(command)(body)() else "skipped", call=call)
            async with make_lock(command) as hold:
                await body(hold)
            emit("returned", call=call)

    def elect(self, command: Command) -> None:
        async def on_elected(hold: tenure.AsyncHold) -> None:
            report_election(command, hold)

        async def on_revoked() -> None:
            emit("revoked")
            if command.get("blocks"):
                await self.continues.acquire()

        self.election = tenure.elect(
            on_elected, on_revoked, lock=command.get("lock"), max_hold=seconds(command, "maxHoldMs")
        )

    async def close(self) -> None:
        await self.election.aclose()
        emit("closed")


def serve_with_threads(first: Command) -> None:
    calls = ThreadedCalls()
    calls.execute(first)
    for line in sys.stdin:
        calls.execute(json.loads(line))
    os._exit(0)


async def serve_with_asyncio(first: Command) -> None:
    calls = AsyncCalls()
    calls.execute(first)
    while line := await asyncio.to_thread(sys.stdin.readline):
        calls.execute(json.loads(line))
    os._exit(0)

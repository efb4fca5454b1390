"""The driver commands for the mutex and elections, with threads and with asyncio: clients/scenarios/README.md."""

import asyncio
import json
import os
import sys
from collections import defaultdict
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from datetime import UTC, datetime
from math import inf
from queue import Empty, Queue
from threading import Event, Semaphore, Thread
from typing import Any

import tenure
from tenure._waiting import block, suspend
from tenure.testing import FakeSidecar

Command = dict[str, Any]

#: The commands with which a driver starts in this mode.
STARTING_COMMANDS = (
    "locks",
    "elects",
    "schedules",
    "keeps a schedule",
    "denies",
    "grants",
    "revokes",
    "watches",
    "sets the priority",
)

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


def due_time(command: Command) -> datetime | None:
    return datetime.fromtimestamp(command["dueAt"] / 1000, UTC) if "dueAt" in command else None


def schedule_options(command: Command) -> dict[str, Any]:
    return {
        "time_zone": command.get("timeZone", "UTC"),
        "attempts": command.get("attempts", 1),
        "max_delay": seconds(command, "maxDelayMs"),
        "stop_time": seconds(command, "stopMs"),
    }


def report_held(call: str, hold: tenure.Hold | tenure.AsyncHold, due: datetime | None) -> None:
    fields = {"dueAt": round(due.timestamp() * 1000)} if due else {}
    emit("held", call=call, token=hold.token, lock=hold.name, **fields)


def job_options(command: Command) -> dict[str, Any]:
    return {
        "keep": seconds(command, "keepMs"),
        "period": seconds(command, "periodMs"),
        "due": due_time(command),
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


#: The labels of the schedules that have not ended.
schedules: set[str] = set()


@contextmanager
def reporting_schedule(call: str) -> Iterator[None]:
    schedules.add(call)
    try:
        yield
        emit("ended", call=call)
    except ValueError as error:
        print(error, file=sys.stderr, flush=True)
        emit("failed", call=call)
    schedules.remove(call)
    if not schedules:
        os._exit(0)


class ThreadedCalls:
    election: tenure.Election
    watch: tenure.LeaderWatch

    def __init__(self) -> None:
        self.endings: dict[str, Queue[str]] = defaultdict(Queue)
        self.continues = Semaphore(0)

    def execute(self, command: Command) -> None:
        call = command.get("call", "a")
        match command["program"]:
            case "locks" | "schedules" | "keeps a schedule":
                Thread(target=self.call, args=(command, call, self.endings[call]), daemon=True).start()
            case "returns" | "fails" | "checks the lock":
                self.endings[call].put(command["program"])
            case "runs the schedule":
                Thread(target=self.run_schedule, args=(command,), daemon=True).start()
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

    def run_schedule(self, command: Command) -> None:
        fake.run_schedule(command["lock"], due_time(command))
        emit("occurrence ended")

    def call(self, command: Command, call: str, endings: Queue[str]) -> None:
        def report_loss(hold: tenure.Hold, has_ended: Event) -> None:
            # Like a notification in the other libraries. The public wait is a check, which would fail the call.
            if block(hold._wait(inf)) and not has_ended.is_set():
                emit("lost", call=call, lock=hold.name)

        def next_command() -> str:
            while True:
                with suppress(Empty):  # Python may not run a signal handler until the main thread wakes up.
                    return endings.get(timeout=0.2)

        def body(hold: tenure.Hold, due: datetime | None = None) -> None:
            report_held(call, hold, due)
            has_ended = Event()
            Thread(target=report_loss, args=(hold, has_ended), daemon=True).start()
            while (ending := next_command()) == "checks the lock":
                emit("not holding" if hold.lost else "holding", call=call)
            has_ended.set()
            if ending == "fails":
                raise BodyError("rejected by the store")

        if command["program"] == "keeps a schedule":
            with reporting_schedule(call):
                tenure.schedule(command["lock"], command["cron"], body, **schedule_options(command))
            return None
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
            stop_time=seconds(command, "stopMs"),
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
            case "locks" | "schedules" | "keeps a schedule":
                self.tasks[call] = asyncio.create_task(self.call(command, call))
            case "returns" | "fails" | "checks the lock":
                self.endings[call].put_nowait(command["program"])
            case "runs the schedule":
                self.occurrence = asyncio.create_task(self.run_schedule(command))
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

    async def run_schedule(self, command: Command) -> None:
        await fake.run_schedule_async(command["lock"], due_time(command))
        emit("occurrence ended")

    async def call(self, command: Command, call: str) -> None:
        async def report_loss(hold: tenure.AsyncHold) -> None:
            await suspend(hold._hold._wait(inf))
            emit("lost", call=call, lock=hold.name)

        async def body(hold: tenure.AsyncHold, due: datetime | None = None) -> None:
            report_held(call, hold, due)
            reporter = asyncio.create_task(report_loss(hold))
            while (ending := await self.endings[call].get()) == "checks the lock":
                emit("not holding" if await hold.wait(0) else "holding", call=call)
            reporter.cancel()
            if ending == "fails":
                raise BodyError("rejected by the store")

        if command["program"] == "keeps a schedule":
            with reporting_schedule(call):
                await tenure.schedule_async(command["lock"], command["cron"], body, **schedule_options(command))
            return None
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
            on_elected,
            on_revoked,
            lock=command.get("lock"),
            stop_time=seconds(command, "stopMs"),
            max_hold=seconds(command, "maxHoldMs"),
        )

    async def close(self) -> None:
        await self.election.aclose()
        emit("closed")


def serve_with_threads(first: Command) -> None:
    calls = ThreadedCalls()

    def read_commands() -> None:
        for line in sys.stdin:
            calls.execute(json.loads(line))
        os._exit(0)

    if first["program"] == "keeps a schedule":  # Only a call in the main thread handles SIGTERM.
        call = first.get("call", "a")
        endings = calls.endings[call]
        Thread(target=read_commands, daemon=True).start()
        calls.call(first, call, endings)
        Event().wait()
    calls.execute(first)
    read_commands()


async def serve_with_asyncio(first: Command) -> None:
    calls = AsyncCalls()
    calls.execute(first)
    while line := await asyncio.to_thread(sys.stdin.readline):
        calls.execute(json.loads(line))
    os._exit(0)

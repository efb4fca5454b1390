"""Calls that mypy checks, and that never run. An ignored error must occur, because strict mode reports unused ones."""

from collections.abc import Awaitable, Callable
from datetime import datetime
from typing import assert_type

import tenure


def work(hold: tenure.Hold) -> None: ...


async def async_work(hold: tenure.AsyncHold) -> None: ...


async def async_job(hold: tenure.AsyncHold, due: datetime) -> None: ...


async def results(callback: Callable[[tenure.AsyncHold], Awaitable[None]]) -> None:
    assert_type(await tenure.try_run("report", callback), bool)
    assert_type(tenure.try_run("report", work), bool)
    assert_type(await tenure.try_run("report", async_work), bool)


async def missing_awaits(hold: tenure.AsyncHold) -> None:
    tenure.try_run("report", async_work)  # type: ignore[unused-coroutine]
    tenure.try_run("report")(async_work)()  # type: ignore[unused-coroutine]
    tenure.run_async(async_work)  # type: ignore[unused-coroutine]
    tenure.schedule_async("report", "@daily", async_job)  # type: ignore[unused-coroutine]
    tenure.Scheduler().run_async()  # type: ignore[unused-coroutine]
    tenure.set_priority_async(1)  # type: ignore[unused-coroutine]
    tenure.elect().aclose()  # type: ignore[unused-coroutine]
    hold.wait(1)  # type: ignore[unused-coroutine]

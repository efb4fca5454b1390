"""Cancels an asyncio call at the point that the argument names, and prints events as a driver does."""

import asyncio
import json
import os
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

sys.path.insert(0, str(Path(__file__).parents[3] / "clients" / "python" / "src"))

import tenure


def say(seen: str) -> None:
    os.write(1, f"{json.dumps({'seen': seen})}\n".encode())


async def main(point: str) -> None:
    loop = asyncio.get_running_loop()

    async def returns(_hold: tenure.AsyncHold) -> None:
        # Both threads of the default executor are busy when the cancellation arrives.
        for _ in range(2):
            loop.run_in_executor(None, time.sleep, 0.3)
        loop.call_soon(task.cancel)

    async def cleans_up(_hold: tenure.AsyncHold) -> None:
        task.cancel()
        try:
            await asyncio.Event().wait()
        finally:
            say("cleaning up")
            await asyncio.to_thread(sys.stdin.readline)

    if point == "return":
        loop.set_default_executor(ThreadPoolExecutor(2))
        task = asyncio.create_task(tenure.run_async(returns, lock="mails"))
    elif point == "share":
        task = asyncio.create_task(tenure.run_async(cleans_up, share="orders", of=64))
    else:
        task = asyncio.create_task(tenure.try_run("mails", keep=600)(cleans_up)())
    if point == "request":
        await asyncio.to_thread(sys.stdin.readline)
        task.cancel()
    await asyncio.Event().wait()


asyncio.run(main(sys.argv[1]))

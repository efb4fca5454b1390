"""A web application for uvicorn, which works in the event loop."""

import asyncio

import tenure
from work import write


async def work(hold):
    while not await hold.wait(0.02):
        async with hold.step() as step:
            await asyncio.to_thread(write, step)


async def application(scope, receive, send):
    if scope["type"] != "lifespan":
        await send({"type": "http.response.start", "status": 204, "headers": []})
        return await send({"type": "http.response.body"})
    await receive()
    worker = asyncio.create_task(tenure.run_async(work))
    await send({"type": "lifespan.startup.complete"})
    await receive()
    worker.cancel()
    await asyncio.wait([worker])
    await send({"type": "lifespan.shutdown.complete"})

"""The application for uvicorn."""

from collections.abc import Awaitable, Callable
from typing import Any

import workload

Message = dict[str, Any]

workload.migrate()


async def application(
    scope: Message, receive: Callable[[], Awaitable[Message]], send: Callable[[Message], Awaitable[None]]
) -> None:
    if scope["type"] == "lifespan":
        await receive()
        workload.lead_once()
        await send({"type": "lifespan.startup.complete"})
        await receive()
        await send({"type": "lifespan.shutdown.complete"})
    else:
        await workload.serve_async()
        await send({"type": "http.response.start", "status": 204})
        await send({"type": "http.response.body"})

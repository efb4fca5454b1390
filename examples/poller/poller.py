"""Calls a short function repeatedly while this process is the leader, using only the standard library.

A function cannot be killed, so the process exits if the function overruns. Child processes survive that exit unless
this process is PID 1 of its container.
"""

import collections.abc
import faulthandler
import http.client
import json
import os
import signal
import sys
import time
import traceback
import typing
import uuid


def call(method: str, path: str) -> typing.Any:
    address = os.environ.get("TENURE_URL", "http://127.0.0.1:4040").split("/")[2]
    try:
        sidecar = http.client.HTTPConnection(address, timeout=1)
        sidecar.request(method, path, headers={"Connection": "close"})
        return json.load(sidecar.getresponse())
    except (OSError, ValueError, http.client.HTTPException) as error:
        print("no response from the sidecar:", error)
        return {}


def poll(work: collections.abc.Callable[[int], None]) -> None:
    client, failures = uuid.uuid4(), 0
    while True:
        time.sleep(0.1)
        sent = time.monotonic()
        reply = call("GET", f"/leader?client={client}&stretch=true")
        left = sent + reply.get("remainingMs", 0) / 1000 - time.monotonic() - 0.2
        if not reply.get("isLeader") or left <= 0:
            continue
        faulthandler.dump_traceback_later(left, exit=True)  # exits if the work overruns
        try:
            work(reply["token"])
            failures = 0
        except Exception:
            traceback.print_exc()
            failures += 1
        finally:
            faulthandler.cancel_dump_traceback_later()
        if failures == 3:
            call("POST", f"/resign?token={reply['token']}&failed=true")
            failures = 0
            time.sleep(2)


if __name__ == "__main__":
    signal.signal(signal.SIGTERM, lambda *_: sys.exit())  # PID 1 would ignore the signal
    poll(print)  # replace print with your function

"""Calls a short function repeatedly while this process is the leader, using only the standard library."""

# The manual shows this code, so the imports share a line.
# ruff: noqa: E401, I001

# [readme]
import collections.abc, faulthandler, http.client, json, os, time, uuid


def poll(work: collections.abc.Callable[[int], None]) -> None:
    address = os.environ.get("TENURE_URL", "http://127.0.0.1:4040").split("/")[2]
    path = f"/leader?client={uuid.uuid4()}"
    while True:
        time.sleep(0.1)
        sent = time.monotonic()
        try:
            sidecar = http.client.HTTPConnection(address, timeout=1)
            sidecar.request("GET", path, headers={"Connection": "close"})
            reply = json.load(sidecar.getresponse())
        except (OSError, ValueError, http.client.HTTPException) as error:
            reply = {}
            print("no response from the sidecar:", error)
        left = sent + reply.get("remainingMs", 0) / 1000 - time.monotonic() - 0.2
        if reply.get("isLeader") and left > 0:
            faulthandler.dump_traceback_later(left, exit=True)  # exits if the work overruns
            work(reply["token"])
            faulthandler.cancel_dump_traceback_later()


if __name__ == "__main__":
    poll(print)  # replace print with your function
# [/readme]

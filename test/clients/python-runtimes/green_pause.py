"""Blocks the hub of gevent or eventlet for longer than a poll's timeout, and checks the locks from both sides of it."""

import ctypes
import sys

if sys.argv[1] == "gevent":
    import gevent.monkey

    gevent.monkey.patch_all()
    call_in_hub = gevent.get_hub().loop.run_callback
else:
    import eventlet.hubs

    eventlet.monkey_patch()

    def call_in_hub(callback):
        eventlet.hubs.get_hub().schedule_call_global(0, callback)


import tenure


def work(leadership: tenure.Hold) -> None:
    checks = []

    def block_and_check() -> None:
        ctypes.PyDLL(None).usleep(3_500_000)
        checks.append(leadership.lost)

    with tenure.lock(sys.argv[1]) as hold:
        call_in_hub(block_and_check)
        checks += [leadership.wait(0.1), hold.lost]
    print("kept" if checks == [True, False, False] else f"lost: {checks}", flush=True)
    tenure.stop()


tenure.run(work)

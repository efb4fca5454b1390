"""Holds the default lock and a named lock while each turn at the interpreter lock costs as much as 60 busy threads."""

import ctypes

import tenure

usleep = ctypes.PyDLL(None).usleep


def work(leadership: tenure.Hold) -> None:
    with tenure.lock("contended") as hold:
        for _ in range(20):
            usleep(300_000)
        print("lost" if leadership.wait(0) or hold.wait(0) else "kept", flush=True)
    tenure.stop()


tenure.run(work)

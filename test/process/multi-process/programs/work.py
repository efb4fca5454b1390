"""What each process of a pod does while it has the lock: one write after the other, to a store that knows tokens.

`start` and `stop` are called where the framework begins and ends a process.
"""

import os
import time
from contextlib import suppress
from http.client import HTTPConnection
from threading import Thread

import tenure

journal = os.open(os.environ["JOURNAL"], os.O_WRONLY | os.O_APPEND | os.O_CREAT)


def note(step):
    """Where a process is paused between the clock and the journal, the line is late, but not the time in it."""
    now = time.monotonic_ns()
    if step.left > 0:
        os.write(journal, f"{step.token} {os.getpid()} {now}\n".encode())


def write(step):
    note(step)
    store = HTTPConnection("127.0.0.1", int(os.environ["STORE_PORT"]), timeout=max(0.001, step.left))
    time.sleep(0.03)  # a process that is paused here writes too late, and is refused
    with suppress(OSError):
        store.request("PUT", "/", str(os.getpid()), {"Fencing-Token": str(step.token)})
        store.getresponse()
    store.close()
    note(step)


def work(hold):
    while not hold.wait(0.02):
        with hold.step() as step:
            write(step)


def start():
    Thread(target=tenure.run, args=(work,), name="worker").start()


def stop():
    tenure.stop()

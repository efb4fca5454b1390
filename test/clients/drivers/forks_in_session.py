"""Forks while it holds a mutex. The child checks what it has inherited, and then acquires a lock of its own."""

import os
import signal
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).parents[3] / "clients" / "python" / "src"))

import tenure
from background_calls import emit

is_child = False
try:
    with tenure.lock("parent") as hold:
        is_child = os.fork() == 0
        if not is_child:
            os.wait()
            emit("child exited", isLost=hold.lost)
            sys.stdin.readline()
except tenure.LockLostError:
    emit("lock lost")

if is_child:
    signal.alarm(60)  # The test can kill only the parent.
    with tenure.lock("child") as hold:
        emit("held", lock=hold.name)
        sys.stdin.readline()

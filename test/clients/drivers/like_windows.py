"""Runs a script, or a module after -m, without the parts of the standard library that Python lacks on Windows."""

import asyncio
import ctypes
import os
import runpy
import select
import selectors
import signal
import socket
import sys
import time
from importlib import import_module
from pathlib import Path

MISSING = {
    os: "fork register_at_fork getuid",
    select: "poll epoll",
    selectors: "PollSelector EpollSelector",
    signal: "SIGALRM SIGHUP SIGKILL SIGUSR1 alarm pthread_kill pthread_sigmask setitimer",
    socket: "AF_UNIX MSG_DONTWAIT",
    time: "clock_gettime clock_gettime_ns CLOCK_BOOTTIME CLOCK_MONOTONIC",
}
#: These modules choose an implementation when they are imported, and that for Windows cannot run here.
PRELOADED = "concurrent.futures.thread http.client logging random unittest.mock urllib.request uuid zoneinfo"


def load_library(name: str | None, **_options: object) -> None:
    raise TypeError(f"Windows cannot load the library {name}")


def socketpair() -> tuple[socket.socket, socket.socket]:
    with socket.create_server(("127.0.0.1", 0)) as server:
        client = socket.create_connection(server.getsockname())
        return server.accept()[0], client


def close(descriptor: int, real_close=os.close) -> None:
    """On Windows, a socket's number is not a file descriptor, and may be that of an unrelated file."""
    assert not os.readlink(f"/proc/self/fd/{descriptor}").startswith("socket:"), "os.close() cannot close a socket"
    real_close(descriptor)


for name in PRELOADED.split():
    import_module(name)
asyncio.new_event_loop().close()  # asyncio chooses the kind of event loop when it creates the first one.
for module, names in MISSING.items():
    for name in names.split():
        delattr(module, name)
ctypes.PyDLL, os.close, socket.socketpair = load_library, close, socketpair
selectors.DefaultSelector = selectors.SelectSelector
sys.platform = "win32"

if sys.argv[1] == "-m":
    del sys.argv[:2]
    sys.path[0] = os.getcwd()
    runpy.run_module(sys.argv[0], run_name="__main__", alter_sys=True)
else:
    del sys.argv[0]
    sys.path[0] = str(Path(sys.argv[0]).parent)
    runpy.run_path(sys.argv[0], run_name="__main__")

"""A program that is hard to stop. It ignores SIGTERM, and has a child that has left for a session of its own.

Both write to the file JOURNAL all the time: their token, process, the machine's monotonic clock and their sidecar.
"""

import os
import signal
import time

signal.signal(signal.SIGTERM, signal.SIG_IGN)
journal = os.open(os.environ["JOURNAL"], os.O_WRONLY | os.O_APPEND | os.O_CREAT)
if os.fork() == 0:
    os.setsid()
    if os.fork() > 0:
        os._exit(0)
while True:
    line = f"{os.environ['TENURE_TOKEN']} {os.getpid()} {time.monotonic_ns()} {os.environ['TENURE_URL']}\n"
    os.write(journal, line.encode())
    time.sleep(0.005)

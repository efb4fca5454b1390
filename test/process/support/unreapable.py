"""Runs tenure-run, and traces its program once the file in PID_FILE names it.

A parent cannot reap a traced process before the tracer has, so the program seems to survive SIGKILL, like a process
that is blocked in the kernel. SIGTERM ends the tracing and tenure-run.
"""

import ctypes
import os
import signal
import subprocess
import sys
import time
from pathlib import Path

PTRACE_SEIZE = 0x4206

with subprocess.Popen(sys.argv[1:]) as supervisor:
    signal.pthread_sigmask(signal.SIG_BLOCK, {signal.SIGTERM})
    pid_file = Path(os.environ["PID_FILE"])
    while not pid_file.exists() or not pid_file.read_text().endswith("\n"):
        time.sleep(0.02)
    result = ctypes.CDLL(None).ptrace(PTRACE_SEIZE, int(pid_file.read_text()), None, None)
    print("traced" if result == 0 else "cannot be traced", flush=True)
    while supervisor.poll() is None and signal.sigtimedwait({signal.SIGTERM}, 0.02) is None:
        pass
    print(f"exited with {supervisor.returncode}", flush=True)
    supervisor.kill()

"""Runs a function in one process at a time, by the word of the tenure sidecar of this pod.

def work(hold):
    while not hold.wait(1):
        write_report(token=hold.token)

tenure.run(work)
"""

from ._election import Election, elect
from ._errors import FenceError, LockLostError, LockTimeoutError, LockUnknownError, SupersededError, TenureError
from ._fence import Fence
from ._hold import AsyncHold, Hold, Step
from ._jobs import try_run
from ._leader import LeaderWatch, set_priority, set_priority_async, watch_leader
from ._leader_info import Leader
from ._leader_loop import run, run_async
from ._mutex import Lock, lock
from ._schedule import schedule, schedule_async
from ._scheduler import Scheduler
from ._stopping import stop

__version__ = "0.21.0"
__all__ = [
    "AsyncHold",
    "Election",
    "Fence",
    "FenceError",
    "Hold",
    "Leader",
    "LeaderWatch",
    "Lock",
    "LockLostError",
    "LockTimeoutError",
    "LockUnknownError",
    "Scheduler",
    "Step",
    "SupersededError",
    "TenureError",
    "elect",
    "lock",
    "run",
    "run_async",
    "schedule",
    "schedule_async",
    "set_priority",
    "set_priority_async",
    "stop",
    "try_run",
    "watch_leader",
]

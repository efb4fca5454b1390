"""`tenure.stop` and the handler of SIGTERM, which end the calls that would otherwise continue forever."""

import signal
from collections.abc import Callable

from ._fork import fork_handlers, notice_fork
from ._reactor import mutex, reactor
from ._request import Request, open_requests
from ._signals import SharedHandler

#: The active calls of `run`, by sidecar address, name, and whether the name is that of a set.
runs: dict[tuple[str, str | None, bool], Request] = {}
#: The functions that stop the active schedules. They are safe to call from a signal handler.
schedule_stops: set[Callable[[], None]] = set()


def stop() -> None:
    """Stops every `run`, `try_run` and schedule of this process. A schedule's run in progress may finish.

    It does not wait, and can be called from any thread or from a signal handler.
    """
    notice_fork()
    jobs = [request for request in list(open_requests) if (job := request.spec.job) and job.attempts_left is None]
    _stop(jobs)


def _stop(jobs: list[Request]) -> None:
    # A signal handler may have interrupted code that holds the mutex, so it only sets flags. The background thread does
    # the rest.
    with mutex:
        for request in [*runs.values(), *jobs]:
            request.is_stopping = True
            for hold in list(request.running.values()):
                hold._stop_at = 0
            reactor.call_soon(request.stop)
        for stop_schedule in list(schedule_stops):
            stop_schedule()


sigterm = SharedHandler(signal.SIGTERM, lambda _number, _frame: _stop([]))


def _after_fork_in_child() -> None:
    runs.clear()
    while schedule_stops:  # Green threads survive a fork.
        schedule_stops.pop()()


fork_handlers.append(_after_fork_in_child)

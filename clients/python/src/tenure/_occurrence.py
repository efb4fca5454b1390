"""The occurrence of a job, which a scheduler integration supplies to `try_run`."""

from collections.abc import Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from typing import NamedTuple


class Occurrence(NamedTuple):
    due_at_ms: int | None = None
    #: The time between two occurrences in seconds, which limits the default keep time.
    period: float | None = None
    #: Whether the due time is the start of a period, rather than a time that the schedule names.
    is_rounded: bool = False
    #: Whether the run is outside the schedule. It then has no due time, even if the job has a period.
    is_manual: bool = False

    @staticmethod
    def of_period(time_ms: int, period: float) -> Occurrence:
        period_ms = max(1, round(period * 1000))
        return Occurrence(time_ms // period_ms * period_ms, period, is_rounded=True)


scheduled: ContextVar[Occurrence | None] = ContextVar("tenure_occurrence", default=None)


@contextmanager
def scheduled_as(occurrence: Occurrence | None) -> Iterator[None]:
    """Lets a scheduler integration supply the occurrence to `try_run` calls that specify none."""
    token = scheduled.set(occurrence)
    try:
        yield
    finally:
        scheduled.reset(token)

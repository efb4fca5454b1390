"""Reconstructs the due time of a Celery beat entry, which Celery does not expose."""

from datetime import UTC, datetime
from typing import Any

from celery.schedules import crontab
from celery.utils.time import remaining

from ._occurrence import Occurrence


def occurrence_of(entry: Any, fired_at: datetime) -> Occurrence:
    """Returns the latest occurrence up to `fired_at`. Schedules other than intervals and crontabs have no due time."""
    fired = fired_at.timestamp()
    if entry.interval:
        return Occurrence(round(fired // entry.interval * entry.interval * 1000), entry.interval, is_rounded=True)
    if not isinstance(entry.schedule, crontab):
        return Occurrence()
    due_at_ms, previous = None, entry.last_run_at.timestamp()
    while previous < (following := _next_run(entry.schedule, previous)) <= fired:
        due_at_ms, previous = following * 1000, following
    return Occurrence(due_at_ms)


def _next_run(schedule: Any, after: float) -> int:
    start, delta, now = schedule.remaining_delta(datetime.fromtimestamp(after, UTC).astimezone(schedule.tz))
    seconds: float = now.timestamp() + remaining(start, delta, now).total_seconds()
    return round(seconds)

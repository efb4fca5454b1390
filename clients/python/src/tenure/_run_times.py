"""Derives a due time, on which all pods agree, from the time at which APScheduler runs a job."""

from copy import copy
from datetime import UTC, date, datetime, timedelta, timezone
from typing import Any

from apscheduler.triggers.cron import CronTrigger
from apscheduler.triggers.interval import IntervalTrigger

from ._occurrence import Occurrence

_DAY = 24 * 3600
_EPOCH = date(1970, 1, 1)
_MONDAY_BEFORE_EPOCH = date(1969, 12, 29)
#: APScheduler adds intervals in floating point, so a run can be this many seconds off its grid.
_ROUNDING = 0.001


def occurrence_of(trigger: Any, run_time: datetime, anchor: datetime | None) -> Occurrence:
    """`anchor` is the job's previous run time, or the first one with which the job was added, if either is known."""
    if isinstance(trigger, IntervalTrigger):
        return _interval_occurrence(trigger, run_time, anchor)
    trigger, jitter = _without_jitter(trigger)
    if type(trigger).__name__ == "CalendarIntervalTrigger":  # APScheduler 3.10 does not have the class.
        return _calendar_occurrence(trigger, run_time, jitter)
    due = _latest_fire_time(trigger, run_time, jitter)
    if due is None and _is_cron(trigger):
        return Occurrence(is_manual=True)
    due = due or run_time
    if due.microsecond:
        return Occurrence()  # The time comes from this pod's clock, as for a job that is added to run immediately.
    following = trigger.get_next_fire_time(due, _shifted(due, 1e-6))
    gap = following.timestamp() - due.timestamp() if following else 0
    return Occurrence(round(_first_instant(trigger, due).timestamp() * 1000), gap if gap > 0 else None)


def _first_instant(trigger: Any, due: datetime) -> datetime:
    """As in cron, a time that the clocks repeat is one occurrence, unless its minute or hour has `*` or a step."""
    if parts := getattr(trigger, "triggers", None):
        instants = [_first_instant(part, due) for part in parts if _latest_fire_time(part, due, 0)]
        return max(instants, key=datetime.timestamp, default=due)

    if not isinstance(trigger, CronTrigger):
        return due
    if any(set(str(field)) & set("*/") for field in trigger.fields if field.name in ("hour", "minute")):
        return due

    # The zones of pytz do not set `fold`, so the offsets are compared instead.
    local = due.astimezone(trigger.timezone)
    earlier = local.replace(tzinfo=timezone(_shifted(local, -_DAY).utcoffset() or timedelta()))
    is_repeated = earlier.timestamp() < due.timestamp() and earlier.astimezone(trigger.timezone).time() == local.time()
    return earlier if is_repeated else due


def _interval_occurrence(trigger: Any, run_time: datetime, anchor: datetime | None) -> Occurrence:
    """Each pod counts intervals from its own start, but has one run in every interval since the Unix epoch."""
    period: float = trigger.interval_length
    jitter: float = trigger.jitter or 0

    def follows(start: datetime, *, accumulates_jitter: bool) -> bool:
        ticks, offset = divmod(run_time.timestamp() - start.timestamp() + _ROUNDING, period)
        return ticks >= 0 and offset <= jitter * (ticks if accumulates_jitter else 1) + 2 * _ROUNDING

    if (
        anchor is None
        or follows(anchor, accumulates_jitter=True)
        or follows(trigger.start_date, accumulates_jitter=False)
    ):
        return Occurrence.of_period(round(run_time.timestamp() * 1000), period)
    return Occurrence(period=period, is_manual=True)


def _calendar_occurrence(trigger: Any, run_time: datetime, jitter: float) -> Occurrence:
    """Each pod counts from the day of its start, but has one run in every span of that length since the epoch."""
    time_of_day, day = trigger._time, run_time.astimezone(trigger.timezone).date()
    if datetime.combine(day, time_of_day).timestamp() > run_time.timestamp():
        day -= timedelta(days=1)
    if run_time.timestamp() - datetime.combine(day, time_of_day).timestamp() > jitter:
        return Occurrence(is_manual=True)
    months, days = 12 * trigger.years + trigger.months, 7 * trigger.weeks + trigger.days
    if days:
        days += 28 * months  # A span that is longer than the shortest interval would drop runs.
        origin = _EPOCH if days % 7 else _MONDAY_BEFORE_EPOCH
        first_day = day - timedelta(days=(day - origin).days % days)
    else:
        years, month = divmod((12 * (day.year - _EPOCH.year) + day.month - 1) // months * months, 12)
        first_day, days = date(_EPOCH.year + years, month + 1, 1), 31 * months
    return Occurrence(
        round(datetime.combine(first_day, time_of_day).timestamp() * 1000), days * _DAY, is_rounded=days > 1
    )


def _latest_fire_time(trigger: Any, run_time: datetime, jitter: float) -> datetime | None:
    """Returns the last time that the trigger produces in the `jitter` seconds up to the run time."""
    latest, start = None, _shifted(run_time, -jitter)
    while time := trigger.get_next_fire_time(None, start):
        if not start.timestamp() <= time.timestamp() <= run_time.timestamp():
            break
        latest, start = time, _shifted(time, 1e-6)
    return latest


def _without_jitter(trigger: Any) -> tuple[Any, float]:
    """Returns a copy of the trigger without jitter, and the longest delay that the original can add."""
    jitter = getattr(trigger, "jitter", None) or 0
    parts = [_without_jitter(part) for part in getattr(trigger, "triggers", ())]
    if jitter or parts:
        trigger = copy(trigger)
        trigger.jitter = None
    if parts:
        trigger.triggers = [part for part, _ in parts]
    return trigger, jitter + max((delay for _, delay in parts), default=0)


def _is_cron(trigger: Any) -> bool:
    parts = getattr(trigger, "triggers", None)
    return all(map(_is_cron, parts)) if parts else isinstance(trigger, CronTrigger)


def _shifted(time: datetime, seconds: float) -> datetime:
    """Adds elapsed time. Arithmetic in local time would jump back by an hour when daylight saving time ends."""
    return (time.astimezone(UTC) + timedelta(seconds=seconds)).astimezone(time.tzinfo)

"""The durations of the public API."""

from datetime import timedelta
from typing import overload

#: A number of seconds, or a timedelta.
Duration = float | timedelta


@overload
def to_seconds(duration: Duration) -> float: ...


@overload
def to_seconds(duration: None) -> None: ...


def to_seconds(duration: Duration | None) -> float | None:
    return duration.total_seconds() if isinstance(duration, timedelta) else duration


def check_duration(option: str, duration: Duration | None, *, may_be_zero: bool = True) -> float | None:
    """Returns an optional duration in seconds."""
    seconds = to_seconds(duration)
    if seconds is None:
        return None
    try:
        if seconds > 0 or (may_be_zero and seconds == 0):
            return float(seconds)
    except TypeError:
        pass
    bound = "at least 0" if may_be_zero else "more than 0"
    raise ValueError(f"{option} must be a number of seconds or a timedelta, {bound}, not {duration!r}")

"""`try_run`: a job that every pod schedules and one pod runs."""

import inspect
from collections.abc import Awaitable, Callable, Coroutine, Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from dataclasses import replace
from datetime import datetime, timedelta
from functools import partial, wraps
from secrets import token_hex
from time import monotonic, time
from typing import Any, NamedTuple, Protocol, overload

from ._client import check_spec, open_request
from ._errors import LockUnknownError
from ._hold import AsyncHold, Hold
from ._names import check_name
from ._reactor import logger
from ._request import Job, Request, Spec
from ._signals import call_interruptibly
from ._waiting import Operation, Wait, block, suspend

DEFAULT_KEEP = 20.0
MAX_KEEP = 31 * 24 * 3600
#: With `period`, a scheduler may fire early by a tenth of the period, but at most by this many milliseconds.
_MAX_EARLY_MS = 5000


class Occurrence(NamedTuple):
    due_at_ms: int | None = None
    #: The time between two occurrences in seconds, which limits the default keep time.
    period: float | None = None


_scheduled: ContextVar[Occurrence | None] = ContextVar("tenure_occurrence", default=None)


@contextmanager
def scheduled_as(occurrence: Occurrence | None) -> Iterator[None]:
    """Lets a scheduler integration supply the occurrence to `try_run` calls that specify none."""
    token = _scheduled.set(occurrence)
    try:
        yield
    finally:
        _scheduled.reset(token)


class JobDecorator(Protocol):
    @overload
    def __call__(  # type: ignore[overload-overlap]
        self, function: Callable[..., Coroutine[Any, Any, object]], /
    ) -> Callable[..., Coroutine[Any, Any, bool]]: ...

    @overload
    def __call__(self, function: Callable[..., object], /) -> Callable[..., bool]: ...


@overload
def try_run(
    lock: str,
    work: None = None,
    *,
    due: datetime | None = None,
    period: float | timedelta | None = None,
    keep: float | None = None,
    stop_time: float | None = None,
    max_hold: float | None = None,
    on_overrun: Callable[[], None] | None = None,
    url: str | None = None,
) -> JobDecorator: ...


@overload
def try_run(
    lock: str,
    work: Callable[..., Any],
    *,
    due: datetime | None = None,
    period: float | timedelta | None = None,
    keep: float | None = None,
    stop_time: float | None = None,
    max_hold: float | None = None,
    on_overrun: Callable[[], None] | None = None,
    url: str | None = None,
) -> Any: ...


def try_run(
    lock: str,
    work: Callable[..., Any] | None = None,
    *,
    due: datetime | None = None,
    period: float | timedelta | None = None,
    keep: float | None = None,
    stop_time: float | None = None,
    max_hold: float | None = None,
    on_overrun: Callable[[], None] | None = None,
    url: str | None = None,
) -> Any:
    """Calls `work` unless another process is running or has run this occurrence. Returns whether `work` was called.

    Without `work`, it returns a decorator for functions and methods. For a coroutine function, await the result.

        @tenure.try_run("hourly-report", period=3600)
        def report(hold): ...

    Raises LockUnknownError if the sidecar cannot determine whether the job should run, and any exception from `work`.

    :param due: the time at which this occurrence was due, which must be the same in all pods
    :param period: the time between occurrences, in seconds or as a timedelta. The due time is then the current time,
        rounded down to a multiple of the period since the Unix epoch
    :param keep: without a due time, a call is skipped for this many seconds after the last run was started. The default
        is 20 s or half of the period, whichever is shorter, and the maximum is 31 days
    :param stop_time: how many seconds before the deadline `hold.lost` becomes true; by default a quarter of the lease
    :param max_hold: the number of seconds after which the lock is no longer renewed, even if `work` is still running
    :param on_overrun: called if `work` is still running at the deadline; by default, a warning is logged
    :param url: the sidecar's address; by default TENURE_URL or 127.0.0.1:4040
    """
    check_name(lock)
    log_overrun = partial(
        logger.warning, "job %r is still running after losing its lock; another pod may start it", lock
    )
    spec = Spec(lock, is_try=True, stop_time=stop_time, max_hold=max_hold, on_overrun=on_overrun or log_overrun)
    check_spec(spec)
    seconds = period.total_seconds() if isinstance(period, timedelta) else period
    _check_schedule(due, seconds, keep)

    def open_job() -> Request:
        return open_request(replace(spec, job=_describe_job(due, seconds, keep)), url)

    def decorate(function: Callable[..., Any]) -> Callable[..., Any]:
        position, signature = _locate_hold(function)

        def job(*args: Any, **kwargs: Any) -> bool:
            return _run_job(open_job(), partial(function, *args[:position]), args[position:], kwargs)

        async def async_job(*args: Any, **kwargs: Any) -> bool:
            return await _run_job_async(open_job(), partial(function, *args[:position]), args[position:], kwargs)

        wrapper: Callable[..., Any] = wraps(function)(async_job if inspect.iscoroutinefunction(function) else job)
        if signature is not None:
            # Celery and APScheduler validate a job's arguments against its signature.
            vars(wrapper)["__signature__"] = signature
        return wrapper

    return decorate if work is None else decorate(work)()


def _check_schedule(due: datetime | None, period: float | None, keep: float | None) -> None:
    if due is not None and not isinstance(due, datetime):
        raise TypeError(f"due must be a datetime, not {type(due).__name__}")
    if period is not None and not 0.001 <= period < float("inf"):
        raise ValueError(f"period must be at least 1 ms, not {period!r} s")
    if keep is not None and not keep <= MAX_KEEP:
        raise ValueError(f"keep must be at most 31 days ({MAX_KEEP} s), not {keep!r} s")


def _describe_job(due: datetime | None, period: float | None, keep: float | None) -> Job:
    now_ms = int(time() * 1000)
    if due is not None:
        occurrence = Occurrence(round(due.timestamp() * 1000), period)
    elif period is not None:
        period_ms = round(period * 1000)
        occurrence = Occurrence((now_ms + min(period_ms // 10, _MAX_EARLY_MS)) // period_ms * period_ms, period)
    else:
        occurrence = _scheduled.get() or Occurrence()
    if keep is None:
        keep = min(DEFAULT_KEEP, occurrence.period / 2) if occurrence.period else DEFAULT_KEEP
    return Job(token_hex(16), now_ms, int(max(0, keep) * 1000), occurrence.due_at_ms)


def _locate_hold(function: Callable[..., Any]) -> tuple[int, inspect.Signature | None]:
    """Returns the position of the hold among the arguments, and the signature that callers of the job see."""
    try:
        signature = inspect.signature(function)
    except ValueError:  # Some built-in functions have no signature.
        return 0, None
    parameters = list(signature.parameters.values())
    names = [p.name for p in parameters if p.kind in (p.POSITIONAL_ONLY, p.POSITIONAL_OR_KEYWORD)]
    position = 1 if names[:1] in (["self"], ["cls"]) else 0
    if position < len(names):
        del parameters[position]
    return position, signature.replace(parameters=parameters, return_annotation=bool)


def _run_job(request: Request, function: Callable[..., object], args: tuple[Any, ...], kwargs: dict[str, Any]) -> bool:
    try:
        if hold := block(_claim(request)):
            with scheduled_as(None):  # The occurrence does not apply to other jobs that this one starts.
                call_interruptibly(function, hold, *args, **kwargs)
        return hold is not None
    finally:
        block(request.close(confirm=True))


async def _run_job_async(
    request: Request, function: Callable[..., Awaitable[object]], args: tuple[Any, ...], kwargs: dict[str, Any]
) -> bool:
    try:
        if hold := await suspend(_claim(request)):
            with scheduled_as(None):
                await function(AsyncHold(hold), *args, **kwargs)
        return hold is not None
    finally:
        await suspend(request.close(confirm=True), shield=True)


def _claim(request: Request) -> Operation[Hold | None]:
    """Returns None if the job must be skipped."""
    while not request.is_denied and not request.is_stopping:
        if hold := request.take():
            return hold
        deadline = request.created_at + request.channel.job_timeout()
        if monotonic() >= deadline:
            request.check_unused_grant()
            raise LockUnknownError(
                f"could not determine whether job {request.spec.name!r} should run: {request.describe_status()}"
            )
        yield Wait(request.changed, deadline)
    return None

"""What a call requests from the sidecar."""

from collections.abc import Callable
from dataclasses import dataclass


@dataclass(frozen=True, slots=True)
class Job:
    run_id: str
    called_at_ms: int
    keep_ms: int
    due_at_ms: int | None
    #: The period to which the due time was rounded down, if it was.
    period_ms: int | None
    retries_failed: bool = False
    #: For the run of a schedule: how many attempts may follow this one.
    attempts_left: int | None = None
    #: Whether the caller is a scheduler, which cannot pass a result on to a Kubernetes Job.
    hides_result: bool = False


@dataclass(slots=True)
class Spec:
    #: The name of the lock or set, or None for the default lock.
    name: str | None
    #: The number of partitions, if the request is for a share.
    of: int | None = None
    #: With more than one permit, the request is for any one slot of a semaphore.
    permits: int = 1
    #: Whether the request is denied rather than queued if the lock is unavailable. This is true for every job.
    is_try: bool = False
    #: Whether a queued request is exempt from balancing, so that no later request passes it.
    is_fifo: bool = False
    job: Job | None = None
    #: Whether the request acquires the lock again after a loss, and retries after the sidecar has reached a limit.
    repeats: bool = False
    #: Whether the sidecar may judge this process frozen after TENURE_RENEWAL_TIMEOUT. Requires the default lock.
    is_continuous: bool = False
    stop_time: float | None = None
    max_hold: float | None = None
    #: Called in a new thread if the work is still running at the deadline.
    on_overrun: Callable[[], None] | None = None

    @property
    def lock_names(self) -> list[str | None]:
        """The names of the locks that the request can be granted."""
        if self.of is None and self.permits == 1:
            return [self.name]
        return [f"{self.name}/{index}" for index in range(self.of or self.permits)]

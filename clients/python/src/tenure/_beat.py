"""`celery beat -S tenure`: each pod has a beat, and one of them sends each task that is due."""

from typing import Any

from celery.beat import ScheduleEntry
from celery.beat import Scheduler as CeleryScheduler
from celery.schedules import schedule, schedstate

from ._beat_occurrence import occurrence_of
from ._jobs import try_run
from ._names import fit_name
from ._occurrence import scheduled_as
from ._reactor import logger


class Entry(ScheduleEntry):
    """An interval is counted from 1970, not from the start of the process, so that it ends at once in all pods."""

    @property
    def interval(self) -> float:
        """0 for a crontab and all else that means the same times everywhere."""
        return self.schedule.run_every.total_seconds() if type(self.schedule) is schedule else 0

    def is_due(self) -> tuple[bool, float]:
        if not self.interval:
            return super().is_due()
        last, now = self.last_run_at.timestamp(), self.default_now().timestamp()
        return schedstate(now // self.interval > last // self.interval, self.interval - now % self.interval)


class Scheduler(CeleryScheduler):
    """It has no file: what a pod has missed was sent by another one."""

    Entry = Entry

    def setup_schedule(self) -> None:
        self.merge_inplace(self.app.conf.beat_schedule)
        self.install_default_entries(self.schedule)  # after it, because that would remove them

    def apply_entry(self, entry: Entry, producer: Any = None) -> None:
        try:
            # Celery reserves the entry before it connects to the broker, so a broker stall does not shift this time.
            with scheduled_as(occurrence_of(entry, self.schedule[entry.name].last_run_at)):
                name = fit_name(f"celery-beat/{entry.name}")
                try_run(name, lambda _: self._send(entry, producer))
        except Exception as error:  # without it, the beat would end
            logger.error("not sending the task %s: %s", entry.name, error)

    def apply_async(self, *args: Any, **kwargs: Any) -> Any:
        try:
            return super().apply_async(*args, **kwargs)
        except Exception as error:
            self._send_error = error
            raise

    def _send(self, entry: Entry, producer: Any) -> None:
        """Celery only logs a failure to send. It is raised again here, so that the run is recorded as failed."""
        self._send_error: Exception | None = None
        super().apply_entry(entry, producer)
        if self._send_error:
            raise self._send_error

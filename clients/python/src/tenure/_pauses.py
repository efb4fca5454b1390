"""How long a hold waits for its renewal after a pause: see "Pauses" in docs/reference/writing-a-client.md."""

import threading
from math import inf

from ._reactor import reactor

#: The bounds of the time that the sidecar has to respond after a pause, in seconds.
_MIN_GRACE = 0.25
MAX_GRACE = 1.0
#: Fewer threads cannot delay a renewal enough by taking turns at the interpreter lock.
_MANY_THREADS = 16
_RAISE_TIMEOUT = (
    "To tolerate longer pauses, raise {} in the sidecar, and TENURE_LEASE_DURATION if the sidecar was paused too"
)
#: A timeout of the sidecar can be the cause of a loss only if the sidecar has ended the hold.
_LATE_RENEWAL = "No renewal arrived in time. Give this process and its sidecar more CPU, or request fewer locks at once"


class Grace:
    """The pauses that have affected a hold since its last timely renewal. All methods require the mutex."""

    def __init__(self) -> None:
        #: When the wait for the current deadline began.
        self.waits_since = inf
        self._starved_at = -inf
        self._earlier_pauses = reactor.last_pause().number

    @property
    def was_paused(self) -> bool:
        return reactor.last_pause().number > self._earlier_pauses

    def on_starved(self, now: float) -> None:
        """Records a pause of the renewing thread alone, which the heartbeat cannot detect."""
        self._starved_at = now

    def ends_at(self, deadline: float, now: float) -> float:
        """For a hold that is past its stop time: returns until when the sidecar may still renew it."""
        resumed_at = max(reactor.last_pause().end, self._starved_at)
        left = deadline - resumed_at
        end = resumed_at + (min(max(left / 2, _MIN_GRACE), MAX_GRACE) if left > 0 else MAX_GRACE)
        if end > now:
            self.waits_since = min(self.waits_since, now)
        return min(end, self.waits_since + MAX_GRACE)

    def explain_loss(self, deadline: float, *, is_revoked: bool, is_continuous: bool) -> str | None:
        """Completes the sentence "The lock was lost", if pauses may be the cause."""
        paused_for = reactor.longest_pause_since(deadline)
        setting = "TENURE_RENEWAL_TIMEOUT" if is_continuous else "TENURE_APPLICATION_TIMEOUT"
        advice = _RAISE_TIMEOUT.format(setting) if is_revoked else _LATE_RENEWAL
        pause = f"after this process was paused or blocked for {paused_for:.1f} s. {advice}"
        is_repeated = reactor.last_pause().number > self._earlier_pauses + 1
        if is_repeated and not is_revoked and (threads := threading.active_count()) >= _MANY_THREADS:
            contention = (
                f"delayed repeatedly, probably because {threads} threads compete for the interpreter lock. "
                "Use fewer busy threads, or raise TENURE_LEASE_DURATION in the sidecar"
            )
            # Short delays must not conceal a long pause, which the threads may have had no part in.
            if paused_for > MAX_GRACE:
                return f"{pause}. Its renewal was also {contention}"
            return f"after its renewal was {contention}"
        return pause if paused_for else None

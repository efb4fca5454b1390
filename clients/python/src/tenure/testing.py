"""An in-memory sidecar for unit tests of code that uses tenure.

with FakeSidecar() as sidecar:
    sidecar.deny("orders/7")
    with pytest.raises(tenure.LockTimeoutError):
        charge_order(7)
"""

from itertools import count
from math import inf
from time import monotonic
from types import TracebackType
from typing import Self

from ._client import interceptors
from ._hold import Hold
from ._reactor import Timer, mutex, reactor
from ._request import Channel, Job, Request

__all__ = ["FakeSidecar"]

_LEASE = 60.0
_RENEW_INTERVAL = 1.0


class FakeSidecar:
    """While it is installed, every new tenure call in this process uses it instead of a sidecar.

    It grants every free lock, with increasing tokens. Callers exclude each other and queue as they do with a real
    sidecar. The name None, which is the default, refers to the default lock, and "orders/5" to a partition of a share.
    """

    def __init__(self) -> None:
        self._tokens = count(1)
        #: The open requests, in the order in which they are served.
        self._channels: list[_FakeChannel] = []
        self._holds: dict[str | None, Hold] = {}
        self._denied: set[str | None] = set()
        self._runs: dict[str | None, list[Job]] = {}
        self._timer = Timer(inf, None)

    def install(self) -> Self:
        with mutex:
            interceptors.append(self._submit)
        return self

    def close(self) -> None:
        """Uninstalls the fake. Calls that have already started continue to use it."""
        with mutex:
            if self._submit in interceptors:
                interceptors.remove(self._submit)

    def __enter__(self) -> Self:
        return self.install()

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, traceback: TracebackType | None
    ) -> None:
        self.close()

    @property
    def held(self) -> dict[str | None, int]:
        """The fencing token of each lock that is currently held."""
        with mutex:
            return {name: hold.token for name, hold in self._holds.items()}

    def deny(self, name: str | None = None) -> None:
        """Makes the lock unavailable, as if another pod held it, until `grant`. A current holder is not affected."""
        with mutex:
            self._denied.add(name)

    def grant(self, name: str | None = None) -> None:
        """Makes a denied lock available again."""
        with mutex:
            self._denied.discard(name)
            self._assign()

    def revoke(self, name: str | None = None) -> None:
        """Takes the lock from its holder as if its deadline had passed, without exiting the process.

        The next waiter acquires the lock immediately. Call `deny` first to prevent that.
        """
        with mutex:
            if name not in self._holds:
                raise LookupError(f"cannot revoke lock {name!r}, because it is not held")
            hold = self._holds.pop(name)
            hold._expire()
            hold._request.on_lost(hold)
            self._assign()

    def _submit(self, request: Request) -> None:
        request.on_lease(_LEASE)
        request.channel = channel = _FakeChannel(request, self)
        self._channels.append(channel)
        self._assign()

    def _assign(self) -> None:
        for channel in list(self._channels):
            request, spec = channel.request, channel.request.spec
            if request.is_stopping or request.is_denied:
                continue
            for name in [spec.name] if spec.of is None else [f"{spec.name}/{index}" for index in range(spec.of)]:
                if name not in request.holds:
                    self._offer(request, name)

    def _offer(self, request: Request, name: str | None) -> None:
        job = request.spec.job
        if name in self._denied or name in self._holds:
            holder, reason = ("another-pod", "follower") if name in self._denied else ("this-pod", "other-process")
            (request.on_denied if request.spec.is_try else request.on_waiting)(holder, reason)
        elif job and self._has_run(name, job):
            request.on_denied(None, "already-ran")
        else:
            if job:
                self._runs.setdefault(name, []).append(job)
            self._holds[name] = request.on_granted(name, next(self._tokens), monotonic() + _LEASE, _LEASE)
            self._schedule_renewal()

    def _has_run(self, name: str | None, job: Job) -> bool:
        return any(
            run.due_at_ms == job.due_at_ms
            if run.due_at_ms is not None and job.due_at_ms is not None
            else job.called_at_ms < run.called_at_ms + run.keep_ms
            for run in self._runs.get(name, [])
        )

    def _schedule_renewal(self) -> None:
        if self._holds and self._timer.action is None:
            self._timer = reactor.call_at(monotonic() + _RENEW_INTERVAL, self._renew)

    def _renew(self) -> None:
        for name, hold in list(self._holds.items()):
            hold._request.on_granted(name, hold.token, monotonic() + _LEASE, _LEASE)
        self._schedule_renewal()

    def _free(self, hold: Hold) -> None:
        if self._holds.get(hold.name) is hold:
            del self._holds[hold.name]
        job = hold._request.spec.job
        if job and not hold._request.has_started:
            self._runs[hold.name].remove(job)


class _FakeChannel(Channel):
    def __init__(self, request: Request, fake: FakeSidecar) -> None:
        super().__init__(request)
        self._fake = fake

    def renew(self) -> None:
        reactor.call_soon(self._fake._renew)

    def abandon(self, hold: Hold) -> None:
        if self._fake._holds.get(hold.name) is hold:
            self._fake.revoke(hold.name)

    def give_back(self, hold: Hold) -> None:
        self._fake._free(hold)
        self._fake._channels.remove(self)
        self._fake._channels.append(self)
        self._fake._assign()

    def release(self, confirm: bool) -> None:
        self._fake._channels.remove(self)
        for hold in self.request.holds.values():
            self._fake._free(hold)
        self._fake._assign()
        self.request.on_released()

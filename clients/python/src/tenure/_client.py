"""Validates requests and routes each one to a transport."""

import os
from collections.abc import Callable

from ._endpoint import DEFAULT_PORT, Endpoint, parse_address
from ._names import check_name
from ._polling import PollingChannel
from ._reactor import mutex, reactor
from ._request import Request, Spec, open_requests
from ._session import Session
from ._waiting import Notifier

MAX_PARTITIONS = 1024

_sessions: dict[tuple[str, int], Session] = {}
#: The installed test fakes. The last one receives every new request.
interceptors: list[Callable[[Request], None]] = []


def check_spec(spec: Spec) -> None:
    if spec.name is not None:
        check_name(spec.name)
    if spec.of is not None:
        if not isinstance(spec.of, int) or not 1 <= spec.of <= MAX_PARTITIONS:
            raise ValueError(f"of must be an integer from 1 to {MAX_PARTITIONS}, not {spec.of!r}")
        check_name(f"{spec.name}/{spec.of - 1}")
    if spec.stop_time is not None and not spec.stop_time >= 0:
        raise ValueError(f"stop_time must be 0 or more seconds, not {spec.stop_time!r}")
    if spec.max_hold is not None and not spec.max_hold > 0:
        raise ValueError(f"max_hold must be more than 0 seconds, not {spec.max_hold!r}")


def endpoint_for(url: str | None) -> Endpoint:
    return _session_for(url).endpoint


def open_request(spec: Spec, url: str | None, changed: Notifier | None = None) -> Request:
    """Starts acquiring. The caller must have checked the spec, and must close the request."""
    with mutex:
        session = _session_for(url)
        reactor.start()
        request = Request(spec, session.endpoint, changed)
        if interceptors:
            interceptors[-1](request)
        elif spec.name is None:
            request.channel = PollingChannel(request)
        else:
            session.submit(request)
        return request


def _session_for(url: str | None) -> Session:
    address = parse_address(url or os.environ.get("TENURE_URL") or f"127.0.0.1:{DEFAULT_PORT}")
    with mutex:
        if address not in _sessions:
            _sessions[address] = Session(Endpoint(*address))
        return _sessions[address]


def _after_fork_in_child() -> None:
    _sessions.clear()
    while open_requests:
        open_requests.pop().forget()


os.register_at_fork(after_in_child=_after_fork_in_child)

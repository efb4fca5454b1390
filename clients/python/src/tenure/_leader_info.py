"""What `watch_leader` reports."""

from dataclasses import dataclass


@dataclass(frozen=True, slots=True)
class Leader:
    """The pod that holds the default lock. It is a hint for routing, and never a permission to act as the leader."""

    #: The name of the pod.
    name: str
    #: The IP address of the pod. None if the sidecar does not know it.
    address: str | None = None
    #: Whether the leader is the pod of this process.
    is_self: bool = False

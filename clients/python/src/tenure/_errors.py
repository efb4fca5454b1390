"""The exceptions of the public API."""


class TenureError(Exception):
    """The base class of this package's exceptions. An invalid argument raises ValueError or TypeError instead."""


class LockLostError(TenureError):
    """This process has lost the lock, or is about to."""


class LockTimeoutError(TenureError, TimeoutError):
    """The lock was not acquired within the timeout, so the protected code did not run."""


class LockUnknownError(TenureError):
    """The lock's state is unknown or the sidecar has reached a limit, so a job may not have run in any pod."""


class SupersededError(LockLostError):
    """A fenced transaction did not start, because this process no longer holds the lock."""


class FenceError(TenureError):
    """A transaction could not be fenced. The message says what to change."""

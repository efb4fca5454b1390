"""The exceptions of the public API."""


class LockLostError(Exception):
    """This process has lost the lock, or is about to."""


class LockTimeoutError(TimeoutError):
    """The lock was not acquired within the timeout, so the protected code did not run."""


class LockUnknownError(Exception):
    """The lock's state is unknown or the sidecar has reached a limit, so a job may not have run in any pod."""

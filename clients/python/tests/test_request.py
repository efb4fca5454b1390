"""Tests when a request concludes that the lease is too short for its stop time."""

import unittest
from unittest.mock import Mock, patch

from tenure._reactor import mutex
from tenure._request import Request, Spec


class ShortLeaseTest(unittest.TestCase):
    def test_only_a_renewal_after_the_first_grant_has_expired_measures_the_lease(self) -> None:
        with mutex, patch("tenure._request.monotonic", return_value=100.0) as clock:
            request = Request(Spec(None, stop_time=1.0), Mock())
            self.addCleanup(self.close, request)
            request.on_lease(4.0)

            # The grant ends at 100.5, but its poll was sent at 95.
            hold = request.on_granted(None, 7, deadline=95.5, ttl=0.5)
            clock.return_value = 100.25
            request.on_granted(None, 7, deadline=100.5, ttl=0.25)
            self.assertFalse(request.has_time(hold, 1.0))

            clock.return_value = 101.0
            request.on_granted(None, 7, deadline=101.5, ttl=0.5)
            with self.assertRaisesRegex(ValueError, "the lease is too short"):
                request.has_time(hold, 1.0)

    @staticmethod
    def close(request: Request) -> None:
        with mutex:
            request.on_released()

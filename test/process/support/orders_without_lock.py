"""examples/python/orders.py with a lock that admits every caller."""

from contextlib import nullcontext
from types import SimpleNamespace

import tenure
from orders import app

__all__ = ["app"]

tenure.lock = lambda name, timeout: nullcontext(SimpleNamespace(token=1))

"""examples/python/orders.py with a lock that admits every caller, and without the fence."""

from contextlib import nullcontext

import tenure
from orders import app, fence

__all__ = ["app"]

tenure.lock = lambda name, timeout: nullcontext()
fence.transaction = lambda db, hold: db.transaction()

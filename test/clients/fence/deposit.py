"""Runs the guide's `deposit`, whose source is the argument, and prints each result with the balance after it."""

import json
import os
import sys
from unittest import mock

import psycopg
import tenure
from tenure.testing import FakeSidecar

#: A stall of the machine could exceed the default idle timeout, or the lease of the fake sidecar.
HOUR = 3600

guide = {"tenure": tenure}
exec(sys.argv[1], guide)
guide["fence"] = tenure.Fence("billing", idle_timeout=HOUR)
results = {}


class LosingAmount:
    """An amount of 1 that ends the lock when the block adds it to the balance."""

    def __radd__(self, balance):
        sidecar.revoke("accounts/7")
        return balance + 1


class LateFence(tenure.Fence):
    """Ends the lock just before the transaction begins."""

    def transaction(self, connection, hold):
        sidecar.revoke(hold.name)
        return super().transaction(connection, hold)


def record(case, amount):
    results[case] = [guide["deposit"](db, 7, amount), db.execute("SELECT balance FROM accounts").fetchone()[0]]


with (
    mock.patch("tenure.testing._LEASE", HOUR),
    FakeSidecar() as sidecar,
    psycopg.connect(os.environ["DATABASE_URL"], autocommit=True) as db,
):
    db.execute("CREATE TABLE accounts AS SELECT 7 AS id, 0 AS balance")
    record("held", 1)
    record("lost", LosingAmount())
    guide["fence"] = LateFence("billing", idle_timeout=HOUR)
    record("superseded", 1)

print(json.dumps(results))

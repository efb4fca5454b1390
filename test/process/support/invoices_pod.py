"""A pod whose scheduler starts the job of examples/python/invoices.py all the time, for two months.

It says which invoice it is about to write, and writes it when a line comes. WITHOUT_FENCE: no fence.
"""

import os
import sys
import time

import invoices
import tenure


def amount_of(customer, month):
    print(customer, month, flush=True)
    if not sys.stdin.readline():
        sys.exit("the test is over")
    return 1


def job(hold):
    for month in "2026-01", "2026-02":
        invoices.write_invoices.__wrapped__(hold, month)


invoices.amount_of = amount_of
invoices.fence = tenure.Fence("billing", idle_timeout=1)
if "WITHOUT_FENCE" in os.environ:
    invoices.fence.transaction = lambda db, hold: db.transaction()

parent = os.getppid()
while os.getppid() == parent:
    try:
        if tenure.try_run(os.environ["LOCK"], job, keep=0):  # all clocks here are one
            print("over", flush=True)
    except Exception as error:
        print("failed", repr(error), flush=True)
    time.sleep(0.05)

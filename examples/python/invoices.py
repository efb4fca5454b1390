"""A scheduled job that writes each invoice of a month once, while pods are killed and paused.

DATABASE: where PostgreSQL is, such as "host=db user=app". The job needs the tables of SCHEMA.
"""

import os
import signal
import time
from datetime import date

import psycopg
import tenure

SCHEMA = """
CREATE TABLE tenure_fence (scope TEXT, resource TEXT, token BIGINT NOT NULL, PRIMARY KEY (scope, resource));
CREATE TABLE customer (name TEXT PRIMARY KEY);
CREATE TABLE invoice (customer TEXT, month TEXT, amount INT);
"""
MISSING = "SELECT name FROM customer EXCEPT SELECT customer FROM invoice WHERE month = $1 ORDER BY name"


def connect():
    """With the parameters $1 and $2, as in PostgreSQL itself."""
    place = os.environ.get("DATABASE", "")
    return psycopg.connect(place, autocommit=True, cursor_factory=psycopg.RawCursor)


def amount_of(customer, month):
    """What takes long."""
    time.sleep(1)
    return len(customer)


# [readme]
fence = tenure.Fence(os.environ.get("FENCE_SCOPE", "billing"))


@tenure.try_run("invoices")
def write_invoices(hold, month):
    with connect() as db:
        with fence.transaction(db, hold):
            missing = db.execute(MISSING, [month]).fetchall()
        for (customer,) in missing:
            if hold.lost:
                return
            amount = amount_of(customer, month)  # minutes, perhaps: no transaction is open
            with fence.transaction(db, hold):
                db.execute("INSERT INTO invoice VALUES ($1, $2, $3)", [customer, month, amount])
# [/readme]


if __name__ == "__main__":
    signal.signal(signal.SIGTERM, signal.SIG_IGN)  # lets the run finish in a deployment
    write_invoices(f"{date.today():%Y-%m}")

"""A web service that updates orders in PostgreSQL, with one lock per order across all replicas.

    pip install ./clients/python fastapi uvicorn "psycopg[binary]"
    DATABASE="host=db user=app" uvicorn --app-dir examples/python orders:app

Create the tables in orders.sql first. Status 503 means that the order is unchanged, so the caller can retry.
"""

import os
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass

import psycopg
import tenure
from fastapi import FastAPI, HTTPException

app = FastAPI()

# Stores the token while reading, so that no earlier holder can write after this read.
READ_ORDER = """
INSERT INTO orders (id, token) VALUES (%s, %s)
ON CONFLICT (id) DO UPDATE SET token = excluded.token WHERE orders.token <= excluded.token
RETURNING total, paid
"""
WRITE_ORDER = "UPDATE orders SET total = %s, paid = %s WHERE id = %s AND token = %s"


@dataclass
class Order:
    db: psycopg.Connection
    id: int
    token: int
    total: int
    paid: bool

    def save(self) -> None:
        if self.db.execute(WRITE_ORDER, [self.total, self.paid, self.id, self.token]).rowcount == 0:
            raise HTTPException(503, "a newer holder of the lock has read the order")


@contextmanager
def locked_order(order_id: int) -> Iterator[Order]:
    try:
        with (
            # LockLostError is raised after the block has finished, and the token has already protected its writes.
            suppress(tenure.LockLostError),
            tenure.lock(f"orders/{order_id}", timeout=10) as hold,
            psycopg.connect(os.environ.get("DATABASE", ""), autocommit=True) as db,
        ):
            row = db.execute(READ_ORDER, [order_id, hold.token]).fetchone()
            if row is None:
                raise HTTPException(503, "a newer holder of the lock has read the order")
            yield Order(db, order_id, hold.token, *row)
    except (tenure.LockTimeoutError, tenure.LockUnknownError) as error:
        raise HTTPException(503, str(error)) from error


def check_with_other_service() -> None:
    """Stands for a slow call, such as a stock or fraud check, during which no transaction should be open."""
    time.sleep(0.05)


@app.post("/orders/{order_id}/items", status_code=204)
def add_item(order_id: int, price: int) -> None:
    with locked_order(order_id) as order:
        if order.paid:
            raise HTTPException(409, "the order is already paid")
        check_with_other_service()
        order.total += price
        order.save()


@app.post("/orders/{order_id}/payment", status_code=204)
def pay(order_id: int) -> None:
    with locked_order(order_id) as order:
        if order.paid:
            return
        check_with_other_service()
        order.paid = True
        # The charge commits only together with the fenced write. An external payment provider cannot check the token,
        # so send it the rows of this table, with the order ID as the idempotency key.
        with order.db.transaction():
            order.save()
            order.db.execute("INSERT INTO charges VALUES (%s, %s)", [order.id, order.total])

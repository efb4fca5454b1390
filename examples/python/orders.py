"""A web service that updates orders in PostgreSQL, with one lock per order across all replicas.

    pip install ./clients/python fastapi uvicorn "psycopg[binary]"
    DATABASE="host=db user=app" uvicorn --app-dir examples/python orders:app

Create the tables in orders.sql first. Status 503 means that the order is unchanged, so the caller can retry.
"""

import os
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress

import psycopg
import tenure
from fastapi import FastAPI, HTTPException

app = FastAPI()
fence = tenure.Fence(os.environ.get("FENCE_SCOPE", "shop"))


@contextmanager
def locked_order(order_id: int) -> Iterator[tuple[psycopg.Connection, int, bool]]:
    """Yields a connection in a fenced transaction, the order's total, and whether the order is paid."""
    # The lock raises LockLostError if it ended before its block did. The transaction has then committed safely.
    with suppress(tenure.LockLostError):
        try:
            with tenure.lock(f"orders/{order_id}", timeout=30) as hold, connect() as db, fence.transaction(db, hold):
                db.execute("INSERT INTO orders (id) VALUES (%s) ON CONFLICT DO NOTHING", [order_id])
                [(total, paid)] = db.execute("SELECT total, paid FROM orders WHERE id = %s", [order_id])
                yield db, total, paid
        except (tenure.LockTimeoutError, tenure.LockUnknownError, tenure.SupersededError) as error:
            raise HTTPException(503, str(error)) from error


def connect() -> psycopg.Connection:
    return psycopg.connect(os.environ.get("DATABASE", ""), autocommit=True)


def check_with_other_service() -> None:
    """Stands for a call such as a stock or fraud check."""
    time.sleep(0.05)


@app.post("/orders/{order_id}/items", status_code=204)
def add_item(order_id: int, price: int) -> None:
    with locked_order(order_id) as (db, total, paid):
        if paid:
            raise HTTPException(409, "the order is already paid")
        check_with_other_service()
        db.execute("UPDATE orders SET total = %s WHERE id = %s", [total + price, order_id])


@app.post("/orders/{order_id}/payment", status_code=204)
def pay(order_id: int) -> None:
    with locked_order(order_id) as (db, total, paid):
        if paid:
            return
        check_with_other_service()
        # An external payment provider cannot check the token, so send it the rows of the charges table, with the order
        # ID as the idempotency key.
        db.execute("UPDATE orders SET paid = TRUE WHERE id = %s", [order_id])
        db.execute("INSERT INTO charges VALUES (%s, %s)", [order_id, total])

"""The Python worker of the bank test, with the designs that lose deposits. worker-process.ts describes the protocol."""

import os
import socket
import sys
import time
import uuid
from collections.abc import Iterator
from contextlib import AbstractContextManager, closing, contextmanager, suppress
from pathlib import Path
from typing import Any

sys.path.insert(0, str(Path(__file__).parents[2] / "clients" / "python" / "src"))

import tenure

BANK, DESIGN = os.environ["BANK"], os.environ["DESIGN"]
FENCE_ROW = f"scope = '{BANK}' AND resource = 'account'"
RELEASE = "if redis.call('get', KEYS[1]) == ARGV[1] then return redis.call('del', KEYS[1]) end return 0"


def report(line: str) -> None:
    print(line, flush=True)


def reach(point: str) -> int:
    report(point)
    return int(sys.stdin.readline() or os._exit(0))


def connect() -> Any:
    port = int(os.environ["DATABASE_PORT"])
    if os.environ["DATABASE"] == "PostgreSQL":
        import psycopg

        return psycopg.connect(host="127.0.0.1", port=port, user="postgres")
    import pymysql

    return pymysql.connect(host="127.0.0.1", port=port, user="root", database="test", ssl_disabled=True)


@contextmanager
def redis_lock() -> Iterator[None]:
    """The single-instance lock from the Redis documentation."""
    owner = uuid.uuid4()
    with socket.create_connection(("127.0.0.1", int(os.environ["REDIS_PORT"]))) as server, server.makefile() as replies:

        def call(command: str) -> str:
            server.sendall(f"{command}\r\n".encode())
            return replies.readline().strip()

        while call(f"SET {BANK} {owner} NX PX {os.environ['REDIS_TTL_MS']}") != "+OK":
            time.sleep(0.05)
        try:
            yield
        finally:
            call(f'EVAL "{RELEASE}" 1 {BANK} {owner}')


def store_token(cursor: Any, token: int) -> None:
    cursor.execute(
        f"INSERT INTO tenure_fence VALUES ('{BANK}', 'account', {token}) ON CONFLICT (scope, resource) "
        f"DO UPDATE SET token = {token} WHERE tenure_fence.token <= {token}"
    )
    if cursor.rowcount == 0:
        raise RuntimeError("superseded")


@contextmanager
def flawed_transaction(connection: Any, hold: Any, is_first: bool) -> Iterator[None]:
    cursor = connection.cursor()
    if DESIGN == "check at the write":
        # At REPEATABLE READ, PostgreSQL would abort the second of two overlapping updates of the token.
        cursor.execute("SET TRANSACTION ISOLATION LEVEL READ COMMITTED")
    elif DESIGN == "claim in the first transaction":
        if is_first:
            store_token(cursor, hold.token)
        else:
            cursor.execute(f"SELECT token FROM tenure_fence WHERE {FENCE_ROW} FOR SHARE")
            if cursor.fetchone()[0] != hold.token:
                raise RuntimeError("superseded")
    yield
    if DESIGN == "check at the write":
        store_token(cursor, hold.token)
    connection.commit()


def transaction(connection: Any, hold: Any, is_first: bool) -> AbstractContextManager[Any]:
    if DESIGN != "fence":
        return flawed_transaction(connection, hold, is_first)
    return tenure.Fence(BANK, idle_timeout=int(os.environ["IDLE_SECONDS"])).transaction(connection, hold)


def deposit(connection: Any) -> None:
    reach("begun")
    with closing(connection.cursor()) as cursor:
        cursor.execute(f"SELECT COALESCE(MAX(balance), 0) FROM {BANK}")
        (balance,) = cursor.fetchone()
        cursor.execute(f"INSERT INTO {BANK} VALUES ({reach('read')}, {balance + 1})")
    reach("written")


def work(connection: Any) -> None:
    while True:
        reach("idle")
        with redis_lock() if DESIGN == "redis" else tenure.lock("account") as hold:
            for is_first in (True, False):
                reach("locked")
                with transaction(connection, hold, is_first):
                    deposit(connection)
                reach("committed")


def main() -> None:
    while True:
        connection = connect()
        try:
            work(connection)
        except Exception as error:
            report(f"{'misused' if isinstance(error, tenure.FenceError) else 'failed'} {error!r}")
        with suppress(Exception):
            connection.close()


main()

"""A table that refuses stale tokens, with SQLite from Python's standard library.

Each claim or write is a transaction that takes the fence first (fence.sql) and continues only if that succeeded.
A value that a write depends on must come from claim(), not from read().
"""

import sqlite3
from contextlib import closing, contextmanager
from typing import Iterator, Optional

# [take]
TAKE = """
INSERT INTO fence (resource, token) VALUES (:resource, :token)
ON CONFLICT (resource) DO UPDATE SET token = excluded.token WHERE fence.token <= excluded.token
RETURNING token;
"""
# [/take]


class StaleToken(Exception):
    """A later holder was here. Stop, and ask /leader again."""


def open_store(path):
    database = sqlite3.connect(path, isolation_level=None)
    database.execute("CREATE TABLE IF NOT EXISTS fence (resource TEXT PRIMARY KEY, token BIGINT NOT NULL)")
    database.execute("CREATE TABLE IF NOT EXISTS progress (id INTEGER PRIMARY KEY, value TEXT NOT NULL)")
    return database


@contextmanager
def fenced(database: sqlite3.Connection, token: int) -> Iterator[None]:
    """A transaction that stores the token first, or raises StaleToken."""
    database.execute("BEGIN IMMEDIATE")
    try:
        with closing(database.execute(TAKE, {"resource": "progress", "token": token})) as taken:
            if taken.fetchone() is None:
                raise StaleToken(token)
        yield
        database.execute("COMMIT")
    except BaseException:
        database.execute("ROLLBACK")
        raise


def claim(database: sqlite3.Connection, token: int) -> Optional[str]:
    """Stores the token and returns the value, or raises StaleToken."""
    with fenced(database, token):
        return read(database)


def write(database, token, value):
    """Replaces the value, or raises StaleToken and changes nothing."""
    with fenced(database, token):
        database.execute("INSERT OR REPLACE INTO progress (id, value) VALUES (1, ?)", (value,))


def read(database):
    row = database.execute("SELECT value FROM progress WHERE id = 1").fetchone()
    return None if row is None else row[0]

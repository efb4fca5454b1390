"""Works off a queue in PostgreSQL: as many pods as there are share its partitions out among themselves.

DATABASE: where PostgreSQL is, such as "host=db user=app". It needs the tables of SCHEMA.
"""

import os
import time

import psycopg
import tenure

SCHEMA = """
CREATE TABLE item (id BIGINT GENERATED ALWAYS AS IDENTITY PRIMARY KEY, part TEXT, text TEXT);
CREATE INDEX ON item (part, id);
CREATE TABLE handled (number BIGINT GENERATED ALWAYS AS IDENTITY, item BIGINT, part TEXT, result TEXT);
CREATE TABLE tenure_fence (scope TEXT, resource TEXT, token BIGINT NOT NULL, PRIMARY KEY (scope, resource));
"""
NEXT = "SELECT id, text FROM item WHERE part = $1 ORDER BY id LIMIT 1"
RECORD = "INSERT INTO handled (item, part, result) VALUES ($1, $2, $3)"


def connect():
    """With the parameters $1 and $2, as in PostgreSQL itself."""
    place = os.environ.get("DATABASE", "")
    return psycopg.connect(place, autocommit=True, cursor_factory=psycopg.RawCursor)


def handle(text):
    """What takes long."""
    time.sleep(0.02)
    return text.upper()


# [readme]
fence = tenure.Fence(os.environ.get("FENCE_SCOPE", "shop"))


def consume(hold):  # hold.name is one of orders/0 to orders/7
    with connect() as db:
        while not hold.lost and not hold.wanted:
            with fence.transaction(db, hold):
                if item := db.execute(NEXT, [hold.name]).fetchone():
                    db.execute(RECORD, [item[0], hold.name, handle(item[1])])
                    db.execute("DELETE FROM item WHERE id = $1", item[:1])
            if not item:
                hold.wait(0.1)


tenure.run(consume, share="orders", of=8)
# [/readme]

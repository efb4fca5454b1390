-- Statements that reject stale fencing tokens. A lower token is rejected. An equal token is accepted, because a holder
-- writes more than once. Never delete a token, even when the data that it protects is deleted.

-- A single row in PostgreSQL, or in SQLite 3.35 or later. Run each statement with autocommit. If a statement changes no
-- row, the token is stale. See sql-store.ts.

-- [read]
UPDATE progress SET token = :token WHERE id = :id AND token <= :token RETURNING value;
-- [/read]

-- [row]
UPDATE progress SET value = :value, token = :token WHERE id = :id AND token <= :token;
-- [/row]

-- A single row in MySQL or MariaDB, with autocommit. Their UPDATE has no RETURNING, so a SELECT follows the claim. If
-- the SELECT returns no row, the token is stale.

-- [mysql_read]
UPDATE progress SET token = :token WHERE id = :id AND token < :token;
SELECT value FROM progress WHERE id = :id AND token = :token;
-- [/mysql_read]

-- Many drivers count only the rows whose values have changed. Without the version, writing the same value twice would
-- look like a rejection.
-- [mysql_row]
UPDATE progress SET value = :value, token = :token, version = version + 1 WHERE id = :id AND token <= :token;
-- [/mysql_row]

-- Several rows or tables in SQLite 3.35 or later. See sql_store.py.

-- [schema]
CREATE TABLE fence (
  resource TEXT PRIMARY KEY,
  token BIGINT NOT NULL
);
-- [/schema]

-- Run this after BEGIN IMMEDIATE in every transaction, including one that only reads. If it returns a row, continue and
-- commit. If it returns none, the token is stale, so roll back.
-- [take]
INSERT INTO fence (resource, token) VALUES (:resource, :token)
ON CONFLICT (resource) DO UPDATE SET token = excluded.token WHERE fence.token <= excluded.token
RETURNING token;
-- [/take]

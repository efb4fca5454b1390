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

-- An application's own transaction in MySQL or MariaDB, on the table of the libraries' fence. Claim each lock once,
-- with autocommit, before the transaction begins.
-- [mysql_claim]
INSERT INTO tenure_fence (scope, resource, token) VALUES (:scope, :resource, :token)
ON DUPLICATE KEY UPDATE token = GREATEST(token, :token);
-- [/mysql_claim]

-- Begin every transaction with this statement, once for each lock. If it returns no row, roll back.
-- [mysql_check]
SELECT 1 FROM tenure_fence WHERE scope = :scope AND resource = :resource AND token = :token LOCK IN SHARE MODE;
-- [/mysql_check]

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

-- Statements that reject stale fencing tokens, for PostgreSQL 9.5 or SQLite 3.35, or later.
--
-- The check and the write must be in one transaction. A lower token is rejected. An equal token is accepted, because a
-- holder writes more than once. Never delete a fence row, even when the data that it protects is deleted.
--
-- Put these statements in the only function that writes, so that no write bypasses the fence. See sql_store.py and
-- sql-store.ts.

-- [schema]
CREATE TABLE fence (
  resource TEXT PRIMARY KEY,
  token BIGINT NOT NULL
);
-- [/schema]

-- Run this first in every transaction. If it returns a row, continue: the row stays locked until COMMIT, so a newer
-- holder waits for this transaction. If it returns none, a newer holder has written, so roll back.
-- [take]
INSERT INTO fence (resource, token) VALUES (:resource, :token)
ON CONFLICT (resource) DO UPDATE SET token = excluded.token WHERE fence.token <= excluded.token
RETURNING token;
-- [/take]

-- To protect a single row, keep the token in that row instead. If no row is updated, the token was stale.
-- [row]
UPDATE progress SET value = :value, token = :token WHERE id = :id AND token <= :token;
-- [/row]

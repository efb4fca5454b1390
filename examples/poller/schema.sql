-- The table that write.sh appends to, and a summary with one row for each leader.
CREATE TABLE work (token BIGINT NOT NULL, at TIMESTAMPTZ NOT NULL DEFAULT clock_timestamp());

CREATE VIEW leaders AS
  SELECT token, count(*) AS writes, min(at)::TIME(1) AS first, max(at)::TIME(1) AS last
  FROM work GROUP BY token ORDER BY token;

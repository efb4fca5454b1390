-- The SQL fence of tenure, for PostgreSQL 12 or later. See docs/guides/fencing-tokens.md.
--
--   psql -v ON_ERROR_STOP=1 -f fence.sql "$DATABASE_URL"
--
-- The file is one statement, and can be applied again at any time. If the search path already leads to a table
-- tenure_fence, the functions are created beside it. Otherwise everything is created in the first schema of the path.
--
-- An application's role needs USAGE on that schema, and SELECT, INSERT and UPDATE on the table. It also needs EXECUTE
-- on the function tenure_fence, which PostgreSQL grants to every role by default.
DO $install$
DECLARE
  original_path text := current_setting('search_path');
  -- A second table would split the holders of one lock between two fences.
  home text := coalesce(
    (SELECT relnamespace::regnamespace::text FROM pg_class WHERE oid = to_regclass('tenure_fence')),
    quote_ident(current_schema()));
BEGIN
  IF home IS NULL THEN
    RAISE 'tenure: this role can use no schema of the search path (%)', original_path
      USING ERRCODE = 'invalid_schema_name', HINT = 'Create the schema, or correct search_path.';
  END IF;
  -- Several replicas may apply this file as they start.
  PERFORM pg_advisory_xact_lock(hashtext('tenure_fence'));
  -- The functions keep this path, so that they use the same table whatever the path of their caller is.
  PERFORM set_config('search_path', home || ', pg_temp', true);

  CREATE TABLE IF NOT EXISTS tenure_fence (
    scope text,
    resource text,
    token bigint NOT NULL,
    PRIMARY KEY (scope, resource)
  );

  -- Fences the current transaction. Call it once for each lock, in a statement of its own, before reading.
  -- It returns the token, because some drivers cannot read a void result.
  CREATE OR REPLACE FUNCTION tenure_fence(
    scope text, resource text, token bigint, idle_timeout interval DEFAULT '10 s'
  ) RETURNS bigint LANGUAGE plpgsql SET search_path FROM CURRENT AS $$
  #variable_conflict use_column
  DECLARE
    own_scope ALIAS FOR scope;
    own_resource ALIAS FOR resource;
    own_token ALIAS FOR token;
    idle_ms numeric := ceil(extract(epoch FROM idle_timeout) * 1000);
    -- PostgreSQL shows the first setting with a unit and the second without one. In both, 0 means no limit.
    current_idle_ms int := extract(epoch FROM current_setting('idle_in_transaction_session_timeout')::interval) * 1000;
    current_send_ms int := current_setting('tcp_user_timeout');
    stored bigint;
  BEGIN
    -- Some languages decode the null token of a pod that is not the leader as 0.
    IF token IS NULL OR token < 1 THEN
      RAISE 'tenure: the token is %; expected the positive token of a lock that is held', coalesce(token::text, 'NULL')
        USING ERRCODE = 'invalid_parameter_value';
    ELSIF scope IS NULL OR scope = '' THEN
      RAISE 'tenure: the scope is missing; expected a name that all pods of the group use'
        USING ERRCODE = 'invalid_parameter_value';
    ELSIF resource IS NULL THEN
      RAISE 'tenure: the resource is NULL; expected the name of the lock, or an empty string for the default lock'
        USING ERRCODE = 'invalid_parameter_value';
    ELSIF idle_ms IS NULL OR idle_ms NOT BETWEEN 1 AND 2147483647 THEN
      RAISE 'tenure: the idle timeout is %; expected 1 ms to 24 days', idle_timeout
        USING ERRCODE = 'invalid_parameter_value';
    END IF;

    -- As in the libraries, a stricter idle timeout stays in effect unless the caller asks for more than the default.
    IF idle_timeout > '10 s' THEN
      current_idle_ms := 0;
    END IF;
    -- A frozen holder must not block its successor, whether it is idle or has stopped reading a result.
    PERFORM set_config('idle_in_transaction_session_timeout', least(nullif(current_idle_ms, 0), idle_ms)::text, true),
      set_config('tcp_user_timeout', least(nullif(current_send_ms, 0), idle_ms)::text, true);

    -- The holder's transactions share this row lock, and a successor's claim waits for all of them.
    PERFORM FROM tenure_fence WHERE scope = own_scope AND resource = own_resource AND token = own_token FOR SHARE;
    IF NOT FOUND THEN
      SELECT token INTO stored FROM tenure_fence WHERE scope = own_scope AND resource = own_resource;
      IF stored IS NULL OR stored <= own_token THEN
        -- The snapshot of this transaction would lack what the former holder commits while the claim waits.
        IF current_setting('transaction_isolation') IN ('repeatable read', 'serializable') THEN
          RAISE 'tenure: the token % for "%" must be stored before a % transaction begins',
            token, resource, current_setting('transaction_isolation')
            USING ERRCODE = 'TN003',
              HINT = 'After acquiring the lock, call tenure_fence in a READ COMMITTED transaction, and commit it.';
        END IF;
        -- This locks the row even if another transaction has meanwhile stored the same token or a higher one.
        INSERT INTO tenure_fence AS f (scope, resource, token) VALUES (own_scope, own_resource, own_token)
          ON CONFLICT (scope, resource) DO UPDATE SET token = own_token WHERE f.token < own_token;
        SELECT token INTO STRICT stored FROM tenure_fence WHERE scope = own_scope AND resource = own_resource;
      END IF;
      IF stored <> own_token THEN
        RAISE 'tenure: the token % for "%" in the scope "%" is superseded by %', token, resource, scope, stored
          USING ERRCODE = 'TN001',
            HINT = 'Stop, or acquire the lock again. If it is still held, check whether two groups use this scope, '
              'two locks protect this resource, or the tokens have restarted.';
      END IF;
    END IF;

    -- Like the row lock, this setting ends with the transaction, or with a rollback to an earlier savepoint.
    PERFORM set_config('tenure.fenced', 'on', true);
    RETURN token;
  END $$;

  CREATE OR REPLACE FUNCTION tenure_reject_write() RETURNS trigger LANGUAGE plpgsql AS $$
  BEGIN
    RAISE 'tenure: % on %.% is outside a fenced transaction', TG_OP, TG_TABLE_SCHEMA, TG_TABLE_NAME
      USING ERRCODE = 'TN002',
        HINT = 'Call tenure_fence first, in the same transaction. In a migration: BEGIN; SET LOCAL tenure.fenced = on';
  END $$;

  -- Makes a table reject writes from transactions that have not passed a fence. To undo it, drop the two triggers.
  CREATE OR REPLACE FUNCTION tenure_guard(guarded regclass) RETURNS regclass
  LANGUAGE plpgsql SET search_path FROM CURRENT AS $$
  DECLARE
    action text := $action$
      WHEN (current_setting('tenure.fenced', true) IS DISTINCT FROM 'on') EXECUTE FUNCTION tenure_reject_write()
    $action$;
  BEGIN
    IF guarded IS NULL THEN
      RAISE 'tenure: the table to guard is NULL; expected its name' USING ERRCODE = 'invalid_parameter_value';
    END IF;
    IF NOT EXISTS (SELECT FROM pg_trigger WHERE tgrelid = guarded AND tgname = 'tenure_guard') THEN
      EXECUTE format('CREATE TRIGGER tenure_guard BEFORE INSERT OR UPDATE OR DELETE OR TRUNCATE ON %s '
        'FOR EACH STATEMENT %s', guarded, action);
    END IF;
    -- A statement trigger fires only for the table that a statement names. Row triggers extend to every partition.
    IF NOT EXISTS (SELECT FROM pg_trigger WHERE tgrelid = guarded AND tgname = 'tenure_guard_rows') THEN
      EXECUTE format('CREATE TRIGGER tenure_guard_rows AFTER INSERT OR UPDATE OR DELETE ON %s '
        'FOR EACH ROW %s', guarded, action);
    END IF;
    RETURN guarded;
  END $$;

  PERFORM set_config('search_path', original_path, true);
END $install$;

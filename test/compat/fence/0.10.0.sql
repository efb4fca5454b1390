-- The SQL fence of tenure, for PostgreSQL 12 or later. See docs/guides/fencing-tokens.md.
--
--   psql -v ON_ERROR_STOP=1 -f fence.sql "$DATABASE_URL"
--
-- The file is one statement, and can be applied again at any time. The functions are created beside an existing table
-- tenure_fence. Otherwise everything is created in the first schema of the search path.
--
-- An application's role needs USAGE on that schema, and SELECT, INSERT and UPDATE on the table. It also needs EXECUTE
-- on the function tenure_fence, which PostgreSQL grants to every role by default.
DO $install$
DECLARE
  original_path text := current_setting('search_path');
  home text;
  homes text[];
  is_owner boolean;
BEGIN
  -- Several replicas may apply this file as they start.
  PERFORM pg_advisory_xact_lock(hashtext('tenure_fence'));

  -- A second table would split the holders of one lock between two fences, but a tenant may want its own. The default
  -- path and that of the guide express no such wish.
  SELECT min(relnamespace::regnamespace::text) FILTER (WHERE pg_table_is_visible(oid)),
      array_agg(relnamespace::regnamespace::text), bool_and(pg_has_role(relowner, 'USAGE'))
    INTO home, homes, is_owner FROM pg_class WHERE relname = 'tenure_fence' AND relpersistence <> 't';
  IF home IS NULL AND cardinality(homes) = 1 AND is_owner
    AND (original_path, current_schema()) IN (('"$user", public', 'public'), ('tenure, public', 'tenure'))
  THEN
    home := homes[1];
    RAISE NOTICE 'tenure: updating the existing fence in the schema %', home;
  ELSIF home IS NULL AND homes IS NOT NULL AND current_schema() IS NOT NULL THEN
    RAISE WARNING 'tenure: creating a fence in the schema %, which is independent of that in %',
      current_schema(), homes[1]
      USING HINT = 'All holders of a lock must use one fence. If you meant to update that one, drop the new table and '
        'functions, and add its schema to search_path.';
  END IF;
  home := coalesce(home, quote_ident(current_schema()));
  IF home IS NULL THEN
    RAISE 'tenure: this role can use no schema of the search path (%)', original_path
      USING ERRCODE = 'invalid_schema_name', HINT = 'Create the schema, or correct search_path.';
  END IF;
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
  --
  -- Safety rests on the row lock alone: a holder's transactions share it, and a claim updates the row. Advisory locks
  -- decide who waits, because a shared row lock overtakes a waiting update, and does not show its session:
  --   row_key # token      Shared by the transactions of that token. Exclusive for a claim that replaces the token.
  --   ~(row_key # token)   Held by a claim that has begun to poll, and therefore leaves the queue of the first lock.
  CREATE OR REPLACE FUNCTION tenure_fence(
    scope text, resource text, token bigint, idle_timeout interval DEFAULT '10 s'
  ) RETURNS bigint LANGUAGE plpgsql SET search_path FROM CURRENT AS $$
  #variable_conflict use_column
  DECLARE
    own_scope ALIAS FOR scope;
    own_resource ALIAS FOR resource;
    own_token ALIAS FOR token;
    idle_ms numeric := ceil(extract(epoch FROM idle_timeout) * 1000);
    current_idle_ms int := extract(epoch FROM current_setting('idle_in_transaction_session_timeout')::interval) * 1000;
    row_key bigint := hashtext(concat(own_scope, '/', own_resource))::bigint << 32
      # hashtext(concat(own_resource, '/', 'tenure_fence'::regclass::oid, '/', own_scope));
    -- The server's lock table is small, so only the first resources of a transaction keep their advisory locks.
    tracked bigint[] := coalesce(nullif(current_setting('tenure.tracked', true), ''), '{}');
    is_tracked boolean :=
      row_key = ANY (tracked) OR cardinality(tracked) < current_setting('max_locks_per_transaction')::int / 4;
    is_unchallenged boolean;
    superseded_hint CONSTANT text := 'Stop, or acquire the lock again. If it is still held, check whether two groups '
      'use this scope, two locks protect this resource, or the tokens have restarted.';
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

    -- A stricter idle timeout stays in effect unless the caller asks for more than the default. The default also keeps
    -- a longer one from an earlier call. A value of 0 means no limit.
    IF idle_timeout <> '10 s' OR tracked = '{}' AND current_setting('tenure.checked', true) IS DISTINCT FROM 'on' THEN
      PERFORM set_config('idle_in_transaction_session_timeout',
        least(CASE WHEN idle_timeout <= '10 s' THEN nullif(current_idle_ms, 0) END, idle_ms)::text, true);
    END IF;

    -- Nothing can interrupt this expression between the lock and the unlock.
    is_unchallenged := CASE WHEN pg_try_advisory_lock_shared(~(row_key # own_token))
      THEN pg_advisory_unlock_shared(~(row_key # own_token)) ELSE false END;
    IF is_tracked THEN
      is_unchallenged := is_unchallenged AND pg_try_advisory_xact_lock_shared(row_key # own_token);
      PERFORM set_config('tenure.tracked', (array_remove(tracked, row_key) || row_key)::text, true);
    ELSE
      -- A successor cannot find this session, so the server must end it if it stops reading a result.
      PERFORM set_config('tcp_user_timeout',
        least(nullif(current_setting('tcp_user_timeout')::int, 0), idle_ms)::text, true);
    END IF;
    IF NOT is_unchallenged THEN
      RAISE 'tenure: the token % for "%" in the scope "%" is superseded by a claim in progress', token, resource, scope
        USING ERRCODE = 'TN001', HINT = superseded_hint;
    END IF;

    PERFORM FROM tenure_fence WHERE scope = own_scope AND resource = own_resource AND token = own_token FOR SHARE;
    IF NOT FOUND THEN
      -- The snapshot of this transaction would lack what the former holder commits while the claim waits.
      IF current_setting('transaction_isolation') IN ('repeatable read', 'serializable') AND NOT EXISTS (
        SELECT FROM tenure_fence WHERE scope = own_scope AND resource = own_resource AND token > own_token
      ) THEN
        RAISE 'tenure: the token % for "%" must be stored before a % transaction begins',
          token, resource, current_setting('transaction_isolation')
          USING ERRCODE = 'TN003',
            HINT = 'After acquiring the lock, call tenure_fence in a READ COMMITTED transaction, and commit it.';
      END IF;

      -- The libraries need only the table, so each has a copy of this block.
      <<claim>>
      DECLARE
        began timestamptz := clock_timestamp();
        patience interval := idle_ms * interval '1 ms';
        own_lock_timeout text := current_setting('lock_timeout');
        give_up timestamptz := began + nullif(own_lock_timeout::interval, '0');
        wake timestamptz;
        former record;
        is_next boolean := false;
        forbidden text;
        has_warned boolean := false;
      BEGIN
        WHILE NOT is_next LOOP
          SELECT coalesce(max(token), 0) INTO stored
            FROM tenure_fence WHERE scope = own_scope AND resource = own_resource;
          EXIT claim WHEN stored >= own_token;
          BEGIN
            IF NOT pg_try_advisory_xact_lock(row_key # stored) THEN
              -- The server detects a deadlock only in a wait that outlasts deadlock_timeout.
              wake := CASE WHEN clock_timestamp() < began + patience THEN began + patience
                ELSE clock_timestamp() + current_setting('deadlock_timeout')::interval + '0.1 s' END;
              PERFORM pg_stat_clear_snapshot();
              -- These sessions use the stored token, or are replacing it with a token below this one. A session is
              -- overdue unless it is still executing an earlier statement. Another role's activity may be null.
              BEGIN
                FOR former IN
                  SELECT pid, usename, wait_event_type, query_start > began + patience
                    OR (wait_event_type = 'Client' OR query_start IS NULL)
                      AND least(state_change, began) + patience <= clock_timestamp() AS is_overdue
                  FROM pg_stat_activity
                  WHERE datname = current_database() AND pid <> pg_backend_pid() AND pid IN (
                    SELECT pid
                    FROM pg_locks, LATERAL (SELECT classid::bigint << 32 | objid::bigint # row_key) AS k (held)
                    WHERE locktype = 'advisory' AND objsubid = 1 AND granted GROUP BY pid
                    HAVING bool_or(held = stored) AND NOT bool_or(held = own_token) AND (
                      bool_and(held <> stored OR mode = 'ShareLock') OR bool_or(held > stored AND held < own_token)))
                LOOP
                  BEGIN
                    PERFORM pg_terminate_backend(former.pid) WHERE former.is_overdue;
                    IF clock_timestamp() >= began + patience AND former.wait_event_type IS DISTINCT FROM 'Lock' THEN
                      wake := clock_timestamp() + '0.1 s';
                    END IF;
                  EXCEPTION WHEN insufficient_privilege THEN
                    forbidden := concat('end the session ', former.pid, ' of the role ', former.usename,
                      '. Use one role for all holders, or grant pg_signal_backend and pg_read_all_stats');
                  END;
                END LOOP;
              EXCEPTION WHEN insufficient_privilege THEN
                forbidden := 'read pg_locks and pg_stat_activity';
              END;
              IF forbidden IS NOT NULL AND NOT has_warned THEN
                has_warned := true;
                RAISE WARNING USING ERRCODE = 'TN004', MESSAGE = concat('tenure: the claim of "', own_resource,
                  '" keeps waiting for a former holder, because the role ', current_user, ' may not ', forbidden);
              END IF;
              PERFORM set_config('lock_timeout',
                greatest(1, ceil(extract(epoch FROM least(wake, give_up) - clock_timestamp()) * 1000))::text, true);
              PERFORM pg_advisory_xact_lock(row_key # stored);
              PERFORM set_config('lock_timeout', own_lock_timeout, true);
            END IF;
            SELECT coalesce(max(token), 0) = stored INTO is_next
              FROM tenure_fence WHERE scope = own_scope AND resource = own_resource;
            -- Only a rollback releases the lock, for which other workers of this holder may be waiting.
            IF NOT (is_next AND is_tracked) THEN
              RAISE SQLSTATE 'TN999';
            END IF;
          EXCEPTION
            WHEN SQLSTATE 'TN999' THEN NULL;
            WHEN lock_not_available THEN
              IF clock_timestamp() >= give_up THEN
                RAISE;
              END IF;
              PERFORM pg_try_advisory_xact_lock(~(row_key # stored));
          END;
        END LOOP;
        INSERT INTO tenure_fence AS f (scope, resource, token) VALUES (own_scope, own_resource, own_token)
          ON CONFLICT (scope, resource) DO UPDATE SET token = own_token WHERE f.token < own_token;
      END claim;

      -- A token that is already superseded must not wait for the row.
      IF stored <= own_token THEN
        SELECT token INTO STRICT stored FROM tenure_fence WHERE scope = own_scope AND resource = own_resource FOR SHARE;
      END IF;
      IF stored <> own_token THEN
        RAISE 'tenure: the token % for "%" in the scope "%" is superseded by %', token, resource, scope, stored
          USING ERRCODE = 'TN001', HINT = superseded_hint;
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

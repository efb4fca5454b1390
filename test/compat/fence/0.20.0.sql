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
    superseded_hint CONSTANT text := 'Stop, or acquire the lock again.';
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
        own_role text := current_setting('role');
        own_lock_timeout text := current_setting('lock_timeout');
        give_up timestamptz := began + nullif(own_lock_timeout::interval, '0');
        time_limit interval := least(give_up - began, nullif(current_setting('statement_timeout')::interval, '0'));
        -- Ending a session takes up to three looks at it, which must fit into the caller's timeouts.
        pause interval := least('0.1 s', time_limit / 4);
        -- Even an old transaction may be about to commit, so it gets all the time that those timeouts can spare.
        grace interval := least(patience, time_limit - least('1 s', greatest(time_limit / 2, 4 * pause)));
        wake timestamptz;
        is_last_look boolean;
        former int;
        seen record;
        overdue text[];
        overdue_before text[];
        acting_role text;
        is_permitted boolean;
        obstacle text;
        has_warned boolean := false;
        is_next boolean := false;
      BEGIN
        WHILE NOT is_next LOOP
          SELECT coalesce(max(token), 0) INTO stored
            FROM tenure_fence WHERE scope = own_scope AND resource = own_resource;
          EXIT claim WHEN stored >= own_token;
          BEGIN
            IF NOT pg_try_advisory_xact_lock(row_key # stored) THEN
              is_last_look := clock_timestamp() >= give_up AND wake IS NOT NULL;
              -- The server detects a deadlock only in a wait that outlasts deadlock_timeout.
              wake := CASE WHEN clock_timestamp() < began + patience THEN began + patience
                ELSE clock_timestamp() + current_setting('deadlock_timeout')::interval + '0.1 s' END;
              overdue_before := overdue;
              overdue := NULL;
              BEGIN
                -- These sessions use the stored token, or are replacing it with a token below this one.
                FOR former IN
                  SELECT pid FROM pg_locks, LATERAL (SELECT classid::bigint << 32 | objid::bigint # row_key) AS k (held)
                  WHERE locktype = 'advisory' AND objsubid = 1 AND granted AND pid IS DISTINCT FROM pg_backend_pid()
                    AND database = (SELECT datid FROM pg_stat_activity WHERE pid = pg_backend_pid())
                  GROUP BY pid HAVING bool_or(held = stored) AND (pid IS NULL OR NOT bool_or(held = own_token) AND (
                    bool_and(held <> stored OR mode = 'ShareLock') OR bool_or(held > stored AND held < own_token)))
                LOOP
                  IF former IS NULL THEN
                    obstacle := 'its transaction is prepared. Commit or roll back the entry in pg_prepared_xacts';
                    CONTINUE;
                  END IF;
                  -- After SET ROLE, the right to end a session may be that of the login.
                  FOREACH acting_role IN ARRAY ARRAY[own_role, 'none'] LOOP
                    BEGIN
                      PERFORM set_config('role', acting_role, true) WHERE acting_role <> own_role;
                      PERFORM pg_stat_clear_snapshot();
                      -- If the grace is short, the deadline counts from the start of the former transaction, so that
                      -- a retry keeps it. That of a frozen holder counts from its last activity.
                      -- A statement may finish if it began before the deadline or before this claim.
                      SELECT usesysid, state, wait_event_type, wait_event, deadline,
                        concat_ws(' ', pid, backend_xid, extract(epoch FROM xact_start)) AS transaction_id,
                        clock_timestamp() >= deadline
                          AND (wait_event_type = 'Client' OR query_start > greatest(began, deadline)) AS is_overdue,
                        -- A commit need not show in the text. It waits for the log and for standbys, and has no
                        -- snapshot at READ COMMITTED.
                        wait_event_type IS DISTINCT FROM 'Client' AND (
                          wait_event_type IN ('IO', 'IPC', 'LWLock') OR backend_xmin IS NULL
                          OR query ~* concat($re$(^|;)(\s|--[^\n]*\n|/\*.*\*/)*$re$,
                            $re$(commit|end(?!.*\$)|rollback|abort|prepare\s+transaction)\M$re$)) AS may_be_ending
                      INTO seen
                      FROM pg_stat_get_activity(former), least(
                        greatest(least(xact_start, began) + patience, began + grace),
                        CASE WHEN wait_event_type = 'Client' THEN state_change + patience END) AS deadline;
                      -- A signal during a commit would skip the wait for a standby, or reach the next client of a
                      -- pooler. The second look leaves time for the commit that usually follows a long statement.
                      is_permitted := CASE
                        WHEN seen.is_overdue AND seen.transaction_id = ANY (overdue_before)
                          AND seen.may_be_ending IS NOT TRUE THEN pg_terminate_backend(former) IS NOT NULL
                        ELSE seen.state IS NOT NULL OR NOT FOUND END;
                      PERFORM set_config('role', own_role, true) WHERE acting_role <> own_role;
                    EXCEPTION WHEN insufficient_privilege THEN
                      is_permitted := false;
                    END;
                    EXIT WHEN is_permitted;
                  END LOOP;
                  IF NOT is_permitted THEN
                    obstacle := concat('the role ', current_user, ' may not end the session ', former, ' of the role ',
                      seen.usesysid::regrole, '. Use one login for all holders, ',
                      'or grant pg_signal_backend and pg_read_all_stats');
                  ELSIF seen.state = 'disabled' THEN
                    obstacle := concat('track_activities is off in the session ', former);
                  ELSIF seen.wait_event = 'SyncRep' AND clock_timestamp() > greatest(began + pause, seen.deadline) THEN
                    obstacle := concat('the commit of the session ', former, ' is waiting for a synchronous standby');
                  END IF;
                  IF seen.is_overdue THEN
                    overdue := overdue || seen.transaction_id;
                  END IF;
                  IF seen.wait_event_type IS DISTINCT FROM 'Lock'
                    OR seen.is_overdue AND (seen.transaction_id = ANY (overdue_before)) IS NOT TRUE
                  THEN
                    wake := least(wake, greatest(seen.deadline, clock_timestamp() + pause));
                  END IF;
                END LOOP;
              EXCEPTION WHEN insufficient_privilege THEN
                obstacle := concat('the role ', current_user, ' may not read pg_locks and pg_stat_activity');
              END;
              IF obstacle IS NOT NULL AND NOT has_warned THEN
                has_warned := true;
                RAISE WARNING USING ERRCODE = 'TN004', MESSAGE = concat('tenure: the claim of "', own_resource,
                  '" has to wait for a former holder, and ', obstacle);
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
              IF is_last_look IS NOT FALSE AND clock_timestamp() >= give_up THEN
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
          USING ERRCODE = 'TN001', HINT = concat(superseded_hint, ' If every new holder is rejected, then either two '
            'locks protect this resource, or another group has used this scope, as in a copied database. If the other '
            'group has stopped writing here, run "tenure raise-tokens ', stored, '" in a sidecar of this one.');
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

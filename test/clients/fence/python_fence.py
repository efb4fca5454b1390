"""Tests the Python fence with every kind of connection to the database at DATABASE_URL.

No verdict depends on the speed of the machine, except in the tests that TIMED selects instead of the others.
"""

import os
import threading
import time
import unittest
from concurrent.futures import ThreadPoolExecutor, as_completed
from contextlib import ExitStack, closing, contextmanager, suppress
from functools import cache
from unittest import mock

import sqlalchemy
import tenure
from django.db import IntegrityError
from django.db.transaction import atomic
from psycopg import Error as PsycopgError
from psycopg2.extras import NamedTupleCursor
from python_connections import AlchemyAccount, DjangoAccount, mysql_kinds, postgres_kinds
from tenure import _fence, _fence_drivers, _fence_sql
from tenure.testing import FakeSidecar

URL = os.environ["DATABASE_URL"]
IS_MYSQL = URL.startswith("mysql")
HAS_SESSIONS = not os.environ.get("POOLED")
IS_TIMED = bool(os.environ.get("TIMED"))
KINDS = mysql_kinds(URL) if IS_MYSQL else postgres_kinds(URL)
ADMIN = KINDS["PyMySQL autocommit" if IS_MYSQL else "psycopg2 autocommit"]()
DEPOSIT = "UPDATE account SET balance = balance + 1 WHERE id = 0"
#: Unlike a deposit, this write locks no row that another transaction needs.
RECORD = "INSERT INTO journal VALUES (1)"
ENDINGS = [line.split("\t") for line in os.environ["FENCE_ENDINGS"].splitlines()]
#: A stall of the machine could exceed the default idle timeout, or the lease of the fake sidecar.
HOUR = 3600
FENCE = tenure.Fence("billing", idle_timeout=HOUR)


def balance():
    return ADMIN.query("SELECT balance FROM account")


@contextmanager
def lock(name="account"):
    """The caller may revoke this lock."""
    with ExitStack() as stack:
        hold = stack.enter_context(tenure.lock(name))
        yield hold
        with suppress(tenure.LockLostError):
            stack.close()


@contextmanager
def impatient_fence():
    """In PostgreSQL, this fence ends a former holder after 0.3 s, but does not limit its own idle time."""
    dialect = vars(_fence_sql.POSTGRESQL)
    with mock.patch.dict(dialect, {name: dialect[name].replace("{idle_ms}", "0") for name in ("claim", "check")}):
        yield FENCE if IS_MYSQL else tenure.Fence("billing", idle_timeout=0.3)


def setUpModule():
    unittest.enterModuleContext(mock.patch("tenure.testing._LEASE", HOUR))
    ADMIN.query("DROP TABLE IF EXISTS tenure_fence, account, journal")
    ADMIN.query("CREATE TABLE journal (amount INT)")
    ADMIN.query("CREATE TABLE account (id INT PRIMARY KEY, balance INT)")
    ADMIN.query("INSERT INTO account VALUES (0, 0)")
    with FakeSidecar(), lock() as hold:
        try:
            with ADMIN.fenced(FENCE, hold):
                raise AssertionError("the fence worked without its table")
        except tenure.FenceError as error:
            ADMIN.query(str(error).partition("create it with: ")[2])


class Fixture:
    kind = ""

    def setUp(self):
        ADMIN.query("DELETE FROM tenure_fence")
        ADMIN.query("DELETE FROM journal")
        ADMIN.query("UPDATE account SET balance = 0")
        self.sidecar = self.enterContext(FakeSidecar())
        self.db = KINDS[self.kind]()
        self.addCleanup(self.close)

    def close(self):
        with suppress(Exception):  # The server may have closed the connection.
            self.db.close()

    def deposit(self, hold, fence=FENCE, **options):
        with self.db.fenced(fence, hold, **options):
            self.db.query(DEPOSIT)


class Cases(Fixture):
    def test_commits_and_rolls_back(self):
        with lock() as hold:
            self.deposit(hold)
            with self.assertRaises(ZeroDivisionError), self.db.fenced(FENCE, hold):
                self.db.query(DEPOSIT)
                raise ZeroDivisionError
            self.deposit(hold)
        self.assertEqual(balance(), 2)

    def test_commits_the_claim_on_its_own(self):
        with lock() as hold, self.db.fenced(FENCE, hold):
            self.assertEqual(ADMIN.query("SELECT token FROM tenure_fence"), hold.token)

    def test_serves_a_holder_in_a_handover_until_it_is_superseded(self):
        with lock() as hold:
            self.sidecar.drain("account")
            self.deposit(hold)
            ADMIN.query("UPDATE tenure_fence SET token = token + 1")
            self.assertRaises(tenure.SupersededError, self.deposit, hold)
        self.assertEqual(balance(), 1)

    def test_rejects_an_expired_or_released_hold(self):
        with lock() as hold:
            pass
        self.assertRaises(tenure.SupersededError, self.deposit, hold)
        with lock() as hold:
            self.sidecar.revoke("account")
            self.assertRaises(tenure.SupersededError, self.deposit, hold)

    def test_keeps_scopes_apart_and_reports_a_collision(self):
        with lock() as hold:
            self.deposit(hold)
            ADMIN.query("UPDATE tenure_fence SET token = token + 1")
            self.deposit(hold, tenure.Fence("shipping", idle_timeout=HOUR))
            self.assertRaisesRegex(tenure.FenceError, "two groups use the scope 'billing'", self.deposit, hold)
            remedy = f'has stopped writing here.* run "tenure raise-tokens {hold.token + 1}"'
            self.assertRaisesRegex(tenure.FenceError, remedy, self.deposit, hold)
        self.assertEqual(balance(), 2)

    def test_claims_other_resources_and_deleted_rows(self):
        with lock() as hold:
            for resource in ["a", "A", "a ", "'; -- %s :token \\ é", "x" * 1024]:
                self.deposit(hold, resource=resource)
            self.assertEqual(ADMIN.query("SELECT COUNT(*) FROM tenure_fence"), 5)
            ADMIN.query("DELETE FROM tenure_fence")
            self.deposit(hold, resource="a")
        self.assertEqual(balance(), 6)

    def test_explains_a_missing_table(self):
        ADMIN.query("ALTER TABLE tenure_fence RENAME TO hidden")
        self.addCleanup(ADMIN.query, "ALTER TABLE hidden RENAME TO tenure_fence")
        with lock() as hold:
            self.assertRaisesRegex(tenure.FenceError, "search_path.*CREATE TABLE tenure_fence", self.deposit, hold)

    def test_leaves_a_transaction_in_progress_alone(self):
        with lock() as hold, ExitStack() as stack:
            if self.kind == "Django":
                stack.enter_context(atomic(using=self.db.connection.alias))
            elif "autocommit" in self.kind:
                self.db.query("BEGIN")
                stack.callback(self.db.query, "COMMIT")
            else:
                stack.callback(self.db.commit)
            self.db.query(DEPOSIT)
            self.assertRaisesRegex(tenure.FenceError, "already in a transaction", self.deposit, hold)
            self.assertEqual(balance(), 0)
        self.assertEqual(balance(), 1)

    def test_fails_if_the_transaction_ends_in_the_block(self):
        for name, error, stored, *steps in ENDINGS:
            ADMIN.query("UPDATE endings SET amount = 0")
            with self.subTest(name):
                expected = tenure.FenceError if error == "fence" else Exception
                with lock() as hold, ThreadPoolExecutor(1) as rivals:
                    with self.assertRaises(expected), self.db.fenced(FENCE, hold):
                        while steps:
                            self.play(*steps[0].split(" ", 1), rivals)
                            del steps[0]
                    self.assertEqual(steps, [])
                self.assertEqual(ADMIN.query("SELECT SUM(amount) FROM endings"), int(stored))

    def play(self, verb, sql, rivals):
        if verb == "run":
            self.db.query(sql)
        elif verb == "fail":
            self.assertRaises(Exception, self.db.query, sql)  # noqa: B017
        elif verb == "try":
            with suppress(Exception):
                self.db.query(sql)
        elif verb == "rival":
            rivals.submit(ADMIN.query, sql)
        elif "PyMySQL" in self.kind:
            self.db.connection.ping(reconnect=True)
        elif self.kind == "Django":
            self.db.connection.close_if_unusable_or_obsolete()

    def can_commit(self):
        """psycopg and Django refuse the call in a block, and psycopg2 ignores it in autocommit mode."""
        return self.kind not in ("psycopg", "psycopg autocommit", "psycopg async", "psycopg2 autocommit", "Django")

    def test_accepts_a_final_commit(self):
        if not self.can_commit():
            return
        with lock() as hold, self.db.fenced(FENCE, hold):
            self.db.query(DEPOSIT)
            self.db.commit()
            ADMIN.query("UPDATE tenure_fence SET token = token + 1")
        self.db.query(DEPOSIT)
        self.db.commit()
        self.assertEqual(balance(), 2)

    def test_accepts_a_final_rollback(self):
        if not self.can_commit():
            return
        _fence_drivers._warn_of_rollback.cache_clear()
        for has_failed in False, True:
            warns = self.kind == "psycopg2" and not has_failed
            with lock() as hold, (self.assertLogs if warns else self.assertNoLogs)("tenure"):
                with self.db.fenced(FENCE, hold):
                    self.db.query(DEPOSIT)
                    if has_failed:
                        self.abort()
                    self.db.rollback()
                self.deposit(hold)
        self.assertEqual(balance(), 2)

    def abort(self):
        self.db.query("ROLLBACK") if IS_MYSQL else self.play("fail", "SELECT 1 / 0", None)

    def test_accepts_no_other_ending_through_the_driver(self):
        if not self.can_commit():
            return
        db = self.db
        steps = {"write": lambda: db.query(DEPOSIT), "commit": db.commit, "rollback": db.rollback}
        steps["abort"] = self.abort
        errors = (tenure.FenceError, sqlalchemy.exc.InvalidRequestError)
        endings = {"commit write": 1, "commit write commit": 1, "rollback write": 0, "rollback write commit": 0}
        endings["commit write rollback"] = 1
        if self.kind != "psycopg2":  # There it looks like a final rollback.
            endings["abort commit"] = 0
        for ending, stored in endings.items():
            ADMIN.query("UPDATE account SET balance = 0")
            with self.subTest(ending):
                with lock() as hold, self.assertRaises(errors), db.fenced(FENCE, hold):
                    for step in ["write", *ending.split()]:
                        steps[step]()
                self.assertEqual(balance(), stored)

    def test_respects_a_read_only_session(self):
        if self.kind != "psycopg2" or not HAS_SESSIONS:
            return
        self.db.query("SET default_transaction_read_only = on")
        self.db.commit()
        with lock() as hold:
            self.assertRaisesRegex(Exception, "read-only", self.deposit, hold)

    def test_commits_an_open_savepoint_and_warns_of_a_second_bind(self):
        if self.kind != "SQLAlchemy Session":
            return
        session = self.db.connection
        other = sqlalchemy.create_engine(session.get_bind().url)
        with lock() as hold, self.assertLogs("tenure") as logs, self.db.fenced(FENCE, hold):
            session.begin_nested()
            self.db.query(DEPOSIT)
            self.assertEqual(logs.output, [])
            session.execute(sqlalchemy.text("SELECT 1"), bind_arguments={"bind": other})
        self.assertIn("not fenced", logs.output[0])
        self.assertEqual(balance(), 1)

    def test_does_not_report_success_for_a_failed_transaction(self):
        if IS_MYSQL:
            return  # MySQL undoes only the failed statement.
        with lock() as hold:
            with self.assertRaisesRegex(tenure.FenceError, "rolled back"), self.db.fenced(FENCE, hold):
                self.db.query(DEPOSIT)
                with suppress(Exception):
                    self.db.query("INSERT INTO account VALUES (0, 0)")
            self.deposit(hold)
        self.assertEqual(balance(), 1)

    def test_does_not_report_success_after_a_failure_in_the_orm(self):
        if self.kind not in ("Django", "SQLAlchemy Session"):
            return
        with lock() as hold:
            with self.assertRaisesRegex(tenure.FenceError, "rolled back"), self.db.fenced(FENCE, hold):
                self.db.query(DEPOSIT)
                with suppress(sqlalchemy.exc.IntegrityError, IntegrityError):
                    self.create_account_again()
            self.deposit(hold)
        self.assertEqual(balance(), 1)

    def create_account_again(self):
        if self.kind == "Django":
            DjangoAccount.objects.using(self.db.connection.alias).create(id=0)
        else:
            self.db.connection.add(AlchemyAccount(id=0))
            self.db.connection.flush()

    def test_keeps_autocommit_on(self):
        if "autocommit" not in self.kind:
            return
        with lock() as hold, suppress(ZeroDivisionError), self.db.fenced(FENCE, hold):
            raise ZeroDivisionError
        self.db.query(DEPOSIT)
        self.assertEqual(balance(), 1)

    def test_restores_the_idle_timeout(self):
        read = "SELECT @@session.wait_timeout" if IS_MYSQL else "SHOW idle_in_transaction_session_timeout"
        with lock() as hold, self.db.fenced(FENCE, hold):
            self.assertIn(self.db.query(read), [HOUR, "1h"])
        self.assertEqual(self.db.query(read), ADMIN.query(read))

    def test_ends_the_transaction_of_a_holder_that_freezes_during_a_result(self):
        if self.kind not in ("psycopg", "PyMySQL"):
            return
        connection = self.db.connection
        if IS_MYSQL:
            self.db.query("SET net_write_timeout = 1")
        large = "SELECT REPEAT('x', 6000) FROM endings a, endings b, endings c"
        with lock() as frozen, suppress(Exception), self.db.fenced(FENCE, frozen):
            # Neither call reads the rows.
            connection.query(large, unbuffered=True) if IS_MYSQL else connection.pgconn.send_query(large.encode())
            self.succeed(ADMIN)
            connection.close()
        self.assertEqual(balance(), 1)

    def succeed(self, db):
        """Takes the lock over, makes a deposit with the impatient fence, and returns the new token."""
        self.sidecar.revoke("account")
        with lock() as successor, impatient_fence() as fence, db.fenced(fence, successor):
            db.query(DEPOSIT)
        return successor.token

    def test_ends_a_former_holder_after_the_idle_timeout_of_its_successor(self):
        if IS_MYSQL:
            return
        former = self.enterContext(closing(KINDS["psycopg"]()))
        with lock() as hold, self.assertRaises(PsycopgError), former.fenced(FENCE, hold):
            former.query(RECORD)
            token = self.succeed(self.db)
        self.assertEqual(ADMIN.query("SELECT token FROM tenure_fence"), token)
        self.assertEqual((ADMIN.query("SELECT COUNT(*) FROM journal"), balance()), (0, 1))

    def test_logs_why_it_keeps_waiting_for_another_role(self):
        if self.kind != "psycopg2" or not HAS_SESSIONS:
            return
        self.db.query("GRANT ALL ON tenure_fence, account TO pg_monitor; SET SESSION AUTHORIZATION pg_monitor")
        self.db.commit()
        former = self.enterContext(closing(KINDS["psycopg"]()))
        warning = "the role pg_monitor may not end the session"
        overdue = "SELECT max(now() - query_start) > '1 s' FROM pg_stat_activity WHERE wait_event = 'advisory'"
        with self.assertLogs("tenure") as logs, ThreadPoolExecutor(1) as pool:
            with lock() as hold, former.fenced(FENCE, hold):
                former.query(RECORD)
                successor = pool.submit(self.succeed, self.db)
                while not successor.done() and not (warning in str(logs.output) and ADMIN.query(overdue)):
                    time.sleep(0.05)
                self.assertFalse(successor.done() and successor.result(), "the successor did not wait")
            token = successor.result()
        self.assertEqual(ADMIN.query("SELECT token FROM tenure_fence"), token)
        self.assertEqual((ADMIN.query("SELECT COUNT(*) FROM journal"), balance()), (1, 1))

    def test_ends_a_busy_holder_under_set_role_with_a_short_timeout(self):
        if self.kind not in ("psycopg autocommit", "psycopg2") or not HAS_SESSIONS:
            return
        self.db.query("GRANT ALL ON tenure_fence, account TO pg_monitor; SET ROLE pg_monitor; SET lock_timeout = 50")
        self.db.commit()

        def retry() -> None:
            self.sidecar.revoke("account")
            with lock() as successor, impatient_fence() as fence:
                while balance() == 0:
                    try:
                        self.deposit(successor, fence)
                    except Exception as error:
                        self.assertIn("lock timeout", str(error))

        former = self.enterContext(closing(KINDS["psycopg"]()))
        with ThreadPoolExecutor(1) as pool, lock() as hold, self.assertRaises(PsycopgError), former.fenced(FENCE, hold):
            successor = pool.submit(retry)
            while not successor.done():
                former.query("SELECT pg_sleep(0.02)")
        successor.result()
        self.assertEqual(balance(), 1)

    def use_serializable(self):
        """Behind PgBouncer, this is the server's default."""
        if HAS_SESSIONS:
            self.db.query("SET default_transaction_isolation = serializable")
            self.db.commit()

    def reject_blocks(self):
        """Makes every DO block fail. Without contention, a claim must not send one."""
        ADMIN.query("ALTER LANGUAGE plpgsql RENAME TO hidden")
        self.addCleanup(ADMIN.query, "ALTER LANGUAGE hidden RENAME TO plpgsql")

    def test_claims_at_read_committed_and_keeps_the_level_of_the_connection(self):
        if IS_MYSQL:
            return  # Its claims do not depend on the level.
        is_read_committed = "current_setting('transaction_isolation') = 'read committed'"
        ADMIN.query(f"ALTER TABLE tenure_fence ADD CONSTRAINT level CHECK ({is_read_committed})")
        self.addCleanup(ADMIN.query, "ALTER TABLE tenure_fence DROP CONSTRAINT level")
        self.use_serializable()
        self.reject_blocks()
        for _ in "insert", "update":
            with lock() as hold, self.db.fenced(FENCE, hold):
                self.assertEqual(self.db.query("SHOW transaction_isolation"), "serializable")
        self.assertEqual(self.db.query("SHOW transaction_isolation"), "serializable")

    def test_claims_although_a_hook_begins_each_transaction_with_a_query(self):
        if IS_MYSQL or self.kind != "SQLAlchemy Session":
            return
        self.use_serializable()
        self.reject_blocks()
        sqlalchemy.event.listen(self.db.connection, "after_begin", lambda *args: args[2].exec_driver_sql("SELECT 1"))
        with lock() as hold:
            self.deposit(hold)
        self.assertEqual(balance(), 1)

    def test_accepts_a_cursor_that_returns_named_tuples(self):
        if self.kind != "psycopg2":
            return
        self.db.connection.cursor_factory = NamedTupleCursor
        with lock() as hold:
            self.deposit(hold)
        self.assertEqual(balance(), 1)

    def test_overlaps_the_transactions_of_one_holder(self):
        for level in ["READ COMMITTED", "REPEATABLE READ", "SERIALIZABLE"] if HAS_SESSIONS else [None]:
            with self.subTest(level), lock() as hold, ThreadPoolExecutor(4) as pool:
                all_started = threading.Barrier(4)
                try:
                    for task in as_completed([pool.submit(self.overlap, hold, level, all_started) for _ in range(4)]):
                        task.result()
                finally:
                    all_started.abort()  # After a failure, the other threads would wait forever.
                self.assertEqual(ADMIN.query("SELECT COUNT(*) FROM journal"), 4)
                ADMIN.query("DELETE FROM journal")

    def overlap(self, hold, level, all_started):
        with closing(KINDS[self.kind]()) as db:
            if level:
                db.query(f"SET SESSION {'' if IS_MYSQL else 'CHARACTERISTICS AS'} TRANSACTION ISOLATION LEVEL {level}")
                db.commit()
            all_started.wait()
            with db.fenced(FENCE, hold):
                all_started.wait()
                db.query(RECORD)

    def test_ends_the_transaction_of_a_frozen_holder(self):
        fence, start = tenure.Fence("billing", idle_timeout=1), time.monotonic()

        @cache
        def await_successor():
            self.sidecar.revoke("account")
            with lock() as successor, ADMIN.fenced(FENCE, successor):
                return time.monotonic() - start

        with lock() as frozen:
            with self.assertRaises(Exception) as raised, self.db.fenced(fence, frozen):
                self.db.query(DEPOSIT)
                await_successor()
            self.assertNotIsInstance(raised.exception, tenure.TenureError)
            # If a stall has ended the transaction before the first call, the successor starts only now.
            self.assertGreater(await_successor(), 0.9)
        self.assertEqual(balance(), 0)


class TimedCases(Fixture):
    def test_replaces_a_shorter_idle_timeout_and_warns_if_its_own_is_the_default(self):
        name = "wait_timeout" if IS_MYSQL else "idle_in_transaction_session_timeout"
        self.db.query(f"SET {name} = {7 if IS_MYSQL else 7000}")
        self.db.commit()
        _fence._warn_of_shorter_timeout.cache_clear()
        for options, seconds, logs in ({"idle_timeout": 8}, 8, self.assertNoLogs), ({}, 10, self.assertLogs):
            with lock() as hold, logs("tenure"), self.db.fenced(tenure.Fence("billing", **options), hold):
                current = self.db.query(f"SELECT @@{name}" if IS_MYSQL else f"SHOW {name}")
            self.assertIn(current, [seconds, f"{seconds}s"])


if IS_TIMED and not IS_MYSQL:

    class StepTimeout(unittest.TestCase):
        def test_interrupts_a_statement(self):
            """psycopg handles signals only after it has waited for 0.1 s without one."""
            self.enterContext(mock.patch.multiple("tenure.testing", _LEASE=2.0, _RENEW_INTERVAL=0.1))
            self.enterContext(FakeSidecar())
            connection = self.enterContext(closing(KINDS["psycopg"]().connection))
            self.addCleanup(connection.cancel)

            def work(hold):
                with self.assertRaises(TimeoutError), hold.step():
                    connection.execute("SELECT pg_sleep(30)")
                self.assertEqual(ADMIN.query("SELECT COUNT(*) FROM pg_stat_activity WHERE wait_event = 'PgSleep'"), 1)

            tenure.run(work)


cases = TimedCases if IS_TIMED else Cases
for kind in KINDS:
    globals()[kind] = type(kind.replace(" ", "_"), (cases, unittest.TestCase), {"kind": kind})

if __name__ == "__main__":
    unittest.main()

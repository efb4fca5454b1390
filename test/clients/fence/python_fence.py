"""Tests the Python fence with every kind of connection to the database at DATABASE_URL."""

import os
import threading
import time
import unittest
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing, contextmanager, suppress
from unittest import mock

import sqlalchemy
import tenure
from django.db import IntegrityError
from django.db.transaction import atomic
from psycopg import Error as PsycopgError
from psycopg2.extras import NamedTupleCursor
from python_connections import AlchemyAccount, DjangoAccount, mysql_kinds, postgres_kinds
from tenure import _fence, _fence_drivers
from tenure.testing import FakeSidecar

URL = os.environ["DATABASE_URL"]
IS_MYSQL = URL.startswith("mysql")
HAS_SESSIONS = not os.environ.get("POOLED")
KINDS = mysql_kinds(URL) if IS_MYSQL else postgres_kinds(URL)
ADMIN = KINDS["PyMySQL autocommit" if IS_MYSQL else "psycopg2 autocommit"]()
DEPOSIT = "UPDATE account SET balance = balance + 1 WHERE id = 0"
ENDINGS = [line.split("\t") for line in os.environ["FENCE_ENDINGS"].splitlines()]
FENCE = tenure.Fence("billing")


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


def setUpModule():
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


class Cases:
    kind = ""

    def setUp(self):
        ADMIN.query("DELETE FROM tenure_fence")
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
            self.deposit(hold, tenure.Fence("shipping"))
            self.assertRaisesRegex(tenure.FenceError, "two groups use the scope 'billing'", self.deposit, hold)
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
            self.assertIn(self.db.query(read), [10, "10s"])
        self.assertEqual(self.db.query(read), ADMIN.query(read))

    def test_replaces_a_shorter_idle_timeout_and_warns_if_its_own_is_the_default(self):
        if not HAS_SESSIONS:
            return
        name = "wait_timeout" if IS_MYSQL else "idle_in_transaction_session_timeout"
        self.db.query(f"SET {name} = {7 if IS_MYSQL else 7000}")
        self.db.commit()
        _fence._warn_of_shorter_timeout.cache_clear()
        for seconds, logs in (8, self.assertNoLogs), (10, self.assertLogs):
            fence = tenure.Fence("billing", idle_timeout=seconds)
            with lock() as hold, logs("tenure"), self.db.fenced(fence, hold):
                current = self.db.query(f"SELECT @@{name}" if IS_MYSQL else f"SHOW {name}")
            self.assertIn(current, [seconds, f"{seconds}s"])

    def test_ends_the_transaction_of_a_holder_that_freezes_during_a_result(self):
        if self.kind not in ("psycopg", "PyMySQL"):
            return
        fence, connection = tenure.Fence("billing", idle_timeout=1), self.db.connection
        if IS_MYSQL:
            self.db.query("SET net_write_timeout = 1")
        large = f"SELECT REPEAT('x', 1000) FROM {'seq_1_to_50000' if IS_MYSQL else 'generate_series(1, 50000)'}"
        waited = None
        with lock() as frozen, suppress(Exception), self.db.fenced(fence, frozen):
            # Neither call reads the rows.
            connection.query(large, unbuffered=True) if IS_MYSQL else connection.pgconn.send_query(large.encode())
            start = time.monotonic()
            watchdog = threading.Timer(20, connection.close)
            watchdog.start()
            self.sidecar.revoke("account")
            with lock() as successor, ADMIN.fenced(fence, successor):
                waited = time.monotonic() - start
            watchdog.cancel()
            connection.close()
        self.assertLess(waited, 15)

    def succeed_idle_holder(self, seconds):
        """Makes a deposit with a short idle timeout, behind a holder whose own is `seconds`."""
        former = self.enterContext(closing(KINDS["psycopg"]()))
        fence = tenure.Fence("billing", idle_timeout=seconds)
        with lock() as hold, self.assertRaises(PsycopgError), former.fenced(fence, hold):
            former.query(DEPOSIT)
            self.sidecar.revoke("account")
            with lock() as successor:
                self.deposit(successor, tenure.Fence("billing", idle_timeout=0.3))
        self.assertEqual(ADMIN.query("SELECT token FROM tenure_fence"), successor.token)
        self.assertEqual(balance(), 1)

    def test_ends_a_former_holder_after_the_idle_timeout_of_its_successor(self):
        if not IS_MYSQL:
            self.succeed_idle_holder(3600)

    def test_logs_why_it_keeps_waiting_for_another_role(self):
        if self.kind != "psycopg2" or not HAS_SESSIONS:
            return
        self.db.query("GRANT ALL ON tenure_fence, account TO pg_monitor; SET ROLE pg_monitor")
        self.db.commit()
        with self.assertLogs("tenure") as logs:
            self.succeed_idle_holder(2)
        self.assertIn("the role pg_monitor may not end the session", str(logs.output))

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
                all_started = threading.Barrier(4, timeout=20)
                for task in [pool.submit(self.overlap, hold, level, all_started) for _ in range(4)]:
                    task.result()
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
                db.query("INSERT INTO journal VALUES (1)")

    def test_ends_the_transaction_of_a_frozen_holder(self):
        fence = tenure.Fence("billing", idle_timeout=1)
        with lock() as frozen, self.assertRaises(Exception) as raised, self.db.fenced(fence, frozen):
            start = time.monotonic()
            self.db.query(DEPOSIT)
            self.sidecar.revoke("account")
            with lock() as successor, ADMIN.fenced(FENCE, successor):
                waited = time.monotonic() - start
        self.assertNotIsInstance(raised.exception, tenure.TenureError)
        self.assertGreater(waited, 0.9)
        self.assertEqual(balance(), 0)


if HAS_SESSIONS and not IS_MYSQL:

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


for kind in KINDS:
    globals()[kind] = type(kind.replace(" ", "_"), (Cases, unittest.TestCase), {"kind": kind})

if __name__ == "__main__":
    unittest.main()

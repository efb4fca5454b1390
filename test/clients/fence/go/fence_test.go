package fence

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"log"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	tenure "example.com/tenure/clients/go"
	"example.com/tenure/clients/go/tenuretest"
)

var (
	errWork = errors.New("the work failed")
	levels  = []sql.IsolationLevel{sql.LevelReadCommitted, sql.LevelRepeatableRead, sql.LevelSerializable}
)

func writeAndFail(tx *sql.Tx) error { return errors.Join(write(tx), errWork) }

func TestCommitsOnlyIfTheFunctionSucceeds(t *testing.T) {
	f := setUp(t)
	f.db.SetMaxOpenConns(1)
	hold, _ := f.holder(3)
	f.expect(f.transact(hold, writeAndFail), errWork)
	f.expectValue("SELECT concat(scope, ' ', resource, ' ', token) FROM tenure_fence", "billing accounts/7 3")
	func() {
		defer func() { f.expect(recover().(error), errWork) }()
		_ = f.transact(hold, func(tx *sql.Tx) error { panic(writeAndFail(tx)) })
	}()
	ctx, cancel := context.WithCancel(f.ctx)
	defer cancel()
	f.expect(f.fence.Transaction(ctx, f.db, hold, func(tx *sql.Tx) error {
		defer cancel()
		return write(tx)
	}), context.Canceled)
	f.expectDeposits("0")
	f.expect(f.transact(hold, write), nil)
	f.expectDeposits("1")
}

func TestFailsIfTheTransactionEndsInTheFunction(t *testing.T) {
	for _, line := range strings.Split(os.Getenv("FENCE_ENDINGS"), "\n") {
		fields := strings.Split(line, "\t")
		t.Run(fields[0], func(t *testing.T) {
			f := setUp(t)
			f.exec("UPDATE endings SET amount = 0")
			hold, _ := f.holder(1)
			var rivals sync.WaitGroup
			err := f.transact(hold, func(tx *sql.Tx) error {
				for _, step := range fields[3:] {
					switch verb, statement, _ := strings.Cut(step, " "); verb {
					case "rival":
						rivals.Go(func() { _, _ = f.db.Exec(statement) })
					case "run", "fail", "try":
						if _, err := tx.Exec(statement); verb != "try" && (err != nil) != (verb == "fail") {
							t.Errorf("%s: got %v", step, err)
						}
					}
				}
				return nil
			})
			rivals.Wait()
			if err == nil || fields[1] == "fence" && !errors.Is(err, tenure.ErrFence) {
				t.Fatalf("got %v", err)
			}
			f.expectValue("SELECT sum(amount) FROM endings", fields[2])
		})
	}
}

func TestFailsIfTheFunctionEndsItsTx(t *testing.T) {
	f := setUp(t)
	hold, _ := f.holder(1)
	f.expect(f.transact(hold, (*sql.Tx).Commit), tenure.ErrFence)
	f.expect(f.transact(hold, (*sql.Tx).Rollback), tenure.ErrFence)
}

func TestCommitsAlthoughRowsAreOpen(t *testing.T) {
	if isMySQL {
		return // Its driver cannot release the savepoint then.
	}
	f := setUp(t)
	hold, _ := f.holder(1)
	f.expect(f.transact(hold, write), nil) // The driver may now have cached the fence's statements.
	f.expect(f.transact(hold, func(tx *sql.Tx) error {
		_, err := tx.Query(deposit + " RETURNING amount")
		return err
	}), nil)
	f.expectDeposits("2")
}

func TestACancellationDoesNotHideACommit(t *testing.T) {
	if isMySQL {
		return // Its driver never abandons a commit.
	}
	f := setUp(t)
	f.exec("CREATE OR REPLACE FUNCTION delay() RETURNS trigger LANGUAGE plpgsql AS " +
		"'BEGIN PERFORM pg_advisory_xact_lock(1); RETURN NULL; END'; CREATE CONSTRAINT TRIGGER delay " +
		"AFTER INSERT ON deposits INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION delay()")
	hold, _ := f.holder(1)
	// cancelInCommit returns while the commit is blocked, unless the transaction fails before it.
	cancelInCommit := func(fence *tenure.Fence) (result chan error, isBlocked bool, unblock func() error) {
		gate, err := f.db.Begin()
		f.expect(err, nil)
		_, err = gate.Exec("SELECT pg_advisory_xact_lock(1)")
		f.expect(err, nil)
		ctx, cancel := context.WithCancel(f.ctx)
		defer cancel()
		result = make(chan error, 1)
		go func() { result <- fence.Transaction(ctx, f.db, hold, write) }()
		return result, f.awaitBlocked(result), gate.Rollback
	}
	result, _, unblock := cancelInCommit(f.fence)
	time.Sleep(100 * time.Millisecond) // If the cancellation reached the driver, it would abandon the commit meanwhile.
	f.expect(unblock(), nil)
	f.expect(<-result, nil)
	f.expectDeposits("1")

	result, isBlocked, unblock := cancelInCommit(&tenure.Fence{Scope: "billing", IdleTimeout: time.Second})
	if isBlocked {
		f.expect(<-result, tenure.ErrFence, "may have been stored")
	} else {
		f.expectClosed(<-result) // After a stall, the idle timeout ends the transaction before its commit.
	}
	f.expect(unblock(), nil)
}

func TestReplacesAShorterIdleTimeoutAndWarnsIfItsOwnIsTheDefault(t *testing.T) {
	f := setUp(t)
	var logged strings.Builder
	defer log.SetOutput(log.Writer())
	log.SetOutput(&logged)
	f.db.SetMaxOpenConns(1)
	hold, _ := f.holder(1)
	f.exec(forDialect("SET idle_in_transaction_session_timeout = '9s'", "SET wait_timeout = 9"))
	query := forDialect(
		"SELECT concat_ws(' ', current_setting('idle_in_transaction_session_timeout'), "+
			"current_setting('tcp_user_timeout'), current_setting('tenure.fenced'))",
		"SELECT concat(@@wait_timeout, ' ', @@net_write_timeout)",
	)
	for timeout, want := range map[time.Duration]string{
		0: forDialect("10s 0 on", "10 60"), longTimeout: forDialect("1h 0 on", "3600 60"),
	} {
		f.fence = &tenure.Fence{Scope: "billing", IdleTimeout: timeout}
		var got string
		f.expect(f.transact(hold, func(tx *sql.Tx) error { return tx.QueryRow(query).Scan(&got) }), nil)
		if got != want || strings.Contains(logged.String(), "idle timeout of 9 s") != (timeout == 0) {
			t.Errorf("got %q and the log %q, want %q", got, logged.String(), want)
		}
		logged.Reset()
	}
}

func TestNeverRepeatsTheFunction(t *testing.T) {
	f := setUp(t)
	hold, _ := f.holder(1)
	calls := 0
	var failure error
	err := f.transact(hold, func(tx *sql.Tx) error {
		calls++
		_, failure = tx.Exec(forDialect(
			"DO 'BEGIN RAISE serialization_failure; END'", "SIGNAL SQLSTATE '40001' SET MYSQL_ERRNO = 1213",
		))
		return failure
	})
	if err == nil || err != failure || calls != 1 {
		t.Fatalf("got %v after %d calls", err, calls)
	}
}

func TestRefusesAHoldThatHasEnded(t *testing.T) {
	f := setUp(t)
	released, _ := f.holder(1)
	f.expect(released.Release(), nil)
	f.expect(f.transact(released, f.mustNotRun), tenure.ErrSuperseded)
	f.expectValue("SELECT count(*) FROM tenure_fence", "0")

	revoked, sidecar := f.holder(1)
	f.expect(f.transact(revoked, write), nil)
	sidecar.Revoke(lockName)
	<-revoked.Context().Done()
	f.expect(f.fence.Transaction(revoked.Context(), f.db, revoked, f.mustNotRun), tenure.ErrSuperseded)
}

func TestRefusesALowerToken(t *testing.T) {
	f := setUp(t)
	old, sidecar := f.holder(1)
	successor, _ := f.holder(2)
	f.expect(f.transact(successor, write), nil)
	f.expect(f.transact(old, f.mustNotRun), tenure.ErrFence, "has the token 2", "lower token 1", "one scope",
		"has stopped writing here", `run "tenure raise-tokens 2" in a sidecar`)
	sidecar.Drain(lockName)
	<-old.Context().Done()
	f.expect(f.transact(old, f.mustNotRun), tenure.ErrSuperseded)
	f.expectValue("SELECT token FROM tenure_fence", "2")
}

func TestSavesAFinalStateInAHandover(t *testing.T) {
	f := setUp(t)
	sidecar := tenuretest.New(t)
	ctx, cancel := context.WithCancel(f.ctx)
	defer cancel()
	result := errors.New("the function did not run")
	f.expect(tenure.Run(ctx, func(ctx context.Context, hold *tenure.Hold) error {
		defer cancel()
		sidecar.Drain(tenuretest.DefaultLock)
		<-ctx.Done()
		result = f.fence.Transaction(context.WithoutCancel(ctx), f.db, hold, write)
		return nil
	}), nil)
	f.expect(result, nil)
	f.expectDeposits("1")
	f.expectValue("SELECT resource FROM tenure_fence", "")
}

func TestNamesTheStatementForAMissingTable(t *testing.T) {
	f := setUp(t)
	claimed, _ := f.holder(1)
	f.expect(f.transact(claimed, write), nil)
	f.exec("DROP TABLE tenure_fence")
	f.expect(f.transact(claimed, f.mustNotRun), tenure.ErrFence, createTable)
	unclaimed, _ := f.holder(2)
	f.expect(f.transact(unclaimed, f.mustNotRun), tenure.ErrFence, createTable)
}

func TestRejectsInvalidArguments(t *testing.T) {
	f := setUp(t)
	hold, _ := f.holder(1)
	for _, fence := range []*tenure.Fence{{}, {Scope: strings.Repeat("é", 128)}, {Scope: "a", IdleTimeout: -1}} {
		f.expect(fence.Transaction(f.ctx, f.db, hold, f.mustNotRun), tenure.ErrInvalid)
	}
	f.expect(f.transact(hold, f.mustNotRun, tenure.WithResource(strings.Repeat("a", 1025))), tenure.ErrInvalid)
	f.expect(f.transact(nil, f.mustNotRun), tenure.ErrInvalid)
}

func TestTransactionsOfOneHoldOverlap(t *testing.T) {
	const count = 8
	f := setUp(t)
	for i, level := range levels {
		hold, _ := f.holder(int64(i + 1))
		for _, resource := range []string{"first", "second"} {
			var entered atomic.Int32
			allEntered, results := make(chan struct{}), make(chan error, count)
			work := func(tx *sql.Tx) error {
				if entered.Add(1) == count {
					close(allEntered)
				}
				<-allEntered
				return write(tx)
			}
			for range count {
				go func() { results <- f.transact(hold, work, tenure.WithIsolation(level), tenure.WithResource(resource)) }()
			}
			for range count {
				f.expect(<-results, nil)
			}
		}
	}
	f.expectDeposits("48")
}

func TestSetsTheIsolationLevel(t *testing.T) {
	f := setUp(t)
	hold, _ := f.holder(1)
	for level, want := range map[sql.IsolationLevel]int{sql.LevelReadCommitted: 1, sql.LevelRepeatableRead: 0} {
		var before, after int
		f.expect(f.transact(hold, func(tx *sql.Tx) error {
			f.expect(tx.QueryRow("SELECT count(*) FROM deposits").Scan(&before), nil)
			f.exec(deposit)
			return tx.QueryRow("SELECT count(*) FROM deposits").Scan(&after)
		}, tenure.WithIsolation(level)), nil)
		if after-before != want {
			t.Errorf("%v: saw %d concurrent writes", level, after-before)
		}
	}
}

func TestASuccessorWaitsAndSeesTheLastWrite(t *testing.T) {
	for _, level := range levels {
		t.Run(level.String(), func(t *testing.T) {
			f := setUp(t)
			old, _ := f.holder(1)
			successor, _ := f.holder(2)
			resume := f.pause(f.fence, old)
			seen, result := 0, make(chan error, 1)
			go func() {
				result <- f.transact(successor, func(tx *sql.Tx) error {
					return tx.QueryRow("SELECT count(*) FROM deposits").Scan(&seen)
				}, tenure.WithIsolation(level))
			}()
			if !f.awaitBlocked(result) {
				t.Error("the successor did not wait")
			}
			f.expect(resume(), nil)
			f.expect(<-result, nil)
			if seen != 1 {
				t.Fatalf("saw %d deposits", seen)
			}
		})
	}
}

func TestAnIdleHolderCannotBlockItsSuccessorOrCommit(t *testing.T) {
	f := setUp(t)
	old, _ := f.holder(1)
	successor, _ := f.holder(2)
	start := time.Now()
	resume := f.pause(&tenure.Fence{Scope: "billing", IdleTimeout: 1500 * time.Millisecond}, old)
	f.expect(f.transact(successor, write), nil)
	if waited := time.Since(start); waited < 1500*time.Millisecond {
		t.Errorf("the successor waited for only %v", waited)
	}
	if resume() == nil {
		t.Error("the idle transaction succeeded")
	}
	f.expectDeposits("1")
	f.expect(f.transact(successor, write), nil)
}

func TestASuccessorEndsAFormerHolderAfterItsOwnIdleTimeout(t *testing.T) {
	if isMySQL {
		return // A successor cannot find the session there.
	}
	f := setUp(t)
	old, _ := f.holder(1)
	successor, _ := f.holder(2)
	resume := f.pause(f.fence, old)
	f.takeOver(f.db, successor)
	f.expect(f.transact(successor, write), nil)
	if resume() == nil {
		t.Error("the former holder's transaction succeeded")
	}
	f.expectDeposits("1")
}

func TestLogsWhyASuccessorKeepsWaitingForAnotherRole(t *testing.T) {
	if isMySQL || !hasSessions {
		return
	}
	f := setUp(t)
	old, _ := f.holder(1)
	successor, _ := f.holder(2)
	f.exec("DROP ROLE IF EXISTS stranger; CREATE ROLE stranger LOGIN; GRANT ALL ON tenure_fence TO stranger")
	resume := f.pause(f.fence, old)
	// The former holder commits only after the warning, and once the successor is waiting again.
	logged, result := make(logEntries, 10), make(chan error, 1)
	defer log.SetOutput(log.Writer())
	log.SetOutput(logged)
	var warning string
	go func() {
		warning = <-logged
		f.awaitBlocked(nil)
		result <- resume()
	}()
	f.takeOver(f.open("&user=stranger"), successor)
	f.expect(<-result, nil)
	if !strings.Contains(warning, "the role stranger may not end the session") {
		t.Errorf("got the log %q", warning)
	}
}

func TestASuccessorEndsABusyHolderUnderSetRoleWithAShortTimeout(t *testing.T) {
	if isMySQL || !hasSessions {
		return
	}
	f := setUp(t)
	old, _ := f.holder(1)
	successor, _ := f.holder(2)
	f.exec("GRANT ALL ON tenure_fence TO pg_monitor")
	started, result := make(chan struct{}), make(chan error, 1)
	go func() {
		result <- f.transact(old, func(tx *sql.Tx) (err error) {
			for close(started); err == nil; {
				_, err = tx.Exec("SELECT pg_sleep(0.02)")
			}
			return err
		})
	}()
	<-started
	db := f.open("&role=pg_monitor&lock_timeout=50")
	impatient := &tenure.Fence{Scope: "billing", IdleTimeout: 500 * time.Millisecond}
	for f.value("SELECT token FROM tenure_fence") != "2" {
		err := impatient.Transaction(f.ctx, db, successor, func(*sql.Tx) error { return nil })
		if err != nil && !strings.Contains(err.Error(), "lock timeout") {
			f.expectClosed(err)
		}
	}
	f.expectClosed(<-result)
}

func TestClaimsAtReadCommittedAndKeepsTheLevelOfTheConnection(t *testing.T) {
	if isMySQL {
		return // Its claims do not depend on the level.
	}
	f := setUp(t)
	f.db.SetMaxOpenConns(1)
	f.exec("ALTER TABLE tenure_fence ADD CHECK (current_setting('transaction_isolation') = 'read committed')")
	// This makes every DO block fail. Without contention, a claim must not send one.
	f.exec("ALTER LANGUAGE plpgsql RENAME TO hidden")
	defer f.exec("ALTER LANGUAGE hidden RENAME TO plpgsql")
	// Behind PgBouncer, this is the server's default.
	f.exec("SET default_transaction_isolation = serializable")
	for _, token := range []int64{1, 2} {
		hold, _ := f.holder(token)
		f.expect(f.transact(hold, write), nil)
		f.expectValue("SHOW transaction_isolation", "serializable")
	}
}

type logEntries chan string

func (entries logEntries) Write(entry []byte) (int, error) {
	entries <- string(entry)
	return len(entry), nil
}

func TestRestoresTheSession(t *testing.T) {
	f := setUp(t)
	f.db.SetMaxOpenConns(1)
	hold, _ := f.holder(1)
	query := forDialect(
		"SHOW idle_in_transaction_session_timeout", "SELECT concat(@@wait_timeout, ' ', @@autocommit, ' ', connection_id())",
	)
	if isMySQL {
		f.exec("SET SESSION wait_timeout = 777")
	}
	before := f.value(query)
	for _, result := range []error{nil, errWork} {
		var during string
		f.expect(f.transact(hold, func(tx *sql.Tx) error {
			f.expect(tx.QueryRow(query).Scan(&during), nil)
			return result
		}), result)
		if !strings.HasPrefix(during, forDialect("1h", "3600 ")) {
			t.Errorf("the timeout was %s", during)
		}
		f.expectValue(query, before)
	}
}

func TestKeepsTheClaimAfterARollbackEvenWithoutAutocommit(t *testing.T) {
	f := setUp(t)
	db := f.open(forDialect("", "&autocommit=0"))
	hold, _ := f.holder(1)
	for _, resource := range []string{"first", "second"} {
		options := []tenure.FenceOption{tenure.WithResource(resource), tenure.WithIsolation(sql.LevelSerializable)}
		f.expect(f.fence.Transaction(f.ctx, db, hold, writeAndFail, options...), errWork)
	}
	f.expectValue("SELECT count(*) FROM tenure_fence", "2")
}

func TestKeepsScopesAndResourcesApart(t *testing.T) {
	f := setUp(t)
	names := []string{"a", "A", "a ", "a/b", `'); DROP TABLE deposits; -- \ $1 ? %s é🔒`, strings.Repeat("n", 255)}
	// Each pair gets a lower token than the one before it, so a collision would fail.
	token := int64(len(names) * len(names))
	for _, scope := range names {
		fence := &tenure.Fence{Scope: scope, IdleTimeout: longTimeout}
		for _, resource := range names {
			hold, _ := f.holder(token)
			f.expect(fence.Transaction(f.ctx, f.db, hold, write, tenure.WithResource(resource)), nil)
			token--
		}
	}
	f.expectValue("SELECT count(*) FROM tenure_fence", fmt.Sprint(len(names)*len(names)))
}

func TestClaimsAgainIfTheRowIsMissingOrLower(t *testing.T) {
	f := setUp(t)
	hold, _ := f.holder(2)
	f.expect(f.transact(hold, write), nil)
	for _, change := range []string{"DELETE FROM tenure_fence", "UPDATE tenure_fence SET token = 1"} {
		f.exec(change)
		f.expect(f.transact(hold, write), nil)
		f.expectValue("SELECT token FROM tenure_fence", "2")
	}
	f.expectDeposits("3")
}

func TestGivesUpIfTheClaimHasNoEffect(t *testing.T) {
	f := setUp(t)
	f.exec("INSERT INTO tenure_fence VALUES ('billing', 'accounts/7', 1)")
	f.exec(forDialect(
		"CREATE OR REPLACE FUNCTION keep() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN OLD; END'; "+
			"CREATE TRIGGER keep BEFORE UPDATE ON tenure_fence FOR EACH ROW EXECUTE FUNCTION keep()",
		"CREATE TRIGGER keep BEFORE UPDATE ON tenure_fence FOR EACH ROW SET NEW.token = OLD.token",
	))
	hold, _ := f.holder(2)
	f.expect(f.transact(hold, f.mustNotRun), tenure.ErrFence, "after 10 attempts")
}

func TestRepeatsAClaimThatFailsToSerialize(t *testing.T) {
	f := setUp(t)
	// A sequence or a MyISAM table counts the attempts, because it does not roll back.
	f.exec(forDialect("DROP SEQUENCE IF EXISTS attempts", "DROP TABLE IF EXISTS attempts"))
	f.exec(forDialect("CREATE SEQUENCE attempts", "CREATE TABLE attempts ENGINE=MyISAM SELECT 0 AS n"))
	f.exec(forDialect(
		"CREATE OR REPLACE FUNCTION fail() RETURNS trigger LANGUAGE plpgsql AS "+
			"$$BEGIN IF nextval('attempts') < 3 THEN RAISE serialization_failure; END IF; RETURN NEW; END$$; "+
			"CREATE TRIGGER fail BEFORE INSERT ON tenure_fence FOR EACH ROW EXECUTE FUNCTION fail()",
		"CREATE TRIGGER fail BEFORE INSERT ON tenure_fence FOR EACH ROW BEGIN UPDATE attempts SET n = n + 1; "+
			"IF (SELECT n FROM attempts) < 3 THEN SIGNAL SQLSTATE '40001' SET MYSQL_ERRNO = 1213; END IF; END",
	))
	hold, _ := f.holder(1)
	f.expect(f.transact(hold, write), nil)
	f.expectValue(forDialect("SELECT nextval('attempts')", "SELECT n + 1 FROM attempts"), "4")
	f.expectDeposits("1")
}

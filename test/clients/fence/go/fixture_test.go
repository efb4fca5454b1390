// Package fence tests the Go client's fence on the database that go.test.ts names in FENCE_DRIVER and FENCE_DSN.
package fence

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	tenure "example.com/tenure/clients/go"
	"example.com/tenure/clients/go/tenuretest"
	_ "github.com/go-sql-driver/mysql"
	_ "github.com/jackc/pgx/v5/stdlib"
	_ "github.com/lib/pq"
)

const (
	lockName = "accounts/7"
	deposit  = "INSERT INTO deposits (amount) VALUES (1)"
	// longTimeout outlasts a test, so that no stall ends a transaction, and no successor ends a former holder.
	longTimeout = time.Hour
)

var (
	isMySQL = os.Getenv("FENCE_DRIVER") == "mysql"
	// Behind PgBouncer, no setting outlasts a transaction.
	hasSessions = !strings.Contains(os.Getenv("FENCE_DSN"), "exec_mode")
	// closedMessage matches the errors with which the drivers report that the server has closed a connection.
	closedMessage = regexp.MustCompile(`idle-in-transaction|\bconn|EOF|broken pipe`)
)

func forDialect(postgres, mysql string) string {
	if isMySQL {
		return mysql
	}
	return postgres
}

var createTable = forDialect(
	"CREATE TABLE tenure_fence (scope TEXT, resource TEXT, token BIGINT NOT NULL, PRIMARY KEY (scope, resource))",
	"CREATE TABLE tenure_fence (scope VARBINARY(255), resource VARBINARY(1024), token BIGINT NOT NULL, "+
		"PRIMARY KEY (scope, resource)) ENGINE=InnoDB",
)

type fixture struct {
	*testing.T
	ctx   context.Context
	db    *sql.DB
	fence *tenure.Fence
}

// setUp creates empty tables. Only the timeout of the whole run limits a wait.
func setUp(t *testing.T) *fixture {
	ctx, cancel := context.WithCancel(context.Background())
	t.Cleanup(cancel)
	f := &fixture{T: t, ctx: ctx, fence: &tenure.Fence{Scope: "billing", IdleTimeout: longTimeout}}
	f.db = f.open("")
	f.exec("DROP TABLE IF EXISTS tenure_fence, deposits")
	f.exec(createTable)
	f.exec("CREATE TABLE deposits (amount INT)")
	return f
}

func (f *fixture) open(parameters string) *sql.DB {
	db, err := sql.Open(os.Getenv("FENCE_DRIVER"), os.Getenv("FENCE_DSN")+parameters)
	f.expect(err, nil)
	f.Cleanup(func() { db.Close() })
	return db
}

// holder acquires the lock from a fake of its own, so that holders can overlap.
func (f *fixture) holder(token int64) (*tenure.Hold, *tenuretest.Sidecar) {
	sidecar := tenuretest.NewIsolated(f)
	for {
		hold, err := (&tenure.Lock{Name: lockName, URL: sidecar.URL()}).Acquire(f.ctx)
		f.expect(err, nil)
		if hold.Token() >= token {
			f.Cleanup(func() { hold.Release() })
			return hold, sidecar
		}
		f.expect(hold.Release(), nil)
	}
}

func (f *fixture) transact(hold *tenure.Hold, work func(*sql.Tx) error, options ...tenure.FenceOption) error {
	return f.fence.Transaction(f.ctx, f.db, hold, work, options...)
}

func write(tx *sql.Tx) error {
	_, err := tx.Exec(deposit)
	return err
}

func (f *fixture) mustNotRun(*sql.Tx) error {
	f.Error("the function ran")
	return nil
}

func (f *fixture) exec(statement string) {
	f.Helper()
	_, err := f.db.ExecContext(f.ctx, statement)
	f.expect(err, nil)
}

func (f *fixture) value(query string) (value string) {
	f.Helper()
	f.expect(f.db.QueryRowContext(f.ctx, query).Scan(&value), nil)
	return value
}

func (f *fixture) expectValue(query, want string) {
	f.Helper()
	if got := f.value(query); got != want {
		f.Fatalf("%s: got %q, want %q", query, got, want)
	}
}

func (f *fixture) expectDeposits(want string) {
	f.Helper()
	f.expectValue("SELECT count(*) FROM deposits", want)
}

// expect checks the kind of an error, and parts of its message.
func (f *fixture) expect(err, want error, parts ...string) {
	f.Helper()
	if !errors.Is(err, want) || errors.Is(err, tenure.ErrLost) != errors.Is(want, tenure.ErrLost) {
		f.Fatalf("got %v, want %v", err, want)
	}
	for _, part := range parts {
		if !strings.Contains(err.Error(), part) {
			f.Fatalf("%q does not contain %q", err, part)
		}
	}
}

// expectClosed checks that the server has closed the connection.
func (f *fixture) expectClosed(err error) {
	f.Helper()
	if err == nil || !closedMessage.MatchString(err.Error()) {
		f.Fatalf("got %v, want a closed connection", err)
	}
}

// takeOver claims the resource with a short idle timeout. After a stall, that timeout also ends the successor's own
// transaction, but its claim is committed by then.
func (f *fixture) takeOver(db *sql.DB, successor *tenure.Hold) {
	f.Helper()
	impatient := &tenure.Fence{Scope: "billing", IdleTimeout: 500 * time.Millisecond}
	if err := impatient.Transaction(f.ctx, db, successor, func(*sql.Tx) error { return nil }); err != nil {
		f.expectClosed(err)
	}
	f.expectValue("SELECT token FROM tenure_fence", fmt.Sprint(successor.Token()))
}

// pause starts a transaction that writes and then stays idle. Resuming it returns its result. After a stall, a short
// idle timeout may have ended the transaction before the write.
func (f *fixture) pause(fence *tenure.Fence, hold *tenure.Hold) (resume func() error) {
	written, resumed, result := make(chan struct{}), make(chan struct{}), make(chan error, 1)
	go func() {
		result <- fence.Transaction(f.ctx, f.db, hold, func(tx *sql.Tx) error {
			err := write(tx)
			close(written)
			<-resumed
			return err
		})
	}()
	select {
	case <-written:
	case err := <-result:
		f.expectClosed(err)
		result <- err
	}
	return func() error {
		close(resumed)
		return <-result
	}
}

// awaitBlocked returns true once a session is waiting for a lock, or false if its transaction has a result before that.
func (f *fixture) awaitBlocked(result chan error) bool {
	query := forDialect(
		"SELECT count(*) FROM pg_locks WHERE NOT granted",
		"SELECT count FROM information_schema.innodb_metrics WHERE name = 'lock_row_lock_current_waits'",
	)
	for f.value(query) == "0" {
		if len(result) > 0 {
			return false
		}
		time.Sleep(10 * time.Millisecond)
	}
	return true
}

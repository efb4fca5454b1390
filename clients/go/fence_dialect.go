package tenure

// This file contains the statements and error codes with which a fence uses each kind of database.

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"encoding/hex"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"
)

// noToken represents a missing row. It is lower than every token.
const noToken = -1

// dialect is either postgres or mysql.
type dialect struct {
	createTable, selectToken string
	missingTableCode         string
	// transientCodes are those of serialization failures and deadlocks.
	transientCodes []string
}

var (
	// postgres uses no session state, so that it works through a pooler in transaction mode.
	postgres = &dialect{
		createTable: "CREATE TABLE tenure_fence (scope TEXT, resource TEXT, token BIGINT NOT NULL, " +
			"PRIMARY KEY (scope, resource))",
		selectToken:      "SELECT token FROM tenure_fence WHERE scope = $1 AND resource = $2",
		missingTableCode: "42P01",
		transientCodes:   []string{"40001", "40P01"},
	}
	mysql = &dialect{
		createTable: "CREATE TABLE tenure_fence (scope VARBINARY(255), resource VARBINARY(1024), " +
			"token BIGINT NOT NULL, PRIMARY KEY (scope, resource)) ENGINE=InnoDB",
		selectToken:      "SELECT token FROM tenure_fence WHERE scope = ? AND resource = ?",
		missingTableCode: "1146",
		transientCodes:   []string{"1213"},
	}
)

const (
	// The guard trigger tests tenure.fenced.
	postgresCheck = "SELECT token, " +
		"extract(epoch FROM CAST(current_setting('idle_in_transaction_session_timeout') AS interval)), " +
		"concat(set_config('tenure.fenced', 'on', true), set_config('tenure.checked', 'on', true), " +
		"set_config('idle_in_transaction_session_timeout', '%d', true), " + postgresShareToken + ") " +
		"FROM tenure_fence WHERE scope = $1 AND resource = $2 FOR SHARE"
	// This reads a setting that does not exist, except in the transaction that ran the check. Other code may set
	// tenure.fenced, but not tenure.checked.
	postgresRequireCheck = "SELECT current_setting(CASE current_setting('tenure.checked', true) " +
		"WHEN 'on' THEN 'tenure.checked' ELSE 'tenure: the fenced transaction has ended' END)"
	postgresNoSettingCode = "42704"
	postgresFailedCode    = "25P02"
	// This begins the message of the error TN004. Some drivers do not report the code.
	postgresMustWait = "tenure: the claim of"
	// These outcomes of postgresTryClaim leave the token as it was.
	postgresContended = 0
	postgresDeclined  = -1

	mysqlClaim = "INSERT INTO tenure_fence (scope, resource, token) VALUES (?, ?, ?) " +
		"ON DUPLICATE KEY UPDATE token = GREATEST(token, ?)"
	mysqlCheck = "SELECT token, @tenure_wait_timeout FROM tenure_fence WHERE scope = ? AND resource = ? " +
		"LOCK IN SHARE MODE"
	// After a deadlock, MySQL rolls back and accepts further statements. With autocommit, it would commit them unfenced.
	mysqlPrepare = "SET @tenure_wait_timeout = @@session.wait_timeout, @tenure_autocommit = @@session.autocommit, " +
		"SESSION autocommit = 0, SESSION wait_timeout = %d"
	mysqlRestore         = "SET SESSION wait_timeout = @tenure_wait_timeout, SESSION autocommit = @tenure_autocommit"
	mysqlNoSavepointCode = "1305"
)

// detectDialect asks the server, because instrumentation hides the type of a driver.
func detectDialect(ctx context.Context, db *sql.DB) (*dialect, error) {
	var version string
	switch err := db.QueryRowContext(ctx, "SELECT version()").Scan(&version); {
	case err != nil:
		return nil, err
	case strings.HasPrefix(version, "PostgreSQL"):
		return postgres, nil
	case strings.IndexAny(version, "0123456789") == 0:
		return mysql, nil
	}
	return nil, errorOf(ErrFence, "a fence requires PostgreSQL, MySQL or MariaDB, but the database is %q", version)
}

// claim raises the stored token, and commits.
func (d *dialect) claim(
	ctx context.Context, conn *sql.Conn, scope, resource string, token int64, idleTimeout time.Duration,
) error {
	if d == postgres {
		return claimPostgres(ctx, conn, scope, resource, token, idleTimeout)
	}
	_, err := conn.ExecContext(ctx, mysqlClaim, scope, resource, token, token)
	return endStatement(ctx, conn, err)
}

func claimPostgres(
	ctx context.Context, conn *sql.Conn, scope, resource string, token int64, idleTimeout time.Duration,
) error {
	idleMs := strconv.FormatInt(roundUp(idleTimeout, time.Millisecond), 10)
	var outcome int
	try := func(mayDecline string) error {
		statement := strings.NewReplacer("{may_decline}", mayDecline, "{idle_ms}", idleMs).Replace(postgresTryClaim)
		return conn.QueryRowContext(ctx, statement, scope, resource, token).Scan(&outcome)
	}
	err := try("true")
	if err == nil && outcome == postgresDeclined {
		// Some drivers reject an isolation level in BeginTx.
		if _, err = conn.ExecContext(ctx, "BEGIN ISOLATION LEVEL READ COMMITTED"); err == nil {
			err = try("false")
		}
		err = endStatement(ctx, conn, err)
	}
	if err != nil || outcome != postgresContended {
		return err
	}
	await := func(level string) error {
		_, err := conn.ExecContext(ctx, strings.NewReplacer(
			"{scope_hex}", hex.EncodeToString([]byte(scope)),
			"{resource_hex}", hex.EncodeToString([]byte(resource)),
			"{token}", strconv.FormatInt(token, 10),
			"{idle_ms}", idleMs,
			"{may_commit}", "true",
			"{level}", level,
		).Replace(postgresAwaitClaim))
		return err
	}
	if err = await("EXCEPTION"); err == nil || !strings.Contains(err.Error(), postgresMustWait) {
		return err
	}
	slog.Warn(err.Error())
	return await("WARNING")
}

// peek reads the stored token outside a transaction.
func (d *dialect) peek(ctx context.Context, conn *sql.Conn, scope, resource string) (int64, error) {
	token, err := scanToken(conn.QueryRowContext(ctx, d.selectToken, scope, resource))
	if d == mysql {
		err = endStatement(ctx, conn, err)
	}
	return token, err
}

// endStatement ends the transaction of a single statement, even if that has failed. In MySQL, the statement itself
// opens a transaction if the application has disabled autocommit.
func endStatement(ctx context.Context, conn *sql.Conn, statementErr error) error {
	_, err := conn.ExecContext(ctx, "COMMIT")
	if err != nil {
		discard(conn)
	}
	if statementErr != nil {
		return statementErr
	}
	return err
}

func (d *dialect) prepareSession(ctx context.Context, conn *sql.Conn, idleTimeout time.Duration) error {
	if d == postgres {
		return nil
	}
	_, err := conn.ExecContext(ctx, fmt.Sprintf(mysqlPrepare, roundUp(idleTimeout, time.Second)))
	return err
}

// restoreSession undoes prepareSession, or else keeps the connection out of the pool. Enabling autocommit would commit
// an open transaction, so the session must be idle.
func (d *dialect) restoreSession(ctx context.Context, conn *sql.Conn, isIdle bool) {
	if d == postgres {
		return
	}
	if isIdle {
		if _, err := conn.ExecContext(ctx, mysqlRestore); err == nil {
			return
		}
	}
	discard(conn)
}

// lockToken reads the stored token, and keeps it from changing until the transaction ends.
func (d *dialect) lockToken(
	ctx context.Context, tx *sql.Tx, scope, resource string, own int64, idleTimeout time.Duration,
) (int64, error) {
	var sessionSeconds float64
	defer func() { warnOfShorterTimeout(sessionSeconds, idleTimeout) }()
	if d == postgres {
		check := fmt.Sprintf(postgresCheck, roundUp(idleTimeout, time.Millisecond))
		return scanToken(tx.QueryRowContext(ctx, check, scope, resource, own), &sessionSeconds, new(string))
	}
	token, err := scanToken(tx.QueryRowContext(ctx, mysqlCheck, scope, resource), &sessionSeconds)
	if err == nil {
		_, err = tx.ExecContext(ctx, "SAVEPOINT tenure_fence")
	}
	return token, err
}

// verify fails if the transaction of lockToken has failed or ended.
func (d *dialect) verify(ctx context.Context, tx *sql.Tx) error {
	var err error
	if d == postgres {
		err = verifyPostgres(ctx, tx)
	} else {
		_, err = tx.ExecContext(ctx, "RELEASE SAVEPOINT tenure_fence")
	}
	code := d.codeOf(err)
	if code == postgresFailedCode || code == postgresNoSettingCode || code == mysqlNoSavepointCode ||
		errors.Is(err, sql.ErrTxDone) {
		return errorOf(ErrFence, "the transaction failed or ended before its function returned. Only what your own "+
			"code has committed is saved. Return the error of every statement, and do not commit or roll back, even "+
			"implicitly")
	}
	return err
}

// verifyPostgres uses Exec, because in pgx a query would corrupt rows that the application has left open.
func verifyPostgres(ctx context.Context, tx *sql.Tx) error {
	_, err := tx.ExecContext(ctx, postgresRequireCheck)
	// pgx and lib/pq report these errors for open rows, which the commit closes. On a broken connection, it fails.
	if errors.Is(err, driver.ErrBadConn) || err != nil && strings.Contains(err.Error(), "pq: there is already a query") {
		return nil
	}
	return err
}

func (d *dialect) isMissingTable(err error) bool { return d.codeOf(err) == d.missingTableCode }

// isTransient includes a stale connection, which database/sql replaces by itself only in the methods of DB.
func (d *dialect) isTransient(err error) bool {
	return slices.Contains(d.transientCodes, d.codeOf(err)) || errors.Is(err, driver.ErrBadConn)
}

// codeOf returns the server's error code, or "". The driver for MySQL has no method for it.
func (d *dialect) codeOf(err error) string {
	for ; err != nil; err = errors.Unwrap(err) {
		if coded, ok := err.(interface{ SQLState() string }); ok && d == postgres {
			return coded.SQLState()
		}
		var number int
		if _, scanErr := fmt.Sscanf(err.Error(), "Error %d", &number); scanErr == nil {
			return strconv.Itoa(number)
		}
	}
	return ""
}

func scanToken(row *sql.Row, otherColumns ...any) (int64, error) {
	var token int64
	err := row.Scan(append([]any{&token}, otherColumns...)...)
	if errors.Is(err, sql.ErrNoRows) {
		return noToken, nil
	}
	return token, err
}

// discard closes the connection instead of returning it to the pool.
func discard(conn *sql.Conn) { _ = conn.Raw(func(any) error { return driver.ErrBadConn }) }

var hasWarnedOfTimeout atomic.Bool

// warnOfShorterTimeout reports a session's timeout, which is not kept because a transaction may rely on the default.
func warnOfShorterTimeout(seconds float64, own time.Duration) {
	if own == defaultIdleTimeout && seconds > 0 && seconds < own.Seconds() && !hasWarnedOfTimeout.Swap(true) {
		slog.Warn(fmt.Sprintf("tenure: the fence's default replaces the connection's idle timeout of %g s. "+
			"To keep that, set it as Fence.IdleTimeout", seconds))
	}
}

// roundUp returns the number of units in a positive duration.
func roundUp(duration, unit time.Duration) int64 { return int64((duration-1)/unit) + 1 }

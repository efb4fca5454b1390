package tenure

// This file runs SQL transactions that only the current holder of a lock can commit.

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"sync"
	"sync/atomic"
	"time"
)

const (
	defaultIdleTimeout = 10 * time.Second
	maxFenceAttempts   = 10
	// These limits are the widths of the columns in MySQL, which may otherwise truncate a name.
	maxScopeBytes    = 255
	maxResourceBytes = 1024
)

// Fence protects data in PostgreSQL, MySQL or MariaDB from former holders of a lock. It stores the highest token of
// each resource in the table tenure_fence, which the application must create.
//
// A Fence is safe for concurrent use, and must not be copied or changed after its first use.
type Fence struct {
	// Scope is required. Give each group that uses the database its own scope, because their tokens are unrelated.
	Scope string
	// IdleTimeout is how long a transaction may be idle before the database ends it, so that a frozen holder cannot
	// block its successor. In PostgreSQL, a successor also ends a former holder's sessions after waiting for this long.
	// The default is 10 s. For MySQL, it is rounded up to whole seconds.
	IdleTimeout time.Duration

	// dialects maps a *sql.DB to its *dialect.
	dialects sync.Map
}

// FenceOption configures one call of [Fence.Transaction].
type FenceOption func(*fencedCall)

// WithResource names the data that the transaction protects. The default is [Hold.Name].
func WithResource(resource string) FenceOption {
	return func(call *fencedCall) { call.resource = resource }
}

// WithIsolation sets the isolation level of the transaction. The default is that of the connection.
func WithIsolation(level sql.IsolationLevel) FenceOption {
	return func(call *fencedCall) { call.isolation = level }
}

// fencedCall is the state of one call of Transaction.
type fencedCall struct {
	hold            *Hold
	scope, resource string
	isolation       sql.IsolationLevel
	idleTimeout     time.Duration
	dialect         *dialect
	// isBehind is true if the last check found no token or a lower one.
	isBehind bool
	// hasStarted is true once the application's function has been called.
	hasStarted bool
}

// claimState coordinates the fenced transactions of one hold.
type claimState struct {
	init sync.Once
	// turn is a mutex for which a context can end the wait.
	turn chan struct{}
	// hasClaimed is true after the first claim. A check detects any other resource that needs one.
	hasClaimed atomic.Bool
}

// errBehind ends an attempt that must be repeated after a claim.
var errBehind = errors.New("the stored token is missing or lower")

// Transaction calls work in a transaction, and commits it unless work returns an error or panics. No later holder can
// start a fenced transaction on the resource until this one has ended. Transactions of one hold run concurrently. Work
// is called at most once, and must neither commit nor roll back.
//
// Transaction returns [ErrSuperseded] without calling work if the hold is released, past its deadline or replaced by a
// later holder, and [ErrFence] if the fence is set up or used incorrectly. The errors of work and of the driver are
// returned unchanged.
//
// Cancelling ctx rolls the transaction back, unless the commit has begun. Transaction then waits for its result, so
// the error of ctx always means a rollback. A driver that can abandon a commit does so after the idle timeout, which
// causes [ErrFence]. To save a final state in a planned handover, when the hold's context is already cancelled, pass
// another context.
func (f *Fence) Transaction(
	ctx context.Context, db *sql.DB, hold *Hold, work func(*sql.Tx) error, options ...FenceOption,
) error {
	call, err := f.newCall(hold, options)
	if err != nil {
		return err
	}
	for range maxFenceAttempts {
		if hold.hasEnded() {
			return call.superseded()
		}
		if call.dialect, err = f.dialectOf(ctx, db); err != nil {
			return err
		}
		switch err = call.attempt(ctx, db, work); {
		case call.hasStarted:
			return err
		case call.dialect.isMissingTable(err):
			return errorOf(ErrFence, "the table tenure_fence does not exist. If PostgreSQL has it in another schema, "+
				"add that to search_path. Otherwise create it with: %s", call.dialect.createTable)
		case !errors.Is(err, errBehind) && !call.dialect.isTransient(err):
			return err
		}
	}
	if errors.Is(err, errBehind) {
		const format = "the token for the resource %q was not stored after %d attempts. " +
			"Check that nothing else changes tenure_fence, and that all statements reach the same server"
		return errorOf(ErrFence, format, call.resource, maxFenceAttempts)
	}
	return err
}

func (f *Fence) newCall(hold *Hold, options []FenceOption) (*fencedCall, error) {
	if hold == nil {
		return nil, errorOf(ErrInvalid, "a fenced transaction requires a hold")
	}
	call := &fencedCall{
		hold: hold, scope: f.Scope, resource: hold.Name(), idleTimeout: cmp.Or(f.IdleTimeout, defaultIdleTimeout),
	}
	for _, option := range options {
		option(call)
	}
	switch {
	case call.scope == "" || len(call.scope) > maxScopeBytes:
		return nil, errorOf(ErrInvalid, "Fence.Scope must have 1 to %d bytes", maxScopeBytes)
	case len(call.resource) > maxResourceBytes:
		return nil, errorOf(ErrInvalid, "the resource of a fenced transaction must have at most %d bytes", maxResourceBytes)
	case call.idleTimeout < 0:
		return nil, errorOf(ErrInvalid, "Fence.IdleTimeout must not be negative")
	}
	return call, nil
}

func (f *Fence) dialectOf(ctx context.Context, db *sql.DB) (*dialect, error) {
	if known, ok := f.dialects.Load(db); ok {
		return known.(*dialect), nil
	}
	detected, err := detectDialect(ctx, db)
	if err == nil {
		f.dialects.Store(db, detected)
	}
	return detected, err
}

// hasEnded reports whether the hold is released or past its last deadline. A loss alone does not count, because the
// holder may save its final state in a planned handover.
func (h *Hold) hasEnded() bool {
	if h.check() == nil {
		return false
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.isFinished || !time.Now().Before(h.deadline)
}

func (c *fencedCall) superseded() error {
	return c.hold.report(errorOf(ErrSuperseded, "this process no longer holds %s, so the transaction did not run",
		describeLock(c.hold.Name())))
}

// attempt claims the resource if necessary, and calls work if the stored token is that of the hold.
func (c *fencedCall) attempt(ctx context.Context, db *sql.DB, work func(*sql.Tx) error) error {
	conn, err := db.Conn(ctx)
	if err != nil {
		return err
	}
	defer conn.Close()
	if err := c.claim(ctx, conn); err != nil {
		return err
	}
	// isIdle is true once the transaction is known to have ended.
	isIdle := false
	defer func() { c.dialect.restoreSession(ctx, conn, isIdle) }()
	if err := c.dialect.prepareSession(ctx, conn, c.idleTimeout); err != nil {
		return err
	}
	// A driver may abandon COMMIT when the transaction's context ends, so ctx is detached from it before the commit.
	txCtx, abandon := context.WithCancel(context.WithoutCancel(ctx))
	defer abandon()
	detach := context.AfterFunc(ctx, abandon)
	defer detach()
	tx, err := conn.BeginTx(txCtx, &sql.TxOptions{Isolation: c.isolation})
	if err != nil {
		return cmp.Or(ctx.Err(), err)
	}
	defer func() { isIdle = isIdle || tx.Rollback() == nil }()
	if err := c.check(ctx, tx); err != nil {
		return err
	}
	c.hasStarted = true
	if err := work(tx); err != nil {
		return err
	}
	err = c.dialect.verify(ctx, tx)
	detach()
	if err := cmp.Or(ctx.Err(), err); err != nil {
		return err
	}
	err = c.commit(ctx, tx, abandon)
	isIdle = err == nil
	return err
}

// commit outlasts ctx by at most the idle timeout, so that an unresponsive database cannot block a shutdown.
func (c *fencedCall) commit(ctx context.Context, tx *sql.Tx, abandon func()) error {
	stop := context.AfterFunc(ctx, func() { time.AfterFunc(c.idleTimeout, abandon) })
	defer stop()
	err := tx.Commit()
	if err != nil && ctx.Err() != nil && c.dialect.codeOf(err) == "" {
		return errorOf(ErrFence, "the database did not confirm the commit, so the transaction may have been stored. "+
			"Check that before you repeat it")
	}
	return err
}

// claim stores the hold's token outside the transaction, so that the transaction's snapshot includes every write of
// earlier holders. The calls of a hold take turns, because a repeated claim would wait for their transactions in MySQL.
func (c *fencedCall) claim(ctx context.Context, conn *sql.Conn) error {
	claims := &c.hold.claims
	if claims.hasClaimed.Load() && !c.isBehind {
		return nil
	}
	claims.init.Do(func() { claims.turn = make(chan struct{}, 1) })
	select {
	case claims.turn <- struct{}{}:
		defer func() { <-claims.turn }()
	case <-ctx.Done():
		return ctx.Err()
	}
	if claims.hasClaimed.Load() {
		if !c.isBehind {
			return nil
		}
		// Another call may have claimed this resource since the check.
		if stored, err := c.dialect.peek(ctx, conn, c.scope, c.resource); err != nil || stored >= c.hold.Token() {
			return err
		}
	}
	if c.hold.hasEnded() {
		return c.superseded()
	}
	if err := c.dialect.claim(ctx, conn, c.scope, c.resource, c.hold.Token(), c.idleTimeout); err != nil {
		return err
	}
	claims.hasClaimed.Store(true)
	return nil
}

// check must be the first statement of the transaction. Its shared lock delays a later claim until the transaction ends.
func (c *fencedCall) check(ctx context.Context, tx *sql.Tx) error {
	stored, err := c.dialect.lockToken(ctx, tx, c.scope, c.resource, c.hold.Token(), c.idleTimeout)
	if err != nil {
		return err
	}
	c.isBehind = stored < c.hold.Token()
	switch {
	case c.isBehind:
		return errBehind
	case stored == c.hold.Token():
		return nil
	case c.hold.Err() != nil:
		return c.superseded()
	}
	const format = "the resource %q in the scope %q has the token %d, but this process holds %s with the lower token " +
		"%d. Either two groups use one scope, two locks protect one resource, or the tokens have restarted, as they do " +
		"with a new test fake. If the other group has stopped writing here, as in a copied database, " +
		`run "tenure raise-tokens %[3]d" in a sidecar of this one`
	return errorOf(ErrFence, format, c.resource, c.scope, stored, describeLock(c.hold.Name()), c.hold.Token())
}

package controller

import (
	"context"
	"errors"
	"os"
	"sync"
	"sync/atomic"
	"time"

	tenure "example.com/tenure/clients/go"
	"k8s.io/client-go/tools/leaderelection/resourcelock"
)

// renewalCheckInterval is how often a leader that is short of time looks for a renewal.
const renewalCheckInterval = 10 * time.Millisecond

// failureReportTimeout bounds the wait for a release that reports a failure. A simultaneous loss prevents that release.
const failureReportTimeout = time.Second

var (
	errNotHeld = errors.New("this process does not hold the lock for long enough")
	errAtWork  = errors.New("the lock was lost, and reconcilers may still be running: this process must exit")
	errCrashed = errors.New("the manager has stopped because of an error")
)

// lock is a resource lock whose record is made up: the sidecars decide who leads.
type lock struct {
	tenure *tenure.Lock
	// needed is what must be left of the lease when the manager begins to lead, and each time that it goes on.
	needed time.Duration
	// patience is the earliest time after a renewal at which client-go can give up on the next one.
	patience time.Duration
	identity string
	// stop cancels the context of the manager's Start. It is nil unless the application has called ConfigureContext.
	stop context.CancelCauseFunc
	// managed is that context. A manager that ends before it does has failed, which closes crashed.
	managed context.Context
	crashed chan struct{}
	// elected is the hold under which the manager began to lead. Reconcilers read it without mu, which covers can keep
	// for a long time.
	elected atomic.Pointer[tenure.Hold]

	start sync.Once
	// working ends when the manager and its reconcilers have ended; gone is closed once the sidecar knows.
	working context.Context
	release context.CancelFunc
	gone    chan struct{}

	mu   sync.Mutex
	hold *tenure.Hold
	// leads: the manager was told that it may, and has not said that it ended.
	leads bool
	// failed: the last time that it asked to go on, it was refused.
	failed bool
	// renewedAt is the last time that it was allowed to go on.
	renewedAt time.Time
	// err is why the lock cannot be had at all.
	err error
}

var _ resourcelock.Interface = (*lock)(nil)

func newLock(
	managed context.Context, of *tenure.Lock, needed, patience time.Duration, stop context.CancelCauseFunc,
) *lock {
	name, _ := os.Hostname()
	working, release := context.WithCancel(context.Background())
	return &lock{
		tenure: of, needed: needed, patience: patience, identity: name, stop: stop, managed: managed,
		crashed: make(chan struct{}), working: working, release: release, gone: make(chan struct{}),
	}
}

// Get names this process while it leads and has just renewed. Otherwise, it reports a free lock if this process
// may lead, or else a lock that another process has just renewed.
func (l *lock) Get(context.Context) (*resourcelock.LeaderElectionRecord, []byte, error) {
	l.start.Do(func() {
		go func() {
			defer close(l.gone)
			err := l.tenure.Run(l.working, l.keep)
			l.mu.Lock()
			defer l.mu.Unlock()
			l.err = err
		}()
	})
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.err != nil {
		return nil, nil, l.err
	}

	// After a pause, client-go can give up without having tried to renew. It then releases before the reconcilers stop.
	mayHaveGivenUp := l.failed || time.Since(l.renewedAt) >= l.patience
	var record resourcelock.LeaderElectionRecord
	if isCovered := l.covers(); l.leads && !mayHaveGivenUp {
		// client-go releases only a record that names this process. Update still checks the lease for each renewal.
		record.HolderIdentity = l.identity
	} else if !isCovered {
		record.HolderIdentity = "another process"
	}
	// To client-go, one that is never the same has always just been renewed.
	return &record, []byte(time.Now().String()), nil
}

// Update is how the manager begins to lead, goes on, and says that it has ended.
func (l *lock) Update(_ context.Context, record resourcelock.LeaderElectionRecord) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if record.HolderIdentity != "" {
		if l.failed = !l.covers(); l.failed {
			return errNotHeld
		}
		l.leads, l.renewedAt = true, time.Now()
		l.elected.CompareAndSwap(nil, l.hold)
		return nil
	}
	if l.failed {
		return errAtWork
	}
	hasCrashed := l.leads && l.stop != nil && l.managed.Err() == nil
	l.leads = false
	l.mu.Unlock()
	if hasCrashed {
		close(l.crashed)
		select {
		case <-l.gone:
		case <-time.After(failureReportTimeout):
		}
	}
	l.release()
	<-l.gone
	l.mu.Lock()
	return nil
}

// covers compares the clock with the deadline, each time.
//
// A leader that is short of time waits here for a renewal or the loss, because a pause would use up the time in which
// client-go retries. Without a pause, the loss comes before client-go would give up.
func (l *lock) covers() bool {
	for l.hold != nil && l.hold.Err() == nil {
		if isCovered := time.Until(l.hold.Deadline()) > l.needed; isCovered || !l.leads {
			return isCovered
		}
		time.Sleep(renewalCheckInterval)
	}
	// A refusal during a handover would make the manager skip its graceful stop.
	return l.leads && l.stopForHandover(l.elected.Load())
}

// keep holds the lock as long as the manager leads, also after a loss: then only the end of the process helps, and the
// client sees to it at the deadline.
func (l *lock) keep(ctx context.Context, hold *tenure.Hold) error {
	l.mu.Lock()
	l.hold = hold
	l.mu.Unlock()
	var err error
	select {
	case <-ctx.Done():
	case <-l.crashed:
		err = errCrashed
	}
	l.mu.Lock()
	leads := l.leads
	l.hold = nil
	l.mu.Unlock()
	if leads {
		l.stopForHandover(hold)
		<-l.working.Done()
	}
	return err
}

// Create is never asked for, because there is always a record.
func (l *lock) Create(ctx context.Context, record resourcelock.LeaderElectionRecord) error {
	return l.Update(ctx, record)
}

func (l *lock) RecordEvent(string) {}
func (l *lock) Identity() string   { return l.identity }
func (l *lock) Describe() string   { return "the lock of the tenure sidecar" }

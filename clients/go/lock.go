// Package tenure provides distributed locks and leader election through the tenure sidecar of the pod.
//
//   - [Acquire] is a mutex or a semaphore for a short operation.
//   - [Elect] notifies a service when it becomes the leader and when it stops being the leader.
//   - [Run] runs a long-lived function in one process at a time, or once for each partition of a share.
//   - [Lock.Schedule] runs each occurrence of a cron schedule in one process.
//   - [Lock.TryRun] does the same for a job that another scheduler starts.
//
// Each of them provides a [Hold], which has a fencing token and a deadline and is renewed in the background.
// [WatchLeader] reports which pod leads, and [SetPriority] influences that choice.
package tenure

import (
	"context"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"example.com/tenure/clients/go/internal/backend"
	"example.com/tenure/clients/go/internal/sidecar"
)

// Work is a function that runs under a lock. It must return when its context is done.
type Work = func(ctx context.Context, hold *Hold) error

// Lock describes a lock and its options. The zero value is the default lock, whose holder is the leader. A Lock has no
// state, so concurrent calls can share one. Due, Period, Keep and RetryFailed apply only to [Lock.TryRun]; the other
// calls reject them with [ErrInvalid].
type Lock struct {
	// Name selects a named lock: 1 to 128 bytes of UTF-8 without control characters.
	Name string
	// Set selects a share instead of a single lock, for Run only. The partitions Set/0 to Set/Of-1 are divided evenly
	// among all processes that request them. The function runs once for each partition of this process, and its return
	// releases the partition. Run ends when its context is done, or with the first error.
	Set string
	// Of is the number of partitions in Set. It must be the same in all pods.
	Of int
	// Keep is the keep time of TryRun: a call without Due or Period is skipped if the job started less than this long
	// ago. The default is 20 s, or half of Period if that is shorter. The maximum is 31 days, and a negative value
	// disables it.
	Keep time.Duration
	// URL is the address of the sidecar. The default is TENURE_URL, or http://127.0.0.1:4040. The path is ignored.
	URL string
	// StopTime is how long the work needs to stop: if renewal fails, the hold's context is cancelled this long before
	// the deadline. The default is a quarter of the lease.
	StopTime time.Duration
	// OnOverrun is called if the work is still running at the deadline, when another process may acquire the lock. By
	// default, Run exits the process, Acquire leaves the report to Release, and the other calls log a warning.
	OnOverrun func()
	// Permits makes Acquire and TryAcquire a semaphore for up to 64 holders, with the locks Name/0 to Name/Permits-1.
	// With 0 or 1, they use the lock Name itself.
	Permits int
	// MaxHold limits how long a lock is renewed. The hold is then lost, and the lock moves on at its last deadline even
	// if the work is deadlocked. The default is no limit.
	MaxHold time.Duration
	// Due is the time at which this occurrence of a job was due. TryRun skips an occurrence that has already started,
	// however late this process is.
	Due time.Time
	// Period is the shortest gap between two runs of a job. If Due is zero, TryRun derives it with [DueTime].
	Period time.Duration
	// RetryFailed lets TryRun run an occurrence again if its last run returned an error or panicked. A run that
	// was interrupted is repeated only in the pod of a Kubernetes Job. TryRun does not retry by itself.
	RetryFailed bool
}

// prepare validates the options that all calls share, and returns the sidecar's address and its backend.
func (l *Lock) prepare(ctx context.Context) (string, backend.Backend, error) {
	address, err := l.address()
	if err != nil {
		return "", nil, err
	}
	if l.Name != "" {
		if err := validateName(l.Name); err != nil {
			return "", nil, err
		}
	}
	if l.MaxHold < 0 || l.StopTime < 0 {
		return "", nil, errorOf(ErrInvalid, "MaxHold and StopTime must not be negative")
	}
	if fake, ok := backend.Fakes.Load(address); ok {
		return address, fake.(backend.Backend), nil
	}
	return address, sidecar.For(ctx, address), nil
}

func validateName(name string) error {
	switch {
	case name == "" || len(name) > maxNameBytes:
		return errorOf(ErrInvalid, "a lock name must have 1 to %d bytes, not %d", maxNameBytes, len(name))
	case !utf8.ValidString(name) || strings.ContainsFunc(name, unicode.IsControl):
		return errorOf(ErrInvalid, "the lock name %q must be valid UTF-8 without control characters", name)
	}
	return nil
}

// requireSingleLock rejects the options that select more than one lock.
func (l *Lock) requireSingleLock(call string) error {
	if l.Set != "" || l.Of != 0 || l.Permits < 0 || l.Permits > 1 {
		return errorOf(ErrInvalid, "%s uses a single lock, so it does not accept Set, Of or Permits", call)
	}
	return nil
}

// LeaseDuration returns the lease duration of the sidecar's group. It retries until ctx is done, and then returns
// [ErrUnknown].
func (l *Lock) LeaseDuration(ctx context.Context) (time.Duration, error) {
	_, source, err := l.prepare(ctx)
	if err != nil {
		return 0, err
	}
	lease, err := source.LeaseDuration(ctx)
	if err != nil {
		return 0, &detailedError{err.Error(), []error{ErrUnknown, err}}
	}
	return lease, nil
}

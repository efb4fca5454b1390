package tenuretest

import (
	"context"
	"slices"
	"strconv"
	"sync"
	"time"

	"example.com/tenure/clients/go/internal/backend"
)

const (
	// grantDuration outlasts any test, so that a lock needs no renewal and a debugger does not cause a loss.
	grantDuration = 24 * time.Hour
	// reportedLease is the default of a real sidecar. Callers derive their retry intervals from it.
	reportedLease = 2 * time.Second
)

// lockTable implements backend.Backend in memory.
type lockTable struct {
	mu sync.Mutex
	// tickets contains the active requests in order of arrival.
	tickets   []*ticket
	holders   map[string]*ticket
	denied    map[string]bool
	runs      map[string][]*backend.Job
	lastToken int64
}

type ticket struct {
	table   *lockTable
	request backend.Request
	// names contains the requested lock, or all partitions of the requested set.
	names []string
	// tokens contains the unreleased grants, including revoked ones.
	tokens  map[string]int64
	isEnded bool
}

func newLockTable() *lockTable {
	return &lockTable{holders: map[string]*ticket{}, denied: map[string]bool{}, runs: map[string][]*backend.Job{}}
}

func (l *lockTable) LeaseDuration(context.Context) (time.Duration, error) { return reportedLease, nil }

func (l *lockTable) Submit(request backend.Request) backend.Ticket {
	t := &ticket{table: l, request: request, tokens: map[string]int64{}}
	for partition := range request.Of {
		t.names = append(t.names, request.Name+"/"+strconv.Itoa(partition))
	}
	if request.Of == 0 {
		t.names = []string{request.Name}
	}
	l.update(func() { l.tickets = append(l.tickets, t) })
	return t
}

// update applies a change, and then serves the requests that can proceed.
func (l *lockTable) update(change func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	change()
	for _, t := range l.tickets {
		for _, name := range t.names {
			if !t.isEnded && t.tokens[name] == 0 {
				l.serve(t, name)
			}
		}
	}
}

func (l *lockTable) serve(t *ticket, name string) {
	refusal := backend.Event{Kind: backend.Waiting}
	switch {
	case l.denied[name]:
		refusal.Holder, refusal.Reason = "other-pod", "follower"
	case l.holders[name] != nil:
		refusal.Holder, refusal.Reason = "test-pod", "other-process"
	case l.hasRun(name, t.request.Job):
		refusal.Reason = "already-ran"
	default:
		l.lastToken++
		l.holders[name], t.tokens[name] = t, l.lastToken
		if t.request.Job != nil {
			l.runs[name] = append(l.runs[name], t.request.Job)
		}
		t.request.Notify(backend.Event{
			Kind: backend.Granted, Grant: backend.Grant{Name: name, Token: l.lastToken},
			SentAt: time.Now(), Remaining: grantDuration, Lease: grantDuration,
		})
		return
	}
	if t.request.IsTry() {
		refusal.Kind, t.isEnded = backend.Denied, true
	}
	t.request.Notify(refusal)
}

func (l *lockTable) hasRun(name string, job *backend.Job) bool {
	return job != nil && slices.ContainsFunc(l.runs[name], func(run *backend.Job) bool {
		if !job.DueAt.IsZero() && !run.DueAt.IsZero() {
			return job.DueAt.UnixMilli() == run.DueAt.UnixMilli()
		}
		return run.Keep > 0 && job.CalledAt.Sub(run.CalledAt) < run.Keep
	})
}

func (l *lockTable) revoke(name, reason string) {
	if t := l.holders[name]; t != nil {
		delete(l.holders, name)
		grant := backend.Grant{Name: name, Token: t.tokens[name]}
		t.request.Notify(backend.Event{Kind: backend.Revoked, Grant: grant, Reason: reason})
	}
}

func (t *ticket) free(name string) {
	delete(t.tokens, name)
	if t.table.holders[name] == t {
		delete(t.table.holders, name)
	}
}

// forgetRun removes the record of a job that did not start.
func (t *ticket) forgetRun() {
	if name, job, runs := t.request.Name, t.request.Job, t.table.runs; job != nil {
		runs[name] = slices.DeleteFunc(runs[name], func(run *backend.Job) bool { return run == job })
	}
}

func (t *ticket) leaveQueue() {
	t.table.tickets = slices.DeleteFunc(t.table.tickets, func(other *ticket) bool { return other == t })
}

func (t *ticket) Renew() {}

func (t *ticket) Status() backend.Status { return backend.Status{WasReached: true} }

func (t *ticket) Decline() { t.table.update(func() { t.isEnded = true }) }

// Abandon frees the lock immediately, so that a test does not wait for a deadline.
func (t *ticket) Abandon(grant backend.Grant) {
	t.table.update(func() {
		if t.table.holders[grant.Name] == t && t.tokens[grant.Name] == grant.Token {
			t.table.revoke(grant.Name, "abandoned")
		}
	})
}

func (t *ticket) Release(grant backend.Grant) {
	t.table.update(func() {
		t.free(grant.Name)
		t.forgetRun()
		t.leaveQueue()
		t.table.tickets = append(t.table.tickets, t)
	})
}

func (t *ticket) Close(hasStarted bool, _ backend.Delivery) {
	t.table.update(func() {
		for name := range t.tokens {
			t.free(name)
		}
		if !hasStarted {
			t.forgetRun()
		}
		t.leaveQueue()
	})
}

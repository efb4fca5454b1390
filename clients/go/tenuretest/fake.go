// Package tenuretest provides an in-memory sidecar for unit tests of code that uses package tenure.
package tenuretest

import (
	"fmt"
	"slices"
	"sync/atomic"
	"testing"

	tenure "example.com/tenure/clients/go"
	"example.com/tenure/clients/go/internal/backend"
)

// DefaultLock is the name by which the methods of [Sidecar] refer to the default lock.
const DefaultLock = ""

// Sidecar is a fake sidecar. It grants every free lock, with rising tokens, and queues competing requests in order. Its
// locks do not expire, except 1 s after their maximum hold time. A share receives every free partition of its set. Its
// methods are safe for concurrent use.
//
// Deny, Grant, Drain and Revoke also select the slots of a semaphore and the partitions of a set: the name "exports"
// includes "exports/0". The fake uses only package time, so inside a testing/synctest bubble it follows its clock.
type Sidecar struct {
	url   string
	table *lockTable
}

var lastID atomic.Int64

// New installs a fake as the default sidecar until the test ends. It sets TENURE_URL, so a parallel test must use
// [NewIsolated] instead.
func New(t testing.TB) *Sidecar {
	t.Helper()
	sidecar := NewIsolated(t)
	t.Setenv("TENURE_URL", sidecar.url)
	return sidecar
}

// NewIsolated returns a fake that serves only the locks whose URL is [Sidecar.URL].
func NewIsolated(t testing.TB) *Sidecar {
	sidecar := &Sidecar{url: fmt.Sprintf("http://tenuretest-%d.invalid:4040", lastID.Add(1)), table: newLockTable()}
	backend.Fakes.Store(sidecar.url, sidecar.table)
	t.Cleanup(func() { backend.Fakes.Delete(sidecar.url) })
	return sidecar
}

// URL returns the address of the fake. It works only within this process.
func (s *Sidecar) URL() string { return s.url }

// Deny makes a lock unavailable, as if another pod held it: requests wait, and tries and jobs are denied. A current
// holder keeps the lock.
func (s *Sidecar) Deny(name string) { s.table.update(func() { s.table.setDenied(name, true) }) }

// Grant undoes Deny, and grants the lock to the first waiting request.
func (s *Sidecar) Grant(name string) { s.table.update(func() { s.table.setDenied(name, false) }) }

// Revoke takes a lock from its holder as if the deadline had passed, but without calling the overrun handler. The lock
// is then free, so Run and Elect acquire it again unless Deny was called first.
func (s *Sidecar) Revoke(name string) { s.table.update(func() { s.table.revokeAll(name) }) }

// Drain starts a planned handover: the holder must stop, and keeps the lock until it has stopped.
func (s *Sidecar) Drain(name string) { s.table.update(func() { s.table.drainAll(name) }) }

// SetLeader sets the leader that [tenure.WatchLeader] reports, which is initially none. It does not affect any lock.
func (s *Sidecar) SetLeader(leader tenure.Leader) {
	s.table.update(func() {
		close(s.table.leaderChanged)
		s.table.leader, s.table.leaderChanged = backend.Leader(leader), make(chan struct{})
	})
}

// Priority returns the latest value that was passed to [tenure.SetPriority], or 0.
func (s *Sidecar) Priority() int {
	s.table.mu.Lock()
	defer s.table.mu.Unlock()
	return s.table.priority
}

// IsHeld reports whether the code under test holds a lock.
func (s *Sidecar) IsHeld(name string) bool { return slices.Contains(s.Held(), name) }

// Held returns the sorted names of the locks that the code under test holds.
func (s *Sidecar) Held() []string {
	s.table.mu.Lock()
	defer s.table.mu.Unlock()
	var names []string
	for name := range s.table.holders {
		names = append(names, name)
	}
	slices.Sort(names)
	return names
}

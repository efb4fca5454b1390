package sidecar

import (
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"

	"example.com/tenure/clients/go/internal/backend"
)

// blockedGoroutines counts the goroutines that are waiting for a mutex in a method of a session or a ticket.
func blockedGoroutines() (count int) {
	stacks := make([]byte, 1<<20)
	for _, stack := range strings.Split(string(stacks[:runtime.Stack(stacks, true)]), "\n\n") {
		if strings.Contains(stack, "[sync.Mutex.Lock") && strings.Contains(stack, "sidecar.(*session") {
			count++
		}
	}
	return count
}

func TestARenewalPassesTheCallsThatAreQueued(t *testing.T) {
	s := newClient("http://127.0.0.1:0", "test").session
	defer s.renewalTimer.Stop()
	connection := &stream{hasOutput: make(chan struct{}, 1), closed: make(chan struct{})}
	close(connection.closed)
	s.stream = connection
	ticket := s.submit(backend.Request{Name: "held"})
	calls := []func(){
		func() { s.submit(backend.Request{Name: "another"}) },
		func() { ticket.Close(backend.Unknown, backend.Confirmed) },
		func() { s.confirm(connection) },
	}
	connection.output = nil

	// This stands for the call at the head of the queue.
	s.callerMu.Lock()
	var callers sync.WaitGroup
	for _, call := range calls {
		callers.Go(call)
	}
	for end := time.Now().Add(20 * time.Second); blockedGoroutines() < len(calls); time.Sleep(time.Millisecond) {
		if time.Now().After(end) {
			t.Fatal("a call has bypassed the queue")
		}
	}
	s.renewOnSchedule()
	s.mu.Lock()
	output := string(connection.output)
	s.mu.Unlock()
	s.callerMu.Unlock()
	callers.Wait()
	if output == "" || strings.Count(output, `"op":"renew"`) != strings.Count(output, "\n") {
		t.Errorf("expected only renewals before the queued calls, but got %q", output)
	}
}

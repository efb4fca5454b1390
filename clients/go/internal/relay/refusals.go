// This file notices a program that counts as ready but accepts no connections, as when it listens only on loopback.

package relay

import (
	"sync"
	"time"
)

// refusalMemory is how long a refusal is evidence. The relay does not connect to the program unless a client is waiting.
const refusalMemory = 10 * time.Second

// refusals records the attempts to connect to one run of the program.
type refusals struct {
	mu sync.Mutex
	// open contains the ports on which the last attempt succeeded.
	open map[uint16]bool
	// first and last bound the failures since the last success.
	first, last time.Time
}

func (r *refusals) record(port uint16, isAccepted bool, now time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if isAccepted {
		r.open[port], r.first = true, time.Time{}
		return
	}
	delete(r.open, port)
	if r.last = now; r.first.IsZero() {
		r.first = now
	}
}

// haveLasted reports whether every attempt has failed for the given time, and no port is known to be open.
func (r *refusals) haveLasted(limit time.Duration, now time.Time) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return len(r.open) == 0 && now.Sub(r.last) < refusalMemory && now.Sub(r.first) >= limit
}

// IsRefused reports whether the program in this pod has accepted no connection for longer than most clients wait.
func (r *Relay) IsRefused() bool {
	p := r.currentProgram()
	return p != nil && p.refusals.haveLasted(min(r.config.Wait, minDefaultWait), time.Now())
}

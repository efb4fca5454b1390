// This file holds the connections to one port while no program is ready, and releases them gradually.

package relay

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"time"
)

const (
	// initialWindow is how many released connections may await their first response. The program thus sets the pace.
	initialWindow = 4
	// The window doubles at this interval, so that the release also ends if the program responds to few connections.
	windowDoublingInterval = 2 * time.Second
	maxWindowDoublings     = 16
)

var errReleasing = errors.New("the program is still receiving the connections that were held")

// backlog is a first-in, first-out queue. Only its first connection tries to reach the program.
type backlog struct {
	// turn is a lock whose waiters can time out. A channel serves its blocked senders in order.
	turn chan struct{}
	// responded wakes the first connection when the window may have room.
	responded chan struct{}

	mu sync.Mutex
	// lastError is the outcome of the last attempt to reach the program, and reachableSince the end of the last outage.
	lastError      error
	reachableSince time.Time
	awaited        int
}

func newBacklog() *backlog {
	return &backlog{turn: make(chan struct{}, 1), responded: make(chan struct{}, 1), reachableSince: time.Now()}
}

// obstacle returns the reason why the last attempt failed, or nil if it succeeded.
func (b *backlog) obstacle() error {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.lastError
}

// reason explains why connections are held.
func (b *backlog) reason() error { return cmp.Or(b.obstacle(), errReleasing) }

func (b *backlog) setObstacle(err error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.lastError != nil && err == nil {
		b.reachableSince = time.Now()
	}
	b.lastError = err
}

// hold returns the first connection that connect returns, or nil after the deadline. A connection whose time ends
// during the release skips the queue, because pacing must not cause a failure.
func (b *backlog) hold(ctx context.Context, deadline time.Time, connect func() *upstream) *upstream {
	limited, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()
	select {
	case b.turn <- struct{}{}:
		server := b.release(limited, connect)
		<-b.turn
		if server != nil {
			return server
		}
	case <-limited.Done():
	}
	if ctx.Err() == nil && b.obstacle() == nil {
		return connect()
	}
	return nil
}

func (b *backlog) release(ctx context.Context, connect func() *upstream) *upstream {
	for ctx.Err() == nil {
		if b.isWindowFull() {
			select {
			case <-b.responded:
			case <-ctx.Done():
			}
		} else if server := connect(); server != nil {
			b.await(server)
			return server
		} else {
			sleep(ctx, retryInterval)
		}
	}
	return nil
}

func (b *backlog) isWindowFull() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.awaited >= initialWindow<<min(time.Since(b.reachableSince)/windowDoublingInterval, maxWindowDoublings)
}

// await occupies a place in the window until the program responds on the connection, or for responseTimeout.
func (b *backlog) await(server *upstream) {
	b.addAwaited(1)
	free := sync.OnceFunc(func() {
		b.addAwaited(-1)
		notify(b.responded)
	})
	time.AfterFunc(responseTimeout, free)
	server.onResponse = append(server.onResponse, free)
}

func (b *backlog) addAwaited(count int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.awaited += count
}

// notify leaves a signal in a channel of capacity one, unless a signal is already pending.
func notify(signals chan<- struct{}) {
	select {
	case signals <- struct{}{}:
	default:
	}
}

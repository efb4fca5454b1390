// This file holds the connections to one port while no program is ready, and releases them gradually.

package relay

import (
	"cmp"
	"context"
	"errors"
	"net"
	"slices"
	"sort"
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

// waiter is a held connection.
type waiter struct {
	acceptedAt time.Time
	// interrupt ends the wait. A waiter that is still queued then makes its last attempt.
	interrupt func()
	// server and hasEnded are guarded by the backlog's mutex.
	server   *upstream
	hasEnded bool
	// attempting is locked during an attempt, which is completed even if the wait ends.
	attempting sync.Mutex
}

// backlog is a queue in the order of arrival, in which ended connections come first (see gate.go). One goroutine
// releases it, so only one connection at a time tries to reach the program.
type backlog struct {
	// connect makes one attempt to reach the program, and returns nil if it fails.
	connect func(attempt) *upstream
	// wake interrupts a pause of the release when a connection has ended, or when the window may have room.
	wake chan struct{}

	mu          sync.Mutex
	queue       []*waiter
	isReleasing bool
	// lastError is the outcome of the last attempt to reach the program, and reachableSince the end of the last outage.
	lastError      error
	reachableSince time.Time
	awaited        int
}

func newBacklog(connect func(attempt) *upstream) *backlog {
	return &backlog{connect: connect, wake: make(chan struct{}, 1), reachableSince: time.Now()}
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

// hold returns the connection to the program, or nil after the deadline. A connection whose time ends during the
// release skips the queue, because pacing must not cause a failure.
func (b *backlog) hold(ctx context.Context, client *net.TCPConn, acceptedAt, deadline time.Time) *upstream {
	waiting, interrupt := context.WithDeadline(ctx, deadline)
	defer interrupt()
	w := &waiter{acceptedAt: acceptedAt, interrupt: interrupt, hasEnded: stateOf(client) != stateEstablished}
	b.add(ctx, w)
	b.watch(waiting, client, w)
	w.attempting.Lock()
	server, flags := b.remove(w)
	w.attempting.Unlock()
	if server == nil && ctx.Err() == nil && b.obstacle() == nil {
		return b.connect(flags)
	}
	return server
}

// flagsBefore describes an attempt for w, after which the other connections remain.
func (w *waiter) flagsBefore(others []*waiter) attempt {
	flags := flagHeld
	if time.Since(w.acceptedAt) < noticeTime {
		flags |= flagRecent
	}
	if w.hasEnded {
		flags |= flagEnded
	}
	if len(others) > 0 {
		flags |= flagMoreHeld
	}
	if len(others) > 0 && others[0].hasEnded {
		flags |= flagMoreEnded
	}
	return flags
}

// watch moves the connection forward if its client ends it. It returns when ctx is done.
func (b *backlog) watch(ctx context.Context, client *net.TCPConn, w *waiter) {
	interrupted := make(chan struct{})
	context.AfterFunc(ctx, func() {
		_ = client.SetReadDeadline(time.Now())
		close(interrupted)
	})
	if awaitState(client, func(state tcpState) bool { return state != stateEstablished }) == nil {
		b.mu.Lock()
		if b.removeLocked(w) {
			w.hasEnded = true
			b.insertLocked(w)
		}
		b.mu.Unlock()
		notify(b.wake)
	}
	<-interrupted
	_ = client.SetReadDeadline(time.Time{})
}

func (b *backlog) add(ctx context.Context, w *waiter) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.insertLocked(w)
	if w.hasEnded {
		notify(b.wake)
	}
	if !b.isReleasing {
		b.isReleasing = true
		go b.release(ctx)
	}
}

func (b *backlog) insertLocked(w *waiter) {
	position := sort.Search(len(b.queue), func(i int) bool {
		if other := b.queue[i]; other.hasEnded == w.hasEnded {
			return other.acceptedAt.After(w.acceptedAt)
		}
		return w.hasEnded
	})
	b.queue = slices.Insert(b.queue, position, w)
}

// remove returns the waiter's connection to the program, if it has one, and the flags for a last attempt.
func (b *backlog) remove(w *waiter) (*upstream, attempt) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.removeLocked(w)
	return w.server, w.flagsBefore(b.queue)
}

func (b *backlog) removeLocked(w *waiter) bool {
	position := slices.Index(b.queue, w)
	if position >= 0 {
		b.queue = slices.Delete(b.queue, position, position+1)
	}
	return position >= 0
}

// evict ends the wait of the first connection if it is older than age, and reports whether it has done so.
func (b *backlog) evict(age time.Duration) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(b.queue) == 0 || time.Since(b.queue[0].acceptedAt) < age {
		return false
	}
	b.queue[0].interrupt()
	b.removeLocked(b.queue[0])
	return true
}

// first returns the next connection to release, with its attempting mutex locked, or nil if the release is over.
func (b *backlog) first(ctx context.Context) (*waiter, attempt) {
	for {
		b.mu.Lock()
		if len(b.queue) == 0 || ctx.Err() != nil {
			b.isReleasing = false
			b.mu.Unlock()
			return nil, 0
		}
		w := b.queue[0]
		if w.attempting.TryLock() {
			flags := w.flagsBefore(b.queue[1:])
			b.mu.Unlock()
			return w, flags
		}
		// The wait of this connection has just ended.
		b.removeLocked(w)
		b.mu.Unlock()
	}
}

func (b *backlog) release(ctx context.Context) {
	// An ended connection may wait for the window only if the leader's gate has been told to expect it.
	isExpected := false
	for w, flags := b.first(ctx); w != nil; w, flags = b.first(ctx) {
		var server *upstream
		if flags.has(flagEnded) && !isExpected || !b.isWindowFull() {
			server = b.connect(flags)
			isExpected = flags.has(flagMoreEnded)
		}
		if server != nil {
			b.await(server)
			b.mu.Lock()
			w.server = server
			b.removeLocked(w)
			b.mu.Unlock()
			w.interrupt()
		}
		w.attempting.Unlock()
		if server == nil {
			b.pause()
		}
	}
}

func (b *backlog) pause() {
	timer := time.NewTimer(retryInterval)
	defer timer.Stop()
	select {
	case <-b.wake:
	case <-timer.C:
	}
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
		notify(b.wake)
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

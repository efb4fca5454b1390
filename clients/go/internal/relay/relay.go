// Package relay makes every pod of a group accept TCP connections for the one program that holds the default lock.
//
// A connection from a client goes to the program in this pod, or to the peer port of the leader's relay. The peer port
// delivers only to the program in its own pod, so a connection makes at most one hop, whatever the pods believe about
// the leader. No byte is read from a client before the program's port has accepted the connection, which makes retries
// safe with any protocol.
package relay

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// retryInterval separates the attempts to reach a program that is not ready.
	retryInterval = 50 * time.Millisecond
	// A terminating pod accepts connections until none has arrived for quietTime, which indicates that its Services have
	// dropped it. maxLingerTime leaves most of the default grace period for the connections that it holds.
	quietTime     = 2 * time.Second
	maxLingerTime = 10 * time.Second
	// successorTimeout is how long an exiting relay holds connections while no other pod holds the lock. The restart
	// of this container may be the only way to restore the service.
	successorTimeout = 5 * time.Second
	// These limit the wait for established connections in a terminating pod, and in a container that will be restarted.
	// A terminating pod waits beyond its limit for unfinished responses, until its grace period is nearly over.
	terminationCloseTimeout = 5 * time.Second
	restartCloseTimeout     = time.Second
	// sidecarExitTime is the end of the grace period, in which a native sidecar leaves the group.
	sidecarExitTime = 5 * time.Second
	// gcPercent trades a little CPU time for memory, which counts against the limit of the program's container.
	gcPercent = 40
)

// Relay is safe for concurrent use. Its exported methods do nothing on a nil Relay.
type Relay struct {
	config    Config
	podIP     netip.Addr
	log       *throttledLog
	directory *directory
	entrances []*entrance
	// gates has an entry for each port of the program.
	gates     map[uint16]*gate
	peerPort  *listener
	open      *connectionSet
	strangers chan struct{}
	// ctx is done once the relay has shut down.
	ctx    context.Context
	cancel context.CancelFunc

	// program is the latest run of the program in this pod, or nil.
	program atomic.Pointer[program]
	// held and rejected are described by Counts.
	held, rejected atomic.Int64
	// lastSuccessor is when another pod last responded that it holds the lock.
	lastAccept, lastBacklog, lastSuccessor instant
	// terminatedAt is when the pod's grace period began, or nil.
	terminatedAt atomic.Pointer[time.Time]
}

// entrance is the port on which clients arrive for one route.
type entrance struct {
	Route
	listener *listener
	backlog  *backlog
}

// Start opens the relay's ports. It returns nil if the configuration has no routes.
func Start(config Config) (*Relay, error) {
	if !config.IsEnabled() {
		return nil, nil
	}
	config = config.withDefaults()
	podIP, err := config.podAddress()
	if err = errors.Join(config.validateRoutes(), err); err != nil {
		return nil, err
	}
	r := &Relay{config: config, podIP: podIP, log: newThrottledLog(config.Logf), open: newConnectionSet()}
	r.ctx, r.cancel = context.WithCancel(context.Background())
	r.strangers = make(chan struct{}, maxStrangers)
	r.directory = newDirectory(config.SidecarURL, podIP, r.log)
	r.peerPort = r.newListener(config.PeerPort, r.admitPeer, r.servePeer)
	r.gates = map[uint16]*gate{}
	for _, route := range config.Routes {
		r.gates[route.To] = newGate()
	}
	err = r.peerPort.open()
	for _, route := range config.Routes {
		e := &entrance{Route: route}
		e.backlog = newBacklog(func(a attempt) *upstream { return r.connect(e, a) })
		serve := func(client *net.TCPConn, acceptedAt time.Time) *upstream { return r.serveClient(client, e, acceptedAt) }
		e.listener = r.newListener(route.From, r.admitClient, serve)
		r.entrances = append(r.entrances, e)
		err = errors.Join(err, e.listener.open())
	}
	if err != nil {
		r.close()
		return nil, fmt.Errorf("the relay cannot listen: %w", err)
	}
	debug.SetGCPercent(gcPercent)
	go r.directory.watchLeader(r.ctx)
	go r.directory.watchMembers(r.ctx)
	return r, nil
}

// Starting frees the ports that the program is about to bind. isValid reports whether the lock's deadline is still
// ahead, and is called for each block of data.
func (r *Relay) Starting(isValid func() bool) {
	if r == nil {
		return
	}
	for _, e := range r.entrances {
		if e.isShared() {
			e.listener.close()
		}
	}
	r.program.Store(newProgram(isValid))
}

// SetReady starts or suspends the delivery of new connections to the program. It has no effect after Stopping.
func (r *Relay) SetReady(isReady bool) {
	if p := r.currentProgram(); p != nil {
		p.isReady.Store(isReady)
	}
}

// Stopping ends the delivery of new connections to the program. The channel is closed when the program has responded on
// every connection that it has received, or after responseTimeout. A program that is signalled earlier may close its
// listener with connections still in the accept queue.
func (r *Relay) Stopping() <-chan struct{} {
	if p := r.currentProgram(); p != nil {
		return p.stop()
	}
	settled := make(chan struct{})
	close(settled)
	return settled
}

// Exited takes back the program's ports. Call it when all of its processes are gone, before the lock is released.
func (r *Relay) Exited() {
	p := r.currentProgram()
	if p == nil {
		return
	}
	p.exit()
	for _, e := range r.entrances {
		if e.isShared() {
			e.listener.reopen()
		}
	}
}

// LastBacklog returns when the program in this pod last received a connection that had been held, or the zero time.
func (r *Relay) LastBacklog() time.Time {
	if r == nil {
		return time.Time{}
	}
	return r.lastBacklog.get()
}

// Counts describes the connections that this pod has accepted and could not deliver at once.
type Counts struct {
	// Held is the number of connections that are waiting for a program.
	Held int64
	// Rejected is the number of connections that were reset because of a limit since the relay started.
	Rejected int64
}

// Counts returns the current counts, which are zero for a nil Relay.
func (r *Relay) Counts() Counts {
	if r == nil {
		return Counts{}
	}
	return Counts{Held: min(r.held.Load(), int64(r.config.MaxHeld)), Rejected: r.rejected.Load()}
}

// Terminating records the start of the pod's grace period. Only the first call has an effect.
func (r *Relay) Terminating() {
	if now := time.Now(); r != nil {
		r.terminatedAt.CompareAndSwap(nil, &now)
	}
}

// Shutdown delivers the held connections to the next leader, and closes the relay. Call it after the lock has been
// released. In a terminating pod, it first serves the connections that Services still send to the pod.
func (r *Relay) Shutdown(ctx context.Context, isTerminating bool) {
	if r == nil {
		return
	}
	defer r.close()
	r.Terminating()
	start := time.Now()
	isRecent := func(event *instant, limit time.Duration) bool {
		return time.Since(start) < limit || time.Since(event.get()) < limit
	}
	waitWhile(ctx, func() bool {
		isInService := isTerminating && time.Since(start) < maxLingerTime && isRecent(&r.lastAccept, quietTime)
		canDeliver := time.Since(start) < r.config.Wait && isRecent(&r.lastSuccessor, successorTimeout)
		return isInService || r.held.Load() > 0 && canDeliver
	})
	r.closeListeners()
	end := time.Now().Add(restartCloseTimeout)
	if isTerminating {
		end = time.Now().Add(terminationCloseTimeout)
	}
	waitWhile(ctx, func() bool { return r.open.size() > 0 && time.Now().Before(end) })
	if isTerminating {
		end = r.terminatedAt.Load().Add(r.config.GracePeriod - sidecarExitTime)
		waitWhile(ctx, func() bool { return time.Now().Before(end) && r.open.hasUnfinishedResponse() })
	}
	if count := r.open.size(); count > 0 {
		r.config.Logf("relay: resetting the remaining connections (%d) because tenure-run is exiting", count)
	}
}

func (r *Relay) currentProgram() *program {
	if r == nil {
		return nil
	}
	return r.program.Load()
}

func (r *Relay) closeListeners() {
	r.peerPort.close()
	for _, e := range r.entrances {
		e.listener.close()
	}
}

// close resets the connections, because a client would mistake an orderly close for the end of the program's response.
func (r *Relay) close() {
	r.cancel()
	r.closeListeners()
	r.open.resetAll()
}

func (r *Relay) admitClient(*net.TCPConn) bool {
	r.lastAccept.setNow()
	return true
}

func (r *Relay) serveClient(client *net.TCPConn, e *entrance, acceptedAt time.Time) *upstream {
	server := r.connectOrHold(client, e, acceptedAt)
	if server == nil {
		r.rejected.Add(1)
		reset(client)
	}
	return server
}

// connectOrHold returns nil if a limit is exceeded. New connections pass a backlog that is being released, so that the
// pace of the release never limits the program's regular load.
func (r *Relay) connectOrHold(client *net.TCPConn, e *entrance, acceptedAt time.Time) *upstream {
	if e.backlog.obstacle() == nil {
		if server := r.connect(e, 0); server != nil {
			return server
		}
	}
	// A wait that was extended for a slow program must not fill the backlog with clients that have long given up.
	if r.held.Add(1) > int64(r.config.MaxHeld) && !(r.config.isWaitDerived && e.backlog.evict(minDefaultWait)) {
		r.held.Add(-1)
		r.log.printf("reset a connection to port %d because %d are already held (--relay-max-held): %v",
			e.From, r.config.MaxHeld, e.backlog.reason())
		return nil
	}
	defer r.held.Add(-1)
	server := e.backlog.hold(r.ctx, client, acceptedAt, acceptedAt.Add(r.config.Wait))
	if server == nil && r.ctx.Err() == nil {
		r.log.printf("reset a connection to port %d after holding it for %v (--relay-wait): %v",
			e.From, min(r.config.Wait, time.Since(acceptedAt).Round(time.Millisecond)), e.backlog.reason())
	}
	return server
}

// connect makes one attempt to reach the program in any pod, and records the outcome.
func (r *Relay) connect(e *entrance, a attempt) *upstream {
	server, err := r.connectToProgram(r.podIP, e.To, a)
	if errors.Is(err, errNotLeader) {
		server, err = r.connectToPeer(e.To, a)
	}
	// A wait at the gate is not an outage, after which the release would start slowly again.
	if !errors.Is(err, errOvertaking) {
		e.backlog.setObstacle(err)
	}
	return server
}

func waitWhile(ctx context.Context, condition func() bool) {
	for condition() && sleep(ctx, retryInterval) {
	}
}

// sleep returns false if ctx is done first.
func sleep(ctx context.Context, duration time.Duration) bool {
	timer := time.NewTimer(duration)
	defer timer.Stop()
	select {
	case <-ctx.Done():
		return false
	case <-timer.C:
		return true
	}
}

// instant is a time that is safe for concurrent use.
type instant struct {
	mu   sync.Mutex
	time time.Time
}

func (i *instant) setNow() {
	i.mu.Lock()
	defer i.mu.Unlock()
	i.time = time.Now()
}

func (i *instant) get() time.Time {
	i.mu.Lock()
	defer i.mu.Unlock()
	return i.time
}

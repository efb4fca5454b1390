// This file delivers connections to the program in this pod.

package relay

import (
	"cmp"
	"errors"
	"fmt"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"
)

// responseTimeout is how long a new connection counts as work that the program has yet to do. Some connections never
// receive a response.
const responseTimeout = time.Second

var (
	errNotLeader  = errors.New("the program is not running")
	errNotReady   = errors.New("the program is not ready")
	errPortClosed = errors.New("the program does not accept connections on the pod's IP address " +
		"(the relay never connects to loopback)")
)

// program is one run of the program in this pod.
type program struct {
	isValid            func() bool
	isReady, hasExited atomic.Bool
	// exitedInTime means that all of the program's output was written before the deadline.
	exitedInTime atomic.Bool
	refusals     refusals

	mu         sync.Mutex
	isStopping bool
	// awaited counts the connections on which the program has not responded yet.
	awaited int
	settled chan struct{}
	settle  func()
}

func newProgram(isValid func() bool) *program {
	p := &program{isValid: isValid, settled: make(chan struct{}), refusals: refusals{open: map[uint16]bool{}}}
	p.settle = sync.OnceFunc(func() { close(p.settled) })
	return p
}

// check returns the reason why the program must not receive a new connection, or nil.
func (p *program) check() error {
	if p == nil || p.hasExited.Load() || !p.isValid() {
		return errNotLeader
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.isStopping || !p.isReady.Load() {
		return errNotReady
	}
	return nil
}

func (p *program) addAwaited(count int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.awaited += count; p.isStopping && p.awaited == 0 {
		p.settle()
	}
}

func (p *program) stop() <-chan struct{} {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.awaited == 0 {
		p.settle()
	} else if !p.isStopping {
		time.AfterFunc(responseTimeout, p.settle)
	}
	p.isStopping = true
	return p.settled
}

func (p *program) exit() {
	p.stop()
	p.hasExited.Store(true)
	if p.isValid() {
		p.exitedInTime.Store(true)
	}
}

// mayForward keeps requests from a program whose lock has expired, and keeps its acknowledgements from clients.
func (p *program) mayForward() bool { return p.isValid() || p.exitedInTime.Load() }

// connectToProgram delivers a connection that the pod at source has accepted.
func (r *Relay) connectToProgram(source netip.Addr, port uint16, a attempt) (server *upstream, err error) {
	g, p := r.gates[port], r.program.Load()
	if g == nil {
		return nil, errUnknownPort
	}
	// The gate also records the attempts that precede the program, but must not delay or hide their failure.
	obstacle := p.check()
	if obstacle != nil && !a.has(flagHeld) {
		return nil, obstacle
	}
	err = g.pass(r.ctx, source, a, func() error {
		server, err = r.dialProgram(p, port, a.has(flagHeld))
		return err
	})
	if err != nil {
		return nil, cmp.Or(obstacle, err)
	}
	return server, nil
}

// dialProgram connects to the pod's IP address, and from it. Over loopback, a remote client would reach a program
// that is bound there to keep such clients out, or would pass for a local client, which programs such as Redis trust.
func (r *Relay) dialProgram(p *program, port uint16, wasHeld bool) (*upstream, error) {
	if err := p.check(); err != nil {
		return nil, err
	}
	conn, err := dial(r.ctx, r.podIP, netip.AddrPortFrom(r.podIP, port))
	p.refusals.record(port, err == nil, time.Now())
	if err != nil {
		return nil, fmt.Errorf("%w: %v", errPortClosed, err)
	}
	// The connection is counted before the second check, so a concurrent stop either waits for it or prevents it.
	p.addAwaited(1)
	if err := p.check(); err != nil {
		p.addAwaited(-1)
		conn.Close()
		return nil, err
	}
	if wasHeld {
		r.lastBacklog.setNow()
	}
	return &upstream{conn: conn, mayForward: p.mayForward, onResponse: []func(){func() { p.addAwaited(-1) }}}, nil
}

// This file listens, dials, and limits the number of open connections.

package relay

import (
	"context"
	"errors"
	"math/rand/v2"
	"net"
	"net/netip"
	"strconv"
	"sync"
	"syscall"
	"time"
)

const (
	// dialTimeout allows for one lost SYN.
	dialTimeout = 2 * time.Second
	// keepAliveSeconds is Go's default. The probes end the connections of clients that have vanished.
	keepAliveSeconds = 15
	// reservedDescriptors are left for the supervisor, which needs them to renew the lock and to find processes.
	reservedDescriptors = 128
	maxDescriptors      = 1 << 20
	// ipBindAddressNoPort, from ip(7), postpones the choice of the source port until the destination is known.
	ipBindAddressNoPort = 24
	// Linux's default range of ephemeral ports.
	firstEphemeralPort, ephemeralPorts = 32768, 28232
	maxSourcePortAttempts              = 8
)

// listener is a port that can be closed and opened again.
type listener struct {
	relay   *Relay
	address string
	// admit closes the connection if it returns false.
	admit func(*net.TCPConn) bool
	// connect returns nil if the connection cannot be forwarded.
	connect func(conn *net.TCPConn, acceptedAt time.Time) *upstream

	mu     sync.Mutex
	socket *net.TCPListener
	// retry is the pending attempt to reopen the port, or nil.
	retry *time.Timer
}

// newListener listens on all addresses, unless the pod's own address is a loopback address, as in local development.
// The relay would otherwise expose a program on that address to the network.
func (r *Relay) newListener(
	port uint16, admit func(*net.TCPConn) bool, connect func(*net.TCPConn, time.Time) *upstream,
) *listener {
	host := ""
	if r.podIP.IsLoopback() {
		host = r.podIP.String()
	}
	address := net.JoinHostPort(host, strconv.Itoa(int(port)))
	return &listener{relay: r, address: address, admit: admit, connect: connect}
}

func (l *listener) open() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.openLocked()
}

func (l *listener) openLocked() error {
	if l.socket != nil || l.relay.ctx.Err() != nil {
		return nil
	}
	config := net.ListenConfig{KeepAlive: -1, Control: enableKeepAlive}
	// Go listens with Multipath TCP by default, but the relay relies on the socket options and states of plain TCP.
	config.SetMultipathTCP(false)
	socket, err := config.Listen(context.Background(), "tcp", l.address)
	if err != nil {
		return err
	}
	l.socket = socket.(*net.TCPListener)
	go l.accept(l.socket)
	return nil
}

// enableKeepAlive configures a listener, whose connections inherit the options. That saves three system calls for each.
func enableKeepAlive(_, _ string, raw syscall.RawConn) error {
	return raw.Control(func(fd uintptr) { setKeepAlive(fd, keepAliveSeconds) })
}

func setKeepAlive(fd uintptr, seconds int) {
	_ = syscall.SetsockoptInt(int(fd), syscall.SOL_SOCKET, syscall.SO_KEEPALIVE, 1)
	_ = syscall.SetsockoptInt(int(fd), syscall.IPPROTO_TCP, syscall.TCP_KEEPIDLE, seconds)
	_ = syscall.SetsockoptInt(int(fd), syscall.IPPROTO_TCP, syscall.TCP_KEEPINTVL, seconds)
}

// reopen retries until close, because the connections of a program without SO_REUSEADDR block its port for a minute.
func (l *listener) reopen() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.reopenLocked()
}

func (l *listener) reopenLocked() {
	err := l.openLocked()
	if err == nil {
		return
	}
	l.relay.log.printf("cannot listen on the program's port yet: %v", err)
	var retry *time.Timer
	retry = time.AfterFunc(retryInterval, func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		if l.retry == retry {
			l.reopenLocked()
		}
	})
	l.retry = retry
}

func (l *listener) close() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.socket != nil {
		l.socket.Close()
	}
	l.socket, l.retry = nil, nil
}

func (l *listener) accept(socket *net.TCPListener) {
	open, log := l.relay.open, l.relay.log
	for {
		switch conn, err := socket.AcceptTCP(); {
		case errors.Is(err, net.ErrClosed):
			return
		case err != nil:
			log.printf("cannot accept a connection: %v", err)
			time.Sleep(retryInterval)
		case !l.admit(conn):
		case !open.add(conn):
			l.relay.rejected.Add(1)
			reset(conn)
			log.printf("reset a connection because %d are open, which is all that the limit on open files allows", open.limit)
		default:
			go l.serve(conn, time.Now())
		}
	}
}

func (l *listener) serve(conn *net.TCPConn, acceptedAt time.Time) {
	finish := func() { l.relay.open.closeAndRemove(conn) }
	if server := l.connect(conn, acceptedAt); server != nil {
		server.startForwarding(conn, finish)
	} else {
		finish()
	}
}

// connectionSet contains the accepted connections.
type connectionSet struct {
	limit int
	mu    sync.Mutex
	conns map[*net.TCPConn]struct{}
}

// newConnectionSet allows for two file descriptors per connection.
func newConnectionSet() *connectionSet {
	files := syscall.Rlimit{Cur: maxDescriptors}
	_ = syscall.Getrlimit(syscall.RLIMIT_NOFILE, &files)
	limit := (int(min(files.Cur, maxDescriptors)) - reservedDescriptors) / 2
	return &connectionSet{limit: max(limit, 1), conns: map[*net.TCPConn]struct{}{}}
}

func (s *connectionSet) add(conn *net.TCPConn) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.conns) >= s.limit {
		return false
	}
	s.conns[conn] = struct{}{}
	return true
}

func (s *connectionSet) closeAndRemove(conn *net.TCPConn) {
	conn.Close()
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.conns, conn)
}

func (s *connectionSet) size() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.conns)
}

// hasUnfinishedResponse reports whether any client has yet to receive the end of the program's stream.
func (s *connectionSet) hasUnfinishedResponse() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	for conn := range s.conns {
		if stateOf(conn) != stateFinWait2 {
			return true
		}
	}
	return false
}

func (s *connectionSet) resetAll() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for conn := range s.conns {
		reset(conn)
	}
}

// dial connects from the given source address, by which the peer port recognizes a member.
//
// All connections have the same destination, so at about 470 per second, TIME_WAIT occupies every ephemeral port. Linux
// reuses such a port safely if the caller selects it.
func dial(ctx context.Context, source netip.Addr, target netip.AddrPort) (*net.TCPConn, error) {
	conn, err := dialFrom(ctx, netip.AddrPortFrom(source, 0), target)
	for range maxSourcePortAttempts {
		if !errors.Is(err, syscall.EADDRNOTAVAIL) && !errors.Is(err, syscall.EADDRINUSE) {
			break
		}
		port := uint16(firstEphemeralPort + rand.IntN(ephemeralPorts))
		conn, err = dialFrom(ctx, netip.AddrPortFrom(source, port), target)
	}
	return conn, err
}

func dialFrom(ctx context.Context, source, target netip.AddrPort) (*net.TCPConn, error) {
	dialer := net.Dialer{Timeout: dialTimeout, Control: func(_, _ string, raw syscall.RawConn) error {
		return raw.Control(func(fd uintptr) {
			_ = syscall.SetsockoptInt(int(fd), syscall.IPPROTO_IP, ipBindAddressNoPort, 1)
			_ = syscall.SetsockoptInt(int(fd), syscall.SOL_SOCKET, syscall.SO_REUSEADDR, 1)
		})
	}}
	if source.Addr().Is4() == target.Addr().Is4() {
		dialer.LocalAddr = net.TCPAddrFromAddrPort(source)
	}
	if source.Addr() == target.Addr() {
		dialer.KeepAlive = -1 // A connection within the pod cannot fail silently.
	}
	conn, err := dialer.DialContext(ctx, "tcp", target.String())
	if err != nil {
		return nil, err
	}
	return conn.(*net.TCPConn), nil
}

// reset closes a connection so that the other end receives an error instead of the end of the stream.
func reset(conn *net.TCPConn) {
	_ = conn.SetLinger(0)
	conn.Close()
}

// This file implements both ends of the peer port.
//
// A request consists of the magic string, the program's port as two big-endian bytes, and one byte of flags. The
// response is one status byte. After statusConnected, the connection carries the client's data unchanged.

package relay

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"slices"
	"time"
)

const (
	magic       = "tenure-relay/1\n"
	requestSize = len(magic) + 3
	flagHeld    = 1

	statusConnected   = '+'
	statusNotLeader   = '-'
	statusNotReady    = '~'
	statusPortClosed  = 'c'
	statusUnknownPort = 'p'

	// handshakeTimeout includes the other relay's attempt to connect to its program.
	handshakeTimeout = dialTimeout + time.Second
	// maxStrangers only needs to be large enough for a sample of the refused connections to be logged.
	maxStrangers = 8
)

var errUnknownPort = errors.New("no --relay option declares the port")

var errorsByStatus = map[byte]error{
	statusNotLeader:   errNotLeader,
	statusNotReady:    errNotReady,
	statusPortClosed:  errPortClosed,
	statusUnknownPort: errUnknownPort,
}

func encodeRequest(port uint16, wasHeld bool) []byte {
	request := binary.BigEndian.AppendUint16([]byte(magic), port)
	if wasHeld {
		return append(request, flagHeld)
	}
	return append(request, 0)
}

// connectToPeer succeeds only once the other relay has reached its program. A TCP handshake proves nothing, because the
// kernel completes it for a frozen pod too.
func (r *Relay) connectToPeer(port uint16, wasHeld bool) (*upstream, error) {
	peer, err := r.directory.target()
	if err != nil {
		return nil, err
	}
	conn, err := dial(peer.ctx, r.podIP, netip.AddrPortFrom(peer.address, r.config.PeerPort))
	if err != nil {
		err = fmt.Errorf("the relay's peer port is unreachable (a NetworkPolicy must allow it): %w", err)
	} else if err = handshake(peer.ctx, conn, encodeRequest(port, wasHeld)); err == nil {
		r.lastSuccessor.setNow()
		return &upstream{conn: conn, superseded: peer.ctx}, nil
	} else {
		conn.Close()
	}
	if errors.Is(err, errNotReady) || errors.Is(err, errPortClosed) {
		r.lastSuccessor.setNow()
	} else {
		r.directory.reportMiss(peer.address)
	}
	return nil, fmt.Errorf("in the pod at %v, %w", peer.address, err)
}

func handshake(ctx context.Context, conn *net.TCPConn, request []byte) error {
	_ = conn.SetDeadline(time.Now().Add(handshakeTimeout))
	stop := context.AfterFunc(ctx, func() { conn.Close() })
	var status [1]byte
	_, err := conn.Write(request)
	if err == nil {
		_, err = io.ReadFull(conn, status[:])
	}
	switch {
	case !stop():
		return errNotLeader
	case err != nil:
		return fmt.Errorf("the relay did not accept the connection (its log may have the reason): %w", err)
	case status[0] == statusConnected:
		return conn.SetDeadline(time.Time{})
	case errorsByStatus[status[0]] != nil:
		return errorsByStatus[status[0]]
	}
	return errors.New("another program listens on the relay's peer port")
}

// admitPeer disposes of connections from outside the group, which occupy at most maxStrangers descriptors.
func (r *Relay) admitPeer(conn *net.TCPConn) bool {
	remote, _ := conn.RemoteAddr().(*net.TCPAddr)
	source := remote.AddrPort().Addr().Unmap()
	if r.isFromOtherMember(conn, source) {
		return true
	}
	select {
	case r.strangers <- struct{}{}:
		go r.reportStranger(conn, source)
	default:
		reset(conn)
	}
	return false
}

// isFromOtherMember excludes this pod, which never forwards to itself. A mesh proxy that connects to the original
// destination, as Linkerd's does, makes that address the source of every client.
func (r *Relay) isFromOtherMember(conn *net.TCPConn, source netip.Addr) bool {
	local, _ := conn.LocalAddr().(*net.TCPAddr)
	return source != local.AddrPort().Addr().Unmap() && r.directory.isMember(source)
}

// reportStranger does not log a TCP probe, which sends no data, or a member that is newer than the last refresh.
func (r *Relay) reportStranger(conn *net.TCPConn, source netip.Addr) {
	defer func() { <-r.strangers }()
	_ = conn.SetReadDeadline(time.Now().Add(handshakeTimeout))
	count, _ := conn.Read(make([]byte, 1))
	reset(conn)
	if count > 0 && sleep(r.ctx, 2*minRefreshInterval) && !r.isFromOtherMember(conn, source) {
		r.log.printf("reset a connection to the peer port from %v, which is not a known member of the group. "+
			"If a service mesh is in use, exclude port %d from it", source, r.config.PeerPort)
	}
}

func (r *Relay) servePeer(peer *net.TCPConn) *upstream {
	var request [requestSize]byte
	_ = peer.SetReadDeadline(time.Now().Add(handshakeTimeout))
	if _, err := io.ReadFull(peer, request[:]); err != nil {
		return nil
	}
	if string(request[:len(magic)]) != magic {
		r.log.printf("closed a connection to the peer port from %v, which is not a relay", peer.RemoteAddr())
		return nil
	}
	_ = peer.SetReadDeadline(time.Time{})
	port, flags := binary.BigEndian.Uint16(request[len(magic):]), request[requestSize-1]
	var server *upstream
	err := errUnknownPort
	if slices.ContainsFunc(r.config.Routes, func(route Route) bool { return route.To == port }) {
		server, err = r.connectToProgram(port, flags&flagHeld != 0)
	}
	// If the write fails, so does the first attempt to forward data.
	_, _ = peer.Write([]byte{statusOf(err)})
	return server
}

func statusOf(err error) byte {
	for status, each := range errorsByStatus {
		if errors.Is(err, each) {
			return status
		}
	}
	if err != nil {
		return statusNotReady
	}
	return statusConnected
}

// This file implements both ends of the peer port.
//
// A request consists of the magic string, the program's port as two big-endian bytes, and one byte of flags. The
// response is one status byte. After statusConnected, the connection carries the client's data unchanged.
//
// The name of the responding pod's workload may precede the status.

package relay

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"time"
)

const (
	magic       = "tenure-relay/1\n"
	requestSize = len(magic) + 3
	// noPort is never declared, so a request for it only obtains the workload.
	noPort = 0

	statusConnected   = '+'
	statusNotLeader   = '-'
	statusNotReady    = '~'
	statusPortClosed  = 'c'
	statusUnknownPort = 'p'
	statusOvertaking  = 'o'
	// statusWorkload is above every status. The length of the name is added to it.
	statusWorkload    = 128
	maxWorkloadLength = 127

	// handshakeTimeout includes the other relay's attempt to connect to its program.
	handshakeTimeout = dialTimeout + time.Second
	// maxStrangers only needs to be large enough for a sample of the refused connections to be logged.
	maxStrangers = 8
)

var (
	errUnknownPort   = errors.New("no --relay option declares the port")
	errOtherWorkload = errors.New("the program belongs to another workload")
)

var errorsByStatus = map[byte]error{
	statusNotLeader:   errNotLeader,
	statusNotReady:    errNotReady,
	statusPortClosed:  errPortClosed,
	statusUnknownPort: errUnknownPort,
	statusOvertaking:  errOvertaking,
}

func encodeRequest(port uint16, a attempt) []byte {
	return append(binary.BigEndian.AppendUint16([]byte(magic), port), byte(a))
}

// connectToPeer succeeds only once the other relay has reached its program. A TCP handshake proves nothing, because the
// kernel completes it for a frozen pod too.
func (r *Relay) connectToPeer(port uint16, a attempt) (*upstream, error) {
	peer, err := r.directory.target()
	if err != nil {
		return nil, err
	}
	var conn *net.TCPConn
	if err = r.identify(peer); err == nil {
		conn, err = r.request(peer, port, a)
	}
	if err == nil || errors.Is(err, errNotReady) || errors.Is(err, errPortClosed) || errors.Is(err, errOvertaking) {
		r.lastSuccessor.setNow()
	} else {
		r.directory.reportMiss(peer.address)
	}
	if err != nil {
		return nil, fmt.Errorf("in the pod at %v, %w", peer.address, err)
	}
	return &upstream{conn: conn, superseded: peer.ctx}, nil
}

// identify compares the workloads before the first request for a port, so that another workload's program does not
// even receive an empty connection.
func (r *Relay) identify(peer *peer) error {
	if !r.config.IsIsolated || peer.isSameWorkload.Load() {
		return nil
	}
	conn, err := r.request(peer, noPort, 0)
	if err == nil {
		conn.Close()
	} else if !errors.Is(err, errUnknownPort) {
		return err
	}
	peer.isSameWorkload.Store(true)
	return nil
}

// request compares the workloads on every connection, because the address may have been assigned to another pod.
func (r *Relay) request(peer *peer, port uint16, a attempt) (*net.TCPConn, error) {
	conn, err := dial(peer.ctx, r.podIP, netip.AddrPortFrom(peer.address, r.config.PeerPort))
	if err != nil {
		return nil, fmt.Errorf("the relay's peer port is unreachable (a NetworkPolicy must allow it): %w", err)
	}
	workload, err := handshake(peer.ctx, conn, encodeRequest(port, a))
	if own := r.config.Workload; r.config.IsIsolated && workload != "" && own != "" && workload != own {
		peer.isSameWorkload.Store(false)
		err = fmt.Errorf("%w: %q instead of %q", errOtherWorkload, workload, own)
		r.log.printf("warning: not forwarding connections to the pod at %v, because %v. Give each program its own "+
			"group, or set the same TENURE_WORKLOAD in both workloads if they run one program", peer.address, err)
	}
	if err != nil {
		conn.Close()
		return nil, err
	}
	return conn, nil
}

// handshake returns the other pod's workload, or "" if that pod does not report one.
func handshake(ctx context.Context, conn *net.TCPConn, request []byte) (workload string, err error) {
	_ = conn.SetDeadline(time.Now().Add(handshakeTimeout))
	stop := context.AfterFunc(ctx, func() { conn.Close() })
	var status byte
	if _, err = conn.Write(request); err == nil {
		workload, status, err = readResponse(conn)
	}
	switch {
	case !stop():
		return "", errNotLeader
	case err != nil:
		return "", fmt.Errorf("the relay did not accept the connection (its log may have the reason): %w", err)
	case status == statusConnected:
		return workload, conn.SetDeadline(time.Time{})
	case errorsByStatus[status] != nil:
		return workload, errorsByStatus[status]
	}
	return "", errors.New("another program listens on the relay's peer port")
}

// readResponse reads nothing beyond the status, which the program's data may follow.
func readResponse(conn io.Reader) (workload string, status byte, err error) {
	var first [1]byte
	if _, err = io.ReadFull(conn, first[:]); err != nil || first[0] < statusWorkload {
		return "", first[0], err
	}
	length := int(first[0] - statusWorkload)
	rest := make([]byte, length+1)
	_, err = io.ReadFull(conn, rest)
	return string(rest[:length]), rest[length], err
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

func (r *Relay) servePeer(peer *net.TCPConn, _ time.Time) *upstream {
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
	port, a := binary.BigEndian.Uint16(request[len(magic):]), attempt(request[requestSize-1])
	remote, _ := peer.RemoteAddr().(*net.TCPAddr)
	server, err := r.connectToProgram(remote.AddrPort().Addr(), port, a)
	if server != nil {
		server.isForPeer = true
	}
	// If the write fails, so does the first attempt to forward data.
	_, _ = peer.Write(r.encodeResponse(err))
	return server
}

func (r *Relay) encodeResponse(err error) []byte {
	status, workload := statusOf(err), r.config.Workload
	if workload == "" {
		return []byte{status}
	}
	return append(append([]byte{statusWorkload + byte(len(workload))}, workload...), status)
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

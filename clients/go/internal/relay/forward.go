// This file copies the data of an established connection.

package relay

import (
	"context"
	"errors"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

const (
	bufferSize = 32 << 10
	// flushTimeout is how long a connection that is known to be ending may make no progress before it is reset.
	flushTimeout = 2 * time.Second
	// drainTimeout is how long a receiver may pause while the last data before a reset or a close is waiting for it.
	drainTimeout = time.Minute
	// halfCloseDelay and halfCloseProbeSeconds determine how soon the relay notices that a half-closed socket is gone.
	halfCloseDelay        = time.Second
	halfCloseProbeSeconds = 2
)

// buffers are borrowed only while data is in transit, so an idle connection needs none.
var buffers = sync.Pool{New: func() any { return new([bufferSize]byte) }}

// upstream is a connection that has reached the program, directly or through the leader's relay.
type upstream struct {
	conn *net.TCPConn
	// mayForward is checked before each block of data in either direction. It is nil if the program is in another pod.
	mayForward func() bool
	// superseded is done when the other pod is no longer the leader. It is nil if the program is in this pod.
	superseded context.Context
	// onResponse is called when the program first sends data, or when the connection ends.
	onResponse []func()
	// isBroken records a reset that a write has consumed, after which a read reports an orderly end of the stream.
	isBroken atomic.Bool
	// hasWriteFailed means that one end is gone while the other is still sending.
	hasWriteFailed atomic.Bool
	// isForPeer means that the client is the relay of another pod.
	isForPeer bool
}

// startForwarding copies data in both directions, passes on half-closes and resets, and calls finish when both
// directions have ended. It uses new goroutines, because dialing has multiplied the size of the caller's stack.
func (u *upstream) startForwarding(client *net.TCPConn, finish func()) {
	stopWatching := func() bool { return false }
	if u.superseded != nil {
		// A crashed or frozen pod never closes its connections. The last response of a healthy one may still be in transit.
		stopWatching = context.AfterFunc(u.superseded, u.limitSilence)
	}
	var ended atomic.Int32
	// watch starts after the first half-close, unless the connection ends promptly, as most do.
	var watch atomic.Pointer[time.Timer]
	end := func(to, from *net.TCPConn, isHalfClosed bool) {
		if isHalfClosed && ended.Load() == 0 {
			watch.CompareAndSwap(nil, time.AfterFunc(halfCloseDelay, func() { u.closeWhenGone(to, from) }))
		}
		if ended.Add(1) < 2 {
			return
		}
		if timer := watch.Load(); timer != nil {
			timer.Stop()
		}
		if u.hasWriteFailed.Load() {
			// Closing a socket with unread data resets it.
			drain(client, u.stallLimit)
			drain(u.conn, u.stallLimit)
		}
		stopWatching()
		u.conn.Close()
		finish()
	}
	go func() { end(u.conn, client, u.copy(u.conn, client, func() {})) }()
	go func() {
		isHalfClosed := u.copy(client, u.conn, u.afterResponse)
		u.reportResponse()
		end(client, u.conn, isHalfClosed)
	}()
}

// closeWhenGone frees a half-closed connection once the socket that sent the FIN no longer exists. A timeout would also
// cut off a peer that has only shut down its output. The kernel discards a closed socket after tcp_fin_timeout, and then
// responds to a keep-alive probe with a reset.
func (u *upstream) closeWhenGone(to, from *net.TCPConn) {
	if from == u.conn && u.superseded == nil {
		// All other connections have keep-alive probes from the start.
		control(from, func(fd uintptr) { setKeepAlive(fd, halfCloseProbeSeconds) })
	}
	if errors.Is(awaitState(from, func(state tcpState) bool { return state == stateClosed }), net.ErrClosed) {
		return
	}
	if drain(to, u.stallLimit) && u.isForPeer && from == u.conn {
		reset(to) // The other relay would otherwise wait for tcp_fin_timeout again.
	}
	to.Close()
	from.Close()
}

// stallLimit is short if the receiver is also sending, because it may not read until its write has failed.
func (u *upstream) stallLimit() time.Duration {
	if u.hasWriteFailed.Load() {
		return flushTimeout
	}
	return drainTimeout
}

func (u *upstream) afterResponse() {
	u.reportResponse()
	if u.superseded != nil && u.superseded.Err() != nil {
		u.limitSilence()
	}
}

func (u *upstream) limitSilence() { _ = u.conn.SetReadDeadline(time.Now().Add(flushTimeout)) }

func (u *upstream) reportResponse() {
	for _, callback := range u.onResponse {
		callback()
	}
	u.onResponse = nil
}

// copy returns true if it has passed on the orderly end of the stream.
func (u *upstream) copy(to, from *net.TCPConn, afterWrite func()) bool {
	source := newReader(from)
	for {
		data, err := source.read()
		isExpired := u.mayForward != nil && !u.mayForward()
		if err != nil || isExpired || len(data) == 0 && u.isBroken.Load() {
			source.release()
			if !isExpired {
				// The sender has received an acknowledgement for the data that the reset would discard.
				drain(to, u.stallLimit)
			}
			reset(to)
			reset(from)
			return false
		}
		if len(data) == 0 {
			_ = to.CloseWrite()
			return true
		}
		if u.hasWriteFailed.Load() {
			_ = to.SetWriteDeadline(time.Now().Add(flushTimeout))
		}
		_, err = to.Write(data)
		source.release()
		if errors.Is(err, os.ErrDeadlineExceeded) {
			reset(to)
			reset(from)
			return false
		} else if err != nil {
			// The receiver may have responded before it closed, so the opposite direction gets time to finish.
			u.isBroken.Store(!errors.Is(err, syscall.EPIPE))
			u.hasWriteFailed.Store(true)
			_ = from.SetWriteDeadline(time.Now().Add(flushTimeout))
			return false
		}
		afterWrite()
	}
}

// reader reads from a connection without occupying a buffer while it waits.
type reader struct {
	raw syscall.RawConn
	// tryRead is stored to avoid an allocation for each read.
	tryRead func(fd uintptr) bool
	buffer  *[bufferSize]byte
	count   int
	err     error
}

func newReader(conn *net.TCPConn) *reader {
	r := new(reader)
	r.raw, _ = conn.SyscallConn() // It fails only for a nil connection.
	r.tryRead = func(fd uintptr) bool {
		r.buffer = buffers.Get().(*[bufferSize]byte)
		r.count, r.err = syscall.Read(int(fd), r.buffer[:])
		if r.count <= 0 {
			r.release()
		}
		return r.err != syscall.EAGAIN
	}
	return r
}

// read returns the next block of data, which is valid until release. The block is empty at the end of the stream.
func (r *reader) read() ([]byte, error) {
	if err := r.raw.Read(r.tryRead); err != nil {
		return nil, err
	}
	if r.count <= 0 {
		return nil, r.err
	}
	return r.buffer[:r.count], nil
}

func (r *reader) release() {
	if r.buffer != nil {
		buffers.Put(r.buffer)
		r.buffer = nil
	}
}

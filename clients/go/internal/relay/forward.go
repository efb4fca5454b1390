// This file copies the data of an established connection.

package relay

import (
	"context"
	"errors"
	"net"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

const (
	bufferSize = 32 << 10
	// flushTimeout is how long a connection that is known to be ending may make no progress before it is reset.
	flushTimeout = 2 * time.Second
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
	end := func() {
		if ended.Add(1) == 2 {
			stopWatching()
			u.conn.Close()
			finish()
		}
	}
	go func() {
		u.copy(u.conn, client, func() {})
		end()
	}()
	go func() {
		u.copy(client, u.conn, u.afterResponse)
		u.reportResponse()
		end()
	}()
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

func (u *upstream) copy(to, from *net.TCPConn, afterWrite func()) {
	source := newReader(from)
	for {
		data, err := source.read()
		if err != nil || u.mayForward != nil && !u.mayForward() || len(data) == 0 && u.isBroken.Load() {
			source.release()
			reset(to)
			reset(from)
			return
		}
		if len(data) == 0 {
			_ = to.CloseWrite()
			return
		}
		_, err = to.Write(data)
		source.release()
		if err != nil {
			// The receiver may have responded before it closed, so the opposite direction gets time to finish.
			u.isBroken.Store(!errors.Is(err, syscall.EPIPE))
			_ = from.SetWriteDeadline(time.Now().Add(flushTimeout))
			return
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

// This file observes the state of a TCP connection in the kernel, without reading from it.

package relay

import (
	"net"
	"syscall"
	"time"
	"unsafe"
)

// tcpState is a state of Linux's TCP state machine.
type tcpState byte

const (
	stateEstablished tcpState = 1
	// stateFinWait2 means that the other end has acknowledged all data and the end of the stream.
	stateFinWait2 tcpState = 5
	stateClosed   tcpState = 7
)

func stateOfSocket(fd uintptr) tcpState {
	// The state is the first byte of struct tcp_info, which the kernel truncates to the four bytes of this call.
	info, err := syscall.GetsockoptInet4Addr(int(fd), syscall.IPPROTO_TCP, syscall.TCP_INFO)
	if err != nil {
		return stateEstablished
	}
	return tcpState(info[0])
}

// control does nothing if the connection is closed.
func control(conn *net.TCPConn, action func(fd uintptr)) {
	if raw, err := conn.SyscallConn(); err == nil {
		_ = raw.Control(action)
	}
}

func stateOf(conn *net.TCPConn) tcpState {
	state := stateClosed
	control(conn, func(fd uintptr) { state = stateOfSocket(fd) })
	return state
}

// awaitState returns an error if the connection is closed first, or if its read deadline passes.
func awaitState(conn *net.TCPConn, isReached func(tcpState) bool) error {
	raw, err := conn.SyscallConn()
	if err != nil {
		return err
	}
	return raw.Read(func(fd uintptr) bool { return isReached(stateOfSocket(fd)) })
}

// unacknowledged returns the number of bytes that a reset would discard.
func unacknowledged(conn *net.TCPConn) int32 {
	var count int32
	control(conn, func(fd uintptr) {
		if stateOfSocket(fd) != stateClosed {
			_, _, _ = syscall.Syscall(syscall.SYS_IOCTL, fd, syscall.TIOCOUTQ, uintptr(unsafe.Pointer(&count)))
		}
	})
	return count
}

// drain waits until the other end has acknowledged all data. It returns false after stallLimit without progress.
func drain(conn *net.TCPConn, stallLimit func() time.Duration) bool {
	left, progressAt := unacknowledged(conn), time.Now()
	for pause := time.Millisecond; left > 0; pause = min(2*pause, retryInterval) {
		if time.Since(progressAt) > stallLimit() {
			return false
		}
		time.Sleep(pause)
		if now := unacknowledged(conn); now != left {
			left, progressAt = now, time.Now()
		}
	}
	return true
}

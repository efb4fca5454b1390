package main

// If tenure-run is killed, the pipe of a mirror closes, and the program's descendants would take a part of their input
// for the whole. This file has the kernel kill them first.

import (
	"sync"
	"syscall"
)

// lifeline is a pair of sockets with an undelivered message, which holds the pipe's writing end. When either socket
// closes, the kernel signals the owner of the other one, and only then discards the message.
type lifeline struct {
	mu sync.Mutex
	// sockets is empty unless the lifeline holds a pipe.
	sockets []int
}

func (l *lifeline) hold(writer int) error {
	sockets, err := syscall.Socketpair(syscall.AF_UNIX, syscall.SOCK_STREAM|syscall.SOCK_CLOEXEC, 0)
	if err != nil {
		return err
	}
	l.sockets = sockets[:]
	return syscall.Sendmsg(sockets[0], []byte{0}, syscall.UnixRights(writer), nil, 0)
}

// attach makes the end of this process fatal to the process group.
func (l *lifeline) attach(group int) {
	l.mu.Lock()
	defer l.mu.Unlock()

	for _, socket := range l.sockets {
		_, _ = fcntl(socket, syscall.F_SETSIG, int(syscall.SIGKILL))
		_, _ = fcntl(socket, syscall.F_SETFL, syscall.O_ASYNC)
		_, _ = fcntl(socket, syscall.F_SETOWN, -group)
	}
}

// release lets the pipe close without a signal.
func (l *lifeline) release() {
	l.mu.Lock()
	defer l.mu.Unlock()

	for _, socket := range l.sockets {
		_, _ = fcntl(socket, syscall.F_SETFL, 0)
	}
	closeAll(l.sockets...)
	l.sockets = nil
}

package main

// This file finds out whether an attempt has consumed a pipe or a socket. The stream's length alone does not show that,
// because data can arrive and be read unnoticed. Other processes may share the stream, and tenure-run may be killed at
// any time, so a watch neither reads from the stream nor changes its flags.

import (
	"strconv"
	"syscall"
	"unsafe"
)

const (
	// pollHangUp has the events of poll(2) that show that the writer has closed the stream.
	pollHangUp = 0x10 | 0x2000
	// edgeTriggered is EPOLLIN | EPOLLET. The sign of the latter in package syscall depends on the architecture.
	edgeTriggered = 0x1 | 1<<31
)

// watch observes a stream during one attempt.
type watch struct {
	stream    int
	isPipe    bool
	unread    int
	wasClosed bool
	// arrivals is an epoll instance, and reads an inotify instance. Either is -1 if it is unavailable.
	arrivals, reads int
	opened          []int
}

func watchStream(stream int, isPipe bool) *watch {
	w := &watch{stream: stream, isPipe: isPipe, arrivals: -1, reads: -1}
	w.watchArrivals()
	// inotify does not report recv(2) on a socket.
	if isPipe {
		w.watchReads()
	}
	w.wasClosed, w.unread = isClosed(stream), queuedBytes(stream)
	return w
}

// watchArrivals nests two epoll instances, because epoll drops an event if its source is no longer readable. An eventfd
// keeps the inner instance readable, so the outer one also reports data that has since been read.
func (w *watch) watchArrivals() {
	inner, outer := w.keep(syscall.EpollCreate1(syscall.O_CLOEXEC)), w.keep(syscall.EpollCreate1(syscall.O_CLOEXEC))
	readable, _, _ := syscall.Syscall(syscall.SYS_EVENTFD2, 1, syscall.O_CLOEXEC, 0)
	w.keep(int(readable), nil)

	add := func(epoll, source int, events uint32) bool {
		return syscall.EpollCtl(epoll, syscall.EPOLL_CTL_ADD, source, &syscall.EpollEvent{Events: events}) == nil
	}
	isAdded := add(inner, int(readable), syscall.EPOLLIN) && add(inner, w.stream, edgeTriggered) &&
		add(outer, inner, edgeTriggered)
	// Adding a readable source is itself an event.
	if isAdded && takeEvents(inner) > 0 && takeEvents(outer) > 0 {
		w.arrivals = outer
	}
}

// watchReads fails for another user's pipe, and if the user has too many inotify instances.
func (w *watch) watchReads() {
	reads := w.keep(syscall.InotifyInit1(syscall.IN_CLOEXEC))
	if _, err := syscall.InotifyAddWatch(reads, "/proc/self/fd/"+strconv.Itoa(w.stream), syscall.IN_ACCESS); err == nil {
		w.reads = reads
	}
}

func (w *watch) keep(descriptor int, err error) int {
	if err != nil || descriptor < 0 {
		return -1
	}
	w.opened = append(w.opened, descriptor)
	return descriptor
}

func (w *watch) close() {
	for _, each := range w.opened {
		_ = syscall.Close(each)
	}
}

// isIntact returns true only with proof that no process has read from the stream. It can be called once.
func (w *watch) isIntact() bool {
	unread := queuedBytes(w.stream)
	if w.unread < 0 || unread < w.unread || queuedBytes(w.reads) > 0 {
		return false
	}
	// Cron daemons close the pipe before they run a job.
	if unread == w.unread && w.wasClosed && isClosed(w.stream) {
		return true
	}

	reportsArrivals, reportsReads := probeKernel(w.isPipe, w.unread > 0)
	return reportsReads && w.reads >= 0 || reportsArrivals && unread == w.unread && takeEvents(w.arrivals) == 0
}

// probeKernel tries a watch on a private stream like the input, because silence proves nothing on a kernel that omits
// events. Older ones report neither splice(2) nor a write to a pipe that already has data. gVisor can omit such a write
// for a socket, although it reports it for a pipe.
func probeKernel(isPipe, hasData bool) (reportsArrivals, reportsReads bool) {
	var source, sink [2]int
	var err error
	if isPipe {
		err = syscall.Pipe2(source[:], syscall.O_CLOEXEC|syscall.O_NONBLOCK)
	} else {
		source, err = syscall.Socketpair(syscall.AF_UNIX, syscall.SOCK_STREAM|syscall.SOCK_CLOEXEC|syscall.SOCK_NONBLOCK, 0)
	}
	if err != nil {
		return false, false
	}

	if hasData {
		_, _ = syscall.Write(source[1], []byte{0})
	}
	w := watchStream(source[0], isPipe)
	w.opened = append(w.opened, source[:]...)
	defer w.close()

	_, _ = syscall.Write(source[1], []byte{0})
	if syscall.Pipe2(sink[:], syscall.O_CLOEXEC) == nil {
		w.opened = append(w.opened, sink[:]...)
		_, _ = syscall.Splice(source[0], nil, sink[1], nil, 1, 0)
	}
	reportsReads = queuedBytes(w.reads) > 0

	_, _ = syscall.Read(source[0], make([]byte, 2))
	return takeEvents(w.arrivals) > 0, reportsReads
}

// takeEvents returns the number of an epoll instance's events, or -1 after an error.
func takeEvents(epoll int) int {
	count, err := syscall.EpollWait(epoll, make([]syscall.EpollEvent, 2), 0)
	if err != nil {
		return -1
	}
	return count
}

func isClosed(stream int) bool {
	poll := struct {
		descriptor      int32
		events, results int16
	}{descriptor: int32(stream), events: pollHangUp}
	var timeout syscall.Timespec
	for errno := syscall.EINTR; errno == syscall.EINTR; {
		_, _, errno = syscall.Syscall6(
			syscall.SYS_PPOLL, uintptr(unsafe.Pointer(&poll)), 1, uintptr(unsafe.Pointer(&timeout)), 0, 0, 0)
	}
	return poll.results&pollHangUp != 0
}

// queuedBytes returns -1 if the number is unknown. A datagram socket would report only its first message.
func queuedBytes(descriptor int) int {
	if kind, _ := syscall.GetsockoptInt(descriptor, syscall.SOL_SOCKET, syscall.SO_TYPE); kind == syscall.SOCK_DGRAM {
		return -1
	}
	count := int32(-1)
	_, _, _ = syscall.Syscall(syscall.SYS_IOCTL, uintptr(descriptor), syscall.TIOCINQ, uintptr(unsafe.Pointer(&count)))
	return int(count)
}

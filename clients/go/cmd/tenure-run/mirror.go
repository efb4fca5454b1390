package main

// This file finds out whether the program reads from a stream that is still open. The stream's length does not show
// that, because data can arrive and be read unnoticed. The program therefore inherits a pipe with a copy of the
// stream's first bytes, which are removed from the stream only once it has read them. The rest remains for the next
// command of a script.

import (
	"errors"
	"syscall"
	"time"
	"unsafe"
)

const (
	pollIn         = 0x1
	pollOut        = 0x4
	spliceNonblock = 0x2
	// mirrorSize is the smallest capacity of a pipe. Such a pipe is writable only when it is empty.
	mirrorSize = 4096
	// bulkSize is the capacity while the program reads faster than bulkByteTime, because each round costs CPU time.
	bulkSize     = 1 << 16
	bulkByteTime = 20 * time.Nanosecond
	// maxMirrorWait limits a wait that no event ends.
	maxMirrorWait = 50 * time.Millisecond
)

// mirror takes the place of an inherited stream during one attempt.
type mirror struct {
	// descriptor is the number under which the program inherits the copy, and stream is the original.
	descriptor, stream int
	isSocket           bool
	// Closing the second end of this pipe interrupts the waits.
	cancel   [2]int
	lifeline lifeline
	capacity int
	buffer   [bulkSize]byte
	// wasRead delivers the result when the copying has ended.
	wasRead chan bool
}

// startMirror returns nil, and leaves the descriptor as it is, if its stream cannot be copied without consuming it.
func startMirror(descriptor int) *mirror {
	m := &mirror{descriptor: descriptor, stream: -1, cancel: [2]int{-1, -1}, wasRead: make(chan bool, 1)}
	m.isSocket = isLocalConnection(descriptor)

	var ends [2]int
	if syscall.Pipe2(ends[:], syscall.O_CLOEXEC) != nil {
		return nil
	}
	defer closeAll(ends[0])

	if m.replaceStream(ends[0], ends[1]) != nil {
		m.lifeline.release()
		closeAll(ends[1], m.stream, m.cancel[0], m.cancel[1])
		return nil
	}
	go func() { m.wasRead <- m.copyTo(ends[1]) }()
	return m
}

// isLocalConnection recognizes the pair of sockets that Node.js uses in place of a pipe.
func isLocalConnection(descriptor int) bool {
	peer, _ := syscall.Getpeername(descriptor)
	_, isLocal := peer.(*syscall.SockaddrUnix)
	kind, _ := syscall.GetsockoptInt(descriptor, syscall.SOL_SOCKET, syscall.SO_TYPE)
	return isLocal && kind == syscall.SOCK_STREAM
}

func (m *mirror) replaceStream(reader, writer int) (err error) {
	if m.capacity, err = fcntl(writer, syscall.F_SETPIPE_SZ, mirrorSize); err != nil {
		return err
	}
	if m.stream, err = fcntl(m.descriptor, syscall.F_DUPFD_CLOEXEC, 0); err != nil {
		return err
	}
	if err = syscall.Pipe2(m.cancel[:], syscall.O_CLOEXEC); err != nil {
		return err
	}
	if err = m.lifeline.hold(writer); err != nil {
		return err
	}

	// A trial fails for other kinds of streams, and if a sandbox forbids the system call.
	if offered, err := m.offer(writer); err == nil {
		m.discard(reader, offered)
	} else if !errors.Is(err, syscall.EAGAIN) {
		return err
	}

	flags, _ := fcntl(m.stream, syscall.F_GETFL, 0)
	if err = syscall.SetNonblock(reader, flags&syscall.O_NONBLOCK != 0); err != nil {
		return err
	}
	return syscall.Dup3(reader, m.descriptor, 0)
}

// stop puts the stream back, and reports whether it is intact. The program must have ended.
func (m *mirror) stop() bool {
	closeAll(m.cancel[1])
	wasRead := <-m.wasRead
	err := syscall.Dup3(m.stream, m.descriptor, 0)
	closeAll(m.stream, m.cancel[0])
	return !wasRead && err == nil
}

func (m *mirror) copyTo(writer int) (wasRead bool) {
	defer closeAll(writer)
	defer m.lifeline.release()

	for m.await(m.stream, pollIn, nil) {
		offered, err := m.offer(writer)
		if err != nil {
			// If the pipe were closed, the program would take a part of its input for the whole.
			m.sleep(maxMirrorWait)
			continue
		}
		if offered == 0 {
			break
		}

		offeredAt := time.Now()
		taken := offered - m.awaitEmpty(writer)
		m.resize(writer, time.Since(offeredAt) < time.Duration(taken)*bulkByteTime)
		m.discard(m.stream, taken)
		wasRead = wasRead || taken > 0
	}
	return wasRead
}

func (m *mirror) resize(writer int, isFast bool) {
	size := mirrorSize
	if isFast {
		size = bulkSize
	}
	if capacity, err := fcntl(writer, syscall.F_SETPIPE_SZ, size); err == nil {
		m.capacity = capacity
	}
}

// offer copies the stream's first bytes into the empty pipe. It returns 0 at the end of the stream.
func (m *mirror) offer(writer int) (int, error) {
	if !m.isSocket {
		count, err := syscall.Tee(m.stream, writer, bulkSize, spliceNonblock)
		return int(count), err
	}
	count, _, err := syscall.Recvfrom(m.stream, m.buffer[:min(m.capacity, bulkSize)], syscall.MSG_PEEK|syscall.MSG_DONTWAIT)
	if err != nil {
		return 0, err
	}
	return syscall.Write(writer, m.buffer[:count])
}

// awaitEmpty returns the number of bytes in the pipe, which is 0 unless the mirror is stopping.
func (m *mirror) awaitEmpty(writer int) int {
	since := time.Now()
	isActive := m.await(writer, pollOut, nil)
	for {
		if left := queuedBytes(writer); left == 0 || !isActive {
			return left
		}
		// No event shows when a larger pipe is empty.
		isActive = m.sleep(min(time.Since(since)/4, maxMirrorWait))
	}
}

// discard does not wait for bytes that another reader of the stream has taken.
func (m *mirror) discard(descriptor, count int) {
	for count > 0 && queuedBytes(descriptor) > 0 {
		read, _ := syscall.Read(descriptor, m.buffer[:min(count, bulkSize)])
		count -= max(read, 0)
	}
}

func (m *mirror) sleep(wait time.Duration) bool {
	timeout := syscall.NsecToTimespec(wait.Nanoseconds())
	return m.await(-1, 0, &timeout)
}

// await returns false if the mirror is stopping.
func (m *mirror) await(descriptor int, events int16, timeout *syscall.Timespec) bool {
	entries := []pollEntry{{descriptor: int32(m.cancel[0])}, {descriptor: int32(descriptor), events: events}}
	pollStreams(entries, timeout)
	return entries[0].results == 0
}

type pollEntry struct {
	descriptor      int32
	events, results int16
}

// pollStreams waits indefinitely if the timeout is nil.
func pollStreams(entries []pollEntry, timeout *syscall.Timespec) {
	for errno := syscall.EINTR; errno == syscall.EINTR; {
		_, _, errno = syscall.Syscall6(syscall.SYS_PPOLL,
			uintptr(unsafe.Pointer(&entries[0])), uintptr(len(entries)), uintptr(unsafe.Pointer(timeout)), 0, 0, 0)
	}
}

// queuedBytes returns -1 if the descriptor is not a stream.
func queuedBytes(descriptor int) int {
	count := int32(-1)
	_, _, _ = syscall.Syscall(syscall.SYS_IOCTL, uintptr(descriptor), syscall.TIOCINQ, uintptr(unsafe.Pointer(&count)))
	return int(count)
}

func fcntl(descriptor, command, argument int) (int, error) {
	result, _, errno := syscall.Syscall(syscall.SYS_FCNTL, uintptr(descriptor), uintptr(command), uintptr(argument))
	if errno != 0 {
		return -1, errno
	}
	return int(result), nil
}

func closeAll(descriptors ...int) {
	for _, each := range descriptors {
		_ = syscall.Close(each)
	}
}

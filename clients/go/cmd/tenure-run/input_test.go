package main

import (
	"io"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"syscall"
	"testing"
)

func mustSucceed(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// stream is an input that the test writes to, and reads from in place of an attempt.
type stream struct {
	t              *testing.T
	kind           string
	reader, writer *os.File
}

func openStream(t *testing.T, kind string) stream {
	var ends [2]int
	var err error
	switch kind {
	case "pipe", "foreign pipe":
		err = syscall.Pipe2(ends[:], syscall.O_CLOEXEC)
	case "unix":
		ends, err = syscall.Socketpair(syscall.AF_UNIX, syscall.SOCK_STREAM|syscall.SOCK_CLOEXEC, 0)
	case "datagram":
		ends, err = syscall.Socketpair(syscall.AF_UNIX, syscall.SOCK_DGRAM|syscall.SOCK_CLOEXEC, 0)
	case "fifo":
		path := filepath.Join(t.TempDir(), "fifo")
		mustSucceed(t, syscall.Mkfifo(path, 0o600))
		ends[1], err = syscall.Open(path, syscall.O_RDWR|syscall.O_CLOEXEC, 0)
		mustSucceed(t, err)
		ends[0], err = syscall.Open(path, syscall.O_RDONLY|syscall.O_CLOEXEC, 0)
	case "tcp":
		ends = connect(t)
	}
	mustSucceed(t, err)

	s := stream{t, kind, os.NewFile(uintptr(ends[0]), kind), os.NewFile(uintptr(ends[1]), kind)}
	t.Cleanup(func() {
		s.reader.Close()
		s.writer.Close()
	})
	return s
}

func connect(t *testing.T) (ends [2]int) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	mustSucceed(t, err)
	defer listener.Close()
	client, err := net.Dial("tcp", listener.Addr().String())
	mustSucceed(t, err)
	server, err := listener.Accept()
	mustSucceed(t, err)

	for at, each := range []net.Conn{client, server} {
		raw, err := each.(*net.TCPConn).SyscallConn()
		mustSucceed(t, err)
		mustSucceed(t, raw.Control(func(descriptor uintptr) { ends[at], err = syscall.Dup(int(descriptor)) }))
		mustSucceed(t, err)
		mustSucceed(t, syscall.SetNonblock(ends[at], false))
		each.Close()
	}
	return ends
}

func (s stream) descriptor() int { return int(s.reader.Fd()) }

func (s stream) isPipe() bool { return s.kind == "pipe" || s.kind == "fifo" }

// write returns when the byte has arrived.
func (s stream) write() {
	before := queuedBytes(s.descriptor())
	_, err := s.writer.WriteString("x")
	mustSucceed(s.t, err)
	for s.kind == "tcp" && queuedBytes(s.descriptor()) == before {
	}
}

func (s stream) end() {
	s.writer.Close()
	for !isClosed(s.descriptor()) {
	}
}

func (s stream) read() {
	_, err := io.ReadFull(s.reader, make([]byte, 1))
	mustSucceed(s.t, err)
}

func (s stream) splice() {
	_, err := syscall.Splice(s.descriptor(), nil, int(openStream(s.t, "pipe").writer.Fd()), nil, 1, 0)
	mustSucceed(s.t, err)
}

// mayRetryAfter runs the steps in place of an attempt.
func (s stream) mayRetryAfter(steps ...func()) bool {
	inputs := []input{markInput(s.descriptor())}
	defer closeWatches(inputs)
	if s.kind == "foreign pipe" {
		inputs[0].watch.reads = -1
	}
	for _, step := range steps {
		step()
	}
	return restoreInputs(inputs) == nil
}

func expectRetry(t *testing.T, name string, want bool, attempt func(s stream) bool) {
	for _, kind := range []string{"pipe", "foreign pipe", "fifo", "unix", "tcp"} {
		t.Run(name+"/"+kind, func(t *testing.T) {
			if got := attempt(openStream(t, kind)); got != want {
				t.Errorf("a retry is allowed: %v", got)
			}
		})
	}
}

func TestAStreamThatWasNotReadAllowsARetry(t *testing.T) {
	expectRetry(t, "idle", true, func(s stream) bool { return s.mayRetryAfter() })
	expectRetry(t, "with data", true, func(s stream) bool {
		s.write()
		return s.mayRetryAfter()
	})
	expectRetry(t, "closed", true, func(s stream) bool {
		s.end()
		return s.mayRetryAfter(func() { _, _ = io.ReadAll(s.reader) })
	})
	expectRetry(t, "shared by two calls", true, func(s stream) bool {
		var other bool
		return s.mayRetryAfter(func() { other = s.mayRetryAfter() }) && other
	})
}

func TestAStreamThatWasReadAllowsNoRetry(t *testing.T) {
	expectRetry(t, "empty again", false, func(s stream) bool { return s.mayRetryAfter(s.write, s.read) })
	expectRetry(t, "spliced", false, func(s stream) bool { return s.mayRetryAfter(s.write, s.splice) })
	expectRetry(t, "longer", false, func(s stream) bool { return s.mayRetryAfter(s.write, s.write, s.read) })
	expectRetry(t, "closed afterwards", false, func(s stream) bool { return s.mayRetryAfter(s.write, s.read, s.end) })
	expectRetry(t, "closed before", false, func(s stream) bool {
		s.write()
		s.end()
		return s.mayRetryAfter(s.read)
	})
	expectRetry(t, "refilled", false, func(s stream) bool {
		s.write()
		return s.mayRetryAfter(s.write, s.read)
	})
	expectRetry(t, "after another call has ended", false, func(s stream) bool {
		return s.mayRetryAfter(func() { s.mayRetryAfter() }, s.write, s.read)
	})
}

func TestDataThatArrivesUnreadAllowsARetryOnlyIfReadsAreReported(t *testing.T) {
	_, reportsReads := probeKernel(true, false)
	for _, kind := range []string{"pipe", "foreign pipe", "fifo", "unix", "tcp"} {
		s := openStream(t, kind)
		if got := s.mayRetryAfter(s.write); got != (reportsReads && s.isPipe()) {
			t.Errorf("%s: a retry is allowed: %v", kind, got)
		}
	}
}

func TestAFifoThatGetsANewWriterCanBeConsumed(t *testing.T) {
	s := openStream(t, "fifo")
	s.end()
	write := func() { mustSucceed(t, os.WriteFile("/proc/self/fd/"+strconv.Itoa(s.descriptor()), []byte("x"), 0)) }
	if s.mayRetryAfter(write, s.read) {
		t.Error("a retry is allowed")
	}
}

func TestAConsumedDatagramAllowsNoRetry(t *testing.T) {
	s := openStream(t, "datagram")
	s.write()
	s.write()
	if s.mayRetryAfter(s.read) {
		t.Error("a retry is allowed")
	}
}

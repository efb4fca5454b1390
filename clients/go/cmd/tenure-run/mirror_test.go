package main

import (
	"bytes"
	"crypto/rand"
	"io"
	"os"
	"syscall"
	"testing"
)

func mustSucceed(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func forEachStream(t *testing.T, test func(t *testing.T, reader, writer *os.File)) {
	var pipe [2]int
	mustSucceed(t, syscall.Pipe2(pipe[:], syscall.O_CLOEXEC))
	sockets, err := syscall.Socketpair(syscall.AF_UNIX, syscall.SOCK_STREAM|syscall.SOCK_CLOEXEC, 0)
	mustSucceed(t, err)

	for name, ends := range map[string][2]int{"pipe": pipe, "socket": sockets} {
		t.Run(name, func(t *testing.T) {
			reader := os.NewFile(uintptr(ends[0]), name)
			defer reader.Close()
			writer := os.NewFile(uintptr(ends[1]), name)
			defer writer.Close()
			test(t, reader, writer)
		})
	}
}

// mayRetryAfter runs the function in place of an attempt that inherits the streams.
func mayRetryAfter(attempt func(), streams ...*os.File) bool {
	var inputs []input
	for _, each := range streams {
		inputs = append(inputs, markInput(int(each.Fd())))
	}
	mirrorOpenStreams(inputs)
	attempt()
	stopMirrors(inputs)
	return restoreInputs(inputs) == nil
}

func TestAnIdleStreamAllowsRetries(t *testing.T) {
	forEachStream(t, func(t *testing.T, reader, writer *os.File) {
		readToEnd := func() {
			writer.Close()
			_, _ = io.ReadAll(reader)
		}
		if !mayRetryAfter(func() {}, reader) || !mayRetryAfter(readToEnd, reader) {
			t.Error("no retry is allowed")
		}
	})
}

func TestAnAttemptConsumesExactlyWhatItReads(t *testing.T) {
	data := make([]byte, 1<<20)
	_, _ = rand.Read(data)

	for _, capacity := range []int{mirrorSize, bulkSize} {
		for _, count := range []int{0, 1, mirrorSize, 300_001, len(data)} {
			forEachStream(t, func(t *testing.T, reader, writer *os.File) {
				taken := make([]byte, count)
				mayRetry := mayRetryAfter(func() {
					_, _ = fcntl(int(reader.Fd()), syscall.F_SETPIPE_SZ, capacity)
					go func() {
						_, _ = writer.Write(data)
						writer.Close()
					}()
					pollStreams([]pollEntry{{descriptor: int32(reader.Fd()), events: pollIn}}, nil)
					_, _ = io.ReadFull(reader, taken)
				}, reader)

				rest, _ := io.ReadAll(reader)
				if mayRetry != (count == 0) || !bytes.Equal(append(taken, rest...), data) {
					t.Errorf("after %d bytes: %d remain, and a retry is allowed: %v", count, len(rest), mayRetry)
				}
			})
		}
	}
}

func TestASlowStreamThatIsEmptyAgainAllowsNoRetry(t *testing.T) {
	forEachStream(t, func(t *testing.T, reader, writer *os.File) {
		readItem := func() {
			_, _ = writer.WriteString("x")
			_, _ = reader.Read(make([]byte, 1))
		}
		if mayRetryAfter(readItem, reader) {
			t.Error("a retry is allowed")
		}
	})
}

func TestAStreamThatIsInheritedTwiceDeliversEachByteOnce(t *testing.T) {
	forEachStream(t, func(t *testing.T, reader, writer *os.File) {
		descriptor, err := syscall.Dup(int(reader.Fd()))
		mustSucceed(t, err)
		second := os.NewFile(uintptr(descriptor), "second")
		defer second.Close()

		_, _ = writer.WriteString("ab")
		got := make([]byte, 2)
		mayRetry := mayRetryAfter(func() {
			_, _ = reader.Read(got[:1])
			_, _ = second.Read(got[1:])
		}, reader, second)
		if mayRetry || string(got) != "ab" {
			t.Errorf("got %q, and a retry is allowed: %v", got, mayRetry)
		}
	})
}

package main

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// The program shares standard error, which blocks while its reader is stalled. That must never delay a signal, so
// messages are written in the background.
const (
	// writeTime normally keeps a message ahead of the output that the program writes in response to the same event.
	writeTime     = 10 * time.Millisecond
	exitFlushTime = 5 * time.Second
	// maxPendingMessages bounds the memory. Further messages are dropped.
	maxPendingMessages = 256
)

var messages struct {
	pending atomic.Int32
	mu      sync.Mutex
	// written is closed when the latest message has been written. It is nil before the first.
	written chan struct{}
}

func say(format string, values ...any) {
	line := fmt.Sprintf("tenure-run: "+format+"\n", values...)
	pending := messages.pending.Add(1)
	if pending > maxPendingMessages {
		messages.pending.Add(-1)
		return
	}
	messages.mu.Lock()
	previous, written := messages.written, make(chan struct{})
	messages.written = written
	messages.mu.Unlock()
	go func() {
		if previous != nil {
			<-previous
		}
		fmt.Fprint(os.Stderr, line)
		messages.pending.Add(-1)
		close(written)
	}()
	if pending == 1 {
		awaitLog(writeTime)
	}
}

// awaitLog returns when all messages so far have been written, or after the timeout.
func awaitLog(timeout time.Duration) {
	messages.mu.Lock()
	written := messages.written
	messages.mu.Unlock()
	if written == nil {
		return
	}
	select {
	case <-written:
	case <-time.After(timeout):
	}
}

// operator reads what the client has to say.
type operator struct{ slog.Handler }

func (operator) Enabled(context.Context, slog.Level) bool { return true }

func (operator) Handle(_ context.Context, record slog.Record) error {
	if record.Level == slog.LevelWarn {
		say("warning: %s", words(record.Message))
		return nil
	}
	say("%s", words(record.Message))
	return nil
}

func words(ofClient string) string { return strings.TrimPrefix(ofClient, "tenure: ") }

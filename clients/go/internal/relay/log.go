// This file limits the rate of log messages, which clients could otherwise cause at will.

package relay

import (
	"fmt"
	"sync"
	"time"
)

const logInterval = 10 * time.Second

// throttledLog writes each kind of message at most once per logInterval. The format string identifies the kind.
type throttledLog struct {
	logf  func(format string, values ...any)
	mu    sync.Mutex
	kinds map[string]logState
}

type logState struct {
	writtenAt time.Time
	omitted   int
}

func newThrottledLog(logf func(format string, values ...any)) *throttledLog {
	return &throttledLog{logf: logf, kinds: map[string]logState{}}
}

func (l *throttledLog) printf(format string, values ...any) {
	l.mu.Lock()
	defer l.mu.Unlock()
	state := l.kinds[format]
	if time.Since(state.writtenAt) < logInterval {
		state.omitted++
		l.kinds[format] = state
		return
	}
	l.kinds[format] = logState{writtenAt: time.Now()}
	message := fmt.Sprintf(format, values...)
	if state.omitted > 0 {
		message += fmt.Sprintf(" (%d similar messages were omitted)", state.omitted)
	}
	// A blocked standard error must not delay connections or the supervisor.
	go l.logf("relay: %s", message)
}

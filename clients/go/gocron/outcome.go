package gocron

import (
	"runtime"
	"sync"
	"time"

	"example.com/tenure/clients/go/internal/backend"
	"github.com/go-co-op/gocron/v2"
	"github.com/google/uuid"
)

// outcomeMonitor collects the results of jobs, which gocron does not pass to a lock. It is installed as both kinds of
// monitor, so that it keeps working if the application replaces one of them.
type outcomeMonitor struct {
	// outcomes maps the name of a job to the backend.Outcome of its latest run.
	outcomes sync.Map
}

func (m *outcomeMonitor) IncrementJob(_ uuid.UUID, name string, _ []string, status gocron.JobStatus) {
	switch status {
	case gocron.Success:
		m.outcomes.Store(name, backend.Succeeded)
	case gocron.Fail:
		m.outcomes.Store(name, backend.JobFailed)
	}
}

func (m *outcomeMonitor) RecordJobTiming(_, _ time.Time, _ uuid.UUID, _ string, _ []string) {}

func (m *outcomeMonitor) RecordJobTimingWithStatus(
	_, _ time.Time, id uuid.UUID, name string, tags []string, status gocron.JobStatus, _ error,
) {
	m.IncrementJob(id, name, tags, status)
}

// take returns and removes the outcome of a job. It must be called on the job's goroutine, after the job has ended.
func (m *outcomeMonitor) take(name string) backend.Outcome {
	if outcome, ok := m.outcomes.LoadAndDelete(name); ok {
		return outcome.(backend.Outcome)
	}
	if isPanicking() {
		return backend.JobFailed
	}
	return backend.Unknown
}

// isPanicking reports whether the caller is a deferred call during a panic, of which gocron notifies no monitor.
func isPanicking() bool {
	callers := make([]uintptr, 16)
	frames := runtime.CallersFrames(callers[:runtime.Callers(0, callers)])
	for {
		frame, hasMore := frames.Next()
		if frame.Function == "runtime.gopanic" || !hasMore {
			return frame.Function == "runtime.gopanic"
		}
	}
}

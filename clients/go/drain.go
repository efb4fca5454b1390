package tenure

import (
	"context"
	"time"
)

const (
	// An extension is requested this many times per lease, like a renewal of the default lock.
	extensionsPerLease   = 8
	minExtensionInterval = 50 * time.Millisecond
	reportRetryDelay     = 100 * time.Millisecond
)

// reportFailure requests a handover, so that failed work keeps its lock only until the sidecar's drain timeout. ctx
// ends with the work.
func (h *Hold) reportFailure(ctx context.Context) {
	for !h.source.ReportFailure(ctx, h.grant) && time.Now().Before(h.Deadline()) {
		select {
		case <-ctx.Done():
			return
		case <-time.After(reportRetryDelay):
		}
	}
}

// extendDrain keeps the deadline valid while the work stops. The sidecar refuses unless the loss was planned, and never
// extends beyond its drain timeout.
func (h *Hold) extendDrain(ctx context.Context) {
	for ctx.Err() == nil && time.Now().Before(h.Deadline()) {
		sentAt := time.Now()
		remaining, isFinal := h.source.Extend(ctx, h.grant)
		h.mu.Lock()
		// The timer needs no reset: it fires at the old deadline, and is then set for the new one.
		if deadline := sentAt.Add(remaining); remaining > 0 && deadline.After(h.deadline) {
			h.deadline = deadline
		}
		h.mu.Unlock()
		if isFinal {
			return
		}
		select {
		case <-ctx.Done():
		case <-time.After(max(minExtensionInterval, remaining/extensionsPerLease)):
		}
	}
}

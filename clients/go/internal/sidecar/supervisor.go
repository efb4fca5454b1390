package sidecar

import (
	"context"

	"example.com/tenure/clients/go/internal/backend"
)

type supervisorKey struct{}

// supervisor hides the client's pause detection, so that a pause postpones neither a loss nor the overrun handler.
type supervisor struct{ backend.Backend }

// Supervise returns a context whose lock calls are made for a child process, under the name of its program. A child
// cannot check the deadline, so it loses the lock as soon as there is doubt: after a pause, or once the sidecar exits.
func Supervise(ctx context.Context, address, program string) context.Context {
	client := newClient(address, program)
	client.isSupervisor = true
	return context.WithValue(ctx, supervisorKey{}, supervisor{client})
}

// IsJobPod reports whether the pod belongs to a Kubernetes Job. ctx must be that of a hold under Supervise.
func IsJobPod(ctx context.Context) bool {
	source, _ := ctx.Value(supervisorKey{}).(supervisor)
	client, ok := source.Backend.(*Client)
	return ok && client.isJobPod.Load()
}

// For returns the backend for a call: that of Supervise if ctx has one, and otherwise the shared client of the address.
func For(ctx context.Context, address string) backend.Backend {
	if source, ok := ctx.Value(supervisorKey{}).(supervisor); ok {
		return source
	}
	return At(address)
}

package sidecar

import (
	"context"

	"example.com/tenure/clients/go/internal/backend"
)

type supervisorKey struct{}

// Supervise returns a context whose lock calls are made for a child process, under the name of its program. A child
// cannot check the deadline, so no pause postpones its loss beyond that, and it loses the lock once the sidecar exits.
func Supervise(ctx context.Context, address, program string) context.Context {
	client := newClient(address, program)
	client.isSupervisor, client.Rule = true, backend.SupervisorRule
	return context.WithValue(ctx, supervisorKey{}, client)
}

// IsJobPod reports whether the pod belongs to a Kubernetes Job. ctx must be that of a hold under Supervise.
func IsJobPod(ctx context.Context) bool {
	client, ok := ctx.Value(supervisorKey{}).(*Client)
	return ok && client.isJobPod.Load()
}

// For returns the backend for a call: that of Supervise if ctx has one, and otherwise the shared client of the address.
func For(ctx context.Context, address string) backend.Backend {
	if client, ok := ctx.Value(supervisorKey{}).(*Client); ok {
		return client
	}
	return At(address)
}

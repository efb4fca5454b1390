package controller

// This file turns a planned handover into a graceful stop of the manager.

import (
	"context"

	tenure "example.com/tenure/clients/go"
	"example.com/tenure/clients/go/internal/backend"
	"sigs.k8s.io/controller-runtime/pkg/manager"
)

// ConfigureContext is like [Configure], and also makes a planned handover a graceful stop. Pass the context that it
// returns to the manager's Start:
//
//	ctx, err := controller.ConfigureContext(ctrl.SetupSignalHandler(), &options)
//	mgr, err := ctrl.NewManager(ctrl.GetConfigOrDie(), options)
//	err = mgr.Start(ctx)
//
// That context ends with its parent, or when the sidecar begins to hand over a lock of the manager. The manager then
// stops as on SIGTERM, and keeps the lock until its runnables have returned, for at most the sidecar's drain timeout.
// Start returns nil. Exit the process then, because a manager cannot start twice.
func ConfigureContext(parent context.Context, options *manager.Options) (context.Context, error) {
	ctx, stop := context.WithCancelCause(parent)
	if err := configure(ctx, options, stop); err != nil {
		stop(err)
		return nil, err
	}
	return ctx, nil
}

// stopForHandover begins a graceful stop if the hold is being handed over and the application has opted in, and reports
// whether it has. The client extends the deadline meanwhile, and ends a process that outlasts it.
func (l *lock) stopForHandover(hold *tenure.Hold) bool {
	loss := hold.Err()
	if l.stop == nil || backend.CauseOf(loss) != backend.HandedOver {
		return false
	}
	l.stop(loss)
	return true
}

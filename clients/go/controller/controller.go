// Package controller elects the manager of a Kubernetes operator by the lock of its tenure sidecar. Unlike a Lease that
// each manager judges by its own clock, that lock has one holder at a time.
package controller

import (
	"context"
	"fmt"
	"time"

	tenure "example.com/tenure/clients/go"
	"sigs.k8s.io/controller-runtime/pkg/manager"
)

// How long the sidecar may take to answer when the operator starts beside it.
const startTimeout = time.Minute

// Configure lets the sidecar of this pod say whether the manager leads. Call it before the manager is made:
//
//	options := ctrl.Options{Scheme: scheme}
//	if err := controller.Configure(&options); err != nil { … }
//	mgr, err := ctrl.NewManager(ctrl.GetConfigOrDie(), options)
//
// It sets the lock, and durations that fit its lease. It also lets the manager wait for all reconcilers when it
// stops: then the next pod leads at once, and not before they have ended. When Start returns an error, end the process,
// as with any leader election. A process that is still there at the end of the lease is ended.
//
// Prefer [ConfigureContext]. With Configure, a planned handover does not wait for the reconcilers.
func Configure(options *manager.Options) error {
	return configure(context.Background(), options, nil)
}

func configure(managed context.Context, options *manager.Options, stop context.CancelCauseFunc) error {
	ctx, cancel := context.WithTimeout(managed, startTimeout)
	defer cancel()
	lock := new(tenure.Lock)
	lease, err := lock.LeaseDuration(ctx)
	if err != nil {
		return fmt.Errorf("cannot read the lease duration from the sidecar: %w", err)
	}
	// After a renewal, the manager waits for retry, tries for renew, and needs as long as retry to end.
	retry, renew, validity := lease/12, lease/4, lease/2
	wait := time.Duration(-1)
	resourceLock := newLock(managed, lock, retry+renew+retry, retry+renew, stop)
	options.BaseContext = withLock(options.BaseContext, resourceLock)
	options.LeaderElection = true
	options.LeaderElectionResourceLockInterface = resourceLock
	options.LeaderElectionReleaseOnCancel = true
	options.RetryPeriod, options.RenewDeadline, options.LeaseDuration = &retry, &renew, &validity
	options.GracefulShutdownTimeout = &wait
	return nil
}

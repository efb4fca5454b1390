package controller

import (
	"cmp"
	"context"
	"fmt"
	"reflect"

	tenure "example.com/tenure/clients/go"
	"github.com/go-logr/logr"
	"sigs.k8s.io/controller-runtime/pkg/manager"
)

// Spread lets each controller run in one pod, but not all of them in the same. Add the controllers to the manager that it
// returns, and start that one:
//
//	mgr, err := ctrl.NewManager(ctrl.GetConfigOrDie(), options)
//	mgr = controller.Spread(mgr, "controllers")
//
// A controller runs while this process has the lock with its name: controllers/configmap. What is no controller runs
// where the manager leads, so call [Configure], too. When a lock is lost, Start returns an error, and the process has to
// end, because no controller starts twice. With [ConfigureContext], a planned handover stops the manager without an error.
func Spread(mgr manager.Manager, set string) manager.Manager { return spreading{mgr, set} }

type spreading struct {
	manager.Manager
	set string
}

// elected is what all controllers have, and other runnables do not.
type elected interface {
	manager.Runnable
	manager.LeaderElectionRunnable
	GetLogger() logr.Logger
}

func (s spreading) Add(runnable manager.Runnable) error {
	controller, isController := runnable.(elected)
	if !isController || !controller.NeedLeaderElection() {
		return s.Manager.Add(runnable)
	}
	// The type is internal to controller-runtime, but its field is not.
	name := reflect.Indirect(reflect.ValueOf(runnable)).FieldByName("Name")
	if name.Kind() != reflect.String || name.String() == "" {
		return fmt.Errorf("tenure: %T has no name from which to derive a lock name", runnable)
	}
	return s.Manager.Add(&locked{controller, tenure.Lock{Name: s.set + "/" + name.String()}})
}

// locked is a controller that waits for its lock.
type locked struct {
	controller manager.Runnable
	lock       tenure.Lock
}

// NeedLeaderElection says that it starts in each pod.
func (l *locked) NeedLeaderElection() bool { return false }

func (l *locked) Start(ctx context.Context) error {
	running, stop := context.WithCancel(ctx)
	defer stop()
	var lost error
	err := l.lock.Run(running, func(held context.Context, hold *tenure.Hold) error {
		err := l.controller.Start(context.WithValue(held, holdKey{}, hold))
		if ctx.Err() == nil && held.Err() != nil {
			if leadership, ok := ctx.Value(lockKey{}).(*lock); !ok || !leadership.stopForHandover(hold) {
				lost = fmt.Errorf("%w: %s", context.Cause(held), l.lock.Name)
			}
			stop()
		}
		return err
	})
	return cmp.Or(lost, err)
}

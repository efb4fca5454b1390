// Command driver is a manager with a task that writes to the file JOURNAL all the time: its token, its process, the
// time and its sidecar. For each name in CONTROLLERS, a controller does the same in JOURNAL-NAME. It asks nothing of
// API_SERVER.
// With ENDING, it uses ConfigureContext, and each task needs that long to end.
package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"example.com/tenure/clients/go/controller"
	"github.com/go-logr/logr/funcr"
	"k8s.io/client-go/rest"
	ctrl "sigs.k8s.io/controller-runtime"
	runtime "sigs.k8s.io/controller-runtime/pkg/controller"
	"sigs.k8s.io/controller-runtime/pkg/manager"
	"sigs.k8s.io/controller-runtime/pkg/metrics/server"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
)

// What the task needs to end. The next manager must not begin before that.
var ending = 300 * time.Millisecond

func main() {
	say := func(prefix, args string) { fmt.Fprintln(os.Stderr, prefix, args) }
	ctrl.SetLogger(funcr.New(say, funcr.Options{}))
	if err := run(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func run() error {
	options := manager.Options{Metrics: server.Options{BindAddress: "0"}}
	options.BaseContext = func() context.Context { return context.WithValue(context.Background(), baseKey{}, true) }
	ctx, err := configure(ctrl.SetupSignalHandler(), &options)
	if err != nil {
		return err
	}
	mgr, err := manager.New(&rest.Config{Host: os.Getenv("API_SERVER")}, options)
	if err != nil {
		return err
	}
	mgr = controller.Spread(mgr, "controllers")
	task, err := taskOf(os.Getenv("JOURNAL"))
	if err != nil {
		return err
	}
	if err := mgr.Add(manager.RunnableFunc(task)); err != nil {
		return err
	}
	if err := mgr.Add(manager.RunnableFunc(failOnSignal())); err != nil {
		return err
	}
	for _, name := range strings.Fields(os.Getenv("CONTROLLERS")) {
		if err := addController(mgr, name); err != nil {
			return err
		}
	}
	return mgr.Start(ctx)
}

// failOnSignal returns a task that fails on SIGUSR1.
func failOnSignal() func(context.Context) error {
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, syscall.SIGUSR1)
	return func(ctx context.Context) error {
		select {
		case <-signals:
			return errors.New("the task has failed")
		case <-ctx.Done():
			return nil
		}
	}
}

// baseKey marks the application's own base context, which must reach every task.
type baseKey struct{}

func configure(ctx context.Context, options *manager.Options) (_ context.Context, err error) {
	if os.Getenv("ENDING") == "" {
		return ctx, controller.Configure(options)
	}
	if ending, err = time.ParseDuration(os.Getenv("ENDING")); err != nil {
		return nil, err
	}
	return controller.ConfigureContext(ctx, options)
}

// addController adds one that has a single thing to reconcile, for as long as it may.
func addController(mgr manager.Manager, name string) error {
	task, err := taskOf(os.Getenv("JOURNAL") + "-" + name)
	if err != nil {
		return err
	}
	reconciler := reconcile.Func(func(ctx context.Context, _ reconcile.Request) (reconcile.Result, error) {
		return reconcile.Result{}, task(ctx)
	})
	added, err := runtime.New(name, mgr, runtime.Options{Reconciler: reconciler})
	if err != nil {
		return err
	}
	return watchOneRequest(added)
}

func taskOf(path string) (func(context.Context) error, error) {
	journal, err := os.OpenFile(path, os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o600)
	return func(ctx context.Context) error {
		hold, err := controller.HoldFrom(ctx)
		if err != nil {
			return err
		}
		if ctx.Value(baseKey{}) == nil {
			return errors.New("the base context was replaced")
		}
		pod := os.Getenv("TENURE_URL")
		write := func() { fmt.Fprintln(journal, hold.Token(), os.Getpid(), time.Now().UnixNano(), pod) }
		for ; ctx.Err() == nil; time.Sleep(5 * time.Millisecond) {
			write()
		}
		for end := time.Now().Add(ending); time.Now().Before(end); time.Sleep(5 * time.Millisecond) {
			write()
		}
		fmt.Println("finished", hold.Token(), hold.Name())
		return nil
	}, err
}

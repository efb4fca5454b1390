// Command example is a small operator. In each ConfigMap with the label "measure", it notes how many bytes that holds.
package main

import (
	"context"
	"os"
	"strconv"
	"time"

	"example.com/tenure/clients/go/controller"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/selection"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/log/zap"
)

const annotation = "example.com/bytes"

func main() {
	ctrl.SetLogger(zap.New(zap.UseDevMode(true)))
	if err := run(); err != nil {
		ctrl.Log.Error(err, "ends")
		os.Exit(1)
	}
}

func run() error {
	measured, err := labels.NewRequirement("measure", selection.Exists, nil)
	if err != nil {
		return err
	}
	options := ctrl.Options{Cache: cache.Options{
		DefaultNamespaces:    map[string]cache.Config{os.Getenv("NAMESPACE"): {}},
		DefaultLabelSelector: labels.NewSelector().Add(*measured),
	}}
	options.Metrics.BindAddress = "0" // The example serves no metrics.
	ctx, err := controller.ConfigureContext(ctrl.SetupSignalHandler(), &options)
	if err != nil {
		return err
	}
	manager, err := ctrl.NewManager(ctrl.GetConfigOrDie(), options)
	if err != nil {
		return err
	}
	operator := ctrl.NewControllerManagedBy(manager).For(&corev1.ConfigMap{})
	if err := operator.Complete(measurer{manager.GetClient()}); err != nil {
		return err
	}
	return manager.Start(ctx)
}

type measurer struct{ client.Client }

func (m measurer) Reconcile(ctx context.Context, request ctrl.Request) (ctrl.Result, error) {
	hold, err := controller.HoldFrom(ctx)
	if err != nil {
		return ctrl.Result{}, err
	}
	ctrl.LoggerFrom(ctx).Info("reconciles", "token", hold.Token())
	// So that the log always shows who is at work.
	again := ctrl.Result{RequeueAfter: 100 * time.Millisecond}
	var object corev1.ConfigMap
	if err := m.Get(ctx, request.NamespacedName, &object); err != nil {
		return ctrl.Result{}, client.IgnoreNotFound(err)
	}
	bytes := 0
	for _, text := range object.Data {
		bytes += len(text)
	}
	if object.Annotations[annotation] == strconv.Itoa(bytes) {
		return again, nil
	}
	// The patch includes the resourceVersion, so the API server rejects it if the object has changed since it was read.
	before := client.MergeFromWithOptions(object.DeepCopy(), client.MergeFromWithOptimisticLock{})
	if object.Annotations == nil {
		object.Annotations = map[string]string{}
	}
	object.Annotations[annotation] = strconv.Itoa(bytes)
	if err := m.Patch(ctx, &object, before); err != nil {
		return ctrl.Result{}, err
	}
	return again, nil
}

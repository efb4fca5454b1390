package main

import (
	"reflect"

	"sigs.k8s.io/controller-runtime/pkg/controller"
	"sigs.k8s.io/controller-runtime/pkg/handler"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
	"sigs.k8s.io/controller-runtime/pkg/source"
)

// watchOneRequest enqueues a single request when the controller starts. It uses reflection because the signatures
// of Watch and source.Func differ between the supported versions of controller-runtime.
func watchOneRequest(target controller.Controller) error {
	enqueue := reflect.MakeFunc(reflect.TypeOf(source.Func(nil)), func(parameters []reflect.Value) []reflect.Value {
		for _, parameter := range parameters {
			if add := parameter.MethodByName("Add"); add.IsValid() {
				add.Call([]reflect.Value{reflect.ValueOf(reconcile.Request{})})
			}
		}
		return []reflect.Value{reflect.Zero(reflect.TypeFor[error]())}
	})
	watch, arguments := reflect.ValueOf(target.Watch), []reflect.Value{enqueue}
	if watch.Type().IsVariadic() {
		arguments = append(arguments, reflect.ValueOf(handler.Funcs{}))
	}
	err, _ := watch.Call(arguments)[0].Interface().(error)
	return err
}

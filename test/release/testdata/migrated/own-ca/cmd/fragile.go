package main

import (
	"context"

	ctrl "sigs.k8s.io/controller-runtime"

	notesv1 "example.org/memo/api/v1"
)

// fragile is a defaulter and a reconciler that do nothing, unless --panic-in names them.
type fragile struct{}

func (fragile) Default(_ context.Context, memo *notesv1.Memo) error {
	if *panicIn == "webhook" && memo.Spec.Text != "milk" {
		panic("no milk")
	}
	return nil
}

func (fragile) Reconcile(_ context.Context, memo *notesv1.Memo) (ctrl.Result, error) {
	if *panicIn == "reconciler" && memo.Spec.Text != "milk" {
		panic("no milk")
	}
	return ctrl.Result{}, nil
}

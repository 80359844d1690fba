// Package old is written for controller-runtime v0.22, and has one of each place that needs an edit since.
package old

import (
	"context"

	corev1 "k8s.io/api/core/v1"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/builder"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllertest"
	"sigs.k8s.io/controller-runtime/pkg/recorder"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"
	"sigs.k8s.io/controller-runtime/pkg/webhook/conversion"

	toolscache "k8s.io/client-go/tools/cache"
	"k8s.io/client-go/tools/record"
)

func setup(mgr ctrl.Manager, d admission.CustomDefaulter) error {
	conversion.NewWebhookHandler(mgr.GetScheme())         // want GetConverterRegistry
	informer := controllertest.FakeInformer{Synced: true} // want NewFakeInformer
	informer.Synced = false                               // want NewFakeInformer
	b := ctrl.NewWebhookManagedBy(mgr).For(&corev1.Pod{}) // want mgr, &corev1.Pod
	b.WithDefaulter(d)                                    // want WithCustomDefaulter
	return b.WithCustomPath("/pods").Complete()           // want WithDefaulterCustomPath
}

type writer interface {
	Create(context.Context, client.Object, client.Object, ...client.SubResourceCreateOption) error
	Update(context.Context, client.Object, ...client.SubResourceUpdateOption) error
	Patch(context.Context, client.Object, client.Patch, ...client.SubResourcePatchOption) error
}

type provider interface {
	GetEventRecorderFor(string) record.EventRecorder
}

type registration interface{ HasSynced() bool }

var _ client.StatusWriter = writer(nil)                               // want SubResourceApplyOption
var _ recorder.Provider = provider(nil)                               // want GetEventRecorder
var _ toolscache.ResourceEventHandlerRegistration = registration(nil) // want HasSyncedChecker
var _ *builder.WebhookBuilder                                         // want where T is your API type

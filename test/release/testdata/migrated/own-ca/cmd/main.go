// This operator issues its own certificate in a first manager, and has no handler for SIGTERM.
package main

import (
	"context"
	"flag"

	"k8s.io/apimachinery/pkg/runtime"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"
	clientgoscheme "k8s.io/client-go/kubernetes/scheme"
	"k8s.io/klog/v2"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/manager"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
	"sigs.k8s.io/controller-runtime/pkg/webhook"

	notesv1 "example.org/memo/api/v1"
	"example.org/memo/internal/controller"
	webhookv1 "example.org/memo/internal/webhook/v1"
)

var (
	scheme  = runtime.NewScheme()
	certDir = flag.String("webhook-cert-path", "/certificate", "where the Secret is mounted")
	useKlog = flag.Bool("klog", true, "log with klog, instead of not at all")
	panicIn = flag.String("panic-in", "", "the part that panics for any text but the sample's: webhook or reconciler")
)

func main() {
	flag.Parse()
	if *useKlog {
		ctrl.SetLogger(klog.Background())
	}
	utilruntime.Must(clientgoscheme.AddToScheme(scheme))
	utilruntime.Must(notesv1.AddToScheme(scheme))

	runFirstManager()

	server := webhook.NewServer(webhook.Options{CertDir: *certDir})
	mgr, err := ctrl.NewManager(ctrl.GetConfigOrDie(), ctrl.Options{Scheme: scheme, WebhookServer: server})
	utilruntime.Must(err)
	utilruntime.Must((&controller.MemoReconciler{Client: mgr.GetClient(), Scheme: scheme}).SetupWithManager(mgr))
	utilruntime.Must(ctrl.NewControllerManagedBy(mgr).For(&notesv1.Memo{}).Named("fragile").
		Complete(reconcile.AsReconciler(mgr.GetClient(), fragile{})))
	utilruntime.Must(ctrl.NewWebhookManagedBy(mgr, &notesv1.Memo{}).
		WithValidator(&webhookv1.MemoCustomValidator{}).WithDefaulter(fragile{}).Complete())
	utilruntime.Must(mgr.Start(context.Background()))
}

func runFirstManager() {
	ctx, stop := context.WithCancel(context.Background())
	defer stop()

	mgr, err := ctrl.NewManager(ctrl.GetConfigOrDie(), ctrl.Options{Scheme: scheme})
	utilruntime.Must(err)
	utilruntime.Must(mgr.Add(manager.RunnableFunc(func(ctx context.Context) error {
		waitForMount(issueCertificate(ctx, mgr))
		stop()
		return nil
	})))
	utilruntime.Must(mgr.Start(ctx))
}

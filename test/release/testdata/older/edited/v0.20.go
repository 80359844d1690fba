// This is ../v0.20.go after the edits that wherry migrate lists.
package old

import (
	"context"
	"time"

	"k8s.io/client-go/rest"
	toolscache "k8s.io/client-go/tools/cache"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/controller"
	"sigs.k8s.io/controller-runtime/pkg/log"
)

func unmanaged(mgr ctrl.Manager, options controller.Options) {
	options.DefaultFromConfig(mgr.GetControllerOptions())
	controller.NewUnmanaged("a", options)
	controller.NewTypedUnmanaged[ctrl.Request]("b", options)
}

func warnings(config *rest.Config, logger *log.KubeAPIWarningLogger) {
	log.NewKubeAPIWarningLogger(log.KubeAPIWarningLoggerOptions{})
	config.WarningHandlerWithContext = logger
	rest.SetDefaultWarningHandlerWithContext(logger)
	logger.HandleWarningHeaderWithContext(context.TODO(), 299, "", "text")
}

var _ = cache.Options{
	DefaultWatchErrorHandler: func(ctx context.Context, r *toolscache.Reflector, err error) {
		toolscache.DefaultWatchErrorHandler(ctx, r, err)
	},
}

type informer interface {
	AddEventHandler(toolscache.ResourceEventHandler) (toolscache.ResourceEventHandlerRegistration, error)
	AddEventHandlerWithResyncPeriod(toolscache.ResourceEventHandler, time.Duration) (toolscache.ResourceEventHandlerRegistration, error)
	RemoveEventHandler(toolscache.ResourceEventHandlerRegistration) error
	AddIndexers(toolscache.Indexers) error
	HasSynced() bool
	IsStopped() bool
	AddEventHandlerWithOptions(toolscache.ResourceEventHandler, toolscache.HandlerOptions) (toolscache.ResourceEventHandlerRegistration, error)
	HasSyncedChecker() toolscache.DoneChecker
}

var _ cache.Informer = informer(nil)

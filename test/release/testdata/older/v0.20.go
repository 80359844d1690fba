// This file has one of each place that compiles with controller-runtime v0.20, but not with v0.21.
package old

import (
	"time"

	"k8s.io/client-go/rest"
	toolscache "k8s.io/client-go/tools/cache"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/controller"
	"sigs.k8s.io/controller-runtime/pkg/log"
)

func unmanaged(mgr ctrl.Manager, options controller.Options) {
	controller.NewUnmanaged("a", mgr, options)                    // want remove the argument mgr
	controller.NewTypedUnmanaged[ctrl.Request]("b", mgr, options) // want DefaultFromConfig(mgr.GetControllerOptions())
}

func warnings(config *rest.Config, logger *log.KubeAPIWarningLogger) {
	log.NewKubeAPIWarningLogger(log.Log, log.KubeAPIWarningLoggerOptions{}) // want remove the first argument
	config.WarningHandler = logger                                          // want use WarningHandlerWithContext
	rest.SetDefaultWarningHandler(logger)                                   // want SetDefaultWarningHandlerWithContext
	logger.HandleWarningHeader(299, "", "text")                             // want HandleWarningHeaderWithContext
}

var _ = cache.Options{
	DefaultWatchErrorHandler: func(r *toolscache.Reflector, err error) { // want context.Context
		toolscache.DefaultWatchErrorHandler(r, err) // want pass a context
	},
}

type informer interface {
	AddEventHandler(toolscache.ResourceEventHandler) (toolscache.ResourceEventHandlerRegistration, error)
	AddEventHandlerWithResyncPeriod(toolscache.ResourceEventHandler, time.Duration) (toolscache.ResourceEventHandlerRegistration, error)
	RemoveEventHandler(toolscache.ResourceEventHandlerRegistration) error
	AddIndexers(toolscache.Indexers) error
	HasSynced() bool
	IsStopped() bool
}

var _ cache.Informer = informer(nil) // want AddEventHandlerWithOptions

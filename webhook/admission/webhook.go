// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package admission

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"runtime/debug"
	"sync"

	"github.com/go-logr/logr"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"
	"k8s.io/klog/v2"

	"github.com/wherry-dev/wherry/client/log"
	"github.com/wherry-dev/wherry/internal/testcontract"
	"github.com/wherry-dev/wherry/webhook/admission/metrics"
	"github.com/wherry-dev/wherry/webhook/internal/limits"
)

// errPanic is sent to the user after a panic, because the text of the panic can
// contain secrets.
var errPanic = errors.New("the webhook panicked; see its log")

// Webhook is the HTTP handler for a Handler. Register it with a webhook.Server,
// or use StandaloneWebhook with another server. Do not modify it afterwards,
// and do not copy it.
type Webhook struct {
	// Handler handles the requests. Required.
	Handler Handler

	// RecoverPanic recovers panics of the handler and responds with status 500.
	// Default: true. Otherwise the connection is closed.
	//
	// A recovered panic denies the write. The text of the panic goes only to the log, because it
	// may contain secrets.
	RecoverPanic *bool

	// WithContextFunc derives the handler's context from the context of the
	// HTTP request. Default: the latter is used.
	WithContextFunc func(context.Context, *http.Request) context.Context

	// LogConstructor returns the logger of a request, which the handler finds
	// in its context. base is the webhook's logger. The request is nil for
	// messages that belong to no request. Default: DefaultLogConstructor.
	LogConstructor func(base logr.Logger, req *Request) logr.Logger

	setUp sync.Once
	log   logr.Logger
}

// WithRecoverPanic sets RecoverPanic and returns wh.
func (wh *Webhook) WithRecoverPanic(recoverPanic bool) *Webhook {
	wh.RecoverPanic = &recoverPanic
	return wh
}

// Handle calls the Handler and completes its response. It denies a request with
// an object of more than 256 levels, 1,000,000 values, 400,000 list items or
// 200,000 objects in lists.
func (wh *Webhook) Handle(ctx context.Context, req Request) (response Response) {
	defer func() {
		r := recover()
		if r == nil {
			return
		}
		metrics.WebhookPanics.WithLabelValues().Inc()
		wh.logger(nil).Error(fmt.Errorf("panic: %v", r), testcontract.WebhookPanic,
			"requestID", req.UID, testcontract.StackKey, string(debug.Stack()))
		if wh.RecoverPanic != nil && !*wh.RecoverPanic {
			panic(r)
		}
		for _, report := range utilruntime.PanicHandlers {
			report(log.IntoContext(ctx, logr.Discard()), r) // the default one would log it again
		}
		response = Errored(http.StatusInternalServerError, errPanic)
		response.UID = req.UID
	}()
	logger := wh.logger(&req)
	logger.V(5).Info("Handling an admission request")
	if err := checkLimits(&req); err != nil {
		// Not an HTTP error: under failurePolicy Ignore, that would admit the object unchecked.
		logger.Error(err, "Denied a request without calling the handler")
		response = Errored(http.StatusRequestEntityTooLarge, err)
	} else {
		response = wh.Handler.Handle(log.IntoContext(NewContextWithRequest(ctx, req), logger), req)
	}
	if err := response.Complete(req); err != nil {
		logger.Error(err, "Cannot encode the patches of the response")
		response = Errored(http.StatusInternalServerError, errors.New("unable to encode response"))
		response.UID = req.UID
	}
	return response
}

// logger returns the logger of a request, or the webhook's logger if req is
// nil.
func (wh *Webhook) logger(req *Request) logr.Logger {
	wh.setUp.Do(func() {
		if wh.log.GetSink() == nil {
			wh.log = log.Log.WithName("admission")
		}
	})
	if wh.LogConstructor == nil {
		return DefaultLogConstructor(wh.log, req)
	}
	return wh.LogConstructor(wh.log, req)
}

// DefaultLogConstructor adds the object and the user to base. If req is nil, it
// returns base.
func DefaultLogConstructor(base logr.Logger, req *Request) logr.Logger {
	if req == nil {
		return base
	}
	return base.WithValues(
		"object", klog.KRef(req.Namespace, req.Name),
		"namespace", req.Namespace, "name", req.Name,
		"resource", req.Resource, "user", req.UserInfo.Username,
		"requestID", req.UID,
	)
}

// checkLimits begins with the old object, because no change to the new one helps if the old one is past a limit.
func checkLimits(req *Request) error {
	if err := limits.Check("the old object", req.OldObject.Raw, 1); err != nil {
		return fmt.Errorf("%w; to change or delete the stored object, first %s", err, exclusionAdvice)
	}
	return limits.Check("the object", req.Object.Raw, 1)
}

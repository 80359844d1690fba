// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package admission

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"runtime/debug"
	"sync"

	"github.com/go-logr/logr"
	admissionv1 "k8s.io/api/admission/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"
	"k8s.io/klog/v2"

	"github.com/wherry-dev/wherry/client/log"
	"github.com/wherry-dev/wherry/webhook/admission/metrics"
	"github.com/wherry-dev/wherry/webhook/internal/limits"
	"github.com/wherry-dev/wherry/webhook/review"
)

// maxBody is the maximal size of a review. An object can have 3 MiB, and an
// update contains two of them.
const maxBody = 7 << 20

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
// an object of more than 256 levels, 250,000 values, 100,000 list items or
// 50,000 objects in lists.
func (wh *Webhook) Handle(ctx context.Context, req Request) (response Response) {
	if wh.RecoverPanic == nil || *wh.RecoverPanic {
		defer func() {
			if r := recover(); r != nil {
				metrics.WebhookPanics.WithLabelValues().Inc()
				wh.logger(nil).Error(fmt.Errorf("panic: %v", r), "Observed a panic in an admission webhook",
					"requestID", req.UID, "stack", string(debug.Stack()))
				for _, report := range utilruntime.PanicHandlers {
					report(log.IntoContext(ctx, logr.Discard()), r) // the default one would log it again
				}
				response = Errored(http.StatusInternalServerError, errPanic)
				response.UID = req.UID
			}
		}()
	}
	logger := wh.logger(&req)
	if err := cmp.Or(limits.Check("the object", req.Object.Raw, 1), limits.Check("the old object", req.OldObject.Raw, 1)); err != nil {
		// Not an HTTP error: under failurePolicy Ignore, that would admit the object unchecked.
		logger.Error(err, "Denied a request without calling the handler")
		response = Errored(http.StatusRequestEntityTooLarge, err)
	} else {
		response = wh.Handler.Handle(log.IntoContext(NewContextWithRequest(ctx, req), logger), req)
	}
	if err := response.Complete(req); err != nil {
		logger.Error(err, "Cannot encode the patches of the response")
		response = Errored(http.StatusInternalServerError, errors.New("cannot encode the response"))
		response.UID = req.UID
	}
	return response
}

// ServeHTTP handles an admission review of version v1 or v1beta1. The HTTP
// status is 200, also if the request is rejected. For an invalid request it is
// 400, 408, 413 or 415.
func (wh *Webhook) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	ctx := r.Context()
	if wh.WithContextFunc != nil {
		ctx = wh.WithContextFunc(ctx, r)
	}
	incoming, err := readReview(w, r)
	if err != nil {
		code := review.CodeOf(err)
		wh.logger(nil).Error(err, "Cannot read the admission review", "code", code)
		response := Errored(int32(code), err)
		typeMeta := metav1.TypeMeta{APIVersion: admissionv1.SchemeGroupVersion.String(), Kind: "AdmissionReview"}
		review.Write(w, wh.logger(nil), code, admissionv1.AdmissionReview{TypeMeta: typeMeta, Response: &response.AdmissionResponse})
		return
	}
	response := wh.Handle(ctx, Request{AdmissionRequest: *incoming.Request})
	review.Write(w, wh.logger(nil), http.StatusOK, admissionv1.AdmissionReview{TypeMeta: incoming.TypeMeta, Response: &response.AdmissionResponse})
}

// readReview returns a review with a request. The error is always a
// *review.Refusal.
func readReview(w http.ResponseWriter, r *http.Request) (*admissionv1.AdmissionReview, error) {
	body, err := review.Read(w, r, maxBody)
	if err != nil {
		return nil, err
	}
	incoming := &admissionv1.AdmissionReview{}
	if err := review.Unmarshal(body, incoming, admissionv1.GroupName, "AdmissionReview", "v1", "v1beta1"); err != nil {
		return nil, err
	}
	if incoming.Request == nil {
		return nil, &review.Refusal{Code: http.StatusBadRequest, Reason: "the admission review has no request"}
	}
	return incoming, nil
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

// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package authentication

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"runtime/debug"

	"github.com/go-logr/logr"
	authenticationv1 "k8s.io/api/authentication/v1"
	"k8s.io/apimachinery/pkg/util/json"

	"github.com/wherry-dev/wherry/client/log"
	"github.com/wherry-dev/wherry/internal/testcontract"
	"github.com/wherry-dev/wherry/webhook/internal/limits"
	"github.com/wherry-dev/wherry/webhook/internal/review"
)

// maxBody is the maximal size of a review. A token is sent in an HTTP header,
// so 1 MiB is enough.
const maxBody = 1 << 20

// errPanic is sent to the caller after a panic, because the text of the panic
// can contain the token.
var errPanic = errors.New("the webhook panicked; see its log")

// Webhook is the HTTP handler for a Handler. Register it with a webhook.Server.
// Do not modify it afterwards.
type Webhook struct {
	// Handler reviews the tokens. Required.
	Handler Handler

	// WithContextFunc derives the handler's context from the context of the
	// HTTP request. Default: the latter is used.
	WithContextFunc func(context.Context, *http.Request) context.Context
}

// Handle calls the Handler and completes its response. If the Handler panics,
// the token is not authenticated.
func (wh *Webhook) Handle(ctx context.Context, req Request) (response Response) {
	logger := logger()
	if given, err := logr.FromContext(ctx); err == nil { // for example from WithContextFunc
		logger = given
	}
	logger = logger.WithValues("requestID", req.UID)
	defer func() {
		if r := recover(); r != nil {
			logger.Error(fmt.Errorf("panic: %v", r), "Observed a panic in an authentication webhook", testcontract.StackKey, string(debug.Stack()))
			response = Errored(errPanic)
			response.UID = req.UID
		}
	}()
	response = wh.Handler.Handle(log.IntoContext(ctx, logger), req)
	if err := response.Complete(req); err != nil {
		logger.Error(err, "unable to complete the response")
		return Errored(errors.New("unable to complete the response"))
	}
	return response
}

// ServeHTTP handles a token review of version v1 or v1beta1. The HTTP status is
// 200, also if the token is invalid. For an invalid request it is 400, 408, 413
// or 415.
func (wh *Webhook) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	ctx := r.Context()
	if wh.WithContextFunc != nil {
		ctx = wh.WithContextFunc(ctx, r)
	}
	req, err := read(w, r)
	if err != nil {
		code := review.CodeOf(err)
		logger().Error(err, "Cannot read the token review", "code", code)
		answer(w, code, authenticationv1.SchemeGroupVersion.String(), Errored(err))
		return
	}
	answer(w, http.StatusOK, req.APIVersion, wh.Handle(ctx, req))
}

func read(w http.ResponseWriter, r *http.Request) (Request, error) {
	req := Request{}
	body, err := review.Read(w, r, maxBody)
	if err != nil {
		return req, err
	}
	if err := limits.Check("the review", body, 1); err != nil {
		return req, &review.Refusal{Code: http.StatusRequestEntityTooLarge, Reason: err.Error()}
	}
	if err := json.Unmarshal(body, &req.TokenReview); err != nil {
		return req, fmt.Errorf("couldn't decode the TokenReview: %w", err)
	}
	req.APIVersion, req.Kind = cmp.Or(req.APIVersion, authenticationv1.SchemeGroupVersion.String()), cmp.Or(req.Kind, "TokenReview")
	if req.Spec.Token == "" {
		return req, &review.Refusal{Code: http.StatusBadRequest, Reason: "token is empty"}
	}
	return req, nil
}

func answer(w http.ResponseWriter, status int, apiVersion string, response Response) {
	response.APIVersion, response.Kind = apiVersion, "TokenReview"
	logger().V(5).Info("Answering a token review", "requestID", response.UID, "authenticated", response.Status.Authenticated)
	review.Write(w, logger(), status, response.TokenReview)
}

func logger() logr.Logger { return log.Log.WithName("authentication") }

// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package admission

import (
	"context"
	"errors"

	admissionv1 "k8s.io/api/admission/v1"
)

// Request says which object is written, by whom and how. Handlers must not
// modify its objects.
type Request struct {
	admissionv1.AdmissionRequest
}

type requestKey struct{}

// NewContextWithRequest returns a context with req.
func NewContextWithRequest(ctx context.Context, req Request) context.Context {
	return context.WithValue(ctx, requestKey{}, req)
}

// RequestFromContext returns the request for which a defaulter or validator was
// called, or an error if there is none in ctx.
//
// Treat the request as read-only. If you need a part of it after your webhook has returned, make a
// copy of that part.
func RequestFromContext(ctx context.Context) (Request, error) {
	if req, ok := ctx.Value(requestKey{}).(Request); ok {
		return req, nil
	}
	return Request{}, errors.New("admission.Request not found in context") // programs match this text
}

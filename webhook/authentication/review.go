// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package authentication

import (
	"context"

	authenticationv1 "k8s.io/api/authentication/v1"
)

// Request contains a token and the audiences for which it must be valid.
type Request struct {
	authenticationv1.TokenReview
}

// Response is the response to a Request. Only its status is used.
type Response struct {
	authenticationv1.TokenReview
}

// Complete copies the UID of the request.
func (r *Response) Complete(req Request) error {
	r.UID = req.UID
	return nil
}

// Handler reviews tokens. Several goroutines can call it at the same time.
type Handler interface {
	// Handle handles one request. ctx ends if the API server closes the
	// connection.
	Handle(ctx context.Context, req Request) Response
}

// HandlerFunc is a function that implements Handler.
type HandlerFunc func(context.Context, Request) Response

// Handle calls f.
func (f HandlerFunc) Handle(ctx context.Context, req Request) Response { return f(ctx, req) }

// Authenticated says that the token is valid and belongs to user. reason can be
// empty; the API server ignores it.
func Authenticated(reason string, user authenticationv1.UserInfo) Response {
	return ReviewResponse(true, user, reason)
}

// Unauthenticated says that the token is invalid. The response does not name
// user.
func Unauthenticated(reason string, user authenticationv1.UserInfo) Response {
	return ReviewResponse(false, authenticationv1.UserInfo{}, reason)
}

// Errored says that the token could not be reviewed.
func Errored(err error) Response {
	text := ""
	if err != nil {
		text = err.Error()
	}
	return ReviewResponse(false, authenticationv1.UserInfo{}, text)
}

// ReviewResponse creates a response. audiences are those of the request for
// which the token is valid. Without any, the API server assumes that the
// webhook does not support audiences.
func ReviewResponse(authenticated bool, user authenticationv1.UserInfo, err string, audiences ...string) Response {
	return Response{TokenReview: authenticationv1.TokenReview{Status: authenticationv1.TokenReviewStatus{
		Authenticated: authenticated,
		User:          user,
		Audiences:     audiences,
		Error:         err,
	}}}
}

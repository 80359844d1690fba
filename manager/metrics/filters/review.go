// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package filters

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"time"

	"github.com/go-logr/logr"
	authenticationv1 "k8s.io/api/authentication/v1"
	authorizationv1 "k8s.io/api/authorization/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/runtime/serializer"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/rest"
)

// reviewTimeout limits one review, including retries.
const reviewTimeout = 10 * time.Second

// backoff is the delay between retries.
var backoff = wait.Backoff{Duration: 500 * time.Millisecond, Factor: 1.5, Jitter: 0.2, Steps: 5}

// reviewer sends token reviews and access reviews to the API server.
type reviewer struct {
	authentication, authorization rest.Interface
}

func newReviewer(config *rest.Config, httpClient *http.Client) (*reviewer, error) {
	s := runtime.NewScheme()
	if err := errors.Join(authenticationv1.AddToScheme(s), authorizationv1.AddToScheme(s)); err != nil {
		return nil, err
	}
	codecs := serializer.NewCodecFactory(s).WithoutConversion()
	client := func(gv schema.GroupVersion) (rest.Interface, error) {
		c := rest.CopyConfig(config)
		c.GroupVersion, c.APIPath, c.NegotiatedSerializer = &gv, "/apis", codecs
		c.ContentType, c.AcceptContentTypes = runtime.ContentTypeJSON, runtime.ContentTypeJSON
		return rest.RESTClientForConfigAndClient(c, httpClient)
	}
	authentication, err := client(authenticationv1.SchemeGroupVersion)
	if err != nil {
		return nil, err
	}
	authorization, err := client(authorizationv1.SchemeGroupVersion)
	return &reviewer{authentication, authorization}, err
}

// token returns the user that the token belongs to, or the reason why the token is invalid.
func (r *reviewer) token(ctx context.Context, token string) (identity, error) {
	// From level 8, client-go logs the request and the response, and both have the token.
	ctx = logr.NewContext(ctx, logr.Discard())
	review := &authenticationv1.TokenReview{Spec: authenticationv1.TokenReviewSpec{Token: token}}
	answer := &authenticationv1.TokenReview{}
	err := retryTransient(ctx, func() error {
		return r.authentication.Post().Resource("tokenreviews").Body(review).Do(ctx).Into(answer)
	})
	switch {
	case apierrors.IsBadRequest(err), apierrors.IsInvalid(err), apierrors.IsRequestEntityTooLargeError(err):
		return rejection(err.Error(), token), nil
	case err != nil:
		return identity{}, fmt.Errorf("review the token: %w", err)
	case !answer.Status.Authenticated:
		return rejection(answer.Status.Error, token), nil
	}
	return identity{user: &answer.Status.User}, nil
}

// access reports whether the API server allows the access.
func (r *reviewer) access(ctx context.Context, spec authorizationv1.SubjectAccessReviewSpec) (bool, error) {
	review := &authorizationv1.SubjectAccessReview{Spec: spec}
	answer := &authorizationv1.SubjectAccessReview{}
	err := retryTransient(ctx, func() error {
		return r.authorization.Post().Resource("subjectaccessreviews").Body(review).Do(ctx).Into(answer)
	})
	if err != nil {
		return false, fmt.Errorf("review the access: %w", err)
	}
	return answer.Status.Allowed && !answer.Status.Denied, nil
}

// retryTransient calls do again after transient errors.
func retryTransient(ctx context.Context, do func() error) error {
	var last error
	err := wait.ExponentialBackoffWithContext(ctx, backoff, func(context.Context) (bool, error) {
		last = do()
		return last == nil || !isTransient(last), nil
	})
	if last == nil {
		return err
	}
	return last
}

// isTransient reports whether a retry can succeed.
func isTransient(err error) bool {
	var network net.Error
	return apierrors.IsInternalError(err) || apierrors.IsServerTimeout(err) || apierrors.IsTimeout(err) ||
		apierrors.IsTooManyRequests(err) || apierrors.IsServiceUnavailable(err) || errors.As(err, &network)
}

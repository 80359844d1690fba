// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package finalizers_test

import (
	"context"
	"errors"
	"slices"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/fake"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/examples/guides/v1alpha1"
)

// twoFinalizers is the reconciler of "Several finalizers" in docs/finalizers.md. It records its
// steps instead of managing a real route and DNS record.
type twoFinalizers struct {
	client.Client

	routeErr error // the result of the route's cleanup
	steps    []string
}

func (r *twoFinalizers) sync(ctx context.Context, site *v1alpha1.Site) (ctrl.Result, error) {
	removeRoute := func() error {
		r.steps = append(r.steps, "remove route")
		return r.routeErr
	}
	removeRecord := func() error {
		r.steps = append(r.steps, "remove record")
		return nil
	}

	// Ignore done here, so that a deletion also reaches the second finalizer.
	_, err := keep.Finalizer(ctx, r.Client, site, "web.example.com/route", removeRoute)
	if err != nil {
		return ctrl.Result{}, err
	}

	done, err := keep.Finalizer(ctx, r.Client, site, "web.example.com/dns", removeRecord)
	if done {
		return ctrl.Result{}, err
	}

	r.steps = append(r.steps, "create")
	return ctrl.Result{}, nil
}

// A reconciler that checks done only after its last call adds both finalizers, keeps both while
// the first cleanup fails, and then runs both cleanups without creating anything again.
func TestSeveralFinalizers(t *testing.T) {
	ctx := t.Context()
	scheme := runtime.NewScheme()
	if err := v1alpha1.AddToScheme(scheme); err != nil {
		t.Fatal(err)
	}
	site := &v1alpha1.Site{Namespace: "default", Name: "blog"}
	key := client.ObjectKeyFromObject(site)
	c := fake.NewClientBuilder().WithScheme(scheme).WithObjects(site).Build()

	reconcile := func(name string, routeErr error, wantSteps ...string) {
		t.Helper()
		if err := c.Get(ctx, key, site); err != nil {
			t.Fatalf("%s: %v", name, err)
		}

		r := &twoFinalizers{Client: c, routeErr: routeErr}
		if _, err := r.sync(ctx, site); !errors.Is(err, routeErr) {
			t.Fatalf("%s: error = %v, want %v", name, err, routeErr)
		}
		if !slices.Equal(r.steps, wantSteps) {
			t.Errorf("%s: steps = %q, want %q", name, r.steps, wantSteps)
		}
	}

	reconcile("new Site", nil, "create")
	if err := c.Delete(ctx, site); err != nil {
		t.Fatal(err)
	}
	reconcile("failing cleanup", errors.New("the router is down"), "remove route")
	reconcile("successful cleanup", nil, "remove route", "remove record")

	if err := c.Get(ctx, key, site); !apierrors.IsNotFound(err) {
		t.Errorf("Get after both cleanups = %v, want NotFound; finalizers: %q", err, site.Finalizers)
	}
}

// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package operatortest

import (
	"context"
	"errors"
	"fmt"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/apiutil"
	"github.com/wherry-dev/wherry/internal/schemes"
	"github.com/wherry-dev/wherry/test/internal/deadline"
	"github.com/wherry-dev/wherry/test/operatortest/internal/rehearsal"
)

// testClient is the client of a test. It explains the mistakes of a project, and goes on after them where it can.
type testClient struct {
	client.Client               // with the scheme of the test
	builtIn       client.Client // for the types of k8s.io/api that this scheme lacks
	running       *rehearsal.Rehearsal
	report        *report
}

func newTestClient(running *rehearsal.Rehearsal, scheme *runtime.Scheme, report *report) (*testClient, error) {
	own, err := client.New(running.Config, client.Options{Scheme: scheme})
	if err != nil {
		return nil, err
	}
	builtIn, err := client.New(running.Config, client.Options{Mapper: own.RESTMapper()})
	if err != nil {
		return nil, err
	}
	const strict = metav1.FieldValidationStrict
	return &testClient{client.WithFieldValidation(own, strict), client.WithFieldValidation(builtIn, strict), running, report}, nil
}

// errStaleCRD is added to the refusal of a field that a Go type has.
var errStaleCRD = errors.New("the Go type has a field that its CRD lacks: run make generate")

// send makes a request about obj.
func (c *testClient) send(ctx context.Context, obj runtime.Object, request func(context.Context, client.Client) error) error {
	ctx, cancel := deadline.WithGrace(ctx, deadline.Never) // a webhook may hang
	defer cancel()

	chosen, typed := c.Client, !apiutil.IsNil(obj) && apiutil.FormOf(obj) == apiutil.Typed
	if typed && schemes.Lacks(c.Scheme(), apiutil.DefaultScheme(), obj) {
		c.report.lacksPackage(schemes.PackageOf(obj))
		if schemes.IsBuiltIn(obj) {
			chosen = c.builtIn
		}
	}
	err := c.running.WithOperator(func() error { return request(ctx, chosen) })
	if !typed || err == nil || !strings.Contains(err.Error(), "strict decoding error: unknown field") {
		return err
	}
	if strings.Contains(err.Error(), "conversion webhook") {
		return fmt.Errorf("%w: the versions differ, so convert this field in api/*/*_conversion.go or api/*/*/*_conversion.go", err)
	}
	return fmt.Errorf("%w: %w", err, errStaleCRD)
}

func (c *testClient) Get(ctx context.Context, key client.ObjectKey, obj client.Object, opts ...client.GetOption) error {
	return c.send(ctx, obj, func(ctx context.Context, c client.Client) error { return c.Get(ctx, key, obj, opts...) })
}

func (c *testClient) List(ctx context.Context, list client.ObjectList, opts ...client.ListOption) error {
	return c.send(ctx, list, func(ctx context.Context, c client.Client) error { return c.List(ctx, list, opts...) })
}

func (c *testClient) Create(ctx context.Context, obj client.Object, opts ...client.CreateOption) error {
	return c.send(ctx, obj, func(ctx context.Context, c client.Client) error { return c.Create(ctx, obj, opts...) })
}

func (c *testClient) Update(ctx context.Context, obj client.Object, opts ...client.UpdateOption) error {
	return c.send(ctx, obj, func(ctx context.Context, c client.Client) error { return c.Update(ctx, obj, opts...) })
}

func (c *testClient) Patch(ctx context.Context, obj client.Object, patch client.Patch, opts ...client.PatchOption) error {
	return c.send(ctx, obj, func(ctx context.Context, c client.Client) error { return c.Patch(ctx, obj, patch, opts...) })
}

func (c *testClient) Delete(ctx context.Context, obj client.Object, opts ...client.DeleteOption) error {
	return c.send(ctx, obj, func(ctx context.Context, c client.Client) error { return c.Delete(ctx, obj, opts...) })
}

func (c *testClient) DeleteAllOf(ctx context.Context, obj client.Object, opts ...client.DeleteAllOfOption) error {
	return c.send(ctx, obj, func(ctx context.Context, c client.Client) error { return c.DeleteAllOf(ctx, obj, opts...) })
}

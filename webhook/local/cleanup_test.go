// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package local_test

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"strings"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/go-logr/logr"
	"github.com/go-logr/logr/funcr"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/fake"
	"github.com/wherry-dev/wherry/client/interceptor"
)

// startAndStop starts a runnable, and stops it when it is idle.
func startAndStop(t *testing.T, start func(context.Context) error) (logged string, err error) {
	ctx, cancel := context.WithCancel(logr.NewContext(t.Context(), funcr.New(func(_, line string) { logged += line }, funcr.Options{})))
	defer cancel()
	var running sync.WaitGroup
	running.Go(func() { err = start(ctx) })
	synctest.Wait()
	cancel()
	running.Wait()
	return logged, err
}

func TestConfigurationThatStaysIsReported(t *testing.T) {
	for failure, want := range map[error]string{
		apierrors.NewConflict(schema.GroupResource{}, "things", nil): "changed by someone else",
		apierrors.NewNotFound(schema.GroupResource{}, "things"):      "",
		errors.New("no permission"):                                  "Could not delete",
	} {
		synctest.Test(t, func(t *testing.T) {
			c := interceptor.NewClient(fake.NewClientBuilder().Build(), interceptor.Funcs{
				Delete: func(_ context.Context, _ client.WithWatch, o client.Object, opts ...client.DeleteOption) error {
					same := &metav1.Preconditions{UID: new(o.GetUID()), ResourceVersion: new(o.GetResourceVersion())}
					if got := new(client.DeleteOptions).ApplyOptions(opts).Preconditions; !reflect.DeepEqual(got, same) {
						t.Errorf("deleted with the preconditions %v", got)
					}
					return failure
				},
			})
			logged, err := startAndStop(t, hooks(c, mutating(service(nil))).Start)
			_, atTheEnd, started := strings.Cut(logged, `"127.0.0.1:9443"`)
			if err != nil || !started || !strings.Contains(atTheEnd, want) || (atTheEnd == "") != (want == "") {
				t.Errorf("%v: got %v and the log %s", failure, err, logged)
			}
		})
	}
}

func TestConfigurationThatWasNotWrittenIsNotDeleted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		no := errors.New("no permission")
		c := interceptor.NewClient(fake.NewClientBuilder().WithObjects(mutating(service(nil))).Build(), interceptor.Funcs{
			Patch: func(context.Context, client.WithWatch, client.Object, client.Patch, ...client.PatchOption) error {
				return no
			},
			Delete: func(_ context.Context, _ client.WithWatch, o client.Object, _ ...client.DeleteOption) error {
				t.Errorf("a %T was deleted", o)
				return nil
			},
		})
		_, err := startAndStop(t, hooks(c, mutating(service(nil)), validating(service(nil))).Start)
		if !errors.Is(err, no) {
			t.Errorf("got %v", err)
		}
	})
}

func TestStoppedProcessWritesNothing(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	err := errors.Join(hooks(nil, mutating(service(nil))).Start(ctx), conversions(nil).Start(ctx)) // a write would panic
	if err != nil {
		t.Error(err)
	}
}

func TestSecondDefinitionIsRestoredUnlessThatWouldLoseAChange(t *testing.T) {
	patchWith := func(text string) func(client.Client) error {
		return func(c client.Client) error {
			return c.Patch(context.Background(), definition(t, ""), client.RawPatch(types.MergePatchType, []byte(text)))
		}
	}
	fail := func(client.Client) error { return errors.New("no permission") }
	damage := patchWith(`{"metadata":{"annotations":{"webhook-local/conversion-before":"{"}}}`)
	takeOver := patchWith(`{"spec":{"conversion":{"webhook":{"clientConfig":{"caBundle":null,"url":"https://elsewhere:1/a/b"}}}}}`)
	ours := ourConversion("/convert", `"v1"`)
	for name, test := range map[string]struct {
		request    int // each definition is read and written at the start, and again at the end
		before     func(client.Client) error
		want, says string
	}{
		"read fails at the start":   {3, fail, none, "conversion of " + widgetsName + ": no permission"},
		"damaged at the start":      {3, damage, none, widgetsName + ": annotation"},
		"the first one fails":       {5, fail, none, "Could not restore"},
		"read fails at the end":     {7, fail, ours, "no permission"},
		"damaged at the end":        {7, damage, ours, "annotation"},
		"changed after it was read": {8, takeOver, viaURL, "changed by someone else"},
		"nothing goes wrong":        {0, nil, none, "127.0.0.1:9443"},
	} {
		synctest.Test(t, func(t *testing.T) {
			first := definition(t, none)
			first.SetName("gadgets.example.com")
			kept := fake.NewClientBuilder().WithObjects(first, definition(t, none)).Build()
			c := conversions(interceptor.NewClient(kept, interceptor.Funcs{
				Patch: func(ctx context.Context, c client.WithWatch, o client.Object, p client.Patch, opts ...client.PatchOption) (err error) {
					test.request--
					if test.request == 0 {
						err = test.before(c)
					}
					if err != nil {
						return err
					}
					return c.Patch(ctx, o, p, opts...)
				},
			}))
			c.Definitions = []string{first.GetName(), widgetsName}
			logged, err := startAndStop(t, c.Start)
			if got, _ := conversionOf(t, kept); got != test.want || !strings.Contains(fmt.Sprint(logged, err), test.says) {
				t.Errorf("%s: got %s, %v and the log %s", name, got, err, logged)
			}
		})
	}
}

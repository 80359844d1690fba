// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package database_test

import (
	"context"
	"errors"
	"fmt"
	"math"
	"net/http"
	"reflect"
	"strings"

	"k8s.io/client-go/rest"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/interceptor"
	"github.com/wherry-dev/wherry/examples/database/reconciler"
	"github.com/wherry-dev/wherry/internal/reads"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// noCrash is a number of writes that no reconcile reaches.
const noCrash = math.MaxInt

var errCrash = errors.New("the process has ended")

// faultyOperator runs the example's reconciler for TestNoDataIsLost, one reconcile at a time. Its
// transport simulates crashes, and its client simulates a cache that is behind.
type faultyOperator struct {
	fixture    *dataFixture
	reconciler reconciler.Reconciler
	next       http.RoundTripper

	writesLeft int                      // until the current reconcile crashes
	staleReads bool                     // whether the current reconcile can read outdated objects
	lastRead   map[string]client.Object // the last result of Get, by type and key
}

func newFaultyOperator(f *dataFixture) *faultyOperator {
	o := &faultyOperator{fixture: f, lastRead: map[string]client.Object{}}
	config := rest.CopyConfig(cfg)
	config.Wrap(func(next http.RoundTripper) http.RoundTripper {
		o.next = next
		return o
	})

	c, err := client.NewWithWatch(config, client.Options{Scheme: scheme})
	harness.Must(f, err)
	o.reconciler.Client = interceptor.NewClient(c, interceptor.Funcs{Get: o.get})
	return o
}

// reconcile reconciles the fixture's Database once, and crashes after this many writes.
func (o *faultyOperator) reconcile(crashAfterWrites int, staleReads bool) error {
	o.writesLeft = crashAfterWrites
	o.staleReads = staleReads

	ctx := ctrl.LoggerInto(o.fixture.Context(), ctrl.Log.V(1)) // hides info messages
	key := client.ObjectKeyFromObject(newDatabase(o.fixture.ns))
	_, err := o.reconciler.Reconcile(ctx, ctrl.Request{NamespacedName: key})
	return err
}

// RoundTrip rejects every request after the crash. It also fails the test if the operator writes
// to one of the objects from addForeignObjects.
func (o *faultyOperator) RoundTrip(r *http.Request) (*http.Response, error) {
	if o.writesLeft == 0 {
		return nil, errCrash
	}
	if r.Method != http.MethodGet {
		o.writesLeft--
		if strings.Contains(r.URL.Path, foreignMarker) {
			o.fixture.Errorf("the operator has written to a foreign object: %s %s", r.Method, r.URL.Path)
		}
	}
	return o.next.RoundTrip(r)
}

// get reads from the server. With staleReads, half of the calls return their previous result
// instead, except those that ask to bypass the cache.
func (o *faultyOperator) get(
	ctx context.Context, c client.WithWatch, key client.ObjectKey, obj client.Object, opts ...client.GetOption,
) error {
	id := fmt.Sprintf("%T %s", obj, key)
	if previous := o.lastRead[id]; previous != nil && o.staleReads {
		bypassesCache := reads.GrantLive(ctx)
		if !bypassesCache && o.fixture.random.IntN(2) == 0 {
			// This is *obj = *previous, for any type.
			reflect.ValueOf(obj).Elem().Set(reflect.ValueOf(previous.DeepCopyObject()).Elem())
			return nil
		}
	}

	delete(o.lastRead, id)
	err := c.Get(ctx, key, obj, opts...)
	if err == nil {
		o.lastRead[id] = obj.DeepCopyObject().(client.Object)
	}
	return err
}

// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/client-go/rest"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/apiutil"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// installTwoVersions installs a kind with the versions v1 and v2 until the test ends.
func installTwoVersions(
	t *testing.T, plural, kind string,
) (crd *apiextensionsv1.CustomResourceDefinition, v1, v2 shape) {
	crd = definition(plural, kind)
	second := crd.Spec.Versions[0]
	second.Name, second.Storage = "v2", false
	crd.Spec.Versions = append(crd.Spec.Versions, second)
	install(t, crd.DeepCopy())
	t.Cleanup(func() { must(t, live.Delete(context.Background(), crd)) })

	v1 = shape{widgetKind.GroupVersion().WithKind(kind), apiutil.Unstructured}
	return crd, v1, shape{v1.kind.GroupKind().WithVersion("v2"), apiutil.Unstructured}
}

// startManagerIn runs a manager of one namespace until the test ends.
func startManagerIn(t *testing.T, cfg *rest.Config, ns string) ctrl.Manager {
	options := ctrl.Options{
		Scheme: scheme,
		Cache:  cache.Options{DefaultNamespaces: map[string]cache.Config{ns: {}}},
	}
	options.Metrics.BindAddress = "0"
	options.Controller.SkipNameValidation = new(true)
	mgr, err := ctrl.NewManager(cfg, options)
	must(t, err)
	begin(t, mgr)
	return mgr
}

// slowUntil slows the responses to all requests that are sent before done is set.
type slowUntil struct {
	next http.RoundTripper
	done *atomic.Bool
}

func (s slowUntil) RoundTrip(req *http.Request) (*http.Response, error) {
	response, err := s.next.RoundTrip(req)
	if err == nil && !s.done.Load() {
		response.Body = slowedBody{response.Body}
	}
	return response, err
}

type slowedBody struct{ io.ReadCloser }

func (b slowedBody) Read(p []byte) (int, error) {
	defer time.Sleep(time.Millisecond)
	return b.ReadCloser.Read(p)
}

// formReader is a reconciler that is triggered by one form of a kind, and reads another.
type formReader struct {
	watches, reads shape
	from           client.Reader
	seen           sync.Map // by name, the label "v" that it last read; "" for a missing object
}

func (r *formReader) Reconcile(ctx context.Context, req ctrl.Request) (ctrl.Result, error) {
	obj := r.reads.empty()
	err := client.IgnoreNotFound(r.from.Get(ctx, req.NamespacedName, obj))
	if err == nil {
		r.seen.Store(req.Name, obj.GetLabels()["v"])
	}
	return ctrl.Result{}, err
}

// startFormReader runs a controller. The watch of the form that it reads is the slower one.
func startFormReader(t *testing.T, ns string, watches, reads shape) *formReader {
	// Only the informer that starts first gets the slow responses.
	cfg, readIsCached := rest.CopyConfig(config), new(atomic.Bool)
	cfg.Wrap(func(next http.RoundTripper) http.RoundTripper { return slowUntil{next, readIsCached} })
	mgr := startManagerIn(t, cfg, ns)
	_, err := mgr.GetCache().GetInformer(t.Context(), reads.empty())
	must(t, err)
	readIsCached.Store(true)

	r := &formReader{watches: watches, reads: reads, from: mgr.GetCache()}
	must(t, ctrl.NewControllerManagedBy(mgr).For(watches.empty()).Complete(r))
	eventually(t, timeout, "the controller has started", func() bool {
		_, reconciled := r.seen.Load("first")
		return reconciled
	})
	return r
}

// A controller may watch a kind in one form or version and read it in another, whose cache lags
// behind. It must still see every change.
func TestChangesAreReconciledInEachPairOfForms(t *testing.T) {
	_, v1, v2 := installTwoVersions(t, "sprockets", "Sprocket")
	groups := map[string][]shape{"forms": shapes(configMapKind), "versions": {v1, v2}}

	for name, forms := range groups {
		t.Run(name, func(t *testing.T) {
			ns, ctx := namespace(t), t.Context()
			must(t, live.Create(ctx, forms[0].object(ns, "first"))) // startFormReader waits for it
			var readers []*formReader
			for _, watches := range forms {
				for _, reads := range forms {
					if watches != reads {
						readers = append(readers, startFormReader(t, ns, watches, reads))
					}
				}
			}

			// Each change is of another object, so that no later event makes up for a lost one.
			changeAllAndAwait := func(value string, change func(client.Object) error) {
				for n := range formChanges {
					must(t, change(forms[0].object(ns, fmt.Sprint(n), "v", value)))
				}
				harness.Eventually(t, fmt.Sprintf("reconciles that read the label %q", value), func() error {
					return lostChanges(readers, value)
				})
			}
			changeAllAndAwait("created", func(obj client.Object) error { return live.Create(ctx, obj) })
			changeAllAndAwait("updated", func(obj client.Object) error {
				return live.Patch(ctx, obj, client.Merge)
			})
			changeAllAndAwait("", func(obj client.Object) error { return live.Delete(ctx, obj) })
		})
	}
}

// formChanges is the number of objects that are changed. Their names are 0, 1, and so on.
const formChanges = 100

// lostChanges returns an error for each reader that has not read this label value of all objects.
func lostChanges(readers []*formReader, value string) (err error) {
	for _, r := range readers {
		lost := 0
		for n := range formChanges {
			if got, _ := r.seen.Load(fmt.Sprint(n)); got != value {
				lost++
			}
		}
		if lost > 0 {
			err = errors.Join(err, fmt.Errorf("watch %s %s, read %s: %d changes are lost",
				r.watches, r.watches.kind.Version, r.reads, lost))
		}
	}
	return err
}

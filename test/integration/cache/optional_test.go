// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache_test

import (
	"fmt"
	"testing"

	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/types"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/builder"
	"github.com/wherry-dev/wherry/controller/handler"
	"github.com/wherry-dev/wherry/internal/expect"
)

// An optional watch stops when its API version is no longer served. The objects still exist then,
// so other handlers of the same informer must get no delete event until an object is really
// deleted.
func TestOptionalVersionIsNoLongerServed(t *testing.T) {
	t.Parallel() // it waits most of the time
	crd, v1, v2 := installTwoVersions(t, "flanges", "Flange")
	ns, ctx := namespace(t), t.Context()
	serveV2 := func(served bool) {
		patch := fmt.Appendf(nil, `[{"op":"replace","path":"/spec/versions/1/served","value":%t}]`, served)
		must(t, live.Patch(ctx, crd, client.RawPatch(types.JSONPatchType, patch)))
	}
	must(t, live.Create(ctx, v1.object(ns, "one", "of", ns))) // with the label of=ns

	mgr := startManagerIn(t, config, ns)
	err := builder.ControllerManagedBy(mgr).
		Named("optional").
		Watches(v2.empty(), &handler.EnqueueRequestForObject{}, builder.Optional).
		Complete(counted(nil)) // the reconciles do not matter
	must(t, err)
	events := recordEvents(t, mgr, v2, client.MatchingLabels{"of": ns})
	want(t, "at the start", events.take(t, 1), "add "+ns+"/one")

	serveV2(false)
	eventually(t, resumes, "reads no longer find v2", func() bool {
		return meta.IsNoMatchError(mgr.GetCache().List(ctx, v2.list()))
	})
	expect.Equal(t, "events while the object exists", events.take(t, 0), nil)

	// A deletion in the meantime is reported when v2 is back.
	must(t, live.Delete(ctx, v1.object(ns, "one")))
	serveV2(true)
	want(t, "when the version is back", events.take(t, 1), "delete "+ns+"/one")
}

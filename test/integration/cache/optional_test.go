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
)

func TestOptionalVersionIsNoLongerServed(t *testing.T) {
	t.Parallel() // it waits most of the time
	crd, v1, v2 := installTwoVersions(t, "flanges", "Flange")
	ns, ctx := namespace(t), t.Context()
	serveV2 := func(served bool) {
		patch := fmt.Appendf(nil, `[{"op":"replace","path":"/spec/versions/1/served","value":%t}]`, served)
		must(t, live.Patch(ctx, crd, client.RawPatch(types.JSONPatchType, patch)))
	}
	must(t, live.Create(ctx, v1.object(ns, "one", "of", ns)))

	mgr := managerIn(t, config, ns)
	must(t, builder.ControllerManagedBy(mgr).Named("optional").
		Watches(v2.object("", ""), &handler.EnqueueRequestForObject{}, builder.Optional).Complete(counted(nil)))
	other := recordEvents(t, mgr, v2, client.MatchingLabels{"of": ns})
	want(t, "at the start", other.take(t, 1), "add "+ns+"/one")

	serveV2(false)
	eventually(t, resumes, "reads still find the version", func() bool { return meta.IsNoMatchError(mgr.GetCache().List(ctx, v2.list())) })
	want(t, "while the object exists", other.take(t, 0))

	must(t, live.Delete(ctx, v1.object(ns, "one")))
	serveV2(true)
	want(t, "when the version is back", other.take(t, 1), "delete "+ns+"/one")
}

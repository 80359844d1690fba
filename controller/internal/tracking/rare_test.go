// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package tracking_test

import (
	"context"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/internal/reads"
)

// omitName is a List option that leaves out one object, as keep does with the children that it wants.
type omitName string

func (omitName) ApplyToList(*client.ListOptions)   {}
func (o omitName) Omits(key client.ObjectKey) bool { return key.Name == string(o) }

// A live List for rare objects needs no request while the watch shows only the objects that it omits.
func TestListOfOnlyOmittedObjectsIsSkipped(t *testing.T) {
	withFixture(t, uncachedSecrets(), func(f *fixture) {
		set := map[string]string{"set": "a"}
		f.server.Put(labeledSecret("wanted", "1", set))
		f.startTracking(func(ctx context.Context, req reconcile.Request) error {
			list := f.listSecrets(client.InNamespace("ns"), client.MatchingLabels(set), omitName("wanted"))
			return list(reads.ForRareObjects(ctx), req)
		})
		wantLists := func(when string, want int) {
			f.Helper()
			f.wantReconciled(when, "a")
			expect.Equal(f, "Lists "+when, f.server.Count("LIST secrets ns"), want)
			f.server.Forget()
		}
		f.wantReconciled("at the start", "a") // with a List, if it runs before the watch is open
		f.server.Forget()

		f.server.Put(labeledSecret("wanted", "2", set))
		wantLists("with only the omitted Secret", 0)

		f.server.Put(labeledSecret("unwanted", "1", set))
		wantLists("with another Secret", 1)

		f.server.Remove("secrets", "ns", "unwanted")
		wantLists("after its deletion", 0)

		f.server.Refuse("secrets", apierrors.NewServiceUnavailable("no watch"))
		f.server.Cut("secrets")
		time.Sleep(time.Second)
		f.server.Put(&corev1.Pod{Namespace: "ns", Name: "a", Labels: set})
		wantLists("while no watch is open", 1)
	})
}

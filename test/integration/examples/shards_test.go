// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package examples_test

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/ptr"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// Three processes share eight shards, as in "make run-shards". When one stops, the others take over
// its shards, so all ReplicaSets are still reconciled.
func TestShardedReplicaSet(t *testing.T) {
	const namespaces = 10
	flags := []string{"--shards=8", "--webhook-port=-1"} // -1 turns the webhooks off
	first := startExample(t, "replicaset", flags...)
	second := startExample(t, "replicaset", flags...)
	third := startExample(t, "replicaset", flags...)
	first.awaitShardsPerProcess(2, 3, 3)

	var sets []*appsv1.ReplicaSet
	for i := range namespaces {
		sets = append(sets, createNamespaceWithReplicaSet(t, fmt.Sprint(i, "-team"), 2))
	}
	first.awaitPodsOfAllShards(2 * namespaces)

	third.stopGracefully()
	first.awaitShardsPerProcess(4, 4)

	scaleToThree := client.RawPatch(types.MergePatchType, []byte(`{"spec":{"replicas":3}}`))
	for _, set := range sets {
		harness.Must(t, live.Patch(t.Context(), set, scaleToThree))
	}
	first.awaitPodsOfAllShards(3 * namespaces)

	first.stopGracefully()
	second.stopGracefully()
}

// createNamespaceWithReplicaSet returns the new ReplicaSet. Its pods have the label app=sharded.
func createNamespaceWithReplicaSet(t *testing.T, namespace string, replicas int32) *appsv1.ReplicaSet {
	t.Helper()
	harness.Must(t, live.Create(t.Context(), &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: namespace}}))

	labels := map[string]string{"app": "sharded"}
	set := &appsv1.ReplicaSet{ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: "web"}}
	set.Spec.Replicas = &replicas
	set.Spec.Selector = &metav1.LabelSelector{MatchLabels: labels}
	set.Spec.Template.Labels = labels
	set.Spec.Template.Spec.Containers = []corev1.Container{{Name: "web", Image: "example.com/web:1"}}
	harness.Must(t, live.Create(t.Context(), set))
	return set
}

// awaitShardsPerProcess waits until the processes hold these numbers of shards, in ascending order.
// It fails early if p exits.
func (p *program) awaitShardsPerProcess(want ...int) {
	p.Helper()
	p.eventually("the shards are divided", func() error {
		var leases coordinationv1.LeaseList
		ofShards := client.HasLabels{"shards.wherry.dev/shard"}
		if err := live.List(p.Context(), &leases, client.InNamespace("default"), ofShards); err != nil {
			return err
		}

		// Each shard has a Lease, whose holder begins with the process's identity and a slash.
		shardsByProcess := map[string]int{}
		for _, lease := range leases.Items {
			if holder := ptr.Deref(lease.Spec.HolderIdentity, ""); holder != "" {
				process, _, _ := strings.Cut(holder, "/")
				shardsByProcess[process]++
			}
		}
		if got := slices.Sorted(maps.Values(shardsByProcess)); !slices.Equal(got, want) {
			return fmt.Errorf("got %v shards per process, want %v", got, want)
		}
		return nil
	})
}

// awaitPodsOfAllShards waits until this many pods have the label app=sharded. It fails early if p
// exits.
func (p *program) awaitPodsOfAllShards(want int) {
	p.Helper()
	p.eventually("all ReplicaSets have their pods", func() error {
		var pods corev1.PodList
		if err := live.List(p.Context(), &pods, client.MatchingLabels{"app": "sharded"}); err != nil {
			return err
		}
		if len(pods.Items) != want {
			return fmt.Errorf("got %d pods, want %d", len(pods.Items), want)
		}
		return nil
	})
}

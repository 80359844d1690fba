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
	"k8s.io/utils/ptr"

	"github.com/wherry-dev/wherry/client"
)

// shardsOfReplicas returns how many of the 8 shards each replica has, in ascending order.
func shardsOfReplicas(t *testing.T) ([]int, error) {
	var leases coordinationv1.LeaseList
	if err := live.List(t.Context(), &leases, client.InNamespace("default"), client.HasLabels{"shards.wherry.dev/shard"}); err != nil {
		return nil, err
	}
	owned := map[string]int{}
	for _, l := range leases.Items {
		if holder := ptr.Deref(l.Spec.HolderIdentity, ""); holder != "" {
			replica, _, _ := strings.Cut(holder, "/")
			owned[replica]++
		}
	}
	return slices.Sorted(maps.Values(owned)), nil
}

// TestShardedReplicaSet runs three replicas that share eight shards, as `make run-shards` does, and stops one.
func TestShardedReplicaSet(t *testing.T) {
	var all []*program
	for range 3 {
		all = append(all, start(t, "replicaset", "--shards=8", "--webhook-port=-1"))
	}
	divided := func(p *program, want ...int) {
		t.Helper()
		p.eventually(fmt.Sprint("the shards are divided as ", want), func() error {
			got, err := shardsOfReplicas(t)
			if err == nil && !slices.Equal(got, want) {
				err = fmt.Errorf("they are divided as %v", got)
			}
			return err
		})
	}
	divided(all[0], 2, 3, 3)
	for i := range 10 {
		ns := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: fmt.Sprint(i, "-team")}}
		labels := map[string]string{"app": "sharded"}
		set := &appsv1.ReplicaSet{
			ObjectMeta: metav1.ObjectMeta{Namespace: ns.Name, Name: "web"},
			Spec: appsv1.ReplicaSetSpec{Replicas: ptr.To[int32](2), Selector: &metav1.LabelSelector{MatchLabels: labels}, Template: corev1.PodTemplateSpec{
				ObjectMeta: metav1.ObjectMeta{Labels: labels},
				Spec:       corev1.PodSpec{Containers: []corev1.Container{{Name: "web", Image: "example.com/web:1"}}},
			}},
		}
		for _, obj := range []client.Object{ns, set} {
			if err := live.Create(t.Context(), obj); err != nil {
				t.Fatal(err)
			}
		}
	}
	havePods := func(p *program, want int) {
		t.Helper()
		p.eventually(fmt.Sprint(want, " pods"), func() error {
			var pods corev1.PodList
			err := live.List(t.Context(), &pods, client.MatchingLabels{"app": "sharded"})
			if err == nil && len(pods.Items) != want {
				err = fmt.Errorf("%d pods", len(pods.Items))
			}
			return err
		})
	}
	havePods(all[0], 20)
	all[2].interrupt()
	divided(all[0], 4, 4)
	for i := range 10 {
		set := &appsv1.ReplicaSet{ObjectMeta: metav1.ObjectMeta{Namespace: fmt.Sprint(i, "-team"), Name: "web"}}
		if err := live.Patch(t.Context(), set, client.RawPatch(client.Merge.Type(), []byte(`{"spec":{"replicas":3}}`))); err != nil {
			t.Fatal(err)
		}
	}
	havePods(all[0], 30)
	all[0].interrupt()
	all[1].interrupt()
}

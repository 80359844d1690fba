// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"context"
	"fmt"
	"testing"

	"github.com/go-logr/logr"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/internal/reads"
)

// dropsPatches leaves out the work of the server.
type dropsPatches struct{ client.Client }

func (dropsPatches) Patch(context.Context, client.Object, client.Patch, ...client.PatchOption) error {
	return nil
}

// BenchmarkLongLists applies a Deployment with many variables, ports and host aliases. The cost is
// linear if the time for an item is the same for both sizes.
func BenchmarkLongLists(b *testing.B) {
	for _, size := range []int{1000, 10_000} {
		b.Run(fmt.Sprint(size), func(b *testing.B) {
			c, site := newSite()
			set := keep.Children{FieldOwner: "site", Kinds: []client.ObjectList{&appsv1.DeploymentList{}}}
			web := &appsv1.Deployment{ObjectMeta: named("web")}
			pod, container := &web.Spec.Template.Spec, corev1.Container{Name: "web"}
			for i := range size {
				container.Env = append(container.Env, corev1.EnvVar{Name: fmt.Sprint("V", i), Value: "$(V0)"})
				container.Ports = append(container.Ports, corev1.ContainerPort{ContainerPort: int32(1 + i)})
				pod.HostAliases = append(pod.HostAliases, corev1.HostAlias{IP: fmt.Sprintf("fd00::%x", i), Hostnames: []string{"a"}})
			}
			pod.Containers = []corev1.Container{container}

			for b.Loop() {
				must(b, set.Apply(b.Context(), dropsPatches{c}, site, web))
			}
			b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N*size), "ns/item")
		})
	}
}

// prunesNothing leaves out the server's deletions, and its searches for retained objects.
type prunesNothing struct{ dropsPatches }

func (prunesNothing) Delete(context.Context, client.Object, ...client.DeleteOption) error { return nil }

func (c prunesNothing) List(ctx context.Context, list client.ObjectList, opts ...client.ListOption) error {
	if reads.GrantLive(ctx) {
		return nil
	}
	return c.Client.List(ctx, list, opts...)
}

// BenchmarkPruneNamespaces prunes half of an owner's Namespaces. The cost is linear if the time and
// the memory grow tenfold with the size.
func BenchmarkPruneNamespaces(b *testing.B) {
	namespaces := func(count int) (all []client.Object) {
		for i := range count {
			all = append(all, &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: fmt.Sprint("team-", i)}})
		}
		return all
	}
	for _, size := range []int{500, 5000} {
		b.Run(fmt.Sprint(size), func(b *testing.B) {
			c, site := newSite()
			site.Finalizers = []string{"example.com/children"}
			set := keep.Children{FieldOwner: "site", Anywhere: true, Kinds: []client.ObjectList{&corev1.NamespaceList{}}}
			must(b, set.Apply(b.Context(), c, site, namespaces(size)...))
			ctx := logr.NewContext(b.Context(), logr.Discard())

			b.ReportAllocs()
			for b.Loop() {
				must(b, set.Apply(ctx, prunesNothing{dropsPatches{c}}, site, namespaces(size/2)...))
			}
		})
	}
}

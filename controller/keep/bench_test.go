// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"context"
	"fmt"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/keep"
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

// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"testing"

	"github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/test/envtest"
)

// TestOwnership checks that the greeter changes and removes only greetings that it wrote. Each case
// edits a new ConfigMap as a user would, and then compares its data.
func TestOwnership(t *testing.T) {
	g := gomega.NewWithT(t)
	env := &envtest.Environment{}
	cfg, err := env.Start()
	g.Expect(err).NotTo(gomega.HaveOccurred())
	t.Cleanup(func() { g.Expect(env.Stop()).To(gomega.Succeed()) })
	c, err := client.New(cfg, client.Options{})
	g.Expect(err).NotTo(gomega.HaveOccurred())

	type data = map[string]string
	for name, test := range map[string]struct {
		edits []string // merge patches of the data, each followed by a reconcile
		want  data
	}{
		"foreign": {
			edits: []string{`{"greeting":"Hi"}`},
			want:  data{"greeting": "Hi"},
		},
		"foreign-empty": {
			edits: []string{`{"greeting":""}`},
			want:  data{"greeting": ""},
		},
		"foreign-with-name": {
			edits: []string{`{"name":"a","greeting":"Hi"}`},
			want:  data{"name": "a", "greeting": "Hi"},
		},
		"taken-over": {
			edits: []string{`{"name":"a"}`, `{"name":null,"greeting":"Hi"}`},
			want:  data{"greeting": "Hi"},
		},
		"own-changed": {
			edits: []string{`{"name":"a"}`, `{"name":"b"}`},
			want:  data{"name": "b", "greeting": "Hello, b!"},
		},
		"own-restored": {
			edits: []string{`{"name":"a"}`, `{"greeting":null}`},
			want:  data{"name": "a", "greeting": "Hello, a!"},
		},
		"own-removed": {
			edits: []string{`{"name":"a"}`, `{"name":null}`},
			want:  nil,
		},
	} {
		t.Run(name, func(t *testing.T) {
			g, ctx := gomega.NewWithT(t), t.Context()
			cm := &corev1.ConfigMap{Namespace: "default", Name: name}
			key := client.ObjectKeyFromObject(cm)
			g.Expect(c.Create(ctx, cm)).To(gomega.Succeed())

			// No manager runs, so the test decides when a reconcile happens.
			req := ctrl.Request{NamespacedName: key}
			for _, edit := range test.edits {
				patch := client.RawPatch(types.MergePatchType, []byte(`{"data":`+edit+`}`))
				g.Expect(c.Patch(ctx, cm, patch)).To(gomega.Succeed())
				g.Expect((&greeter{c}).Reconcile(ctx, req)).To(gomega.BeZero())
			}

			g.Expect(c.Get(ctx, key, cm)).To(gomega.Succeed())
			g.Expect(cm.Data).To(gomega.Equal(test.want))
		})
	}
}

// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"testing"

	"github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/test/envtest"
)

// TestOwnership checks that the greeter changes and removes only greetings that it wrote.
func TestOwnership(t *testing.T) {
	g, env := gomega.NewWithT(t), &envtest.Environment{}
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
		"foreign":           {[]string{`{"greeting":"Hi"}`}, data{"greeting": "Hi"}},
		"foreign-empty":     {[]string{`{"greeting":""}`}, data{"greeting": ""}},
		"foreign-with-name": {[]string{`{"name":"a","greeting":"Hi"}`}, data{"name": "a", "greeting": "Hi"}},
		"taken-over":        {[]string{`{"name":"a"}`, `{"name":null,"greeting":"Hi"}`}, data{"greeting": "Hi"}},
		"own-changed":       {[]string{`{"name":"a"}`, `{"name":"b"}`}, data{"name": "b", "greeting": "Hello, b!"}},
		"own-restored":      {[]string{`{"name":"a"}`, `{"greeting":null}`}, data{"name": "a", "greeting": "Hello, a!"}},
		"own-removed":       {[]string{`{"name":"a"}`, `{"name":null}`}, nil},
	} {
		t.Run(name, func(t *testing.T) {
			g, ctx := gomega.NewWithT(t), t.Context()
			cm := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: name}}
			key := client.ObjectKeyFromObject(cm)
			g.Expect(c.Create(ctx, cm)).To(gomega.Succeed())
			for _, edit := range test.edits {
				g.Expect(c.Patch(ctx, cm, client.RawPatch(types.MergePatchType, []byte(`{"data":`+edit+`}`)))).To(gomega.Succeed())
				g.Expect((&greeter{c}).Reconcile(ctx, ctrl.Request{NamespacedName: key})).To(gomega.BeZero())
			}
			g.Expect(c.Get(ctx, key, cm)).To(gomega.Succeed())
			g.Expect(cm.Data).To(gomega.Equal(test.want))
		})
	}
}

// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/controller/keep/internal/keeptest"
)

// Apply rejects rules that are unknown, contradict each other, or do not fit the child.
func TestBadRules(t *testing.T) {
	set := keeptest.NewSet("x", &appsv1.DeploymentList{}, &corev1.PersistentVolumeClaimList{})
	deploymentWith := func(rules ...keep.Rule) client.Object {
		return keep.With(&appsv1.Deployment{ObjectMeta: keeptest.Named("x")}, rules...)
	}
	const contradiction, noField = "use only one of them", "names no field"
	tests := map[string]struct {
		child   client.Object
		wantErr string
	}{
		"unknown rule":       {child: deploymentWith("keep"), wantErr: "is not a rule"},
		"Replace and Retain": {child: deploymentWith(keep.Replace, keep.Retain), wantErr: contradiction},
		"Replace and Once":   {child: deploymentWith(keep.Once, keep.Replace), wantErr: contradiction},
		"Replace and Initial": {
			child:   deploymentWith(keep.Replace, keep.Initial("spec.replicas")),
			wantErr: contradiction,
		},
		"Replace for a PVC": {
			child:   keep.With(&corev1.PersistentVolumeClaim{ObjectMeta: keeptest.Named("x")}, keep.Replace),
			wantErr: "would destroy the data",
		},
		"empty path":          {child: deploymentWith(keep.Initial("")), wantErr: noField},
		"path with a Go name": {child: deploymentWith(keep.Initial("spec.Replicas")), wantErr: noField},
		"path through a list": {
			child:   deploymentWith(keep.Initial("spec.template.spec.containers.image")),
			wantErr: noField,
		},
		"path with an index": {
			child:   deploymentWith(keep.Initial("spec.template.spec.containers[0].image")),
			wantErr: "name the whole list",
		},
		"path to all labels": {
			child:   deploymentWith(keep.Initial("metadata.labels")),
			wantErr: "only single labels",
		},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			c, site := keeptest.NewSite()

			err := set.Apply(t.Context(), c, site, tc.child)

			keeptest.WantError(t, err, tc.wantErr)
		})
	}
}

// A child keeps the rule Retain through a second call of With, and through DeepCopyObject.
func TestRulesSurviveCopies(t *testing.T) {
	c, site := keeptest.NewSite()
	child := keep.With(keeptest.ConfigMap("home"), keep.Retain)
	child = keep.With(child, keep.Adopt)
	child = child.DeepCopyObject().(client.Object)
	keeptest.Must(t, keeptest.ConfigMapSet.Apply(t.Context(), c, site, child))

	// This call prunes all children that are not retained.
	keeptest.Must(t, keeptest.ConfigMapSet.Apply(t.Context(), c, site))

	keeptest.WantConfigMaps(t, c, "home")
}

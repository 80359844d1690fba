// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"context"
	"crypto/sha256"
	"fmt"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/keep"
)

// versionedConfig has a hash of its content in its name.
func versionedConfig(site *Site) *corev1.ConfigMap {
	home := site.Spec.Pages["home"]
	hash := sha256.Sum256([]byte(home))
	return &corev1.ConfigMap{
		ObjectMeta: metav1.ObjectMeta{Namespace: site.Namespace, Name: fmt.Sprintf("%s-%x", site.Name, hash[:4])},
		Data:       map[string]string{"index.html": home},
	}
}

func deploymentWith(site *Site, config string) *appsv1.Deployment {
	d := deployment(site)
	source := &corev1.ConfigMapEnvSource{LocalObjectReference: corev1.LocalObjectReference{Name: config}}
	d.Spec.Template.Spec.Containers[0].EnvFrom = []corev1.EnvFromSource{{ConfigMapRef: source}}
	return d
}

// rollOut is shown in docs/children.md.
func rollOut(ctx context.Context, c client.Client, children keep.Children, site *Site) error {
	config := versionedConfig(site)
	serve := []client.Object{config, deploymentWith(site, config.Name)}
	return children.ApplyStages(ctx, c, site, serve, nil) // nil is the empty last stage
}

func TestEmptyLastStageDelaysThePruning(t *testing.T) {
	for _, keepGoing := range []bool{false, true} {
		t.Run(fmt.Sprint("KeepGoing=", keepGoing), func(t *testing.T) {
			f := newFixture(t)
			set := setOf(&corev1.ConfigMapList{}, &appsv1.DeploymentList{})
			set.KeepGoing = keepGoing
			apply := func() error { return rollOut(t.Context(), live, set, f.site) }
			report := func(status string) {
				d := deployment(f.site)
				f.wantExists(d)
				body := fmt.Appendf(nil, `{"status":{"observedGeneration":%d,"readyReplicas":1,"availableReplicas":1,%s}}`, d.Generation, status)
				f.must(live.Status().Patch(t.Context(), d, client.RawPatch(types.MergePatchType, body)))
			}
			const rolledOut = `"replicas":1,"updatedReplicas":1,"conditions":null`
			f.wantState(apply(), "Reconciling/ChildNotReady")
			report(rolledOut)
			f.must(apply())
			old := versionedConfig(f.site)

			f.site.Spec.Pages["home"] = "crashes"
			f.wantState(apply(), "Reconciling/ChildNotReady")
			report(`"replicas":2`)
			f.wantState(apply(), "Reconciling/ChildNotReady")
			report(`"conditions":[{"type":"Progressing","status":"False","reason":"ProgressDeadlineExceeded"}]`)
			f.wantState(apply(), "Stalled/ChildFailed")
			f.wantExists(old)
			crashing := versionedConfig(f.site)

			f.site.Spec.Pages["home"] = "works"
			f.wantState(apply(), "Reconciling/ChildNotReady")
			f.wantExists(old)
			report(rolledOut)
			f.must(apply())
			f.wantGone(old)
			f.wantGone(crashing)
			f.wantExists(versionedConfig(f.site))
		})
	}
}

func TestLastStagePrunesBeforeItIsReady(t *testing.T) {
	f := newFixture(t)
	f.must(f.apply(f.configMap("old", "1")))

	err := everything.ApplyStages(t.Context(), live, f.site, []client.Object{f.configMap("new", "2"), f.object(webYAML)})

	f.wantState(err, "Reconciling/ChildNotReady")
	f.equal(f.pages(), "new=2")
}

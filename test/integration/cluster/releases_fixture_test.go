// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cluster_test

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/examples/guides"
	"github.com/wherry-dev/wherry/examples/guides/v1alpha1"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// startReleases runs an operator that applies the result of build for the Site's image, which tests
// use as the name of a release. The Site is ready once those children are. Its status.user has the
// generation of the last child, as the operator has seen it.
func startReleases(t *testing.T, build func(namespace, release string) []client.Object) *siteFixture {
	f := newSiteFixture(t)
	f.release("1")

	set := keep.Children{FieldOwner: "site-operator", Kinds: []client.ObjectList{
		&corev1.ConfigMapList{}, &appsv1.DeploymentList{}, &appsv1.StatefulSetList{}, &appsv1.DaemonSetList{}, &batchv1.CronJobList{},
	}}
	f.addController(f.startManager(), func(r *guides.SiteReconciler, ctx context.Context, site *v1alpha1.Site) (ctrl.Result, error) {
		children := build(site.Namespace, site.Spec.Image)
		if err := set.Apply(ctx, r.Client, site, children...); err != nil {
			return ctrl.Result{}, err
		}
		site.Status.User = fmt.Sprint(children[len(children)-1].GetGeneration())
		return ctrl.Result{}, keep.Ready(children...)
	})
	return f
}

// release changes the Site's spec.
func (f *siteFixture) release(name string) {
	f.Helper()
	f.mergePatch(f.site, fmt.Sprintf(`{"spec":{"image":%q}}`, name))
}

// awaitReconciled waits until the operator of startReleases has seen the latest change of child, and
// the Site is ready. It leaves the stored state in child.
func (f *siteFixture) awaitReconciled(child client.Object) {
	f.Helper()
	eventually(f, "the operator has reconciled "+child.GetName(), func() error {
		f.awaitCondition("Ready", "")
		f.reload(child)
		if got, want := f.site.Status.User, fmt.Sprint(child.GetGeneration()); got != want {
			return fmt.Errorf("the operator has seen generation %s, want %s", got, want)
		}
		return nil
	})
}

// kubectl runs a command in the fixture's namespace. Its arguments are separated by spaces.
func (f *siteFixture) kubectl(args string) {
	f.Helper()
	dir := f.TempDir()
	kubeconfig := filepath.Join(dir, "kubeconfig")
	harness.Must(f, os.WriteFile(kubeconfig, env.KubeConfig, 0o600))

	ctx, cancel := context.WithTimeout(f.Context(), harness.Timeout)
	defer cancel()
	cmd := exec.CommandContext(ctx, "kubectl", append(strings.Fields(args), "--namespace", f.site.Namespace)...)
	cmd.Env = append(os.Environ(), "KUBECONFIG="+kubeconfig, "KUBECACHEDIR="+dir)
	cmd.WaitDelay = time.Second

	if output, err := cmd.CombinedOutput(); err != nil {
		f.Fatalf("kubectl %s: %v\n%s", args, err, output)
	}
}

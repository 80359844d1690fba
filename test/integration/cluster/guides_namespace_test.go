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
	"sync"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/client-go/rest"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/examples/guides/outside"
	"github.com/wherry-dev/wherry/examples/guides/v1alpha1"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// The names of a project "backup" after "wherry add namespaces", as docs/operating.md has them.
const (
	managerRoleName = "backup-manager-role"
	managerName     = "backup-controller-manager" // of the Deployment and the service account
)

// namespacedInstall is the operator of docs/outside.md with a Role in each of two namespaces: that
// of the fixture's Site, and otherTeam. The operator's own namespace is system.
type namespacedInstall struct {
	*siteFixture
	otherTeam, system string
	service           *queueService
}

func newNamespacedInstall(t *testing.T) *namespacedInstall {
	f := &namespacedInstall{siteFixture: newSiteFixture(t), otherTeam: namespace(t), system: namespace(t), service: startQueueService(t)}
	create(t, deployment(f.system, managerName, 0)) // the test runs the operator in its place

	for _, team := range []string{f.site.Namespace, f.otherTeam} {
		create(t, f.roleBinding(team), &rbacv1.Role{
			ObjectMeta: objectMeta(team, managerRoleName),
			Rules: []rbacv1.PolicyRule{
				{APIGroups: []string{"web.example.com"}, Resources: []string{"sites"}, Verbs: []string{"get", "list", "watch", "patch"}},
				{APIGroups: []string{"web.example.com"}, Resources: []string{"sites/status"}, Verbs: []string{"patch"}},
			},
		})
	}
	return f
}

func (f *namespacedInstall) roleBinding(team string) *rbacv1.RoleBinding {
	return &rbacv1.RoleBinding{
		ObjectMeta: objectMeta(team, managerRoleName+"binding"),
		RoleRef:    rbacv1.RoleRef{Kind: "Role", Name: managerRoleName},
		Subjects:   f.subjects(),
	}
}

func (f *namespacedInstall) subjects() []rbacv1.Subject {
	return []rbacv1.Subject{{Kind: rbacv1.ServiceAccountKind, Namespace: f.system, Name: managerName}}
}

// operatorConfig acts as the operator's service account.
func (f *namespacedInstall) operatorConfig() *rest.Config {
	config := rest.CopyConfig(env.Config)
	config.Impersonate.UserName = "system:serviceaccount:" + f.system + ":" + managerName
	return config
}

// namespacesByName returns the options of an operator that has both namespaces on its list.
func (f *namespacedInstall) namespacesByName() ctrl.Options {
	return f.restrictedOptions(f.site.Namespace, f.otherTeam)
}

// namespacesByLabel labels both namespaces, and returns the options of docs/tenants.md.
func (f *namespacedInstall) namespacesByLabel() ctrl.Options {
	create(f.T,
		&rbacv1.ClusterRole{
			ObjectMeta: objectMeta("", f.system),
			Rules:      []rbacv1.PolicyRule{{APIGroups: []string{""}, Resources: []string{"namespaces"}, Verbs: []string{"list", "watch"}}},
		},
		&rbacv1.ClusterRoleBinding{
			ObjectMeta: objectMeta("", f.system),
			RoleRef:    rbacv1.RoleRef{Kind: "ClusterRole", Name: f.system},
			Subjects:   f.subjects(),
		},
	)
	for _, team := range []string{f.site.Namespace, f.otherTeam} {
		f.mergePatch(&corev1.Namespace{ObjectMeta: objectMeta("", team)}, fmt.Sprintf(`{"metadata":{"labels":{"managed":%q}}}`, f.system))
	}

	options := f.restrictedOptions()
	options.Cache.NamespaceSelector = labels.SelectorFromSet(labels.Set{"managed": f.system})
	options.Cache.SkipForbiddenNamespaces = true
	return options
}

// start runs the operator until stop is called or the test ends.
func (f *namespacedInstall) start(options ctrl.Options) (stop func()) {
	mgr, err := ctrl.NewManager(f.operatorConfig(), options)
	harness.Must(f, err)
	r := &outside.SiteReconciler{Client: mgr.GetClient(), QueueURL: f.service.url, Cluster: "test"}
	harness.Must(f, r.SetupWithManager(mgr))

	ctx, cancel := context.WithCancel(f.Context())
	stopped := make(chan error, 1)
	go func() { stopped <- mgr.Start(ctx) }()
	stop = sync.OnceFunc(func() {
		cancel()
		harness.Must(f, <-stopped)
	})
	f.Cleanup(stop)
	return stop
}

// awaitForbidden waits until the operator may no longer list the Sites of the fixture's namespace.
func (f *namespacedInstall) awaitForbidden() {
	f.Helper()
	operator, err := client.New(f.operatorConfig(), client.Options{Scheme: f.live.Scheme()})
	harness.Must(f, err)
	harness.Within(f, harness.Timeout, "the operator has lost its permissions", func() bool {
		return apierrors.IsForbidden(operator.List(f.Context(), &v1alpha1.SiteList{}, client.InNamespace(f.site.Namespace)))
	})
}

// runFromManual runs the shell block of docs/operating.md that contains text, with
// the fixture's names in place of the page's.
func (f *namespacedInstall) runFromManual(text string) {
	f.Helper()
	names := strings.NewReplacer(
		"team-a", f.site.Namespace,
		"team-b", f.otherTeam,
		"backup-system", f.system,
		"backup-cleanup", f.system+"-cleanup",
	)
	script := names.Replace(f.shellBlock(text))
	kubeconfig := filepath.Join(f.TempDir(), "kubeconfig")
	harness.Must(f, os.WriteFile(kubeconfig, env.KubeConfig, 0o600))

	ctx, cancel := context.WithTimeout(f.Context(), 2*harness.Timeout)
	defer cancel()
	cmd := exec.CommandContext(ctx, "bash", "-e", "-o", "pipefail", "-c", script)
	cmd.Env = append(os.Environ(), "KUBECONFIG="+kubeconfig, "KUBECACHEDIR="+f.TempDir())
	cmd.WaitDelay = time.Second

	if output, err := cmd.CombinedOutput(); err != nil {
		f.Fatalf("these commands, which need bash and kubectl in PATH, have failed: %v\n%s\n%s", err, script, output)
	}
}

func (f *namespacedInstall) shellBlock(text string) string {
	f.Helper()
	page, err := os.ReadFile("../../../docs/operating.md")
	harness.Must(f, err)

	for _, section := range strings.Split(string(page), "```sh\n")[1:] {
		if block, _, _ := strings.Cut(section, "```"); strings.Contains(block, text) {
			return block
		}
	}
	f.Fatalf("docs/operating.md has no shell block with %q", text)
	return ""
}

// In the order of docs/shipping.md, the cleanup runs, the namespace disappears, and the operator
// goes on serving its other namespace.
func TestGuideNamespaceIsDeletedAfterItsObjects(t *testing.T) {
	f := newNamespacedInstall(t)
	stop := f.start(f.namespacesByName())
	f.awaitCondition("Ready", "Reconciled")

	f.delete(f.site)
	f.awaitGone(f.site)
	stop()
	f.start(f.restrictedOptions(f.otherTeam))
	team := &corev1.Namespace{ObjectMeta: objectMeta("", f.site.Namespace)}
	f.delete(team)

	f.awaitGone(team)
	expect.Equal(t, "the queue exists", f.service.hasQueueOf(f.site), false)
	other := &v1alpha1.Site{ObjectMeta: objectMeta(f.otherTeam, "shop")}
	harness.Must(t, f.live.Create(t.Context(), other))
	harness.Within(t, harness.Timeout, "the other team's Site has a queue", func() bool { return f.service.hasQueueOf(other) })
	f.delete(other)
	f.awaitGone(other)
}

// If a namespace has lost the operator's Role before the finalizers were removed, the commands of
// docs/operating.md let the cleanup run, and leave no additional permission behind.
func TestGuideStuckNamespaceIsCleanedUp(t *testing.T) {
	t.Parallel()
	for name, optionsOf := range map[string]func(*namespacedInstall) ctrl.Options{
		"namespaces by name":  (*namespacedInstall).namespacesByName,
		"namespaces by label": (*namespacedInstall).namespacesByLabel,
	} {
		t.Run(name, func(t *testing.T) {
			f := newNamespacedInstall(t)
			options := optionsOf(f)
			stop := f.start(options)
			f.awaitCondition("Ready", "Reconciled")

			// A running operator races with the deletion of its Role. A stopped one always loses.
			stop()
			team := &corev1.Namespace{ObjectMeta: objectMeta("", f.site.Namespace)}
			f.delete(team)
			f.awaitTerminating(f.site)
			f.awaitForbidden()
			awaitGone(t, f.roleBinding(team.Name))
			bindErr := c.Create(t.Context(), f.roleBinding(team.Name))
			f.require(apierrors.HasStatusCause(bindErr, corev1.NamespaceTerminatingCause), "the namespace rejects a new RoleBinding")
			f.require(f.service.hasQueueOf(f.site), "the cleanup has not run")

			f.runFromManual("kubectl create clusterrolebinding")
			f.start(options) // in a real cluster, the last command has restarted the operator
			f.runFromManual("kubectl wait --for=delete namespace")

			f.requireAbsent(team)
			expect.Equal(t, "the queue exists", f.service.hasQueueOf(f.site), false)
			f.awaitForbidden()
		})
	}
}

// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cluster_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/rest"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/cluster/recorder"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/examples/guides/movetokeep/database"
	"github.com/wherry-dev/wherry/test/envtest"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

const moveDir = "../../../examples/guides/movetokeep"

// An operatorRelease is one state of the operator in docs/move-to-keep.md.
type operatorRelease struct {
	dir           string // below moveDir; its reconciler.go has the RBAC markers
	newReconciler func(client.Client, recorder.EventRecorder) reconcile.Reconciler
}

// moveFixture has a namespace with the Database "shop", and runs one release at a time.
type moveFixture struct {
	*testing.T
	live client.Client
	db   *database.Database
	stop func() // stops the running release

	mu         sync.Mutex
	reconciles int   // that the running release has finished
	lastErr    error // of the latest one
}

var installDatabases = sync.OnceValue(func() error {
	crds := envtest.CRDInstallOptions{Paths: []string{moveDir + "/database"}, MaxTime: harness.Timeout}
	_, err := envtest.InstallCRDs(env.Config, crds)
	return err
})

func newMoveFixture(t *testing.T) *moveFixture {
	scheme := runtime.NewScheme()
	harness.Must(t, installDatabases(), corev1.AddToScheme(scheme), appsv1.AddToScheme(scheme), database.AddToScheme(scheme))
	live, err := client.New(env.Config, client.Options{Scheme: scheme})
	harness.Must(t, err)

	db := &database.Database{
		ObjectMeta: objectMeta(namespace(t), "shop"),
		Spec:       database.Spec{Version: "1", Storage: resource.MustParse("1Gi")},
	}
	harness.Must(t, live.Create(t.Context(), db))
	return &moveFixture{T: t, live: live, db: db, stop: func() {}}
}

// deploy replaces the running release, and waits until the new one has come to rest.
func (f *moveFixture) deploy(release operatorRelease) {
	f.Helper()
	f.stop()
	f.reconciles = 0

	config := rest.CopyConfig(env.Config)
	config.UserAgent = "manager" // the default field manager, as for a binary of this name
	config.Impersonate.UserName = f.userFor(release)
	options := ctrl.Options{Scheme: f.live.Scheme()}
	options.Metrics.BindAddress = "0"
	options.Controller.SkipNameValidation = new(true)
	options.Cache.DefaultNamespaces = map[string]cache.Config{f.db.Namespace: {}}
	mgr, err := ctrl.NewManager(config, options)
	harness.Must(f, err)

	r := release.newReconciler(mgr.GetClient(), mgr.GetEventRecorder("database"))
	harness.Must(f, ctrl.NewControllerManagedBy(mgr).For(&database.Database{}).Owns(&appsv1.StatefulSet{}).Complete(f.counted(r)))

	ctx, cancel := context.WithCancel(f.Context())
	stopped := make(chan error, 1)
	go func() { stopped <- mgr.Start(ctx) }()
	f.stop = sync.OnceFunc(func() {
		cancel()
		harness.Must(f, <-stopped)
	})
	f.Cleanup(f.stop)

	f.awaitRest()
}

// userFor returns a new user who has only the permissions of the release's RBAC markers.
func (f *moveFixture) userFor(release operatorRelease) string {
	source, err := os.ReadFile(filepath.Join(moveDir, release.dir, "reconciler.go"))
	harness.Must(f, err)

	role := &rbacv1.Role{ObjectMeta: objectMeta(f.db.Namespace, "")}
	role.GenerateName = release.dir + "-"
	for _, match := range rbacMarker.FindAllStringSubmatch(string(source), -1) {
		group, plural, verbs := match[1], match[2], match[3]
		rule := rbacv1.PolicyRule{APIGroups: []string{group}, Resources: []string{plural}, Verbs: strings.Split(verbs, ";")}
		role.Rules = append(role.Rules, rule)
	}

	create(f.T, role)
	create(f.T, &rbacv1.RoleBinding{
		ObjectMeta: objectMeta(role.Namespace, role.Name),
		RoleRef:    rbacv1.RoleRef{Kind: "Role", Name: role.Name},
		Subjects:   []rbacv1.Subject{{Kind: rbacv1.UserKind, Name: role.Name}},
	})
	return role.Name
}

// counted wraps r, so that awaitRest sees its reconciles.
func (f *moveFixture) counted(r reconcile.Reconciler) reconcile.Func {
	return func(ctx context.Context, req ctrl.Request) (ctrl.Result, error) {
		result, err := r.Reconcile(ctx, req)

		f.mu.Lock()
		defer f.mu.Unlock()
		f.reconciles++
		f.lastErr = err
		return result, err
	}
}

func (f *moveFixture) progress() (reconciles int, lastErr error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.reconciles, f.lastErr
}

// awaitRest waits for a successful reconcile that no other follows.
func (f *moveFixture) awaitRest() {
	f.Helper()
	const quietPeriod = time.Second
	eventually(f.T, "the operator comes to rest", func() error {
		before, _ := f.progress()
		if before == 0 {
			return errors.New("no reconcile has finished")
		}

		time.Sleep(quietPeriod)
		after, lastErr := f.progress()
		if after != before {
			return fmt.Errorf("got %d reconciles in %s, want none; the last error is %v", after-before, quietPeriod, lastErr)
		}
		return lastErr
	})
}

// edit sends a merge patch, as a user would.
func (f *moveFixture) edit(obj client.Object, mergePatch string) {
	f.Helper()
	harness.Must(f, f.live.Patch(f.Context(), obj, client.RawPatch(types.MergePatchType, []byte(mergePatch))))
}

func (f *moveFixture) server() *appsv1.StatefulSet {
	f.Helper()
	server := &appsv1.StatefulSet{ObjectMeta: objectMeta(f.db.Namespace, "shop")}
	harness.Must(f, reload(f.T, server))
	return server
}

func (f *moveFixture) secret() *corev1.Secret {
	f.Helper()
	secret := &corev1.Secret{ObjectMeta: objectMeta(f.db.Namespace, "shop-password")}
	harness.Must(f, reload(f.T, secret))
	return secret
}

// awaitStatus waits until the status consists of the phase, if there is one, and the conditions in
// want, as in "Running Ready=True/Running". It ignores the record of the password.
func (f *moveFixture) awaitStatus(want string) {
	f.Helper()
	eventually(f.T, "the status matches", func() error {
		stored := &database.Database{}
		harness.Must(f, f.live.Get(f.Context(), client.ObjectKeyFromObject(f.db), stored))

		got := stored.Status.Phase
		for _, condition := range stored.Status.Conditions {
			if condition.Type != "HasData" {
				got += fmt.Sprintf(" %s=%s/%s", condition.Type, condition.Status, condition.Reason)
			}
		}
		if strings.TrimSpace(got) != want {
			return fmt.Errorf("got %q, want %q", got, want)
		}
		return nil
	})
}

// runFromPage runs the shell block of the page that contains text, and returns its output.
func (f *moveFixture) runFromPage(text string) string {
	f.Helper()
	kubeconfig := filepath.Join(f.TempDir(), "kubeconfig")
	harness.Must(f, os.WriteFile(kubeconfig, env.KubeConfig, 0o600))

	ctx, cancel := context.WithTimeout(f.Context(), harness.Timeout)
	defer cancel()
	block := f.shellBlockWith(text)
	cmd := exec.CommandContext(ctx, "bash", "-e", "-o", "pipefail", "-c", block)
	cmd.Env = append(os.Environ(), "KUBECONFIG="+kubeconfig, "KUBECACHEDIR="+f.TempDir())
	cmd.WaitDelay = time.Second

	output, err := cmd.CombinedOutput()
	if err != nil {
		f.Fatalf("these commands, which need bash, kubectl and jq in PATH, have failed: %v\n%s\n%s", err, block, output)
	}
	return string(output)
}

func (f *moveFixture) shellBlockWith(text string) string {
	f.Helper()
	page, err := os.ReadFile("../../../docs/move-to-keep.md")
	harness.Must(f, err)

	for _, rest := range strings.Split(string(page), "```sh\n")[1:] {
		if block, _, _ := strings.Cut(rest, "```"); strings.Contains(block, text) {
			return block
		}
	}
	f.Fatalf("the page has no shell block with %q", text)
	return ""
}

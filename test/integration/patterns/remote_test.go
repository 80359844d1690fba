// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package patterns_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/types"
	clientcmdapi "k8s.io/client-go/tools/clientcmd/api"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/examples/patterns"
	"github.com/wherry-dev/wherry/examples/patterns/api"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/test/envtest"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// The operator watches RemoteApps in one cluster, the hub, and creates their Deployments in
// another, the spoke. There, a ConfigMap called the anchor owns the Deployment in place of the
// RemoteApp.
//
// The package's server is the hub. The spoke has the hub's CRDs, so its garbage collector can look
// for a RemoteApp.
func TestChildrenInAnotherCluster(t *testing.T) {
	harness.Need(t, harness.Cluster)
	t.Parallel()
	spokeEnv := &envtest.Environment{Cluster: true, CRDDirectoryPaths: env.CRDDirectoryPaths}
	spoke, err := client.New(harness.Start(t, spokeEnv), client.Options{Scheme: scheme})
	harness.Must(t, err)
	user, err := spokeEnv.AddUser(envtest.User{Name: "hub"}, nil)
	harness.Must(t, err)

	for name, scenario := range map[string]func(*testing.T, *remoteFixture){
		"the hub's object as the owner loses the children": hubObjectAsOwner,
		"one client repairs the children":                  oneClientRepairs,
		"new credentials":                                  newCredentials,
		"a spoke that hangs":                               hangingSpoke,
		"restore of the hub":                               restoredHub,
		"a second hub":                                     secondHub,
		"an anchor without a hub is claimed":               unmarkedAnchor,
		"deletion waits for the spoke":                     deletionWaits,
		"somebody else's ConfigMap stays":                  foreignAnchor,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			scenario(t, newRemoteFixture(t, spoke, newSpokeProxy(t, user.Config())))
		})
	}
}

// remoteFixture is a RemoteApp and the objects that belong to it.
type remoteFixture struct {
	spoke client.Client // the test's own access, which bypasses the proxy
	proxy *spokeProxy   // the operator's access

	// These exist in the hub. The Secret has the kubeconfig for the proxy.
	app    *api.RemoteApp
	secret *corev1.Secret

	// These name the objects that the operator will create in the spoke.
	anchor *corev1.ConfigMap
	child  *appsv1.Deployment
}

// newRemoteFixture creates a namespace in both clusters, the operator's Role in the spoke, and the
// RemoteApp with its Secret. It does not start the operator.
func newRemoteFixture(t *testing.T, spoke client.Client, proxy *spokeProxy) *remoteFixture {
	ns := createNamespace(t)
	for _, obj := range []client.Object{
		&corev1.Namespace{ObjectMeta: objectMeta("", ns)},
		&rbacv1.Role{ObjectMeta: objectMeta(ns, "hub"), Rules: []rbacv1.PolicyRule{ // as in docs/patterns/other-clusters.md
			{APIGroups: []string{""}, Resources: []string{"configmaps"}, Verbs: []string{"get", "create", "patch", "delete"}},
			{APIGroups: []string{""}, Resources: []string{"configmaps/finalizers"}, Verbs: []string{"update"}},
			{
				APIGroups: []string{"apps"},
				Resources: []string{"deployments"},
				Verbs:     []string{"get", "list", "create", "patch", "delete"},
			},
		}},
		&rbacv1.RoleBinding{
			ObjectMeta: objectMeta(ns, "hub"),
			RoleRef:    rbacv1.RoleRef{Kind: "Role", Name: "hub"},
			Subjects:   []rbacv1.Subject{{Kind: "User", Name: "hub"}},
		},
	} {
		harness.Must(t, spoke.Create(t.Context(), obj))
	}

	kubeconfig := proxy.kubeconfig(t, clientcmdapi.AuthInfo{Token: initialToken}, "")
	r := &remoteFixture{
		spoke:  spoke,
		proxy:  proxy,
		app:    remoteApp(ns, "web", "spoke"),
		secret: &corev1.Secret{ObjectMeta: objectMeta(ns, "spoke"), Data: kubeconfig},
		anchor: &corev1.ConfigMap{ObjectMeta: objectMeta(ns, "web-anchor")},
		child:  &appsv1.Deployment{ObjectMeta: objectMeta(ns, "web")},
	}
	create(t, r.secret, r.app)
	return r
}

func remoteApp(namespace, name, secret string) *api.RemoteApp {
	return &api.RemoteApp{
		ObjectMeta: objectMeta(namespace, name),
		Spec:       api.RemoteAppSpec{KubeconfigSecret: secret, Image: "example.com/web:1"},
	}
}

// startHubOperator starts the operator. Like a new project, it does not cache Secrets.
func startHubOperator(t *testing.T, namespace string, timeout time.Duration) (stop func()) {
	options := optionsFor(namespace)
	options.Client.Cache = &client.CacheOptions{DisableFor: []client.Object{&corev1.Secret{}}}
	return startManager(t.Context(), t, options, nil, func(mgr ctrl.Manager) error {
		r := &patterns.RemoteAppReconciler{Client: mgr.GetClient(), Poll: 300 * time.Millisecond, Timeout: timeout}
		return r.SetupWithManager(mgr)
	})
}

// deploy starts the operator, and reads the child once it is ready.
func (r *remoteFixture) deploy(t *testing.T) (stop func()) {
	t.Helper()
	stop = startHubOperator(t, r.app.Namespace, harness.Timeout)
	r.awaitReadyReason(t, "Reconciled")
	harness.Must(t, r.readFromSpoke(t, r.child))
	return stop
}

// awaitReadyReason waits until the RemoteApp's Ready condition has this reason.
func (r *remoteFixture) awaitReadyReason(t *testing.T, reason string) {
	t.Helper()
	awaitReadyReason(t, r.app, &r.app.Status.Conditions, reason)
}

func (r *remoteFixture) readFromSpoke(t *testing.T, obj client.Object) error {
	return r.spoke.Get(t.Context(), client.ObjectKeyFromObject(obj), obj)
}

func awaitGone(t *testing.T, c client.Client, obj client.Object) {
	t.Helper()
	harness.Within(t, harness.Timeout, obj.GetName()+" is gone", func() bool {
		return apierrors.IsNotFound(c.Get(t.Context(), client.ObjectKeyFromObject(obj), obj))
	})
}

// This is why there is an anchor: the spoke's garbage collector deletes a child whose owner exists
// only in the hub. The anchor's child stays.
func hubObjectAsOwner(t *testing.T, r *remoteFixture) {
	r.deploy(t)
	uid := r.child.UID

	lost := &corev1.ConfigMap{ObjectMeta: objectMeta(r.app.Namespace, "lost")}
	children := keep.Children{FieldOwner: "mistake", Kinds: []client.ObjectList{&corev1.ConfigMapList{}}}
	harness.Must(t, children.Apply(t.Context(), r.spoke, r.app, lost))

	awaitGone(t, r.spoke, lost)
	harness.Must(t, r.readFromSpoke(t, r.child), r.readFromSpoke(t, r.anchor))
	expect.Equal(t, "UID of the Deployment", r.child.UID, uid)
	expect.Equal(t, "owner of the Deployment", r.child.OwnerReferences[0].UID, r.anchor.UID)
}

// The operator recreates a deleted child, and reuses its client for the spoke. A new client would
// show as another discovery request.
func oneClientRepairs(t *testing.T, r *remoteFixture) {
	r.deploy(t)
	discoveries := r.proxy.discoveries.Load()
	if discoveries == 0 {
		t.Fatal("the proxy has counted no discovery request of the first client")
	}

	harness.Must(t, r.spoke.Delete(t.Context(), r.child))
	harness.Eventually(t, "the child is back", func() error { return r.readFromSpoke(t, r.child) })

	// A second RemoteApp adds its finalizer to the Secret, but does not change the kubeconfig.
	second := remoteApp(r.app.Namespace, "second", r.secret.Name)
	create(t, second)
	awaitReadyReason(t, second, &second.Status.Conditions, "Reconciled")
	expect.Equal(t, "discovery requests", r.proxy.discoveries.Load(), discoveries)
}

// When its token is revoked, the operator retries until the Secret has the new one.
func newCredentials(t *testing.T, r *remoteFixture) {
	r.deploy(t)

	r.proxy.token.Store("second")
	r.awaitReadyReason(t, "Retrying")

	harness.Must(t, reload(t, r.secret))
	r.secret.Data = r.proxy.kubeconfig(t, clientcmdapi.AuthInfo{Token: "second"}, "")
	harness.Must(t, live.Update(t.Context(), r.secret))
	r.awaitReadyReason(t, "Reconciled")
}

// A spoke that never answers makes the reconcile time out, and the status says so.
func hangingSpoke(t *testing.T, r *remoteFixture) {
	r.proxy.hangs.Store(true)
	startHubOperator(t, r.app.Namespace, time.Second)

	harness.Within(t, harness.Timeout, "the spoke gets a request", func() bool { return r.proxy.requests.Load() > 0 })
	r.awaitReadyReason(t, "Retrying")
	expectReadyMessage(t, r.app, "ReconciliationTimeout")
}

// A RemoteApp that is restored from a backup has a new UID, but still updates and deletes its
// child.
func restoredHub(t *testing.T, r *remoteFixture) {
	stop := r.deploy(t)
	stop()
	uid := r.child.UID

	// Replace the hub's objects with copies, without running their clean-up.
	for _, obj := range []client.Object{r.secret, r.app} {
		harness.Must(t, reload(t, obj))
		finalizers := obj.DeepCopyObject().(client.Object).GetFinalizers()
		mergePatch(t, obj, `{"metadata":{"finalizers":null}}`)
		harness.Must(t, live.Delete(t.Context(), obj))
		obj.SetUID("")
		obj.SetResourceVersion("")
		obj.SetFinalizers(finalizers)
		create(t, obj)
	}

	mergePatch(t, r.app, `{"spec":{"image":"example.com/web:2"}}`)
	r.deploy(t)
	expect.Equal(t, "UID of the Deployment", r.child.UID, uid)
	expect.Equal(t, "image", r.child.Spec.Template.Spec.Containers[0].Image, "example.com/web:2")

	harness.Must(t, live.Delete(t.Context(), r.app))
	awaitGone(t, r.spoke, r.child)
}

const hubAnnotation = "patterns.example.com/hub"

// The operator takes itself for a second hub once the anchor names another one.
func secondHub(t *testing.T, r *remoteFixture) {
	stop := r.deploy(t)
	markAnchor := func(hub string) {
		patch := client.RawPatch(types.MergePatchType, fmt.Appendf(nil, `{"metadata":{"annotations":{%q:%q}}}`, hubAnnotation, hub))
		harness.Must(t, r.spoke.Patch(t.Context(), r.anchor, patch))
	}
	stop()
	markAnchor("production")

	mergePatch(t, r.app, `{"spec":{"image":"example.com/web:2"}}`)
	stop = startHubOperator(t, r.app.Namespace, harness.Timeout)
	r.awaitReadyReason(t, "OtherHub")
	harness.Must(t, r.readFromSpoke(t, r.child))
	expect.Equal(t, "image", r.child.Spec.Template.Spec.Containers[0].Image, "example.com/web:1")

	command := "kubectl annotate configmap web-anchor -n " + r.app.Namespace + " --overwrite " + hubAnnotation + "="
	expectReadyMessage(t, r.app, command)
	_, hub, _ := strings.Cut(meta.FindStatusCondition(r.app.Status.Conditions, "Ready").Message, command)
	markAnchor(hub)
	r.awaitReadyReason(t, "Reconciled")

	stop()
	markAnchor("production")
	harness.Must(t, live.Delete(t.Context(), r.app))
	startHubOperator(t, r.app.Namespace, harness.Timeout)
	awaitGone(t, live, r.app)
	harness.Must(t, r.readFromSpoke(t, r.anchor))
	expect.Equal(t, "the anchor is being deleted", r.anchor.DeletionTimestamp != nil, false)
}

func unmarkedAnchor(t *testing.T, r *remoteFixture) {
	r.anchor.Labels = map[string]string{"patterns.example.com/anchor-of": "web"}
	harness.Must(t, r.spoke.Create(t.Context(), r.anchor))

	r.deploy(t)

	kubeSystem := &corev1.Namespace{ObjectMeta: objectMeta("", "kube-system")}
	harness.Must(t, reload(t, kubeSystem), r.readFromSpoke(t, r.anchor))
	expect.Equal(t, "hub of the anchor", r.anchor.Annotations[hubAnnotation], string(kubeSystem.UID))
}

// A deleted RemoteApp stays until the spoke is reachable and its objects there are gone. So does
// the Secret, which is deleted at the same time, as it would be with its namespace.
func deletionWaits(t *testing.T, r *remoteFixture) {
	r.deploy(t)
	harness.Must(t, client.AddFinalizer(t.Context(), r.spoke, nil, r.child, "example.com/slow"))
	r.proxy.isDown.Store(true)

	harness.Must(t, live.Delete(t.Context(), r.secret), live.Delete(t.Context(), r.app))
	r.awaitReadyReason(t, "Retrying")

	r.proxy.isDown.Store(false)
	harness.Within(t, harness.Timeout, "the child is being deleted", func() bool {
		harness.Must(t, r.readFromSpoke(t, r.child))
		return r.child.DeletionTimestamp != nil
	})
	r.awaitReadyReason(t, "Deleting")

	harness.Must(t, client.RemoveFinalizer(t.Context(), r.spoke, nil, r.child, "example.com/slow"))
	awaitGone(t, live, r.app)
	expectNotFound(t, "the Deployment", r.readFromSpoke(t, r.child))
	expectNotFound(t, "the anchor", r.readFromSpoke(t, r.anchor))
	awaitGone(t, live, r.secret)
}

// If somebody else's ConfigMap has the anchor's name, the operator neither changes nor deletes it.
func foreignAnchor(t *testing.T, r *remoteFixture) {
	harness.Must(t, r.spoke.Create(t.Context(), r.anchor))
	version := r.anchor.ResourceVersion

	startHubOperator(t, r.app.Namespace, harness.Timeout)
	r.awaitReadyReason(t, "NameTaken")

	harness.Must(t, live.Delete(t.Context(), r.app))
	awaitGone(t, live, r.app)
	harness.Must(t, r.readFromSpoke(t, r.anchor))
	expect.Equal(t, "resourceVersion of the ConfigMap", r.anchor.ResourceVersion, version)
}

func expectReadyMessage(t *testing.T, app *api.RemoteApp, part string) {
	t.Helper()
	ready := meta.FindStatusCondition(app.Status.Conditions, "Ready")
	expect.Contains(t, "Ready message of "+app.Name, ready.Message, part)
}

// A kubeconfig comes from a user. The operator must reject one that would run a command or read a
// file in its pod, and do so before it sends any request.
func TestKubeconfigRunsNoCommandAndReadsNoFile(t *testing.T) {
	t.Parallel()
	namespace, proxy := createNamespace(t), newSpokeProxy(t, env.Config)
	tokenFile := filepath.Join(t.TempDir(), "token")
	harness.Must(t, os.WriteFile(tokenFile, []byte(initialToken), 0o600))
	// If this file were opened before the check, the message would say that it is missing.
	missingFile := filepath.Join(t.TempDir(), "missing")
	touch := &clientcmdapi.ExecConfig{
		Command:         "touch",
		Args:            []string{missingFile},
		APIVersion:      "client.authentication.k8s.io/v1",
		InteractiveMode: "Never",
	}

	startHubOperator(t, namespace, harness.Timeout)
	expectRejected := func(name string, secretData map[string][]byte, wantMessage string) {
		t.Helper()
		app := remoteApp(namespace, name, name)
		create(t, &corev1.Secret{ObjectMeta: objectMeta(namespace, name), Data: secretData}, app)
		awaitReadyReason(t, app, &app.Status.Conditions, "InvalidKubeconfig")
		expectReadyMessage(t, app, wantMessage)
	}

	for name, user := range map[string]clientcmdapi.AuthInfo{
		"exec":          {Exec: touch},
		"auth-provider": {AuthProvider: &clientcmdapi.AuthProviderConfig{Name: "oidc"}},
		"token-file":    {TokenFile: tokenFile},
		"certificate":   {ClientCertificate: missingFile},
		"key":           {ClientKey: missingFile},
	} {
		expectRejected(name, proxy.kubeconfig(t, user, ""), "not allowed")
	}
	withCAFile := proxy.kubeconfig(t, clientcmdapi.AuthInfo{Token: initialToken}, missingFile)
	expectRejected("ca", withCAFile, "not allowed")
	expectRejected("empty", nil, `the key "kubeconfig"`)
	expectRejected("no-yaml", map[string][]byte{"kubeconfig": []byte("a: [")}, "yaml:")

	_, err := os.Stat(missingFile)
	expect.ErrorIs(t, "the file that the command would create", err, os.ErrNotExist)
	expect.Equal(t, "requests to the spoke", proxy.requests.Load(), 0)
}

// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package behaviour

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"unicode/utf16"

	"github.com/go-logr/logr"
	"github.com/go-logr/logr/funcr"
	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/builder"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/manager"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
)

// The three representations of a ConfigMap that clients and caches accept.
var typedForm, unstructuredForm, metadataForm = forms[0], forms[1], forms[2]

// newObject returns a ConfigMap without a name, to read into or to select an informer with.
func (f form) newObject() client.Object { return f.obj("", "") }

func objectKey(ns, name string) client.ObjectKey {
	return client.ObjectKey{Namespace: ns, Name: name}
}

func mergePatch(text string) client.Patch {
	return client.RawPatch(types.MergePatchType, []byte(text))
}

// contextWithTimeout returns a context for a call that would hang if the library were wrong.
func contextWithTimeout(t *testing.T) context.Context { return soon(t, timeout) }

// errorOf drops the first result of a call.
func errorOf[T any](_ T, err error) error { return err }

// typeAndText prints an error with its Go type, which callers may assert.
func typeAndText(err error) string { return fmt.Sprintf("%T %[1]v", err) }

// unservedObjectAndList returns an object and a list of a kind that the server does not have.
func unservedObjectAndList() (*unstructured.Unstructured, *unstructured.UnstructuredList) {
	obj, list := widget("default", "a"), &unstructured.UnstructuredList{}
	obj.SetKind("Unserved")
	list.SetGroupVersionKind(widgetKind.GroupVersion().WithKind("UnservedList"))
	return obj, list
}

// writeFile writes a file into dir and returns its path.
func writeFile(t *testing.T, dir, name, content string) string {
	t.Helper()
	must(t, os.MkdirAll(dir, 0o700))
	must(t, os.WriteFile(filepath.Join(dir, name), []byte(content), 0o600))
	return filepath.Join(dir, name)
}

// encodeUTF16 encodes a text as Windows PowerShell saves it.
func encodeUTF16(text string) string {
	var b []byte
	for _, unit := range utf16.Encode([]rune("\ufeff" + text)) {
		b = binary.LittleEndian.AppendUint16(b, unit)
	}
	return string(b)
}

// runInBackground calls start in a goroutine. stop cancels its context and waits until it returns.
func runInBackground(t *testing.T, start func(context.Context) error) (stop func()) {
	ctx, cancel := context.WithCancel(t.Context())
	var wg sync.WaitGroup
	wg.Go(func() { _ = start(ctx) }) // the cases observe whether it ran
	return func() {
		cancel()
		wg.Wait()
	}
}

func toJSON(t *testing.T, value any) string {
	t.Helper()
	data, err := json.Marshal(value)
	must(t, err)
	return string(data)
}

// newManager returns a manager for the shared API server. It serves metrics only if opts has an
// address for them.
func newManager(t *testing.T, opts ctrl.Options) manager.Manager {
	t.Helper()
	if opts.Metrics.BindAddress == "" {
		opts.Metrics.BindAddress = "0"
	}
	mgr, err := ctrl.NewManager(rest.CopyConfig(server), opts)
	must(t, err)
	return mgr
}

// newBuilder returns a builder for a controller with a unique name.
func newBuilder(t *testing.T, mgr manager.Manager) *builder.Builder {
	return ctrl.NewControllerManagedBy(mgr).Named(uniqueName(t))
}

// countingReconciler counts its calls by the name in the request.
func countingReconciler(calls *counter) reconcile.Func {
	return func(_ context.Context, req reconcile.Request) (reconcile.Result, error) {
		calls.add(req.Name)
		return reconcile.Result{}, nil
	}
}

// loggerInto returns a logger that appends to lines.
func loggerInto(lines *sequence) logr.Logger {
	return funcr.New(func(_, line string) { lines.add(line) }, funcr.Options{})
}

// indexNothing is an index function without values.
func indexNothing(client.Object) []string { return nil }

// namespaceWithThreeConfigMaps creates a namespace with the ConfigMaps a, b and c. Only a and b
// have the label x=1.
func namespaceWithThreeConfigMaps(t *testing.T) string {
	t.Helper()
	ns := namespace(t)
	configMap(t, ns, "c", nil)
	configMap(t, ns, "b", map[string]string{"x": "1"})
	configMap(t, ns, "a", map[string]string{"x": "1"})
	return ns
}

// startCacheIn runs a cache for one namespace until the case ends.
func startCacheIn(t *testing.T, ns string, opts cache.Options) cache.Cache {
	t.Helper()
	opts.DefaultNamespaces = map[string]cache.Config{ns: {}}
	return running(t, server, opts)
}

// asConfigMapReaderIn returns a copy of config for a user who may read the ConfigMaps of one
// namespace, and nothing else.
func asConfigMapReaderIn(t *testing.T, config *rest.Config, ns string) *rest.Config {
	t.Helper()
	_, err := truth.RbacV1().Roles(ns).Create(t.Context(), &rbacv1.Role{
		ObjectMeta: metav1.ObjectMeta{Name: "reader"},
		Rules: []rbacv1.PolicyRule{
			{APIGroups: []string{""}, Resources: []string{"configmaps"}, Verbs: []string{"get", "list", "watch"}},
		},
	}, metav1.CreateOptions{})
	must(t, err)
	_, err = truth.RbacV1().RoleBindings(ns).Create(t.Context(), &rbacv1.RoleBinding{
		ObjectMeta: metav1.ObjectMeta{Name: "reader"},
		RoleRef:    rbacv1.RoleRef{Kind: "Role", Name: "reader"},
		Subjects:   []rbacv1.Subject{{Kind: "User", Name: ns}},
	}, metav1.CreateOptions{})
	must(t, err)

	config = rest.CopyConfig(config)
	config.Impersonate.UserName = ns
	user, err := kubernetes.NewForConfig(config)
	must(t, err)
	mayList := func() bool {
		_, err := user.CoreV1().ConfigMaps(ns).List(t.Context(), metav1.ListOptions{})
		return err == nil
	}
	if !within(timeout, mayList) {
		t.Fatal("the role has no effect")
	}
	return config
}

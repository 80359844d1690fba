// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-logr/logr"
	"github.com/go-logr/logr/funcr"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"

	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/interceptor"
	"github.com/wherry-dev/wherry/client/servertest"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/internal/extension"
	"github.com/wherry-dev/wherry/manager"
	metricsserver "github.com/wherry-dev/wherry/manager/metrics/server"
)

// storedName is what release 64172a7 has written for the Site "blog" and its finalizer example.com/dns.
const storedName = "blog.default.wherry.dev/used-by-site-cd39f4b5-9bd2046f"

func TestSwitchToACopy(t *testing.T) {
	ctx, n := t.Context(), newTenant(t)
	must(t, n.use(ctx, n, n.site, "a"))
	copied := &corev1.Secret{ObjectMeta: named("copy")}
	copied.Finalizers = []string{storedName}
	must(t, errors.Join(n.Create(ctx, copied), n.use(ctx, n, n.site, "copy")))
	n.wantHeld(t, "copy")
}

// startReleaser runs ReleaseAbandoned until the test ends.
func startReleaser(t *testing.T, options cache.Options) (*servertest.Server, manager.Manager) {
	server := servertest.New(
		servertest.Resource{Name: "sites", Kind: schema.GroupVersionKind{Group: "example.com", Version: "v1", Kind: "Site"}},
		servertest.Resource{Name: "secrets", Kind: corev1.SchemeGroupVersion.WithKind("Secret")},
	)
	mgr, err := manager.New(server.Config(), manager.Options{
		Scheme: newScheme(), Logger: logr.Discard().WithName("quiet"), Metrics: metricsserver.Options{BindAddress: "0"}, Cache: options,
	})
	must(t, err)
	must(t, keep.ReleaseAbandoned(mgr, &Site{}, &corev1.Secret{}))
	ended := make(chan error, 1)
	go func() { ended <- mgr.Start(t.Context()) }()
	t.Cleanup(func() { must(t, <-ended) })
	return server, mgr
}

func TestReleaserSharesTheStrippedWatch(t *testing.T) {
	byName := map[client.Object]cache.ByObject{&corev1.Secret{}: {Field: fields.OneTermEqualSelector("metadata.name", "a")}}
	for name, c := range map[string]struct {
		options cache.Options
		form    string
	}{
		"all namespaces": {cache.Options{}, "tracked"},
		"two namespaces": {cache.Options{DefaultNamespaces: map[string]cache.Config{"default": {}, "other": {}}}, "tracked"},
		"one name":       {cache.Options{ByObject: byName}, "metadata"},
	} {
		synctest.Test(t, func(t *testing.T) {
			server, mgr := startReleaser(t, c.options)
			secret := &corev1.Secret{ObjectMeta: named("a")}
			secret.Finalizers = []string{storedName}
			must(t, errors.Join(mgr.GetClient().Create(t.Context(), secret), mgr.GetClient().Delete(t.Context(), secret)))
			time.Sleep(time.Second)
			var forms []string
			for _, kind := range mgr.GetCache().(extension.Describer[cache.KindContents]).Contents() {
				if kind.Form != "tracked" || c.form == "tracked" {
					forms = append(forms, kind.Form)
				}
			}
			if left := server.Object("secrets", "default", "a"); left != nil || strings.Join(forms, " ") != c.form {
				t.Errorf("%s: the cache has %q, and the server %v", name, forms, left)
			}
		})
	}
}

func TestUnusedCopyGoes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx := t.Context()
		server, _ := startReleaser(t, cache.Options{})
		c, err := client.New(server.Config(), client.Options{Scheme: newScheme()})
		must(t, err)
		site := &Site{ObjectMeta: named("blog")}
		site.Finalizers = []string{"example.com/dns"}
		must(t, c.Create(ctx, site))
		for _, namespace := range []string{"default", "copy"} {
			secret := &corev1.Secret{ObjectMeta: named("a")}
			secret.Namespace, secret.Finalizers = namespace, []string{storedName}
			must(t, errors.Join(c.Create(ctx, secret), c.Delete(ctx, secret)))
		}
		wantLeft := func(wantCopy bool) {
			t.Helper()
			time.Sleep(time.Minute)
			used, copied := server.Object("secrets", "default", "a") != nil, server.Object("secrets", "copy", "a") != nil
			if !used || copied != wantCopy {
				t.Errorf("the used Secret exists: %t, its copy: %t", used, copied)
			}
		}
		wantLeft(true) // no reconcile has told which one the Site uses
		_, err = keep.FinalizerUsing(ctx, c, site, "example.com/dns", &corev1.Secret{ObjectMeta: named("a")}, func() error { return nil })
		must(t, err)
		wantLeft(false)
		version := site.ResourceVersion
		must(t, c.Get(ctx, client.ObjectKeyFromObject(site), site))
		if len(site.Annotations) > 0 || site.ResourceVersion != version {
			t.Errorf("the Site has become %+v", site)
		}
	})
}

func TestTwoSecretsWithOneFinalizerName(t *testing.T) {
	n := newTenant(t)
	for range 2 {
		_, err := keep.Status(t.Context(), n, n.site, func(ctx context.Context, site *Site) (reconcile.Result, error) {
			must(t, n.use(ctx, n, site, "a"))
			return reconcile.Result{}, n.use(ctx, n, site, "b")
		})
		wantError(t, err, "its own finalizer name")
		n.wantHeld(t, "a")
	}
}

// useTwo is the form of ExampleFinalizerUsing_twoSecrets for a clean-up that needs two Secrets.
func (n *tenant) useTwo(ctx context.Context, failure error) error {
	login, ca := &corev1.Secret{ObjectMeta: named("a")}, &corev1.Secret{ObjectMeta: named("b")}
	cleanUp := func() error {
		n.cleaned = append(n.cleaned, string(login.Data["token"])+string(ca.Data["token"]))
		return failure
	}
	c, db := n, n.site
	useLogin := func() (bool, error) { return keep.FinalizerUsing(ctx, c, db, "example.com/login", login, cleanUp) }
	_, err := keep.FinalizerUsing(ctx, c, db, "example.com/ca", ca, func() error {
		_, err := useLogin()
		return err
	})
	if err != nil {
		return err
	}
	done, err := useLogin()
	if done {
		return err
	}
	n.cleaned = append(n.cleaned, "work")
	return nil
}

func (n *tenant) reconcile(ctx context.Context, work func(context.Context) error) error {
	must(n.t, n.Get(ctx, client.ObjectKeyFromObject(n.site), n.site))
	_, err := keep.Status(ctx, n, n.site, func(ctx context.Context, _ *Site) (reconcile.Result, error) {
		return reconcile.Result{}, work(ctx)
	})
	return err
}

func TestTwoSecrets(t *testing.T) {
	n := newTenant(t)
	run := func(failure error) error {
		return n.reconcile(t.Context(), func(ctx context.Context) error { return n.useTwo(ctx, failure) })
	}
	must(t, errors.Join(run(nil), n.Delete(t.Context(), n.site)))
	wantError(t, run(errTimeout), "timeout")
	n.wantHeld(t, "a", "b")
	must(t, run(nil))
	n.wantGone(t, "work", "ab")
}

func TestEarlyReturnIsExplained(t *testing.T) {
	n := newTenant(t)
	work := func(checksEach bool) func(context.Context) error {
		return func(ctx context.Context) error {
			for _, name := range []string{"a", "b"} {
				done, err := keep.Finalizer(ctx, n, n.site, "example.com/"+name, func() error {
					n.cleaned = append(n.cleaned, name)
					return nil
				})
				if done != (n.site.DeletionTimestamp != nil) {
					t.Errorf("done is %t for %s", done, name)
				}
				if err != nil || (done && checksEach) {
					return err
				}
			}
			return nil
		}
	}
	must(t, errors.Join(n.reconcile(t.Context(), work(true)), n.Delete(t.Context(), n.site)))
	for range 2 {
		must(t, n.reconcile(t.Context(), work(true)))
		wantMessage(t, n.site, "if example.com/b belongs to this reconciler")
		wantMessage(t, n.site, "make each call")
	}
	must(t, n.reconcile(t.Context(), work(false)))
	n.wantGone(t, "a", "b")
}

func TestSecondSecretIsRestored(t *testing.T) {
	ctx, n := t.Context(), newTenant(t)
	run := func(failure error) error {
		return n.reconcile(ctx, func(ctx context.Context) error { return n.useTwo(ctx, failure) })
	}
	must(t, run(nil))
	ca := &corev1.Secret{ObjectMeta: named("b")}
	must(t, n.Patch(ctx, ca, client.RawPatch(types.MergePatchType, []byte(`{"metadata":{"finalizers":null}}`))))
	must(t, errors.Join(n.Delete(ctx, ca), n.Delete(ctx, n.site)))
	wantError(t, run(errTimeout), "timeout")
	must(t, errors.Join(n.Create(ctx, &corev1.Secret{ObjectMeta: named("b"), Data: ca.Data}), run(nil)))
	n.wantGone(t, "work", "a", "ab")
}

func TestFailedReadOfASecondSecretIsReported(t *testing.T) {
	ctx, n := t.Context(), newTenant(t)
	n.site.Finalizers = []string{"example.com/login"}
	must(t, errors.Join(n.Update(ctx, n.site), n.Delete(ctx, n.site)))
	forbidden := apierrors.NewForbidden(corev1.Resource("secrets"), "b", errors.New("the role is gone"))
	for failure, want := range map[error]error{errTimeout: errTimeout, forbidden: nil} {
		failing := interceptor.NewClient(n.WithWatch, interceptor.Funcs{
			Get: func(context.Context, client.WithWatch, client.ObjectKey, client.Object, ...client.GetOption) error {
				return failure
			},
		})
		err := n.use(ctx, failing, n.site, "b")
		if !errors.Is(err, want) {
			t.Errorf("after %v: got %v, want %v", failure, err, want)
		}
	}
}

func TestEarlierSecretIsNotACopy(t *testing.T) {
	ctx, n := t.Context(), newTenant(t)
	original := &corev1.Secret{ObjectMeta: named("original"), Data: map[string][]byte{"token": []byte("original")}}
	copied := &corev1.Secret{ObjectMeta: named("copy")}
	original.CreationTimestamp = metav1.Unix(1e9, 0)
	copied.CreationTimestamp, copied.Finalizers = metav1.Unix(2e9, 0), []string{storedName}
	must(t, errors.Join(n.Create(ctx, original), n.use(ctx, n, n.site, "original"), n.Create(ctx, copied)))
	var logged string
	ctx = logr.NewContext(ctx, funcr.New(func(_, line string) { logged += line }, funcr.Options{}))
	must(t, errors.Join(n.Delete(ctx, n.site), n.use(ctx, n, n.site, "typo")))
	n.wantGone(t, "original")
	if !strings.Contains(logged, `"missing"="typo" "used"="original"`) {
		t.Errorf("the log does not say which Secret the clean-up got: %q", logged)
	}
}

func TestSecretStaysAfterASwitchWhoseAnswerWasLost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server, _ := startReleaser(t, cache.Options{})
		c, err := client.NewWithWatch(server.Config(), client.Options{Scheme: newScheme()})
		must(t, err)
		ctx, n, next := t.Context(), &tenant{WithWatch: c, t: t, site: &Site{ObjectMeta: named("blog")}}, &corev1.Secret{ObjectMeta: named("b")}
		must(t, errors.Join(c.Create(ctx, n.site), c.Create(ctx, &corev1.Secret{ObjectMeta: named("a")}), c.Create(ctx, next)))
		must(t, n.use(ctx, c, n.site, "a"))
		lossy := interceptor.NewClient(c, interceptor.Funcs{
			Patch: func(ctx context.Context, c client.WithWatch, obj client.Object, patch client.Patch, opts ...client.PatchOption) error {
				must(t, c.Patch(ctx, obj, patch, opts...))
				return map[string]error{"b": errTimeout}[obj.GetName()]
			},
		})
		wantError(t, n.use(ctx, lossy, n.site, "b"), "timeout")
		must(t, c.Delete(ctx, next))
		time.Sleep(time.Minute)
		n.wantHeld(t, "b")
	})
}

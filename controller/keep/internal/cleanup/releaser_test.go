// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cleanup_test

import (
	"fmt"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/fields"

	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/servertest"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/controller/keep/internal/keeptest"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/internal/extension"
	"github.com/wherry-dev/wherry/manager"
)

// In these tests, the Site "blog" needs a Secret for its clean-up, so keep.FinalizerUsing puts a
// finalizer on both objects. The "releaser" is the controller that keep.ReleaseAbandoned adds. It
// removes the Secret's finalizer if the Site has disappeared without doing so.
const (
	// usedByBlogFinalizer is what FinalizerUsing puts on the Secret, if the Site's own finalizer is
	// example.com/dns. It is a literal because clusters already store names of this form.
	usedByBlogFinalizer = "blog.default.wherry.dev/used-by-site-cd39f4b5-9bd2046f"
	unrelatedFinalizer  = "example.com/other"
)

// Whichever step of a deletion fails, both objects must survive so that a retry can finish the job.
func TestFinalizersStayAfterAFailure(t *testing.T) {
	tests := []struct {
		name           string
		failingRequest string
		cleanUpErr     error
	}{
		{name: "reading the Secret from the server fails", failingRequest: "live get Secret credentials"},
		{name: "the clean-up fails", cleanUpErr: keeptest.ErrUnavailable},
		{name: "removing the Secret's finalizer fails", failingRequest: "patch Secret credentials"},
	}
	for _, tc := range tests {
		t.Run(tc.name, func(t *testing.T) {
			f := keeptest.NewFixture(t)
			secret := keeptest.SecretNamed("credentials")
			f.CreateAsUser(secret.DeepCopy())
			cleanedUp := false
			reconcileSite := func(cleanUpErr error) error {
				cleanUp := func() error {
					if cleanUpErr == nil {
						cleanedUp = true
					}
					return cleanUpErr
				}
				f.Reload(f.Site)
				_, err := keep.FinalizerUsing(t.Context(), f, f.Site, keeptest.SiteFinalizer, secret.DeepCopy(), cleanUp)
				return err
			}

			// Add the finalizers, then delete both objects.
			keeptest.Must(t, reconcileSite(nil))
			f.DeleteAsUser(secret)
			f.DeleteAsUser(f.Site)

			// A Secret that is only missing from the cache is no reason to skip the clean-up.
			f.FreezeEmptyCache()

			// The first attempt fails, and the Secret still exists afterwards.
			if tc.failingRequest != "" {
				f.FailRequest(tc.failingRequest, keeptest.ErrUnavailable)
			}
			keeptest.WantUnavailable(t, reconcileSite(tc.cleanUpErr))
			f.WantExists(secret)

			// A retry completes the deletion.
			f.StopFailing()
			keeptest.Must(t, reconcileSite(nil))
			f.WantGone(secret)
			f.WantGone(f.Site)
			expect.Equal(t, "clean-up completed", cleanedUp, true)
		})
	}
}

// startReleaser runs a manager with a releaser for Sites and Secrets until the test ends.
func startReleaser(t *testing.T, options cache.Options) (*servertest.Server, manager.Manager) {
	server := servertest.New(
		servertest.Resource{Name: "sites", Kind: keeptest.SiteKind},
		servertest.Resource{Name: "secrets", Kind: corev1.SchemeGroupVersion.WithKind("Secret")},
	)
	mgr := keeptest.NewQuietManager(t, server, manager.Options{Scheme: keeptest.NewScheme(), Cache: options})
	keeptest.Must(t, keep.ReleaseAbandoned(mgr, &keeptest.Site{}, &corev1.Secret{}))
	keeptest.RunUntilTestEnds(t, mgr.Start)
	return server, mgr
}

// Releasing the Secret too early would leave the Site without the credentials for its clean-up.
func TestReleaserNeedsProofThatTheUserIsGone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server, mgr := startReleaser(t, cache.Options{})
		c := mgr.GetClient()
		secret := secretWithFinalizers("credentials", unrelatedFinalizer, usedByBlogFinalizer)
		bothFinalizers := []string{unrelatedFinalizer, usedByBlogFinalizer}
		settledFinalizers := func() []string {
			time.Sleep(3 * time.Minute) // long enough for the releaser to poll or retry
			return server.Object("secrets", secret.Namespace, secret.Name).GetFinalizers()
		}

		// A Secret that is not being deleted is left alone, even though the Site does not exist.
		keeptest.Must(t, c.Create(t.Context(), secret))
		expect.Equal(t, "finalizers before the deletion", settledFinalizers(), bothFinalizers)

		// A failure to read the Site does not prove that it is gone.
		server.Refuse("sites", keeptest.ErrUnavailable)
		keeptest.Must(t, c.Delete(t.Context(), secret))
		expect.Equal(t, "finalizers while Sites cannot be read", settledFinalizers(), bothFinalizers)

		// Reads work again, and show that the Site exists.
		keeptest.Must(t, c.Create(t.Context(), &keeptest.Site{ObjectMeta: keeptest.Named("blog")}))
		server.Refuse("sites", nil)
		expect.Equal(t, "finalizers while the Site exists", settledFinalizers(), bothFinalizers)

		// Once the Site is gone, the releaser removes that Site's finalizer and no other.
		server.Remove("sites", "default", "blog")
		expect.Equal(t, "finalizers after the Site is gone", settledFinalizers(), []string{unrelatedFinalizer})
	})
}

func TestReleaserRefusesBadArguments(t *testing.T) {
	const (
		missingArgument = "needs a manager" // all nil arguments share this message
		unknownKind     = "no kind is registered"
	)
	notInScheme := &batchv1.Job{}

	tests := []struct {
		name       string
		nilManager bool
		user, used client.Object
		wantErr    string
	}{
		{name: "nil manager", nilManager: true, user: &keeptest.Site{}, used: &corev1.Secret{}, wantErr: missingArgument},
		{name: "nil user", user: nil, used: &corev1.Secret{}, wantErr: missingArgument},
		{name: "nil used object", user: &keeptest.Site{}, used: nil, wantErr: missingArgument},
		{name: "unregistered user", user: notInScheme, used: &corev1.Secret{}, wantErr: unknownKind},
		{name: "unregistered used object", user: &keeptest.Site{}, used: notInScheme, wantErr: unknownKind},
	}
	for _, tc := range tests {
		t.Run(tc.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				// Start a manager that already has a releaser for Sites and Secrets.
				_, mgr := startReleaser(t, cache.Options{})
				synctest.Wait()
				if tc.nilManager {
					mgr = nil
				}

				err := keep.ReleaseAbandoned(mgr, tc.user, tc.used)

				keeptest.WantError(t, err, tc.wantErr)
			})
		})
	}
}

// A library and the program that uses it may both ask for the releaser.
func TestSecondReleaserIsNotAdded(t *testing.T) {
	for _, skipsValidation := range []bool{false, true} {
		keeptest.RunInBubble(t, fmt.Sprint("SkipNameValidation=", skipsValidation), func(t *testing.T) {
			options := manager.Options{Scheme: keeptest.NewScheme()}
			options.Controller.SkipNameValidation = &skipsValidation
			mgr := &countingManager{Manager: keeptest.NewQuietManager(t, servertest.New(), options)}

			keeptest.Must(t, keep.ReleaseAbandoned(mgr, &keeptest.Site{}, &corev1.Secret{}))
			keeptest.Must(t, keep.ReleaseAbandoned(mgr, &keeptest.Site{}, &corev1.Secret{}))
			expect.Equal(t, "controllers for one pair of kinds", mgr.added, 1)

			// This kind differs only in its group.
			otherSecret := &unstructured.Unstructured{Object: map[string]any{"apiVersion": "example.com/v1", "kind": "Secret"}}
			keeptest.Must(t, keep.ReleaseAbandoned(mgr, &keeptest.Site{}, otherSecret))
			expect.Equal(t, "controllers for two pairs", mgr.added, 2)
		})
	}
}

// countingManager counts the controllers that are added to it, and starts none.
type countingManager struct {
	manager.Manager
	added int
}

func (m *countingManager) Add(manager.Runnable) error {
	m.added++
	return nil
}

// The releaser watches every Secret, but it may only act on those whose deletion is blocked by a
// Site's finalizer.
func TestReleaserReadsOnlyWhatAUserHoldsUp(t *testing.T) {
	t.Run("other Secrets cause no reads", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			server, mgr := startReleaser(t, cache.Options{})
			c := mgr.GetClient()
			notDeleted := secretWithFinalizers("credentials", usedByBlogFinalizer)
			blockedByOthers := secretWithFinalizers("unrelated", unrelatedFinalizer)

			keeptest.Must(t, c.Create(t.Context(), notDeleted))
			keeptest.Must(t, c.Create(t.Context(), blockedByOthers))
			keeptest.Must(t, c.Delete(t.Context(), blockedByOthers))
			time.Sleep(time.Minute)

			for _, request := range server.Requests() {
				if request.HTTP.Method == http.MethodGet && request.Name != "" {
					t.Errorf("got the request %s, want no reads of individual objects", request)
				}
			}
		})
	})

	t.Run("a Secret that is restored between two polls keeps its finalizer", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			server, mgr := startReleaser(t, cache.Options{})
			c := mgr.GetClient()
			secret := secretWithFinalizers("credentials", usedByBlogFinalizer)
			backup := secret.DeepCopy()
			keeptest.Must(t, c.Create(t.Context(), secret))
			keeptest.Must(t, c.Create(t.Context(), &keeptest.Site{ObjectMeta: keeptest.Named("blog")}))

			// The Site blocks the deletion, so the releaser starts to poll every 10s.
			keeptest.Must(t, c.Delete(t.Context(), secret))
			time.Sleep(time.Second)

			// Before the next poll, both objects are removed by force and only the Secret is
			// restored.
			server.Remove("sites", "default", "blog")
			server.Remove("secrets", "default", "credentials")
			keeptest.Must(t, c.Create(t.Context(), backup))
			time.Sleep(time.Minute)

			got := server.Object("secrets", "default", "credentials").GetFinalizers()
			expect.Equal(t, "finalizers of the restored Secret", got, []string{usedByBlogFinalizer})
		})
	})
}

// Annotations can contain a Secret's data, so the releaser shares the "tracked" informer of
// TrackReads, which strips them. With a field selector it needs an ordinary "metadata" informer.
// The releaser's reads bypass the cache.
func TestReleaserSharesTheStrippedWatch(t *testing.T) {
	twoNamespaces := map[string]cache.Config{"default": {}, "other": {}}
	byName := map[client.Object]cache.ByObject{
		&corev1.Secret{}: {Field: fields.OneTermEqualSelector("metadata.name", "a")},
	}
	tests := map[string]struct {
		options       cache.Options
		wantForm      string
		ignoreTracked bool
	}{
		"all namespaces": {wantForm: "tracked"},
		"two namespaces": {options: cache.Options{DefaultNamespaces: twoNamespaces}, wantForm: "tracked"},
		"field selector": {options: cache.Options{ByObject: byName}, wantForm: "metadata", ignoreTracked: true},
	}
	for name, tc := range tests {
		keeptest.RunInBubble(t, name, func(t *testing.T) {
			server, mgr := startReleaser(t, tc.options)
			abandoned := secretWithFinalizers("a", usedByBlogFinalizer)

			keeptest.Must(t, mgr.GetClient().Create(t.Context(), abandoned))
			keeptest.Must(t, mgr.GetClient().Delete(t.Context(), abandoned))
			time.Sleep(time.Second)

			expect.Equal(t, "Secret on the server", server.Object("secrets", "default", "a"), nil)
			var forms []string
			for _, informer := range mgr.GetCache().(extension.Describer[cache.KindContents]).Contents() {
				if tc.ignoreTracked && informer.Form == "tracked" {
					continue
				}
				forms = append(forms, informer.Form)
			}
			expect.Equal(t, "informers in the cache", forms, []string{tc.wantForm})
		})
	}
}

func secretWithFinalizers(name string, finalizers ...string) *corev1.Secret {
	secret := &corev1.Secret{ObjectMeta: keeptest.Named(name)}
	secret.Finalizers = finalizers
	return secret
}

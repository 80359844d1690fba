// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cleanup_test

import (
	"context"
	"crypto/rand"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"k8s.io/apimachinery/pkg/types"

	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/interceptor"
	"github.com/wherry-dev/wherry/client/servertest"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/controller/keep/internal/keeptest"
	"github.com/wherry-dev/wherry/internal/expect"
)

// The first five users of a Secret have their own finalizers on it, and the others share this one.
// It is a literal because clusters store it.
const sharedFinalizer = "default.wherry.dev/in-use-by-site-afc649bc-9bd2046f"

// shareFixture has a server, a running releaser, and the Secrets "a" and "b".
type shareFixture struct {
	client.WithWatch
	t      *testing.T
	server *servertest.Server
	prefix string // makes the names unique, because all tests share what keep remembers
}

func newShareFixture(t *testing.T) *shareFixture {
	server, _ := startReleaser(t, cache.Options{})
	c, err := client.NewWithWatch(server.Config(), client.Options{Scheme: keeptest.NewScheme()})
	keeptest.Must(t, err)
	f := &shareFixture{WithWatch: c, t: t, server: server, prefix: strings.ToLower(rand.Text()) + "-"}
	keeptest.Must(t, c.Create(t.Context(), keeptest.SecretNamed(f.prefix+"a")))
	keeptest.Must(t, c.Create(t.Context(), keeptest.SecretNamed(f.prefix+"b")))
	return f
}

// ReconcileWith calls FinalizerUsing for the stored version of site. It is safe for concurrent use.
func (f *shareFixture) reconcileWith(c client.Client, site *keeptest.Site, secret string) error {
	site = keeptest.Clone(site)
	if err := f.Get(f.t.Context(), client.ObjectKeyFromObject(site), site); err != nil {
		return err
	}
	used := keeptest.SecretNamed(f.prefix + secret)
	return keeptest.OnlyError(keep.FinalizerUsing(f.t.Context(), c, site, "example.com/dns", used, keeptest.DoNothing))
}

// create stores a Site that this process has never reconciled.
func (f *shareFixture) create(name string, finalizers ...string) *keeptest.Site {
	site := keeptest.SiteNamed(f.prefix + name)
	site.Finalizers = finalizers
	keeptest.Must(f.t, f.Create(f.t.Context(), site))
	return site
}

func (f *shareFixture) arrive(name string) *keeptest.Site {
	f.t.Helper()
	site := f.create(name)
	keeptest.Must(f.t, f.reconcileWith(f, site, "a"))
	return site
}

func (f *shareFixture) leave(site *keeptest.Site) {
	f.t.Helper()
	keeptest.Must(f.t, f.Delete(f.t.Context(), site))
	keeptest.Must(f.t, f.reconcileWith(f, site, "a"))
}

// sharers returns count Sites that rely on the shared finalizer of Secret a, which has no other.
func (f *shareFixture) sharers(count int) []*keeptest.Site {
	f.t.Helper()
	var sites []*keeptest.Site
	for i := range 5 + count {
		sites = append(sites, f.arrive(fmt.Sprint(i)))
	}
	expect.Equal(f.t, "number of finalizers", len(f.finalizersOf("a")), 6)

	for _, site := range sites[:5] {
		f.leave(site)
	}
	f.wantHeld(true)
	return sites[5:]
}

func (f *shareFixture) finalizersOf(secret string) []string {
	stored := f.server.Object("secrets", "default", f.prefix+secret)
	if stored == nil || len(stored.GetFinalizers()) == 0 {
		return nil
	}
	return stored.GetFinalizers()
}

// wantHeld checks that Secret a has only the shared finalizer, or none.
func (f *shareFixture) wantHeld(want bool) {
	f.t.Helper()
	expect.Equal(f.t, "finalizers of the Secret", f.finalizersOf("a"), map[bool][]string{true: {sharedFinalizer}}[want])
}

// withSlowLists returns a client that returns each list a second after it was taken.
func (f *shareFixture) withSlowLists() client.Client {
	return interceptor.NewClient(f.WithWatch, interceptor.Funcs{
		List: func(ctx context.Context, c client.WithWatch, list client.ObjectList, opts ...client.ListOption) error {
			defer time.Sleep(time.Second)
			return c.List(ctx, list, opts...)
		},
	})
}

// holdFromEarlierProcess puts the shared finalizer on Secret a.
func (f *shareFixture) holdFromEarlierProcess() {
	patch := client.RawPatch(types.MergePatchType, fmt.Appendf(nil, `{"metadata":{"finalizers":[%q]}}`, sharedFinalizer))
	keeptest.Must(f.t, f.Patch(f.t.Context(), keeptest.SecretNamed(f.prefix+"a"), patch))
}

func TestFurtherUsersNeitherWriteNorList(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newShareFixture(t)
		sites := f.sharers(30)
		synctest.Wait()
		f.server.Forget()

		sites = append(sites, f.arrive("one-more"))
		for _, site := range sites[1:] {
			f.leave(site)
		}
		expect.Equal(t, "lists and writes of Secrets", f.server.Count("LIST")+f.server.Count("PATCH secrets"), 0)
		f.wantHeld(true)

		f.leave(sites[0])
		f.wantHeld(false)
	})
}

func TestTwoUsersLeaveAtOnce(t *testing.T) {
	for _, secret := range []string{"a", "b"} { // with b, they switch instead of being deleted
		keeptest.RunInBubble(t, secret, func(t *testing.T) {
			f := newShareFixture(t)
			var running sync.WaitGroup
			for _, site := range f.sharers(2) {
				if secret == "a" {
					keeptest.Must(t, f.Delete(t.Context(), site))
				}
				running.Go(func() {
					expect.ErrorIs(t, "reconcile", f.reconcileWith(f.withSlowLists(), site, secret), nil)
				})
			}
			running.Wait()

			f.wantHeld(false)
		})
	}
}

// One user has listed no other and is about to remove the shared finalizer, when another arrives. The
// newcomer must either hold the Secret or wait, but not go ahead without a finalizer.
func TestUserArrivesWhileTheLastOneLeaves(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newShareFixture(t)
		leaving := f.sharers(1)[0]
		keeptest.Must(t, f.Delete(t.Context(), leaving))
		var running sync.WaitGroup
		running.Go(func() { expect.ErrorIs(t, "leaving", f.reconcileWith(f.withSlowLists(), leaving, "a"), nil) })
		synctest.Wait()

		f.arrive("newcomer")
		running.Wait()

		expect.Equal(t, "number of finalizers", len(f.finalizersOf("a")), 1)
	})
}

// kubectl replace drops a user's metadata, including its own finalizer.
func TestReplacedUserKeepsATerminatingSecret(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newShareFixture(t)
		site := f.sharers(1)[0]
		keeptest.Must(t, f.Delete(t.Context(), keeptest.SecretNamed(f.prefix+"a")))
		keeptest.Must(t, f.Patch(t.Context(), site, client.RawPatch(types.MergePatchType, []byte(keeptest.RemoveFinalizers))))
		time.Sleep(time.Minute)

		keeptest.Must(t, f.reconcileWith(f, site, "a"))
		wantSecretMissing(t, f.reconcileWith(f, f.create("newcomer"), "a"), "Reconciling")
		f.wantHeld(true)

		f.leave(site)
		f.wantHeld(false)
	})
}

// After a restart, any user may rely on the shared finalizer until a reconcile shows otherwise.
func TestUnknownUsersKeepTheSharedFinalizer(t *testing.T) {
	for _, isTerminating := range []bool{false, true} {
		keeptest.RunInBubble(t, fmt.Sprint("terminating=", isTerminating), func(t *testing.T) {
			f := newShareFixture(t)
			for i := range 30 { // more than one page of Sites that hold nothing
				f.create(fmt.Sprint(i))
			}
			sharer, paused := f.create("sharer", "example.com/dns"), f.create("paused", "example.com/dns")
			misspelt := f.create("misspelt", "example.com/dns")
			f.holdFromEarlierProcess()
			if isTerminating {
				keeptest.Must(t, f.Delete(t.Context(), keeptest.SecretNamed(f.prefix+"a")))
			}

			keeptest.Must(t, f.reconcileWith(f, sharer, "a"))
			wantSecretMissing(t, f.reconcileWith(f, misspelt, "typo"), "Reconciling")
			f.leave(sharer)
			time.Sleep(5 * time.Minute)
			f.wantHeld(true)

			keeptest.Must(t, f.reconcileWith(f, paused, "b"))
			f.wantHeld(false)
		})
	}
}

// The operator has crashed after its last users had switched to another Secret.
func TestReleaserFreesALiveSecret(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newShareFixture(t)
		site := f.create("switched", "example.com/dns")
		keeptest.Must(t, f.reconcileWith(f, site, "b"))

		f.holdFromEarlierProcess()
		time.Sleep(time.Second)

		f.wantHeld(false)
	})
}

func TestReleaserNoticesThatASharerHasVanished(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newShareFixture(t)
		site := f.sharers(1)[0]
		keeptest.Must(t, f.Delete(t.Context(), keeptest.SecretNamed(f.prefix+"a")))
		time.Sleep(time.Minute)
		f.wantHeld(true)

		f.server.Remove("sites", site.Namespace, site.Name)
		time.Sleep(time.Minute)

		f.wantHeld(false)
	})
}

// The cleanup of a sharer that names a missing Secret gets its earlier Secret, but never one that
// only other users share.
func TestSharerFallsBackOnlyToItsOwnSecret(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newShareFixture(t)
		var used []string
		for _, site := range slices.Concat([]*keeptest.Site{f.create("stranger", "example.com/dns")}, f.sharers(1)) {
			keeptest.Must(t, f.Delete(t.Context(), site))
			keeptest.Reload(t, f, site)
			secret := keeptest.SecretNamed("typo")
			_, err := keep.FinalizerUsing(t.Context(), f, site, "example.com/dns", secret, func() error {
				used = append(used, site.Name+" "+secret.Name)
				return nil
			})
			expect.Equal(t, "the deletion of "+site.Name+" waits", err != nil, site.Name == f.prefix+"stranger")
		}

		expect.Equal(t, "cleanups", used, []string{f.prefix + "5 " + f.prefix + "a"})
		f.wantHeld(false)
	})
}

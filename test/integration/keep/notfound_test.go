// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"context"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/interceptor"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/webhook/admission"
)

// These tests are about webhooks that deny a write with the NotFound of their own read. The written
// object still exists, so the denial must not count as a success.

const deniedText = "denied the request"

// denyWith404 installs a webhook that denies one operation, and waits until it does so for obj. The
// denial names obj itself, as when the webhook's cache does not have that yet.
func (f *fixture) denyWith404(operation, resource string, obj client.Object) {
	f.denyWrites(operation, resource, obj, func(_ context.Context, req admission.Request) admission.Response {
		missing := schema.GroupResource{Group: req.Resource.Group, Resource: req.Resource.Resource}
		response := admission.Denied("")
		response.Result = &apierrors.NewNotFound(missing, req.Name).ErrStatus
		return response
	})
}

// denyWrites installs a webhook for UPDATE or DELETE, and waits until it denies a dry run for obj.
func (f *fixture) denyWrites(operation, resource string, obj client.Object, deny admission.HandlerFunc) {
	f.installWebhook(operation, resource, deny)

	dryRun := func() error {
		probe := obj.DeepCopyObject().(client.Object)
		emptyPatch := client.RawPatch(types.MergePatchType, []byte("{}"))
		switch {
		case operation == "DELETE":
			return liveClient.Delete(f.Context(), probe, client.DryRunAll)
		case strings.HasSuffix(resource, "/status"):
			return liveClient.Status().Patch(f.Context(), probe, emptyPatch, client.DryRunAll)
		default:
			return liveClient.Patch(f.Context(), probe, emptyPatch, client.DryRunAll)
		}
	}
	f.waitUntilTrue("the webhook denies the write", func() bool {
		err := dryRun()
		return err != nil && strings.Contains(err.Error(), deniedText)
	})
}

// clientWithoutGet may not get objects, so package keep reads them with a dry run of a patch.
func (f *fixture) clientWithoutGet() client.Client {
	return f.clientWithHook(func(verb string, obj client.Object) error {
		if verb == "get" {
			return apierrors.NewForbidden(schema.GroupResource{}, obj.GetName(), nil)
		}
		return nil
	})
}

// wantDenial checks that err has a webhook's denial, and that IgnoreNotFound does not hide it.
func (f *fixture) wantDenial(err error) {
	f.Helper()
	f.wantError(client.IgnoreNotFound(err), deniedText)
}

func cleanUpNothing() error { return nil }

func TestDenialWith404OfANewFinalizerIsNotReady(t *testing.T) {
	f := newFixture(t)
	f.denyWith404("UPDATE", "sites", f.site)

	err := f.runStatus(func(ctx context.Context, site *Site) error {
		_, err := keep.Finalizer(ctx, liveClient, site, backupFinalizer, cleanUpNothing)
		return err
	})

	f.wantDenial(err)
	f.wantConditions(reconciling("Retrying"))
}

func TestDenialWith404OfAddFinalizerIsNoNotFound(t *testing.T) {
	f := newFixture(t)
	f.denyWith404("UPDATE", "sites", f.site)

	f.wantDenial(client.AddFinalizer(t.Context(), liveClient, nil, f.site, backupFinalizer))
}

// Only a webhook's NotFound is an error. That of the server, or of a mock, means that all is done.
func TestNotFoundWhileRemovingAFinalizer(t *testing.T) {
	removals := map[string]func(*fixture, client.Client) error{
		"keep.Finalizer": func(f *fixture, c client.Client) error {
			_, err := keep.Finalizer(f.Context(), c, f.site, backupFinalizer, cleanUpNothing)
			return err
		},
		"client.RemoveFinalizer": func(f *fixture, c client.Client) error {
			return client.RemoveFinalizer(f.Context(), c, nil, f.site, backupFinalizer)
		},
	}
	withDeletedSite := func(t *testing.T) *fixture {
		f := newFixture(t)
		f.addFinalizer(f.site, backupFinalizer)
		f.delete(f.site)
		f.reload(f.site)
		return f
	}

	for name, remove := range removals {
		t.Run(name+", from a webhook", func(t *testing.T) {
			f := withDeletedSite(t)
			f.denyWith404("UPDATE", "sites", f.site)

			f.wantDenial(remove(f, liveClient))
		})
		t.Run(name+", from the server", func(t *testing.T) {
			f := withDeletedSite(t)
			f.removeFinalizers(f.site.DeepCopy())

			f.must(remove(f, liveClient))
		})
		t.Run(name+", from a mock", func(t *testing.T) {
			f := withDeletedSite(t)
			mock := f.clientWithHook(func(_ string, obj client.Object) error {
				return apierrors.NewNotFound(schema.GroupResource{}, obj.GetName())
			})

			f.must(remove(f, mock))
		})
	}
}

func TestNotFoundWhileDeletingAChild(t *testing.T) {
	immutable := secretYAML.with("immutable", "true")
	deletions := map[string]func(*fixture, client.Client) error{
		"pruning": func(f *fixture, c client.Client) error {
			return defaultSet.Apply(f.Context(), c, f.site)
		},
		"replacement": func(f *fixture, c client.Client) error {
			changed := f.object(immutable.with("stringData.password", "second"))
			return defaultSet.Apply(f.Context(), c, f.site, keep.With(changed, keep.Replace))
		},
	}

	for name, deleteChild := range deletions {
		t.Run(name+", from a webhook", func(t *testing.T) {
			f := newFixture(t)
			child := f.mustApplyChild(immutable, keep.Replace)
			f.denyWith404("DELETE", "secrets", child)

			f.wantDenial(deleteChild(f, liveClient))
			f.wantUnchanged(child)
		})
		t.Run(name+", from a mock", func(t *testing.T) {
			f := newFixture(t)
			child := f.mustApplyChild(immutable, keep.Replace)
			mock := f.interceptedClient(interceptor.Funcs{
				Delete: func(context.Context, client.WithWatch, client.Object, ...client.DeleteOption) error {
					f.delete(child)
					return apierrors.NewNotFound(schema.GroupResource{}, "")
				},
			})

			f.must(deleteChild(f, mock))
		})
	}
}

func TestDenialWith404OfTheStatusIsNotBlamedOnTheCRD(t *testing.T) {
	f := newFixture(t)
	f.denyWith404("UPDATE", "sites/status", f.site)

	err := f.runStatus(doNothing)

	f.wantError(err, deniedText)
	f.wantNoSubstring(err.Error(), "status subresource")
	expect.Equal(t, "IsNotFound", apierrors.IsNotFound(err), false)
}

func TestDenialWith404OfADryRunSkipsNoCleanUp(t *testing.T) {
	f := newFixture(t)
	secret := &corev1.Secret{ObjectMeta: f.named("login")}
	f.create(secret)
	_, err := keep.FinalizerUsing(t.Context(), liveClient, f.site, backupFinalizer, secret, cleanUpNothing)
	f.must(err)
	f.delete(f.site)
	f.reload(f.site)
	f.denyWith404("UPDATE", "secrets", secret)

	_, err = keep.FinalizerUsing(t.Context(), f.clientWithoutGet(), f.site, backupFinalizer, secret, cleanUpNothing)

	f.wantError(err, deniedText)
	f.wantExists(f.site)
}

// If Delete took the child for missing, it would succeed and leave the child to the garbage
// collector.
func TestDenialWith404OfADryRunLosesNoRetainedChild(t *testing.T) {
	f := newFixture(t)
	child := f.mustApplyChild(secretYAML)
	f.denyWith404("UPDATE", "secrets", child)

	err := defaultSet.Delete(t.Context(), f.clientWithoutGet(), f.site, keep.With(f.object(secretYAML), keep.Retain))

	f.wantError(err, deniedText)
	f.wantUnchanged(child)
}

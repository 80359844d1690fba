// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"context"
	"errors"
	"testing"

	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	"k8s.io/client-go/rest"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/interceptor"
)

// This file has the helpers that build clients other than liveClient.

// newClient returns an uncached client with a RESTMapper of its own.
func (f *fixture) newClient(restConfig *rest.Config) client.Client {
	f.Helper()
	c, err := client.New(restConfig, client.Options{Scheme: scheme})
	f.must(err)
	return c
}

// cachedClient starts a manager without controllers, and returns its client.
func (f *fixture) cachedClient(options ctrl.Options) client.Client {
	mgr := f.newManager(options)
	f.start(mgr)
	return mgr.GetClient()
}

// interceptedClient returns an uncached client whose methods are replaced by those in funcs.
func (f *fixture) interceptedClient(funcs interceptor.Funcs) client.Client {
	c, err := client.NewWithWatch(adminConfig, client.Options{Scheme: scheme})
	f.must(err)
	return interceptor.NewClient(c, funcs)
}

// clientWithHook returns a client that calls before ahead of each Get and Patch, with the verb
// "get" or "patch". If before returns an error, the request fails with it and is not sent.
func (f *fixture) clientWithHook(before func(verb string, obj client.Object) error) client.Client {
	return f.interceptedClient(interceptor.Funcs{
		Get: func(
			ctx context.Context, c client.WithWatch, key client.ObjectKey, obj client.Object, opts ...client.GetOption,
		) error {
			if err := before("get", obj); err != nil {
				return err
			}
			return c.Get(ctx, key, obj, opts...)
		},
		Patch: func(
			ctx context.Context, c client.WithWatch, obj client.Object, patch client.Patch, opts ...client.PatchOption,
		) error {
			if err := before("patch", obj); err != nil {
				return err
			}
			return c.Patch(ctx, obj, patch, opts...)
		},
	})
}

// clientFrozenAt imitates a stale cache: every read returns configMap as it is now, whatever
// happens to it later. Writes, and reads of the Site, go to the server.
func (f *fixture) clientFrozenAt(configMap *corev1.ConfigMap) client.Client {
	snapshot := configMap.DeepCopy()
	return f.interceptedClient(interceptor.Funcs{
		Get: func(
			ctx context.Context, c client.WithWatch, key client.ObjectKey, obj client.Object, _ ...client.GetOption,
		) error {
			if _, isOwner := obj.(*Site); isOwner {
				return c.Get(ctx, key, obj)
			}
			snapshot.DeepCopyInto(obj.(*corev1.ConfigMap))
			return nil
		},
		List: func(_ context.Context, _ client.WithWatch, list client.ObjectList, _ ...client.ListOption) error {
			list.(*corev1.ConfigMapList).Items = []corev1.ConfigMap{*snapshot}
			return nil
		},
	})
}

var errCrash = errors.New("the process has ended")

// clientCrashingAfter imitates a process that dies right after it has sent the given number of
// writes. The last write reaches the server but returns errCrash. Later writes are not sent.
func (f *fixture) clientCrashingAfter(writes int) client.Client {
	sent := 0
	write := func(send func() error) error {
		if sent == writes {
			return errCrash
		}
		err := send()
		sent++
		if sent == writes {
			return errCrash
		}
		return err
	}
	return f.interceptedClient(interceptor.Funcs{
		Patch: func(
			ctx context.Context, c client.WithWatch, obj client.Object, patch client.Patch, opts ...client.PatchOption,
		) error {
			return write(func() error { return c.Patch(ctx, obj, patch, opts...) })
		},
		Delete: func(ctx context.Context, c client.WithWatch, obj client.Object, opts ...client.DeleteOption) error {
			return write(func() error { return c.Delete(ctx, obj, opts...) })
		},
	})
}

// forEachCrashPoint runs scenario with a client that crashes after one write, then after two, and
// so on, each time in a new fixture. The scenario returns the error that it got from using that
// client. Nil means that it finished before the crash, which ends the loop.
func forEachCrashPoint(t *testing.T, scenario func(f *fixture, crashingClient client.Client) error) {
	t.Parallel()
	for writes := 1; ; writes++ {
		t.Logf("crash after write %d", writes)
		f := newSerialFixture(t)
		err := scenario(f, f.clientCrashingAfter(writes))
		if err == nil {
			return
		}
		f.wantError(err, errCrash.Error())
	}
}

// configWithRole returns the config of a new user who has only the given permissions, in the
// test's namespace. They take effect after a moment.
func (f *fixture) configWithRole(rules ...rbacv1.PolicyRule) *rest.Config {
	user := f.ns // unique to the test
	f.create(&rbacv1.Role{ObjectMeta: f.named("limited"), Rules: rules})
	f.create(&rbacv1.RoleBinding{
		ObjectMeta: f.named("limited"),
		RoleRef:    rbacv1.RoleRef{Kind: "Role", Name: "limited"},
		Subjects:   []rbacv1.Subject{{Kind: "User", Name: user}},
	})

	restConfig := rest.CopyConfig(adminConfig)
	restConfig.Impersonate.UserName = user
	return restConfig
}

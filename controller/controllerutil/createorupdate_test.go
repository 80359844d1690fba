// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package controllerutil

import (
	"context"
	"errors"
	"testing"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/interceptor"
)

var upserts = map[string]func(context.Context, client.Client, client.Object, MutateFn) (OperationResult, error){
	"update": CreateOrUpdate, "patch": CreateOrPatch,
}

func TestFailedRequestIsReturnedWithWhatWasWritten(t *testing.T) {
	failure := errors.New("unavailable")
	get := interceptor.Funcs{
		Get: func(context.Context, client.WithWatch, client.ObjectKey, client.Object, ...client.GetOption) error {
			return failure
		},
	}
	write := interceptor.Funcs{
		Create: func(context.Context, client.WithWatch, client.Object, ...client.CreateOption) error { return failure },
		Update: func(context.Context, client.WithWatch, client.Object, ...client.UpdateOption) error { return failure },
		Patch: func(context.Context, client.WithWatch, client.Object, client.Patch, ...client.PatchOption) error {
			return failure
		},
	}
	status := interceptor.Funcs{
		SubResourcePatch: func(context.Context, client.Client, string, client.Object, client.Patch, ...client.SubResourcePatchOption) error {
			return failure
		},
	}
	for i, test := range []struct {
		form, name string
		fails      interceptor.Funcs
		want       OperationResult
	}{
		{"update", "new", get, "unchanged"}, {"update", "new", write, "unchanged"}, {"update", "web", write, "unchanged"},
		{"patch", "new", get, "unchanged"}, {"patch", "new", write, "unchanged"}, {"patch", "web", write, "unchanged"},
		{"patch", "web", status, "updated"},
	} {
		c, obj := interceptor.NewClient(newClient(t, new([]string), set("a", "web", "")), test.fails), set("a", test.name, "")
		got, err := upserts[test.form](t.Context(), c, obj, func() error {
			obj.Spec.MinReadySeconds, obj.Status.Replicas = 1, 1
			return nil
		})
		if got != test.want || !errors.Is(err, failure) {
			t.Errorf("case %d: got %s, %v", i, got, err)
		}
	}
}

func TestEqualObjectIsNotWritten(t *testing.T) {
	for form, upsert := range upserts {
		var verbs []string
		c, obj := newClient(t, &verbs), set("a", "web", "")
		emptyLabels := func() error {
			obj.Labels = map[string]string{}
			return nil
		}
		for i, mutate := range []MutateFn{nil, nil, emptyLabels} {
			got, err := upsert(t.Context(), c, obj, mutate)
			if err != nil || (got == OperationResultNone) != (i > 0) || len(verbs) != 1 {
				t.Errorf("%s, call %d: got %s, %v after %q", form, i, got, err, verbs)
			}
		}
	}
}

func TestMutateFnMayKeepTheRequestedOrTheStoredKey(t *testing.T) {
	for namespace, allowed := range map[string]bool{"requested": true, "a": true, "other": false} {
		obj := pod()
		err := mutate(func() error {
			obj.Namespace = namespace
			return nil
		}, client.ObjectKey{Namespace: "requested", Name: obj.Name}, obj)
		if (err == nil) != allowed {
			t.Errorf("%s: got %v", namespace, err)
		}
	}
}

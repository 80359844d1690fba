// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package tracking_test

import (
	"context"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/manager"
)

// Each selector has one requirement, because the index uses only one of several.
func TestEachValueOfALabelSelector(t *testing.T) {
	for text, selected := range map[string]string{
		"team=2": "2", "team==2": "2", "team!=2": "1 3 4", "team in (1,2,3)": "1 2 3", "team notin (1,2)": "3 4",
		"team": "1 2 3 4", "!team": "", "team>2": "3 4", "team<3": "1 2",
	} {
		t.Run(text, func(t *testing.T) {
			cachedAndLive(t, func(w *world) {
				selector, err := labels.Parse(text)
				w.must(err)
				w.track(func(ctx context.Context, _ reconcile.Request) error {
					return w.client.List(ctx, &corev1.SecretList{}, client.MatchingLabelsSelector{Selector: selector})
				})
				w.want("at the start", "a")
				for _, team := range []string{"1", "2", "3", "4"} {
					w.wantEventsOf(secret("of-"+team, "1", "app", "web", "team", team), strings.Contains(selected, team))
				}
			})
		})
	}
}

func TestEachTermOfAFieldSelector(t *testing.T) {
	for text, selected := range map[string]string{
		"metadata.name=x":                       "ns/x other/x",
		"metadata.name!=x":                      "ns/y",
		"metadata.namespace=other":              "other/x",
		"metadata.namespace!=other":             "ns/x ns/y",
		"metadata.name=x,metadata.namespace=ns": "ns/x",
	} {
		t.Run(text, func(t *testing.T) {
			inWorld(t, liveSecrets(), func(w *world) {
				w.track(func(ctx context.Context, _ reconcile.Request) error {
					return w.client.List(ctx, &corev1.SecretList{}, client.MatchingFieldsSelector{Selector: fields.ParseSelectorOrDie(text)})
				})
				w.want("at the start", "a")
				for _, name := range []string{"ns/x", "ns/y", "other/x"} {
					s := secret("", "1")
					s.Namespace, s.Name, _ = strings.Cut(name, "/")
					w.wantEventsOf(s, strings.Contains(selected, name))
				}
			})
		})
	}
}

func TestEachValueOfAnIndex(t *testing.T) {
	inWorld(t, manager.Options{}, func(w *world) {
		words := func(obj client.Object) []string { return strings.Fields(indexValue(obj)[0]) }
		w.must(w.mgr.GetFieldIndexer().IndexField(w.Context(), &corev1.Secret{}, "words", words))
		w.track(func(ctx context.Context, _ reconcile.Request) error {
			return w.client.List(ctx, &corev1.SecretList{}, client.MatchingFields{"words": "x"})
		})
		w.want("at the start", "a")
		w.wantEventsOf(secret("first", "x y"), true)
		w.wantEventsOf(secret("second", "y x"), true)
		w.wantEventsOf(secret("neither", "y z"), false)
	})
}

// The API server evaluates the selector of a live List. An index that has the name of the field, but
// other values, must not hide the events of the selected objects.
func TestIndexHidesNoEventOfALiveList(t *testing.T) {
	for _, text := range []string{"type=Opaque", "type!=other", "metadata.name=x", "metadata.namespace=ns"} {
		t.Run(text, func(t *testing.T) {
			inWorld(t, liveSecrets(), func(w *world) {
				selector := fields.ParseSelectorOrDie(text)
				field := selector.Requirements()[0].Field
				otherValue := func(client.Object) []string { return []string{"other"} }
				metadata := &metav1.PartialObjectMetadata{}
				metadata.SetGroupVersionKind(secrets.Kind)
				for _, obj := range []client.Object{&corev1.Secret{}, metadata} {
					w.must(w.mgr.GetFieldIndexer().IndexField(w.Context(), obj, field, otherValue))
				}

				w.track(func(ctx context.Context, _ reconcile.Request) error {
					return w.client.List(ctx, &corev1.SecretList{}, client.MatchingFieldsSelector{Selector: selector})
				})
				w.want("at the start", "a")

				s := secret("x", "1")
				s.Type = corev1.SecretTypeOpaque
				w.wantEventsOf(s, true)
			})
		})
	}
}

// wantEventsOf creates and deletes a Secret, and checks whether each event reconciles the Pod "a".
func (w *world) wantEventsOf(s *corev1.Secret, selected bool) {
	w.Helper()
	want := ""
	if selected {
		want = "a"
	}
	w.server.Put(s)
	w.want("created "+s.Namespace+"/"+s.Name, want)
	w.server.Remove("secrets", s.Namespace, s.Name)
	w.want("deleted "+s.Namespace+"/"+s.Name, want)
}

// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache_test

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/wherry-dev/wherry/cache"
	"github.com/wherry-dev/wherry/client"
)

// Widget is a custom resource whose schema allows more than its Go type.
type Widget struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata"`
	Every             metav1.Duration `json:"every"`
}

type WidgetList struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata"`
	Items           []Widget `json:"items"`
}

func (w *Widget) DeepCopyObject() runtime.Object { return &Widget{w.TypeMeta, *w.DeepCopy(), w.Every} }
func (l *WidgetList) DeepCopyObject() runtime.Object {
	return &WidgetList{l.TypeMeta, l.ListMeta, slices.Clone(l.Items)}
}

func widgetScheme() *runtime.Scheme {
	s := runtime.NewScheme()
	s.AddKnownTypes(widgetKind.GroupVersion(), &Widget{}, &WidgetList{})
	return s
}

func widgetEvery(name, every string) map[string]any {
	return object(widgetKind, "a", name, labelled("name", name), map[string]any{"every": every})
}

// withUnreadable runs a test for each way in which a Widget can be unreadable. bad is the value that makes it so.
func withUnreadable(t *testing.T, test func(r *rig, bad string)) {
	refuse := func(in any) (any, error) {
		if w := in.(*Widget); w.Every.Duration < 0 {
			w.Labels = nil
			return nil, apierrors.NewNotFound(corev1.Resource("periods"), w.Every.Duration.String())
		}
		return in, nil
	}
	for bad, opts := range map[string]cache.Options{"1d": {}, "-1s": {DefaultTransform: refuse}} {
		for variant := range 4 {
			opts.Scheme, opts.DefaultPacked = widgetScheme(), new(variant%2 == 0)
			t.Run(fmt.Sprintf("%s, packed %v, streamed %v", bad, *opts.DefaultPacked, variant < 2), func(t *testing.T) {
				within(t, func(t *testing.T) {
					r := start(t, opts, widgetEvery("bad", bad), widgetEvery("good", "1h"))
					if variant >= 2 {
						r.server.RefuseInitialEvents()
					}
					test(r, bad)
				})
			})
		}
	}
}

// widgets returns the keys of a List, or the name in its ErrUnreadable.
func (r *rig) widgets(opts ...client.ListOption) string {
	var list WidgetList
	err := r.cache.List(r.Context(), &list, opts...)
	if unreadable, ok := errors.AsType[*cache.ErrUnreadable](err); ok {
		return "unreadable " + unreadable.Key.Name
	}
	r.must(err)
	return fmt.Sprint(keysOf(r.T, &list))
}

func (r *rig) contents() []cache.KindContents {
	return r.cache.(interface{ Contents() []cache.KindContents }).Contents()
}

func TestReadsOfAnUnreadableObject(t *testing.T) {
	withUnreadable(t, func(r *rig, bad string) {
		log := logged()
		r.must(r.cache.IndexField(r.Context(), &Widget{}, "all", func(client.Object) []string { return []string{"x"} }))
		r.must(r.cache.Get(r.Context(), key("a", "good"), &Widget{}))
		err := r.cache.Get(r.Context(), key("a", "bad"), &Widget{})
		if client.IgnoreNotFound(err) == nil {
			r.Fatalf("got the error %v, want one other than NotFound", err)
		}
		new(eventLog).take()
		for _, text := range []string{err.Error(), log(), r.contents()[0].Unreadable} {
			r.wantInText(text, "Widget a/bad", true)
			r.wantInText(text, bad, true)
		}
		r.want(r.series("unreadable_object"), "[example.com Widget a/bad]")
		for _, selects := range []client.ListOption{client.InNamespace("a"), client.HasLabels{"name"}, client.Limit(1)} {
			r.want(r.widgets(selects), "unreadable bad")
			r.want(r.widgets(selects, client.SkipUnreadable), "[a/good]")
		}
		r.want(r.widgets(client.MatchingFields{"all": "x"}), "[a/good]")
		r.want(r.widgets(client.MatchingFields{"all": "x"}, client.InNamespace("a")), "unreadable bad")
		r.want(r.widgets(client.MatchingFields{"all": "x"}, client.InNamespace("a"), client.SkipUnreadable), "[a/good]")
		r.want(r.widgets(client.MatchingLabels{"name": "good"}, client.MatchingFields{"all": "x"}), "[a/good]")
		r.want(r.widgets(client.InNamespace("b"), client.MatchingFields{"all": "x"}), "[]")

		r.server.Put(widgetEvery("bad", "24h"))
		new(eventLog).take()
		r.want(r.widgets(client.MatchingFields{"all": "x"}), "[a/bad a/good]")
		r.want(r.series("unreadable_object"), "[]")
		r.want(r.contents()[0].Unreadable, "")
	})
}

func TestEventsOfAnUnreadableObject(t *testing.T) {
	withUnreadable(t, func(r *rig, bad string) {
		var h eventLog
		r.handle(r.informer(&Widget{}), h.handler())
		r.want(h.take(), "[initial good]")
		r.server.Forget()
		for _, step := range [][3]string{
			{"good", bad, "[]"}, {"good", bad + "1s", "[]"}, {"good", "2h", "[update good]"}, {"bad", "1h", "[add bad]"},
			{"good", bad, "[]"}, {"good", "", "[missed the deletion of good]"}, {"new", bad, "[]"}, {"new", "", "[]"},
		} {
			if step[1] == "" {
				r.server.Remove("widgets", "a", step[0])
			} else {
				r.server.Put(widgetEvery(step[0], step[1]))
			}
			r.want(h.take(), step[2])
		}
		r.want(r.server.Requests(), "[]")
	})
}

func TestRecoveryReachesHandlersWithoutResync(t *testing.T) {
	for _, streamed := range []bool{true, false} {
		within(t, func(t *testing.T) {
			recovers := time.Now().Add(5 * time.Minute)
			r := start(t, cache.Options{SyncPeriod: new(time.Minute), DefaultTransform: func(in any) (any, error) {
				if time.Now().Before(recovers) {
					return nil, errors.New("not yet")
				}
				return in, nil
			}}, configMap("a", "one"))
			if !streamed {
				r.server.RefuseInitialEvents()
			}
			var h eventLog
			_, err := r.informer(cm("", "")).AddEventHandlerWithResyncPeriod(h.handler(), 0)
			r.must(err)
			time.Sleep(10 * time.Minute) // virtual time
			r.want(r.list(), "[a/one]")
			r.want(h.take(), "[add one]")
		})
	}
}

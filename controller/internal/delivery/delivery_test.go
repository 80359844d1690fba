// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package delivery_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/go-logr/logr"
	"github.com/go-logr/logr/funcr"
	"go.uber.org/goleak"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	toolscache "k8s.io/client-go/tools/cache"
	"k8s.io/client-go/util/workqueue"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/apiutil"
	"github.com/wherry-dev/wherry/controller/event"
	"github.com/wherry-dev/wherry/controller/handler"
	"github.com/wherry-dev/wherry/controller/internal/delivery"
	"github.com/wherry-dev/wherry/controller/predicate"
	"github.com/wherry-dev/wherry/controller/priorityqueue"
	"github.com/wherry-dev/wherry/controller/reconcile"
	"github.com/wherry-dev/wherry/internal/controller/history"
	"github.com/wherry-dev/wherry/internal/controller/recovery"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func pod(name, version string) *corev1.Pod {
	return &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Name: name, ResourceVersion: version}}
}

// TestDelivery checks the key, priority and cause that each event adds.
func TestDelivery(t *testing.T) {
	q := priorityqueue.New[reconcile.Request]("").(priorityqueue.Causal[reconcile.Request])
	defer q.ShutDown()
	keep := predicate.NewPredicateFuncs(func(obj client.Object) bool { return obj.GetName() != "skipped" })
	d := delivery.New[client.Object](t.Context(), "test", &handler.EnqueueRequestForObject{}, []predicate.Predicate{keep}, q)
	for want, deliver := range map[string]func(){
		"p@-100 initial:p":  func() { d.OnAdd(pod("p", "1"), true) },
		"p@0 created:p":     func() { d.OnAdd(pod("p", "1"), false) },
		"p@0 updated:p":     func() { d.OnUpdate(pod("p", "1"), pod("p", "2")) },
		"p@-100 resynced:p": func() { d.OnUpdate(pod("p", "1"), pod("p", "1")) },
		"p@0 deleted:p":     func() { d.OnDelete(pod("p", "1")) },
		"p@0 generic:p":     func() { d.OnGeneric(event.GenericEvent{Object: pod("p", "1")}) },
		"":                  func() { d.OnAdd(pod("skipped", "1"), false) },
	} {
		deliver()
		got := ""
		if q.Len() > 0 {
			taken, _ := q.Take()
			q.Done(taken.Key)
			causes, _ := taken.Causes()
			got = fmt.Sprintf("%s@%d %s:%s", taken.Key.Name, taken.Priority, causes[0].Event, causes[0].Object.Name)
		}
		if got != want {
			t.Errorf("queued %q, want %q", got, want)
		}
	}
}

// TestUnexpectedObjects checks that tombstones are unwrapped and that objects of another type are
// ignored.
func TestUnexpectedObjects(t *testing.T) {
	var deleted []bool
	h := handler.Funcs{DeleteFunc: func(_ context.Context, e event.DeleteEvent, _ workqueue.TypedRateLimitingInterface[reconcile.Request]) {
		deleted = append(deleted, e.DeleteStateUnknown)
	}}
	q := priorityqueue.New[reconcile.Request]("")
	defer q.ShutDown()
	d := delivery.New[client.Object](t.Context(), "test", h, nil, workqueue.TypedRateLimitingInterface[reconcile.Request](q))
	d.OnDelete(pod("p", "1"))
	d.OnDelete(toolscache.DeletedFinalStateUnknown{Key: "a/p", Obj: pod("p", "1")})
	d.OnDelete(toolscache.DeletedFinalStateUnknown{Key: "a/p"})
	d.OnDelete("odd")
	d.OnAdd("odd", false)
	d.OnUpdate("odd", pod("p", "1"))
	d.OnUpdate(pod("p", "1"), "odd")
	if !slices.Equal(deleted, []bool{false, true}) {
		t.Errorf("the deletes are %v, want one known and one unknown", deleted)
	}
}

// TestReadsMetadataOnly checks that the cache need not decode objects for For
// and Owns, and decodes them for a user's handlers and predicates.
func TestReadsMetadataOnly(t *testing.T) {
	mapper, all := meta.NewDefaultRESTMapper(nil), predicate.NewPredicateFuncs(func(client.Object) bool { return true })
	owner := handler.EnqueueRequestForOwner(apiutil.DefaultScheme(), mapper, &corev1.Pod{})
	type users struct {
		handler.EnqueueRequestForObject
	}
	for name, c := range map[string]struct {
		handler    handler.EventHandler
		predicates []predicate.Predicate
		want       bool
	}{
		"For":                 {&handler.EnqueueRequestForObject{}, nil, true},
		"Owns":                {owner, nil, true},
		"Owns, low priority":  {handler.WithLowPriorityWhenUnchanged(owner), nil, true},
		"For with predicates": {&handler.EnqueueRequestForObject{}, []predicate.Predicate{all}, false},
		"functions":           {handler.Funcs{}, nil, false},
		"wrapped functions":   {handler.WithLowPriorityWhenUnchanged(handler.EventHandler(handler.Funcs{})), nil, false},
		"metadata predicate":  {owner, []predicate.Predicate{metadataPredicate{}}, true},
		"mixed predicates":    {owner, []predicate.Predicate{metadataPredicate{}, all}, false},
		"a user's type":       {&users{}, nil, false},
	} {
		if got := delivery.New[client.Object](t.Context(), "test", c.handler, c.predicates, nil).ReadsMetadataOnly(); got != c.want {
			t.Errorf("%s: %v, want %v", name, got, c.want)
		}
	}
	if delivery.New(t.Context(), "test", &handler.TypedEnqueueRequestForObject[*corev1.Pod]{}, nil, nil).ReadsMetadataOnly() {
		t.Error("a handler of pods would be given something else")
	}
}

type metadataPredicate struct{ predicate.Funcs }

func (metadataPredicate) ReadsMetadataOnly() {}

// The objects are no API objects, and the queue has no causes.
func TestOtherTypesAreLoggedAndNotDelivered(t *testing.T) {
	var logged string
	var seen []string
	ctx := logr.NewContext(t.Context(), funcr.New(func(_, line string) { logged += line }, funcr.Options{}))
	h := handler.TypedEnqueueRequestsFromMapFunc(func(_ context.Context, name string) []string {
		seen = append(seen, name)
		return []string{name}
	})
	q := workqueue.NewTypedRateLimitingQueue(workqueue.DefaultTypedItemBasedRateLimiter[string]())
	defer q.ShutDown()
	d := delivery.New(ctx, "names", h, nil, q)
	d.OnAdd(1, false)
	d.OnUpdate(1, "x")
	d.OnUpdate("x", 1)
	d.OnDelete(1)
	d.OnUpdate("old", "new")
	if !slices.Equal(seen, []string{"old", "new"}) || q.Len() != 2 || strings.Count(logged, `"source"="names" "type"="int"`) != 4 {
		t.Errorf("the handler got %q and queued %d keys, and the log is %s", seen, q.Len(), logged)
	}
}

func TestPanicsAreRecordedByKind(t *testing.T) {
	var lines []string
	faults := recovery.NewRecorder(t.Name(), funcr.New(func(_, line string) { lines = append(lines, line) }, funcr.Options{}))
	p := predicate.NewPredicateFuncs(func(client.Object) bool { panic("boom") })
	h := handler.EnqueueRequestsFromMapFunc(func(context.Context, client.Object) []reconcile.Request { panic("boom") })
	d := delivery.New(recovery.IntoContext(t.Context(), faults), "pods", h, []predicate.Predicate{p}, nil)
	d.OnGeneric(event.GenericEvent{Object: (*corev1.Pod)(nil)})
	for i, kind := range []string{"predicate_panic", "handler_panic"} {
		if len(lines) != 2 || !strings.Contains(lines[i], kind) || !strings.Contains(lines[i], "pods: panic: boom") {
			t.Errorf("line %d of %q should name %s, the source and the panic", i, lines, kind)
		}
	}
}

func TestChangeIsDescribedOnlyDuringItsEvent(t *testing.T) {
	recorder := history.New[string]("test", logr.Discard(), nil)
	recorder.RecordAll()
	q := priorityqueue.New[string]("").(priorityqueue.Causal[string])
	defer q.ShutDown()
	var add func(string)
	var h handler.TypedFuncs[client.Object, string]
	h.UpdateFunc = func(_ context.Context, _ event.UpdateEvent, q workqueue.TypedRateLimitingInterface[string]) {
		add = q.Add
		add("during")
	}
	changed := pod("p", "2")
	changed.Spec.NodeName = "n"
	delivery.New(history.IntoContext(t.Context(), recorder), "test", h, nil, q).OnUpdate(pod("p", "1"), changed)
	add("later")
	change := func() *priorityqueue.Change {
		taken, _ := q.Take()
		causes, _ := taken.ShownCauses()
		return causes[0].Change
	}
	during := change()
	later := change()
	if during == nil || !slices.Equal(during.Fields, []string{"spec.nodeName"}) || later != nil {
		t.Errorf("the changes are %+v and %+v, want spec.nodeName and none", during, later)
	}
}

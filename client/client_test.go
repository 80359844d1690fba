// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package client

import (
	"context"
	"net/http"
	"testing"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/wherry-dev/wherry/client/apiutil"
)

func pod(name string) *corev1.Pod {
	return &corev1.Pod{
		TypeMeta:   metav1.TypeMeta{Kind: "Pod", APIVersion: "v1"},
		ObjectMeta: metav1.ObjectMeta{Namespace: "a", Name: name, ResourceVersion: "7", UID: "u-" + "1", Labels: map[string]string{"l": "1"}},
		Spec:       corev1.PodSpec{NodeName: "n1"},
	}
}

// A typed, an unstructured and a metadata object each request the content type they can decode.
func TestGetInEveryForm(t *testing.T) {
	partial := &metav1.PartialObjectMetadata{
		TypeMeta:   metav1.TypeMeta{Kind: "PartialObjectMetadata", APIVersion: "meta.k8s.io/v1"},
		ObjectMeta: pod("p").ObjectMeta,
	}
	podKind := schema.GroupVersionKind{Version: "v1", Kind: "Pod"}
	u, m := &unstructured.Unstructured{}, &metav1.PartialObjectMetadata{}
	u.SetGroupVersionKind(podKind)
	m.SetGroupVersionKind(podKind)
	stale := pod("old")
	stale.Spec.Hostname = "must be gone"
	for name, test := range map[string]struct {
		obj    Object
		reply  *reply
		accept string
	}{
		"typed protobuf": {stale, protobuf(200, pod("p")), protobufType + "," + jsonType},
		"typed json":     {&corev1.Pod{}, object(200, pod("p")), protobufType + "," + jsonType},
		"unstructured":   {u, object(200, pod("p")), jsonType},
		"metadata":       {m, object(200, partial), metadataCodec.accept},
	} {
		t.Run(name, func(t *testing.T) {
			s := newServer(t)
			s.respond("GET /api/v1/namespaces/a/pods/p", test.reply)
			if err := s.client(Options{}).Get(t.Context(), ObjectKey{Namespace: "a", Name: "p"}, test.obj); err != nil {
				t.Fatal(err)
			}
			if test.obj.GetName() != "p" || test.obj.GetResourceVersion() != "7" || test.obj.GetLabels()["l"] != "1" {
				t.Errorf("got %v", test.obj)
			}
			if got := s.lastRequest().header.Get("Accept"); got != test.accept {
				t.Errorf("Accept %q, want %q", got, test.accept)
			}
			if apiutil.FormOf(test.obj) != apiutil.Typed && test.obj.GetObjectKind().GroupVersionKind() != podKind {
				t.Errorf("kind %v", test.obj.GetObjectKind().GroupVersionKind())
			}
		})
	}
	if stale.Spec.Hostname != "" || stale.Spec.NodeName != "n1" {
		t.Errorf("old fields survived: %v", stale.Spec)
	}
}

// recordingCache records its calls.
type recordingCache struct{ calls []string }

func (r *recordingCache) Get(_ context.Context, key ObjectKey, _ Object, _ ...GetOption) error {
	r.calls = append(r.calls, "get "+key.String())
	return nil
}

func (r *recordingCache) List(_ context.Context, list ObjectList, _ ...ListOption) error {
	r.calls = append(r.calls, "list "+list.GetObjectKind().GroupVersionKind().Kind)
	return nil
}

func TestShouldBypassCache(t *testing.T) {
	podList, secrets := &unstructured.UnstructuredList{}, &metav1.PartialObjectMetadataList{}
	podList.SetGroupVersionKind(schema.GroupVersionKind{Version: "v1", Kind: "PodList"})
	secrets.SetGroupVersionKind(schema.GroupVersionKind{Version: "v1", Kind: "SecretList"})
	for name, test := range map[string]struct {
		cache *CacheOptions
		obj   runtime.Object
		want  bool
	}{
		"no cache options":       {nil, &corev1.Pod{}, true},
		"no reader":              {&CacheOptions{}, &corev1.Pod{}, true},
		"typed":                  {&CacheOptions{Reader: &recordingCache{}}, &corev1.Pod{}, false},
		"disabled kind":          {&CacheOptions{Reader: &recordingCache{}, DisableFor: []Object{&corev1.Pod{}}}, &corev1.Pod{}, true},
		"list of disabled kind":  {&CacheOptions{Reader: &recordingCache{}, DisableFor: []Object{&corev1.Pod{}}}, &corev1.PodList{}, true},
		"metadata of disabled":   {&CacheOptions{Reader: &recordingCache{}, DisableFor: []Object{&corev1.Secret{}}}, secrets, true},
		"metadata":               {&CacheOptions{Reader: &recordingCache{}}, secrets, false},
		"unstructured":           {&CacheOptions{Reader: &recordingCache{}}, podList, true},
		"unstructured, cached":   {&CacheOptions{Reader: &recordingCache{}, Unstructured: true}, podList, false},
		"unstructured, disabled": {&CacheOptions{Reader: &recordingCache{}, Unstructured: true, DisableFor: []Object{&corev1.Pod{}}}, podList, true},
	} {
		t.Run(name, func(t *testing.T) {
			c, _, err := newClient(newServer(t).config(), Options{Cache: test.cache})
			if err != nil {
				t.Fatal(err)
			}
			got, err := c.shouldBypassCache(test.obj)
			if err != nil {
				t.Fatal(err)
			}
			if got != test.want {
				t.Errorf("got %v, want %v", got, test.want)
			}
		})
	}
}

func TestTypedWrites(t *testing.T) {
	s := newServer(t)
	c := s.client(Options{FieldOwner: "me"})
	path := "/api/v1/namespaces/a/pods"
	s.respond("POST "+path, protobuf(201, pod("p")))
	s.respond("PUT "+path+"/p", protobuf(200, pod("p")))
	s.respond("PUT "+path+"/p/status", protobuf(200, pod("p")))
	s.respond("PATCH "+path+"/p", protobuf(200, pod("p")))
	s.respond("DELETE "+path+"/p", object(200, &metav1.Status{TypeMeta: metav1.TypeMeta{Kind: "Status", APIVersion: "v1"}, Status: "Success"}))
	obj := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: "a", Name: "p"}}
	before := obj.DeepCopy()
	steps := []struct {
		name string
		do   func() error
		want string // method, path and query
	}{
		{"create", func() error { return c.Create(t.Context(), obj) }, "POST " + path + " fieldManager=me"},
		{"update", func() error { return c.Update(t.Context(), obj, FieldOwner("you"), DryRunAll) }, "PUT " + path + "/p dryRun=All&fieldManager=you"},
		{"patch", func() error { return c.Patch(t.Context(), obj, MergeFrom(before)) }, "PATCH " + path + "/p fieldManager=me"},
		{"status", func() error { return c.Status().Update(t.Context(), obj) }, "PUT " + path + "/p/status fieldManager=me"},
		{"delete", func() error { return c.Delete(t.Context(), obj, GracePeriodSeconds(3)) }, "DELETE " + path + "/p "},
	}
	for _, step := range steps {
		if err := step.do(); err != nil {
			t.Fatalf("%s: %v", step.name, err)
		}
		if r := s.lastRequest(); r.method+" "+r.path+" "+r.query != step.want {
			t.Errorf("%s: sent %s %s %s, want %s", step.name, r.method, r.path, r.query, step.want)
		}
		if obj.ResourceVersion != "7" || obj.Spec.NodeName != "n1" || obj.Kind != "" {
			t.Errorf("%s: the object was not updated from the response: %v", step.name, obj)
		}
	}
}

// testObserver is a cache that records the writes it is notified of.
type testObserver struct {
	recordingCache
	begun    []Write
	outcomes []Outcome
	object   string // name and version of the object in the last response
}

func (o *testObserver) ObserveWrite(w Write) func(Outcome) {
	o.begun = append(o.begun, w)
	return func(outcome Outcome) {
		o.outcomes, o.object = append(o.outcomes, outcome), ""
		if m := outcome.Object; m != nil {
			o.object = m.GetName() + "@" + m.GetResourceVersion()
		}
	}
}

// observed returns the options of a client with this observer.
func (o *testObserver) observed() Options {
	return Options{Cache: &CacheOptions{Reader: o, EnableReadYourWritesConsistency: new(true)}}
}

// The observer is notified of each write before it is sent, and of its outcome.
func TestWriteObserver(t *testing.T) {
	s, o := newServer(t), &testObserver{}
	c := s.client(o.observed())
	s.respond("POST /api/v1/namespaces/a/pods", protobuf(201, pod("p")))
	s.respond("DELETE /api/v1/namespaces/a/pods/p", protobuf(200, pod("p")))
	s.respond("DELETE /api/v1/namespaces/a/pods/q", failure(http.StatusConflict, metav1.StatusReasonConflict, "no"))
	obj := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: "a", GenerateName: "p"}}
	if err := c.Create(t.Context(), obj); err != nil {
		t.Fatal(err)
	}
	answered := "p@" + pod("p").ResourceVersion
	if o.begun[0].Verb != VerbCreate || o.begun[0].Name != "" || o.begun[0].Object != obj || o.outcomes[0].Err != nil || !o.outcomes[0].Sent || o.object != answered {
		t.Errorf("a create: %+v, %+v, %q", o.begun, o.outcomes, o.object)
	}
	if err := c.Delete(t.Context(), obj, DisableReadYourWritesConsistency); err != nil {
		t.Fatal(err)
	}
	if o.begun[1].Name != "p" || o.begun[1].Object != nil || !o.begun[1].DisableReadYourWrites || o.object != answered {
		t.Errorf("a delete: %+v, %q", o.begun[1], o.object)
	}
	if err := c.Delete(t.Context(), pod("q")); !apierrors.IsConflict(err) || o.outcomes[2].Err == nil || o.outcomes[2].Unknown {
		t.Errorf("a refused delete: %v, %+v", err, o.outcomes[2])
	}
	if err := c.Get(t.Context(), ObjectKeyFromObject(obj), obj); err != nil || len(o.begun) != 3 {
		t.Errorf("the observer was notified of a read: %v", err)
	}
}

// The observer learns what a deletion selects and what the server answered.
func TestObservedDeletions(t *testing.T) {
	s, o := newServer(t), &testObserver{}
	c := s.client(o.observed())
	deleted := object(200, &corev1.PodList{Items: []corev1.Pod{*pod("p")}})
	s.respond("DELETE /api/v1/namespaces/a/pods", deleted)
	if err := c.DeleteAllOf(t.Context(), &corev1.Pod{}, InNamespace("a"), MatchingLabels{"l": "1"}); err != nil {
		t.Fatal(err)
	}
	if got := o.outcomes[0]; o.begun[0].List.LabelSelector.String() != "l=1" || got.StatusCode != 200 || got.ContentType != jsonType || string(got.Body) != string(deleted.body) {
		t.Errorf("%+v, %+v", o.begun[0], got)
	}
	err := c.Delete(t.Context(), pod("p"), Preconditions(*metav1.NewUIDPreconditions("other")))
	if w := o.begun[1]; !apierrors.IsNotFound(err) || w.UID != "other" || w.List != nil || o.outcomes[1].StatusCode != 404 {
		t.Errorf("%v, %+v, %+v", err, w, o.outcomes[1])
	}
}

// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"strings"
	"sync"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/apiutil"
	"github.com/wherry-dev/wherry/client/servertest"
)

const (
	resource  = "configmaps"
	finalizer = "example.com/f"

	// maxWait is how long a read may wait for the event of an own write. After that the API server answers the read.
	maxWait = 100 * time.Millisecond

	// readTimeout is the timeout of a read, which may have to wait for the first list.
	readTimeout = 5 * time.Second

	// maxRequests is the number of requests that one run may send. Most runs send less than a hundred.
	maxRequests = 3000

	// maxLag is how long it may take, after the connection works again, until reads show the current state.
	maxLag = maxBackoff
)

var (
	allForms = []apiutil.Form{apiutil.Typed, apiutil.Metadata, apiutil.Unstructured}
	allKeys  = []string{"a/x", "a/y", "b/x"}
)

func newObject(form apiutil.Form, namespace, name string) client.Object {
	kind := metav1.TypeMeta{APIVersion: "v1", Kind: "ConfigMap"}
	at := metav1.ObjectMeta{Namespace: namespace, Name: name}
	switch form {
	case apiutil.Typed:
		return &corev1.ConfigMap{ObjectMeta: at}
	case apiutil.Metadata:
		return &metav1.PartialObjectMetadata{TypeMeta: kind, ObjectMeta: at}
	}
	u := &unstructured.Unstructured{}
	u.SetAPIVersion(kind.APIVersion)
	u.SetKind(kind.Kind)
	u.SetNamespace(namespace)
	u.SetName(name)
	return u
}

func newList(form apiutil.Form) client.ObjectList {
	kind := metav1.TypeMeta{APIVersion: "v1", Kind: "ConfigMapList"}
	switch form {
	case apiutil.Typed:
		return &corev1.ConfigMapList{}
	case apiutil.Metadata:
		return &metav1.PartialObjectMetadataList{TypeMeta: kind}
	}
	return &unstructured.UnstructuredList{Object: map[string]any{"apiVersion": kind.APIVersion, "kind": kind.Kind}}
}

// form returns a random form, out of those in which this run reads.
func (s *simulation) form() apiutil.Form { return s.forms[s.rnd.IntN(len(s.forms))] }

// key returns a random key. It prefers the first one and that of the request in progress, because most bugs need several
// changes of the same object.
func (s *simulation) key() string {
	if s.nested && s.rnd.IntN(4) > 0 {
		return s.currentKey
	}
	return allKeys[max(0, s.rnd.IntN(2*len(allKeys))-len(allKeys))]
}

// pick returns a random one of the values.
func (s *simulation) pick(values ...string) string { return values[s.rnd.IntN(len(values))] }

// chance returns true one time in n if the input is part of this run, else never.
func (s *simulation) chance(input string, n int) bool { return s.inputs[input] && s.rnd.IntN(n) == 0 }

// step makes a random change and then reads.
func (s *simulation) step() {
	switch {
	case s.ours == nil && s.rnd.IntN(6) == 0:
		s.addHandler()
	case s.rnd.IntN(3) == 0:
		s.disturb()
	case s.rnd.IntN(3) == 0:
		s.writeByOthers()
	default:
		s.writeByClient()
	}
	if s.rnd.IntN(3) > 0 {
		synctest.Wait()
	}
	for range 1 + s.rnd.IntN(2) {
		s.get(s.form(), s.key())
	}
	if s.chance("lists", 2) {
		s.list(s.form())
	}
	if s.rnd.IntN(3) == 0 {
		pauses := []time.Duration{10 * time.Millisecond, 10 * time.Millisecond, 200 * time.Millisecond, 3 * time.Second, time.Minute}
		time.Sleep(pauses[s.rnd.IntN(len(pauses))])
	}
}

// disturb disturbs the connection or the cache's transform, or ends all disturbances.
func (s *simulation) disturb() {
	switch {
	case s.chance("holds", 2):
		s.log("watches hang")
		s.server.Hold(resource)
	case s.chance("holds", 2):
		s.log("watches get one more event")
		s.server.Advance(resource)
	case s.chance("cuts", 2):
		s.log("watches end")
		s.server.Cut(resource)
	case s.chance("expiries", 2):
		s.log("watches end, and their version is too old to go on")
		s.server.Expire(resource)
	case s.chance("refusals", 2):
		s.log("reads are refused")
		s.readsRefused = true
		s.server.Refuse(resource, servertest.Failure(http.StatusInternalServerError, metav1.StatusReasonInternalError, "out of order"))
	case s.chance("cuts", 3):
		s.log("watches end as soon as they begin, from now on")
		s.shortWatches.Store(true)
		s.server.Cut(resource)
	case s.chance("transforms", 2):
		s.log("the transform fails from now on")
		s.transformFails.Store(true)
		s.hidObjects = true
	default:
		s.endDisturbances()
	}
}

func (s *simulation) endDisturbances() {
	s.log("all disturbances end")
	if s.readsRefused || s.transformFails.Load() {
		s.retriedBy = time.Now().Add(maxBackoff + 10*time.Second) // see retryTransform
	}
	s.readsRefused = false
	s.transformFails.Store(false)
	s.shortWatches.Store(false)
	s.server.Refuse(resource, nil)
	s.server.Release(resource)
}

// writeByOthers changes an object on the server without the tested client.
func (s *simulation) writeByOthers() {
	key := s.key()
	namespace, name, _ := strings.Cut(key, "/")
	switch {
	case s.chance("restores", 3):
		s.log("a snapshot is taken")
		s.snapshot = s.server.Snapshot()
	case s.chance("restores", 3) && s.snapshot != nil:
		s.log("the snapshot is restored")
		s.server.Restore(s.snapshot)
	case s.server.Object(resource, namespace, name) != nil && s.rnd.IntN(3) == 0:
		s.log("others delete %s", key)
		s.server.Remove(resource, namespace, name)
	default:
		o := map[string]any{"apiVersion": "v1", "kind": "ConfigMap", "data": map[string]any{"n": s.number()},
			"metadata": map[string]any{"namespace": namespace, "name": name, "labels": map[string]any{"l": s.pick("0", "1")}}}
		s.log("others write %s: %v", key, s.server.Put(o).Object)
	}
}

// number returns a value that no object had before.
func (s *simulation) number() string { return fmt.Sprint(len(s.steps)) }

// writeByClient sends a write through the tested client.
func (s *simulation) writeByClient() {
	key, fault := s.key(), ""
	if s.chance("lost answers", 4) {
		fault = s.pick("lost", "timeout", "unsent")
	} else if !s.nested && s.chance("meanwhile", 3) {
		fault = "meanwhile"
	}
	if !s.nested {
		s.currentKey = key
	}
	outer := s.write
	s.write = &write{fault: fault, touched: map[string]int{}}
	what, err := s.send(key, allForms[s.rnd.IntN(len(allForms))], s.pick("0", "1", "1"))
	s.log("the client sends: %s (%s): %v", what, fault, err)
	s.model.writeReturned(s.write.touched)
	s.write = outer
	if status := apierrors.APIStatus(nil); err != nil && !errors.Is(err, errBroken) && !errors.As(err, &status) {
		s.fail("the client sends: %s: %v", what, err)
	}
}

// send sends a random write that makes sense for the object's state. It returns a description of the write.
func (s *simulation) send(key string, form apiutil.Form, label string) (what string, err error) {
	ctx := s.t.Context()
	namespace, name, _ := strings.Cut(key, "/")
	stored := s.server.Object(resource, namespace, name)
	patch := func(text string) (string, error) {
		return fmt.Sprintf("patch %s as %s: %s", key, form, text),
			s.client.Patch(ctx, newObject(form, namespace, name), client.RawPatch(types.MergePatchType, []byte(text)))
	}
	switch do := s.rnd.IntN(10); {
	case stored == nil && do < 8:
		m := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: name}, Data: map[string]string{"n": s.number()}}
		m.Labels = map[string]string{"l": label}
		if do < 3 {
			m.Finalizers = []string{finalizer}
		}
		return fmt.Sprintf("create %s, l=%s, finalizers %v", key, label, m.Finalizers), s.client.Create(ctx, m)
	case stored != nil && do < 2:
		stored.SetLabels(map[string]string{"l": label})
		return "update " + key + ", l=" + label, s.client.Update(ctx, stored)
	case stored != nil && stored.GetDeletionTimestamp() != nil && do < 7:
		return patch(`{"metadata":{"finalizers":null}}`)
	case do < 5:
		return patch(fmt.Sprintf(`{"metadata":{"labels":{"l":%q}}}`, label))
	case do < 9:
		return fmt.Sprintf("delete %s as %s", key, form), s.client.Delete(ctx, newObject(form, namespace, name))
	}
	return "delete all of " + namespace + " with l=" + label,
		s.client.DeleteAllOf(ctx, newObject(apiutil.Typed, "", ""), client.InNamespace(namespace), client.MatchingLabels{"l": label})
}

// write is a write of the tested client that is in progress.
type write struct {
	fault   string         // what goes wrong with it, if anything
	touched map[string]int // the objects that changed, see model.writeReturned
}

// writeMeanwhile sends another write, of the tested client or of others, while a request of the client is in progress.
func (s *simulation) writeMeanwhile(what string) {
	if s.nested {
		return
	}
	s.log("before the answer to the %s arrives:", what)
	s.nested = true
	if s.rnd.IntN(2) == 0 {
		s.writeByOthers()
	} else {
		s.writeByClient()
	}
	s.nested = false
	if s.rnd.IntN(2) == 0 {
		synctest.Wait()
	}
}

// intercept handles every request. writeByClient has decided what goes wrong with a write.
func (s *simulation) intercept(r *servertest.Request, serve func() (*http.Response, error)) (*http.Response, error) {
	if s.requests.Add(1) > maxRequests {
		return nil, errBroken
	}
	if r.HTTP.Method == http.MethodGet {
		return s.serveRead(r, serve)
	}
	w, before := s.write, s.model.update()
	if w.fault == "unsent" {
		return nil, errBroken
	}
	res, err := serve()
	if err != nil {
		return nil, err
	}
	s.model.update()
	for key, all := range s.model.history {
		if all[len(all)-1].since > before || res.StatusCode < 300 && key == r.Namespace+"/"+r.Name {
			w.touched[key] = len(all) - 1
		}
	}
	switch w.fault {
	case "lost":
		return nil, errBroken
	case "timeout":
		return nil, servertest.Failure(http.StatusGatewayTimeout, metav1.StatusReasonTimeout, "the answer was lost")
	case "meanwhile":
		s.writeMeanwhile("write")
	}
	return res, nil
}

// serveRead handles reads: it records the lists of informers, ends some watches early and delays the events of others.
func (s *simulation) serveRead(r *servertest.Request, serve func() (*http.Response, error)) (*http.Response, error) {
	res, err := serve()
	if r.HTTP.Context().Value(readKey{}) != nil && !s.finishing && s.chance("meanwhile", 3) {
		s.writeMeanwhile("read")
	}
	if err != nil || r.Verb == http.MethodGet {
		return res, err
	}
	streams := r.Query.Get("sendInitialEvents") != ""
	if limit := r.Query.Get("limit"); streams || r.Verb == servertest.List && limit != "1" && r.HTTP.Context().Value(readKey{}) == nil {
		// This is a list of an informer: no live read, and no request for the server's version.
		s.relisted.Store(s.server.Version())
	}
	if r.Verb == servertest.Watch && !streams && s.shortWatches.Load() {
		_ = res.Body.Close()
		res.Body = http.NoBody
	} else if r.Verb == servertest.Watch && s.inputs["late events"] {
		rnd := rand.New(rand.NewPCG(s.seed, s.watches.Add(1)))
		res.Body = newLateBody(res.Body, time.Duration(rnd.IntN(3)*rnd.IntN(300))*time.Millisecond)
	}
	return res, nil
}

// lateBody is the body of a watch whose events arrive late. Events that happen together arrive together.
type lateBody struct {
	io.ReadCloser
	delay     time.Duration
	last      time.Time
	closed    chan struct{}
	closeOnce sync.Once
}

func newLateBody(body io.ReadCloser, delay time.Duration) *lateBody {
	return &lateBody{ReadCloser: body, delay: delay, closed: make(chan struct{})}
}

// Close interrupts a delayed Read, as closing a real response body does. In client-go v0.38,
// stopping a watch waits for that Read to return.
func (b *lateBody) Close() error {
	b.closeOnce.Do(func() { close(b.closed) })
	return b.ReadCloser.Close()
}

func (b *lateBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	if time.Since(b.last) > b.delay {
		select {
		case <-time.After(b.delay):
		case <-b.closed:
		}
	}
	b.last = time.Now()
	return n, err
}

// get reads an object and checks the result.
func (s *simulation) get(form apiutil.Form, key string) {
	namespace, name, _ := strings.Cut(key, "/")
	o := newObject(form, namespace, name)
	s.currentKey = key
	oldest := s.model.oldestNow()
	s.read(form, "read of "+key, func(ctx context.Context) error {
		err := s.client.Get(ctx, client.ObjectKeyFromObject(o), o)
		if err != nil && !apierrors.IsNotFound(err) {
			return err
		}
		got := state{}
		if err == nil {
			got = stateOf(o, numberOf(o))
		}
		s.log("%s read of %s: %v", form, key, got)
		if err := s.model.allows(form, key, got, oldest); err != nil {
			s.fail("%v", err)
		}
		return nil
	})
}

// list lists all objects, or those of one namespace, and checks the result.
func (s *simulation) list(form apiutil.Form) {
	covered, options := allKeys, []client.ListOption{}
	if s.rnd.IntN(2) == 0 {
		covered, options = allKeys[:2], append(options, client.InNamespace("a"))
	}
	oldest := s.model.oldestNow()
	s.read(form, "list", func(ctx context.Context) error {
		list := newList(form)
		if err := s.client.List(ctx, list, options...); err != nil {
			return err
		}
		got := map[string]state{}
		if err := meta.EachListItem(list, func(item runtime.Object) error {
			o := item.(client.Object)
			got[o.GetNamespace()+"/"+o.GetName()] = stateOf(o, numberOf(o))
			return nil
		}); err != nil {
			return err
		}
		s.log("%s list: %v", form, got)
		if err := s.model.allowsList(form, covered, got, oldest); err != nil {
			s.fail("%v", err)
		}
		return nil
	})
}

// readKey is the key of a value in the contexts of reads. It identifies the requests that are sent because of them.
type readKey struct{}

// read runs a read and checks how long it takes and whether it may fail.
func (s *simulation) read(form apiutil.Form, what string, f func(context.Context) error) {
	ctx, cancel := context.WithTimeout(context.WithValue(s.t.Context(), readKey{}, true), readTimeout)
	defer cancel()
	began := time.Now()
	err := f(ctx)
	took := time.Since(began)
	switch {
	case err != nil && ctx.Err() != nil && !apierrors.IsTimeout(err):
		s.fail("%s %s timed out, but apierrors.IsTimeout is false for its error: %v", form, what, err)
	case errors.Is(err, errTransform) && began.Before(s.retriedBy), err != nil && (s.readsRefused || s.transformFails.Load() || !s.synced[form] && began.Before(s.retriedBy)):
		s.log("%s %s: %v", form, what, err)
	case err != nil:
		s.fail("%s %s: %v", form, what, err)
	case s.synced[form] && took > maxWait && !s.readsRefused: // if its request fails, a read waits on for the event
		s.fail("%s %s took %v", form, what, took)
	default:
		s.synced[form] = true
	}
}

func numberOf(o client.Object) string {
	switch o := o.(type) {
	case *corev1.ConfigMap:
		return o.Data["n"]
	case *unstructured.Unstructured:
		n, _, _ := unstructured.NestedString(o.Object, "data", "n")
		return n
	}
	return ""
}

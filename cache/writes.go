// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package cache

import (
	"net/http"
	"slices"
	"strings"
	"sync"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	utiljson "k8s.io/apimachinery/pkg/util/json"
	"k8s.io/utils/ptr"

	"github.com/wherry-dev/wherry/cache/internal/ownwrites"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/apiutil"
)

// ObserveWrite makes reads wait for the writes of a client.
func (c *informerCache) ObserveWrite(write client.Write) func(client.Outcome) {
	if write.DryRun || write.DisableReadYourWrites {
		return nil
	}
	var created labels.Selector
	if write.Name == "" && write.Object != nil {
		created = forServer(labels.SelectorFromValidatedSet(write.Object.GetLabels()))
	}
	informers := c.informersOf(&write)
	starts := make([]writeStart, len(informers))
	for n, i := range informers {
		starts[n] = i.writeStarts(&write)
	}
	return func(o client.Outcome) {
		if !o.Sent || o.Err != nil && !o.Unknown {
			return // nothing was written
		}
		for _, i := range c.informersOf(&write) { // there may be new ones
			w := ownWrite{i: i, write: &write, outcome: &o, created: created}
			if n := slices.Index(informers, i); n >= 0 {
				w.writeStart = starts[n]
			}
			w.record()
			i.accepted.Add(1)
		}
	}
}

// informersOf returns the informers that may hold an object of a write, in any version and form.
func (c *informerCache) informersOf(write *client.Write) (all []*informer) {
	c.mu.RLock()
	defer c.mu.RUnlock()
	for key, k := range c.kinds {
		if key.gvk.GroupKind() == write.GroupVersionKind.GroupKind() {
			informers, _ := k.informersFor(write.Namespace) // none if the namespace is not cached: the error does not matter
			all = append(all, informers...)
		}
	}
	return all
}

// writeStart is what an informer knew before a write was sent.
type writeStart struct {
	pending                     ownwrites.Pending
	storeVersion, objectVersion string
}

func (i *informer) writeStarts(write *client.Write) writeStart {
	start := writeStart{storeVersion: i.storeVersion()}
	if write.Name != "" {
		one := ownwrites.One(write.Namespace, write.Name)
		start.pending, start.objectVersion = i.writes.Pending(one), versionOf(i.stored(one.Key()))
	}
	return start
}

// ownWrite turns the outcome of a write into facts for one informer.
type ownWrite struct {
	writeStart
	i       *informer
	write   *client.Write
	outcome *client.Outcome
	created labels.Selector // selects the labels that a Create with generateName has sent
}

func (w *ownWrite) record() {
	name := w.write.Name
	if name == "" && w.outcome.Object != nil {
		name = w.outcome.Object.GetName() // the server generated it
	}
	switch {
	case w.write.Verb == client.VerbDeleteAllOf:
		w.recordDeleteAllOf()
	case name == "":
		selection := ownwrites.Selection{Namespace: w.write.Namespace, Labels: w.created}
		w.i.writes.RecordWrite(&ownwrites.Fact{Selection: selection, Claim: ownwrites.MaybeCreated, Unclear: w.created != nil}, "", w.pending)
	default:
		fact, version := w.factAbout(ownwrites.One(w.write.Namespace, name))
		w.i.writes.RecordWrite(fact, version, w.pending)
	}
}

var namespaceKind = schema.GroupKind{Kind: "Namespace"}

// factAbout returns the state of the written object, and its version if the answer has it.
func (w *ownWrite) factAbout(one ownwrites.Selection) (fact *ownwrites.Fact, version string) {
	unknown := &ownwrites.Fact{Selection: one, Claim: ownwrites.Unknown, Unclear: true}
	deleted := &ownwrites.Fact{Selection: one, Unclear: true} // others may create it again
	obj, deletion := w.outcome.Object, w.write.Verb == client.VerbDelete && w.write.SubResource == ""
	if w.outcome.Err != nil || obj == nil && !deletion {
		return unknown, ""
	}
	if obj == nil {
		return deleted, ""
	}
	terminating := obj.GetDeletionTimestamp() != nil
	switch {
	case (deletion || terminating) && w.write.GroupVersionKind.GroupKind() == namespaceKind:
		return unknown, "" // its finalizers are in the spec, which the outcome does not have
	case (deletion || terminating) && !ownwrites.Lingers(obj):
		return deleted, "" // the answer shows the object as it was before
	case obj.GetResourceVersion() == "":
		return unknown, ""
	}
	version = obj.GetResourceVersion()
	visible := w.visibility(obj)
	if (visible == selected || w.write.Verb == client.VerbCreate && w.write.SubResource == "") &&
		version != w.objectVersion && ownwrites.AtLeast(w.storeVersion, version) {
		w.i.lister.suspectRestore() // the store had passed this version without the object
		return unknown, ""
	}
	fact = &ownwrites.Fact{Selection: one, Unclear: visible == undecided || !ownwrites.IsNumber(version)}
	if visible != hidden {
		written := w.written(obj)
		written.stored = w.decoder()
		fact.Objects = map[string]ownwrites.Object{one.Key(): written}
		fact.Unclear = fact.Unclear || written.stored == nil && written.labels == nil
	}
	return fact, version
}

// recordDeleteAllOf records a fact for each object of the answer, which shows them as they were before.
func (w *ownWrite) recordDeleteAllOf() {
	var answer metav1.PartialObjectMetadataList
	if w.outcome.Err != nil || utiljson.Unmarshal(w.outcome.Body, &answer) != nil || !strings.HasSuffix(answer.Kind, "List") {
		w.i.writes.RecordWrite(w.unknownDeletions(), "", w.pending)
		return
	}
	for n := range answer.Items {
		obj := &answer.Items[n]
		fact, version := &ownwrites.Fact{Selection: ownwrites.One(obj.Namespace, obj.Name), Unclear: true}, ""
		switch {
		case w.visibility(obj) == hidden:
		case ownwrites.Lingers(obj) && ptr.Deref(obj.DeletionGracePeriodSeconds, 0) == 0: // nothing was left to do
			fact.Objects, version = map[string]ownwrites.Object{fact.Key(): w.written(obj)}, obj.ResourceVersion
		default:
			fact.Objects, fact.Claim = map[string]ownwrites.Object{fact.Key(): w.written(obj)}, ownwrites.Deleting
		}
		w.i.writes.RecordWrite(fact, version, w.pending)
	}
}

// unknownDeletions returns the fact for a DeleteAllOf that may have deleted any number of its objects.
func (w *ownWrite) unknownDeletions() *ownwrites.Fact {
	fact := &ownwrites.Fact{Selection: ownwrites.Selection{Namespace: w.write.Namespace}, Claim: ownwrites.Unknown}
	// A refusal may recur in every reconcile, so it must be cheap. The price is that its labels do not cover an object that
	// others have given them just before.
	answered := w.outcome.StatusCode != 0 && w.outcome.StatusCode != http.StatusGatewayTimeout
	if list := w.write.List; answered && list != nil && list.LabelSelector != nil && !w.i.lister.changesLabels.Load() {
		fact.Labels = forServer(list.LabelSelector)
		fact.Unclear = fact.Labels != nil
	}
	return fact
}

// answersWithObject reports whether the answer is the object itself. That of scale, for example, lacks the labels.
func (w *ownWrite) answersWithObject() bool {
	return w.write.SubResource == "" || w.write.SubResource == "status"
}

func (w *ownWrite) visibility(obj metav1.Object) visibility {
	if !w.answersWithObject() {
		return undecided
	}
	return w.i.scope.visibility(obj, w.write.GroupVersionKind == w.i.gvk)
}

// writtenObject is what a List needs to know of a written object, to decide whether it must wait for it.
type writtenObject struct {
	version string
	labels  labels.Set           // as the store will have them; nil if they are unknown
	stored  func() metav1.Object // the object as the store will hold it; the function or its result is nil if it is unknown
}

func (o *writtenObject) GetResourceVersion() string { return o.version }

func (w *ownWrite) written(obj metav1.Object) *writtenObject {
	o := &writtenObject{version: obj.GetResourceVersion()}
	if w.answersWithObject() && !w.i.scope.hasOwnTransform() {
		o.labels = labels.Merge(nil, obj.GetLabels()) // a copy, never nil
	}
	return o
}

// decoder returns a function that decodes the answer as the informer would, or nil if it is in another version or form. Few
// writes need it, so it is not called here.
func (w *ownWrite) decoder() func() metav1.Object {
	lw, body := w.i.lister, w.outcome.Body
	readable := strings.HasPrefix(w.outcome.ContentType, runtime.ContentTypeJSON) ||
		strings.HasPrefix(w.outcome.ContentType, runtime.ContentTypeProtobuf) && !lw.onlyJSON
	if !readable || !w.answersWithObject() || w.write.GroupVersionKind != lw.gvk || w.write.Form == apiutil.Metadata && !lw.metadata {
		return nil
	}
	return sync.OnceValue(func() metav1.Object {
		obj := lw.newItem()
		if decodeObject(body, obj) != nil {
			return nil // the informer reports that
		}
		obj, _ = lw.prepare(obj) // and this
		m, _ := obj.(metav1.Object)
		return m
	})
}

// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package consistency

import (
	"net/http"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime/schema"
	utiljson "k8s.io/apimachinery/pkg/util/json"
	"k8s.io/utils/ptr"

	"github.com/wherry-dev/wherry/cache/internal/listwatch"
	"github.com/wherry-dev/wherry/cache/internal/ownwrites"
	"github.com/wherry-dev/wherry/cache/internal/store"
	"github.com/wherry-dev/wherry/client"
)

// ObserveWrite makes reads wait for a write that is about to be sent. readers returns those that may hold its objects.
func ObserveWrite(write client.Write, readers func(*client.Write) []*Reader) (ended func(client.Outcome)) {
	if write.DryRun || write.DisableReadYourWrites {
		return nil
	}

	// If the response to a generateName is lost, only the labels can find the object.
	var created labels.Selector
	if write.Name == "" && write.Object != nil {
		created = ownwrites.ValidLabels(labels.SelectorFromValidatedSet(write.Object.GetLabels()))
	}

	// Only what a reader knows before the request is certainly older than the write.
	before := readers(&write)
	starts := make([]writeStart, len(before))
	for n, r := range before {
		starts[n] = r.writeStarts(&write)
	}

	return func(o client.Outcome) {
		if refused := o.Err != nil && !o.Unknown; refused || !o.Sent {
			return // nothing was written
		}
		for _, r := range readers(&write) { // there may be new ones
			w := ownWrite{of: r, write: &write, outcome: &o, created: created}
			if n := slices.Index(before, r); n >= 0 {
				w.writeStart = starts[n]
			}
			w.record()
			r.accepted.Add(1)
		}
	}
}

// writeStart is what a reader knew before a write was sent.
type writeStart struct {
	pending                     ownwrites.Pending
	storeVersion, objectVersion string
}

func (r *Reader) writeStarts(write *client.Write) writeStart {
	start := writeStart{storeVersion: r.source.Version()}
	if write.Name != "" {
		one := ownwrites.One(write.Namespace, write.Name)
		start.pending, start.objectVersion = r.writes.Pending(one), store.VersionOf(r.stored(one.Key()))
	}
	return start
}

// ownWrite turns the outcome of a write into facts for one reader.
type ownWrite struct {
	writeStart
	of      *Reader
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
		w.of.writes.RecordWrite(&ownwrites.Fact{Selection: selection, Claim: ownwrites.MaybeCreated, Unclear: w.created != nil}, "", w.pending)
	default:
		fact, version := w.factAbout(ownwrites.One(w.write.Namespace, name))
		w.of.writes.RecordWrite(fact, version, w.pending)
	}
}

var namespaceKind = schema.GroupKind{Kind: "Namespace"}

// factAbout returns the state of the written object, and its version if the answer has it.
func (w *ownWrite) factAbout(one ownwrites.Selection) (fact *ownwrites.Fact, version string) {
	unknown := &ownwrites.Fact{Selection: one, Claim: ownwrites.Unknown, Unclear: true}
	deleted := &ownwrites.Fact{Selection: one, Unclear: true} // others may create it again
	obj, deletion := w.outcome.Object, w.write.Verb == client.VerbDelete && w.write.SubResource == ""
	if lacksObject := obj == nil && !deletion; lacksObject || w.outcome.Err != nil {
		return unknown, ""
	}
	if obj == nil {
		return deleted, ""
	}

	ending := deletion || obj.GetDeletionTimestamp() != nil
	switch {
	case ending && w.write.GroupVersionKind.GroupKind() == namespaceKind:
		return unknown, "" // its finalizers are in the spec, which the outcome does not have
	case ending && !ownwrites.Lingers(obj):
		return deleted, "" // the answer shows the object as it was before
	case obj.GetResourceVersion() == "":
		return unknown, ""
	}

	version = obj.GetResourceVersion()
	visible := w.visibility(obj)
	creation := w.write.Verb == client.VerbCreate && w.write.SubResource == ""
	mustBeNew := visible == listwatch.Selected || creation
	if mustBeNew && version != w.objectVersion && ownwrites.AtLeast(w.storeVersion, version) {
		w.of.source.SuspectRestore() // the store had passed this version without the object
		return unknown, ""
	}

	fact = &ownwrites.Fact{Selection: one, Unclear: visible == listwatch.Undecided || !ownwrites.IsNumber(version)}
	if visible != listwatch.Hidden {
		written := w.written(obj)
		if w.answersWithObject() {
			written.stored = w.of.source.Decoder(w.write.GroupVersionKind, w.write.Form, w.outcome.ContentType, w.outcome.Body)
		}
		fact.Objects = map[string]ownwrites.Object{one.Key(): written}
		if written.stored == nil && written.labels == nil {
			fact.Unclear = true
		}
	}
	return fact, version
}

// recordDeleteAllOf records a fact for each object of the answer, which shows them as they were before.
func (w *ownWrite) recordDeleteAllOf() {
	var answer metav1.PartialObjectMetadataList
	if w.outcome.Err != nil || utiljson.Unmarshal(w.outcome.Body, &answer) != nil || !strings.HasSuffix(answer.Kind, "List") {
		w.of.writes.RecordWrite(w.unknownDeletions(), "", w.pending)
		return
	}
	for n := range answer.Items {
		obj := &answer.Items[n]
		fact, version := &ownwrites.Fact{Selection: ownwrites.One(obj.Namespace, obj.Name), Unclear: true}, ""
		switch {
		case w.visibility(obj) == listwatch.Hidden:
		case ownwrites.Lingers(obj) && ptr.Deref(obj.DeletionGracePeriodSeconds, 0) == 0: // nothing was left to do
			fact.Objects, version = map[string]ownwrites.Object{fact.Key(): w.written(obj)}, obj.ResourceVersion
		default:
			fact.Objects, fact.Claim = map[string]ownwrites.Object{fact.Key(): w.written(obj)}, ownwrites.Deleting
		}
		w.of.writes.RecordWrite(fact, version, w.pending)
	}
}

// unknownDeletions returns the fact for a DeleteAllOf that may have deleted any number of its objects.
func (w *ownWrite) unknownDeletions() *ownwrites.Fact {
	fact := &ownwrites.Fact{Selection: ownwrites.Selection{Namespace: w.write.Namespace}, Claim: ownwrites.Unknown}
	// A refusal may recur in every reconcile, so it must be cheap. The price is that its labels do not cover an object that
	// others have given them just before.
	answered := w.outcome.StatusCode != 0 && w.outcome.StatusCode != http.StatusGatewayTimeout
	if list := w.write.List; answered && list != nil && list.LabelSelector != nil && !w.of.source.Status().ChangesLabels {
		fact.Labels = ownwrites.ValidLabels(list.LabelSelector)
		fact.Unclear = fact.Labels != nil
	}
	return fact
}

// answersWithObject reports whether the answer is the object itself. That of scale, for example, lacks the labels.
func (w *ownWrite) answersWithObject() bool {
	return w.write.SubResource == "" || w.write.SubResource == "status"
}

func (w *ownWrite) visibility(obj metav1.Object) listwatch.Visibility {
	if !w.answersWithObject() {
		return listwatch.Undecided
	}
	return w.of.scope.Visibility(obj, w.write.GroupVersionKind == w.of.gvk)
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
	if w.answersWithObject() && !w.of.scope.HasOwnTransform() {
		o.labels = labels.Merge(nil, obj.GetLabels()) // a copy, never nil
	}
	return o
}

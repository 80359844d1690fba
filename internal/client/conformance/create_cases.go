// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package conformance

import (
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/fake"
)

// The cases in this file compare the fake client's Create with that of a real API server.
//
// A case makes no assertions, which is why it can discard errors. It makes its calls through a Run,
// which records each returned object or error, and the tests compare that record with the server's
// in testdata/answers.json. Each case's comment describes what the server does.
//
//   - r.Create, r.Get and r.Patch make a call and record its response.
//   - r.Say records a value that the case has computed.
//   - r.Made creates an object, and r.C is the plain client. Neither records anything.
//
// A case also lists the optional behaviours that the fake client needs in order to respond like the
// server. Cases that record a created object need answersCreated, for the UID and similar fields.

const (
	mainNamespace = "a" // exists at the start of each case
	objectName    = "x"

	// caseManager is the field manager that appears in the recorded managedFields.
	caseManager = client.FieldOwner("case")
)

// createCases returns all cases for Create. Most run once for each form of object: a typed
// ConfigMap, an unstructured one, and the custom resource Widget.
func createCases() []Case {
	var cases []Case
	for _, f := range writeForms {
		cases = append(cases, createCasesFor(f)...)
	}

	return append(cases,
		Case{Name: "create/custom/status is dropped", Needs: answersCreated, Run: createWithStatus},
		Case{Name: "create/unknown field, strict", Run: createUnknownFieldStrictly},
		Case{Name: "create/unknown field, ignored", Needs: answersCreated, Run: createUnknownFieldLeniently},
		Case{Name: "create/wrong type", Run: createFieldOfWrongType},
		Case{Name: "create/large numbers survive", Needs: answersCreated, Run: createLargeNumbers},
		Case{Name: "create/metadata form", Run: createMetadataOnly},
		Case{Name: "create/unknown kind", Needs: fake.Validation, Run: createUnknownKind},
		Case{Name: "create/UID of each is its own", Needs: answersCreated, Run: createTwoObjects},
	)
}

// createCasesFor returns the cases for one form of object.
func createCasesFor(f form) []Case {
	prefix := "create/" + f.name + "/"

	var cases []Case
	for _, variant := range createVariants {
		cases = append(cases, Case{
			Name:  prefix + variant.name,
			Needs: variant.needs,
			Run:   func(r *Run) { variant.run(r, f) },
		})
	}

	return append(cases,
		Case{
			Name: prefix + "exists",
			Run:  func(r *Run) { createExisting(r, f) },
		},
		Case{
			Name:  prefix + "terminating namespace",
			Needs: fake.Namespaces | answersCreated,
			Run:   func(r *Run) { createInTerminatingNamespace(r, f) },
		},
	)
}

// A createVariant describes how a Create differs from creating a plain, valid object. Only the name
// is required.
type createVariant struct {
	name   string
	needs  fake.Behaviour
	change func(client.Object) // edits the object before it is sent
	opts   []client.CreateOption
}

// run records the response to the Create. If that succeeds, it also records what was stored.
func (v createVariant) run(r *Run, f form) {
	obj := f.make(r, mainNamespace, objectName)
	if v.change != nil {
		v.change(obj)
	}

	opts := append([]client.CreateOption{caseManager}, v.opts...)
	if err := r.Create(obj, opts...); err == nil {
		_ = r.Get(obj)
	}
}

var createVariants = []createVariant{
	{
		// The server adds a UID, a resourceVersion, a creation time and managedFields.
		name:  "plain",
		needs: answersCreated,
	},
	{
		// Valid metadata is stored as it was sent.
		name:  "labels and annotations",
		needs: answersCreated,
		change: func(o client.Object) {
			o.SetLabels(map[string]string{"x": "y"})
			o.SetAnnotations(map[string]string{"example.com/note": "a b"})
			o.SetFinalizers([]string{"example.com/f"})
		},
	},
	{
		// The name is the prefix with a random suffix.
		name:  "generateName",
		needs: answersCreated,
		change: func(o client.Object) {
			o.SetName("")
			o.SetGenerateName("gen-")
		},
	},
	{
		// The prefix is truncated so that the name is 63 characters long.
		name:  "long generateName",
		needs: answersCreated,
		change: func(o client.Object) {
			o.SetName("")
			o.SetGenerateName(longName)
		},
	},
	{
		// Invalid: an object needs a name or a prefix.
		name:   "no name",
		needs:  fake.Validation,
		change: func(o client.Object) { o.SetName("") },
	},
	{
		// The fake and the server both reject this, but with different errors; see Differences.
		name:   "with a resourceVersion",
		change: func(o client.Object) { o.SetResourceVersion("5") },
	},
	{
		// The server replaces the UID with its own.
		name:   "with a UID",
		needs:  answersCreated,
		change: func(o client.Object) { o.SetUID("mine") },
	},
	{
		// A custom resource starts at generation 1. A ConfigMap keeps what was sent.
		name:   "with a generation",
		needs:  answersCreated,
		change: func(o client.Object) { o.SetGeneration(7) },
	},
	{
		// The server clears both fields.
		name:  "with a deletionTimestamp",
		needs: answersCreated,
		change: func(o client.Object) {
			o.SetDeletionTimestamp(new(metav1.Unix(0, 0)))
			o.SetDeletionGracePeriodSeconds(new(int64(5)))
		},
	},
	{
		// The server replaces the time with its own.
		name:   "with a creationTimestamp",
		needs:  answersCreated,
		change: func(o client.Object) { o.SetCreationTimestamp(metav1.Unix(0, 0)) },
	},
	{
		// Invalid: a name must not contain capitals or underscores.
		name:   "bad name",
		needs:  fake.Validation,
		change: func(o client.Object) { o.SetName("Bad_Name") },
	},
	{
		// Invalid: the key is not a qualified name.
		name:   "bad label",
		needs:  fake.Validation,
		change: func(o client.Object) { o.SetLabels(map[string]string{"bad label!": "x"}) },
	},
	{
		// Invalid: the value has a space.
		name:   "bad label value",
		needs:  fake.Validation,
		change: func(o client.Object) { o.SetLabels(map[string]string{"x": "no spaces"}) },
	},
	{
		// Invalid: both parts of the key are empty.
		name:   "bad annotation",
		needs:  fake.Validation,
		change: func(o client.Object) { o.SetAnnotations(map[string]string{"/": "x"}) },
	},
	{
		// Invalid: the owner reference lacks its apiVersion, name and UID.
		name:   "bad owner",
		needs:  fake.Validation,
		change: func(o client.Object) { o.SetOwnerReferences([]metav1.OwnerReference{{Kind: "X"}}) },
	},
	{
		// Invalid: only one owner can be the controller.
		name:  "two controllers",
		needs: fake.Validation,
		change: func(o client.Object) {
			o.SetOwnerReferences([]metav1.OwnerReference{
				{APIVersion: "v1", Kind: "X", Name: "x", UID: "1", Controller: new(true)},
				{APIVersion: "v1", Kind: "X", Name: "y", UID: "2", Controller: new(true)},
			})
		},
	},
	{
		// The call fails, because the kind is namespaced.
		name:   "no namespace",
		needs:  fake.Namespaces,
		change: func(o client.Object) { o.SetNamespace("") },
	},
	{
		// NotFound, with the name of the namespace.
		name:   "absent namespace",
		needs:  fake.Namespaces,
		change: func(o client.Object) { o.SetNamespace("no-such-namespace") },
	},
	{
		// Create returns the object, but Get does not find it.
		name:  "dry run",
		needs: answersCreated,
		opts:  []client.CreateOption{client.DryRunAll},
	},
	{
		// Invalid: "All" is the only dry-run mode.
		name: "bad dry run",
		opts: []client.CreateOption{&client.CreateOptions{DryRun: []string{"Some"}}},
	},
	{
		// The owner is a field manager here, and appears in managedFields.
		name:  "with an owner",
		needs: answersCreated,
		opts:  []client.CreateOption{client.FieldOwner("maker")},
	},
}

// createExisting reuses a name, which fails with AlreadyExists even in a dry run.
func createExisting(r *Run, f form) {
	r.Made(f.make(r, mainNamespace, objectName))

	_ = r.Create(f.make(r, mainNamespace, objectName))
	_ = r.Create(f.make(r, mainNamespace, objectName), client.DryRunAll)
}

// createInTerminatingNamespace creates an object in a terminating namespace, which is Forbidden.
func createInTerminatingNamespace(r *Run, f form) {
	const terminating = "bye"
	namespace := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: r.Name(terminating)}}
	r.Made(namespace)

	// An object with a finalizer keeps the deletion from finishing.
	blocker := f.make(r, terminating, "keep")
	blocker.SetFinalizers([]string{"example.com/f"})
	r.Made(blocker)
	if err := r.C.Delete(r.ctx, namespace); err != nil {
		r.t.Fatal(err)
	}

	_ = r.Create(f.make(r, terminating, objectName))

	// Let the deletion finish.
	if err := r.C.Patch(r.ctx, blocker, merge(`{"metadata":{"finalizers":null}}`)); err != nil {
		r.t.Fatal(err)
	}
}

// createWithStatus sends a status, which is dropped: only the status subresource can write it.
func createWithStatus(r *Run) {
	widget := r.widget(mainNamespace, objectName)
	widget.Object["status"] = map[string]any{"phase": "Ready"}
	_ = r.Create(widget, caseManager)
}

// createUnknownFieldStrictly sends an unknown field, which causes a BadRequest naming the field.
func createUnknownFieldStrictly(r *Run) {
	_ = r.Create(misspelledConfigMap(r), client.FieldValidation(metav1.FieldValidationStrict))
}

// createUnknownFieldLeniently sends an unknown field, which the server drops.
func createUnknownFieldLeniently(r *Run) {
	_ = r.Create(misspelledConfigMap(r), client.FieldValidation(metav1.FieldValidationIgnore), caseManager)
}

// misspelledConfigMap returns a ConfigMap with the unknown field "dada", a typo for "data".
func misspelledConfigMap(r *Run) client.Object {
	configMap := asUnstructured(r.configMap(mainNamespace, objectName))
	configMap.Object["dada"] = "x"
	return configMap
}

// createFieldOfWrongType sends a string in place of a map, which causes a BadRequest.
func createFieldOfWrongType(r *Run) {
	configMap := asUnstructured(r.configMap(mainNamespace, objectName))
	configMap.Object["data"] = "x"
	_ = r.Create(configMap)
}

// createLargeNumbers sends a large integer, which survives both the Create and an unrelated Patch.
func createLargeNumbers(r *Run) {
	const large int64 = 1<<53 + 1 // the first integer that a float64 cannot hold
	widget := r.widget(mainNamespace, objectName)
	widget.Object["spec"] = map[string]any{
		"big":   large,
		"extra": map[string]any{"f": 1.5, "n": -large}, // the schema does not describe these fields
	}
	isExact := func() bool {
		got, _, _ := unstructured.NestedInt64(widget.Object, "spec", "big")
		return got == large
	}

	_ = r.Create(widget, caseManager)
	r.Say("exactly", isExact())

	_ = r.Patch(widget, merge(`{"metadata":{"labels":{"x":"y"}}}`), caseManager)
	r.Say("exactly", isExact())
}

// createMetadataOnly tries to create a PartialObjectMetadata, which a real client refuses to send.
// The fake client accepts it on purpose; see Differences.
func createMetadataOnly(r *Run) {
	_ = r.Create(metadata(r.configMap(mainNamespace, objectName), configMapKind))
}

// createUnknownKind uses a kind without a CustomResourceDefinition, which causes a NoMatch error.
func createUnknownKind(r *Run) {
	obj := r.widget(mainNamespace, objectName)
	obj.SetKind("Gizmo")
	_ = r.Create(obj)
}

// createTwoObjects creates two objects, which are assigned different UIDs.
func createTwoObjects(r *Run) {
	first := r.configMap(mainNamespace, "x")
	second := r.configMap(mainNamespace, "y")

	_ = r.Create(first, caseManager)
	_ = r.Create(second, caseManager)
	r.Say("UIDs", sets.New(first.UID, second.UID).Len())
}

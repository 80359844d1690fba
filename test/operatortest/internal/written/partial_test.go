// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package written

import (
	"fmt"
	"net/http"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"

	"github.com/wherry-dev/wherry/internal/expect"
)

var (
	secretKind    = schema.GroupVersionKind{Version: "v1", Kind: "Secret"}
	configMapKind = schema.GroupVersionKind{Version: "v1", Kind: "ConfigMap"}
)

// secretWrite returns a write that has the whole Secret named a as its response. annotations are
// the members of a JSON object.
func secretWrite(uid, annotations string) Request {
	const format = `{"apiVersion": "v1", "kind": "Secret",
		"metadata": {"name": "a", "uid": %q, "annotations": {%s}}, "data": {"token": "eA=="}}`
	return Request{Code: http.StatusOK, Response: fmt.Appendf(nil, format, uid, annotations)}
}

// metadataWrite is like secretWrite for an object of any kind, but the response has only the
// metadata. The API server responds in this form to a create, an update or a patch that asks for
// it.
func metadataWrite(kind schema.GroupVersionKind, uid, annotations string) Request {
	const format = `{"apiVersion": "meta.k8s.io/v1", "kind": "PartialObjectMetadata",
		"metadata": {"name": "a", "uid": %q, "annotations": {%s}}}`
	return Request{Kind: kind, Code: http.StatusOK, Response: fmt.Appendf(nil, format, uid, annotations)}
}

// A write through PartialObjectMetadata counts for the object's real kind. The fields that its
// response lacks have not changed.
func TestWriteOfOnlyTheMetadata(t *testing.T) {
	const monday, tuesday = `"started": "Monday"`, `"started": "Tuesday"`

	tests := []struct {
		name          string
		first, second Request
		want          []string // what the second request has changed
	}{
		{
			name:   "after another such write",
			first:  metadataWrite(secretKind, "uid-1", monday),
			second: metadataWrite(secretKind, "uid-1", tuesday),
			want:   []string{"Secret a: metadata.annotations.started"},
		},
		{
			name:   "after a write of the whole object",
			first:  secretWrite("uid-1", monday),
			second: metadataWrite(secretKind, "uid-1", tuesday),
			want:   []string{"Secret a: metadata.annotations.started"},
		},
		{
			name:   "that removes an annotation",
			first:  secretWrite("uid-1", monday),
			second: metadataWrite(secretKind, "uid-1", ""),
			want:   []string{"Secret a: metadata.annotations.started"},
		},
		{
			name:   "that changes nothing",
			first:  secretWrite("uid-1", monday),
			second: metadataWrite(secretKind, "uid-1", monday),
		},
		{
			name:   "to an object that has been replaced",
			first:  secretWrite("uid-1", monday),
			second: metadataWrite(secretKind, "uid-2", monday),
			want:   []string{"Secret a: created anew"},
		},
		{
			name:   "to another kind with the same name",
			first:  metadataWrite(secretKind, "uid-1", monday),
			second: metadataWrite(configMapKind, "uid-2", monday),
			want:   []string{"ConfigMap a: created anew"},
		},
		{
			name:   "to an unknown kind",
			first:  secretWrite("uid-1", monday),
			second: metadataWrite(schema.GroupVersionKind{}, "uid-2", tuesday),
		},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			log := NewLog()
			log.Add(test.first)
			before := log.State()

			log.Add(test.second)

			changed := log.State().ChangedSince(before)
			expect.Equal(t, "changed fields", sortedTexts(changed), test.want)
		})
	}
}

// After a write of only the metadata, a test's exception may name the new field, and still those of
// earlier writes. The log also remembers that the operator has created the object.
func TestWriteOfOnlyTheMetadataKeepsWhatIsKnown(t *testing.T) {
	creation := secretWrite("uid-1", "")
	creation.Code, creation.At = http.StatusCreated, time.Now()
	log := NewLog()
	log.Add(creation)

	log.Add(metadataWrite(secretKind, "uid-1", `"started": "Monday"`))

	state := log.State()
	secret := state.Objects[Key{GroupVersionKind: secretKind, NamespacedName: types.NamespacedName{Name: "a"}}]
	expect.Equal(t, "has the annotation", state.Has("Secret.metadata.annotations.started"), true)
	expect.Equal(t, "has the data", state.Has("Secret.data.token"), true)
	expect.Equal(t, "time of creation", secret.CreatedAt, creation.At)
}

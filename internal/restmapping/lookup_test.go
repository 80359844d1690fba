// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package restmapping

import (
	"context"
	"errors"
	"fmt"
	"testing"

	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

// otherMapper records its lookups, and fails them with err.
type otherMapper struct {
	meta.RESTMapper
	calls string
	err   error
}

func (m *otherMapper) RESTMapping(kind schema.GroupKind, versions ...string) (*meta.RESTMapping, error) {
	m.calls += fmt.Sprint(kind, versions)
	return nil, m.err
}

func (m *otherMapper) RESTMappingWithContext(ctx context.Context, kind schema.GroupKind, versions ...string) (*meta.RESTMapping, error) {
	m.calls += fmt.Sprint(ctx.Err(), ": ")
	return m.RESTMapping(kind, versions...)
}

type ownMapper struct{ *otherMapper }

func (ownMapper) ResetVersion(schema.GroupVersion) {}

var job = schema.GroupVersionKind{Group: "batch", Version: "v1", Kind: "Job"}

func TestOnlyTheOwnMapperGetsTheContext(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	m := &otherMapper{err: errors.New("down")}
	for _, test := range []struct {
		ctx    context.Context
		mapper meta.RESTMapper
		want   string
	}{
		{ctx, ownMapper{m}, "context canceled: Job.batch [v1]"},
		{nil, ownMapper{m}, "Job.batch [v1]"},
		{ctx, m, "Job.batch [v1]"},
	} {
		m.calls = ""
		_, err := Lookup(test.ctx, test.mapper, job)
		if !errors.Is(err, m.err) || m.calls != test.want {
			t.Errorf("%T: got %v after %q, want %q", test.mapper, err, m.calls, test.want)
		}
	}
}

func TestDiscoverFailsOnlyIfTheServerHasNotAnswered(t *testing.T) {
	down := errors.New("down")
	for mapper, want := range map[meta.RESTMapper]error{
		ownMapper{&otherMapper{}}:                              nil,
		ownMapper{&otherMapper{err: &meta.NoKindMatchError{}}}: nil,
		ownMapper{&otherMapper{err: down}}:                     down,
		&otherMapper{err: down}:                                nil,
	} {
		err := Discover(t.Context(), mapper, job)
		if !errors.Is(err, want) {
			t.Errorf("%T: got %v, want %v", mapper, err, want)
		}
	}
}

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

	"github.com/wherry-dev/wherry/internal/expect"
)

// customMapper stands for a program's own RESTMapper. It records its lookups, and returns err.
type customMapper struct {
	meta.RESTMapper
	calls []string
	err   error
}

func (m *customMapper) RESTMapping(kind schema.GroupKind, versions ...string) (*meta.RESTMapping, error) {
	m.calls = append(m.calls, fmt.Sprintf("RESTMapping(%v, %v)", kind, versions))
	return nil, m.err
}

func (m *customMapper) RESTMappingWithContext(
	ctx context.Context, kind schema.GroupKind, versions ...string,
) (*meta.RESTMapping, error) {
	m.calls = append(m.calls, fmt.Sprintf("RESTMappingWithContext(%v, %v, %v)", ctx.Err(), kind, versions))
	return nil, m.err
}

// wherryMapper stands for this library's mapper, which is recognized by its ResetVersion method.
type wherryMapper struct{ *customMapper }

func (wherryMapper) ResetVersion(schema.GroupVersion) {}

var (
	jobKind       = schema.GroupVersionKind{Group: "batch", Version: "v1", Kind: "Job"}
	errServerDown = errors.New("down")
)

// A custom mapper may have inherited RESTMappingWithContext from an embedded one. Calling that
// would bypass its own RESTMapping, so Lookup passes the context only to Wherry's mapper.
func TestOnlyTheOwnMapperGetsTheContext(t *testing.T) {
	const withContext = "RESTMappingWithContext(context canceled, Job.batch, [v1])"
	const withoutContext = "RESTMapping(Job.batch, [v1])"
	ctx, cancel := context.WithCancel(t.Context())
	cancel() // makes the context recognizable in the recorded call
	recorder := &customMapper{err: errServerDown}
	tests := map[string]struct {
		ctx      context.Context
		mapper   meta.RESTMapper
		wantCall string
	}{
		"Wherry's mapper": {ctx: ctx, mapper: wherryMapper{recorder}, wantCall: withContext},
		"nil context":     {ctx: nil, mapper: wherryMapper{recorder}, wantCall: withoutContext},
		"custom mapper":   {ctx: ctx, mapper: recorder, wantCall: withoutContext},
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			recorder.calls = nil

			_, err := Lookup(tc.ctx, tc.mapper, jobKind)

			expect.ErrorIs(t, "Lookup", err, errServerDown)
			expect.Equal(t, "calls", recorder.calls, []string{tc.wantCall})
		})
	}
}

// Discover only preloads a kind into Wherry's mapper, so an unknown kind is no error.
func TestDiscoverFailsOnlyIfTheServerHasNotAnswered(t *testing.T) {
	tests := map[string]struct {
		mapper  meta.RESTMapper
		wantErr error
	}{
		"known kind":                 {mapper: wherryMapper{&customMapper{}}},
		"unknown kind":               {mapper: wherryMapper{&customMapper{err: &meta.NoKindMatchError{}}}},
		"server is down":             {mapper: wherryMapper{&customMapper{err: errServerDown}}, wantErr: errServerDown},
		"custom mapper is not asked": {mapper: &customMapper{err: errServerDown}},
	}
	for name, tc := range tests {
		err := Discover(t.Context(), tc.mapper, jobKind)

		expect.ErrorIs(t, name, err, tc.wantErr)
	}
}

// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package external_test

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"testing"

	"github.com/wherry-dev/wherry/controller/external"
	"github.com/wherry-dev/wherry/internal/expect"
)

// These tests are about fields with the tag json:"-", which a resource can have if it has its own JSON form.

type ServerResponse struct{ HTTPStatusCode int }

// A Volume is shaped like a model of Google's SDK.
type Volume struct {
	Capacity        int
	ServerResponse  `json:"-"`
	ForceSendFields []string `json:"-"`
}

func (v Volume) MarshalJSON() ([]byte, error) {
	return json.Marshal(map[string]int{"Capacity": v.Capacity})
}

// A Share embeds a model, and overrides its MarshalJSON.
type Share struct {
	external.Identity
	Volume
	Backup     Disk                      // its model is nil, so it cannot be encoded
	NullFields []string                  `json:"-"`
	Hosts      []string                  `json:"-"`
	Extra      map[string]any            `json:"-"`
	Admin      struct{ Password string } `json:"-"`
}

func (s *Share) MarshalJSON() ([]byte, error) {
	return json.Marshal([]any{s.Volume, s.Hosts, s.Extra, s.Admin})
}

// oneShare is a provider with one share. It refuses each update, and echoes it.
type oneShare struct{ external.Client[*Share] }

func (oneShare) Account(context.Context) (string, error) { return "account-1", nil }

func (oneShare) Find(_ context.Context, key string) ([]*Share, error) {
	volume := Volume{Capacity: 1, HTTPStatusCode: http.StatusOK}
	return []*Share{{ID: "1", Key: key, Cluster: clusterUID, Volume: volume, Extra: map[string]any{"iops": 5.0}}}, nil
}

func (oneShare) Update(_ context.Context, _, desired *Share) error {
	text, err := json.Marshal(desired)
	return errors.Join(err, errors.New(string(text)))
}

func shareReconciler(mutate func(*Share)) external.Reconciler[*Thing, *Share] {
	return external.Reconciler[*Thing, *Share]{
		Connect: func(context.Context, *Thing, *external.Session) (external.Client[*Share], error) {
			return oneShare{}, nil
		},
		Mutate: func(_ context.Context, _ *Thing, s *Share) error { mutate(s); return nil },
	}
}

// A false difference would send updates for ever, and a missed one would report a false Ready.
func TestHiddenFieldsAreCompared(t *testing.T) {
	for name, tc := range map[string]struct {
		mutate     func(*Share)
		wantReason string
	}{
		"the model's ForceSendFields": {func(s *Share) { s.ForceSendFields = []string{"Capacity"} }, "Reconciled"},
		"the model's ServerResponse":  {func(s *Share) { s.Volume = Volume{Capacity: 1} }, "Reconciled"},
		"the resource's NullFields":   {func(s *Share) { s.NullFields = []string{"Hosts"} }, "Reconciled"},
		"empty and nil":               {func(s *Share) { s.Hosts = []string{} }, "Reconciled"},
		"a decoded number":            {func(s *Share) { s.Extra = map[string]any{"iops": 5} }, "Reconciled"},
		"another list":                {func(s *Share) { s.Hosts = []string{"a"} }, "Retrying"},
		"a map, in place":             {func(s *Share) { s.Extra["iops"] = 6 }, "Retrying"},
	} {
		t.Run(name, func(t *testing.T) {
			answering(t, http.StatusOK, nil, func(f *fixture) {
				start(f, shareReconciler(tc.mutate))
				f.reconcile(tc.wantReason)
			})
		})
	}
}

func TestPasswordsInHiddenFieldsAreRedacted(t *testing.T) {
	answering(t, http.StatusOK, nil, func(f *fixture) {
		r := shareReconciler(func(s *Share) { s.Extra["login"] = map[string]string{} })
		r.SentVersion = func(thing *Thing) *string { return &thing.Status.PasswordVersion }
		r.WriteOnly = func(_ context.Context, _ *Thing, s *Share) (string, error) {
			s.Admin.Password = "hunter2"
			s.Extra["login"].(map[string]string)["pin"] = "hunter3" // the copy shares this map with the original
			return "1", nil
		}
		start(f, r)

		const want = `[{"Capacity":1},null,{"iops":5,"login":{"pin":"[redacted]"}},{"Password":"[redacted]"}]`
		expect.Equal(f, "message", f.reconcile("Retrying"), want)
	})
}

// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package external_test

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"math/rand/v2"
	"net/http"
	"strings"
	"testing"

	"github.com/wherry-dev/wherry/controller/external"
	"github.com/wherry-dev/wherry/internal/expect"
)

// messageFor returns the status message for an error with this text, if the Secret holds secret.
func messageFor(t *testing.T, secret, text string) (message string) {
	answering(t, http.StatusOK, nil, func(f *fixture) {
		f.setSecret("token", "token", secret)
		message = f.createWith(func(context.Context, *external.Session) error { return errors.New(text) }, "Retrying")
	})
	return message
}

// longKey returns 3 kB of base64.
func longKey() string {
	random := make([]byte, 2249)
	_, _ = rand.NewChaCha8([32]byte{}).Read(random) // it never fails
	return base64.StdEncoding.EncodeToString(random)
}

func TestRespelledSecretsAreHidden(t *testing.T) {
	for _, secret := range []string{"a/b+c=", "AbCd/EfGh+IjKlMnOp/QrStUvWx==", longKey()} {
		for name, pairs := range map[string][]string{
			"PHP's JSON":      {"/", `\/`},
			".NET's JSON":     {"+", `\u002B`},
			"Gson":            {"=", `\u003d`},
			"JSON in JSON":    {"/", `\\\/`},
			"Python's URL":    {"+", "%2B", "=", "%3d"},
			"URL in a URL":    {"+", "%252B", "/", "%252F"},
			"HTML":            {"+", "&#43;", "/", "&#x2F;"},
			"a named entity":  {"=", "&equals;"},
			"HTML twice over": {"+", "&amp;#43;"},
		} {
			echo := strings.NewReplacer(pairs...).Replace(secret)
			expect.Equal(t, name, messageFor(t, secret, "bad "+echo+", sorry"), "bad [redacted], sorry")
		}
	}
}

func TestStartOfATokenIsHiddenButNotOfAURL(t *testing.T) {
	expect.Equal(t, "token", messageFor(t, longKey(), "bad "+longKey()[:20]+"..."), "bad [redacted]...")

	const harmless = "see https://api.provider.test/docs"
	expect.Equal(t, "URL", messageFor(t, "https://api.provider.test/hooks/s3cret", harmless), harmless)
}

func TestHTMLPageStaysOutOfTheStatus(t *testing.T) {
	for _, page := range []string{"<!DOCTYPE html>\n<p>Sorry", "<html>\n<head><title>502</title>", `<HTML lang="en">`} {
		expect.Equal(t, page, messageFor(t, token, "the provider answered 502: "+page), "the provider answered 502: an HTML page")
	}
}

// BenchmarkRedaction cleans an error of 1 kB, with a short token and with a key of 3 kB.
func BenchmarkRedaction(b *testing.B) {
	text := strings.Repeat("the request was not authorized; ", 30)
	for name, secret := range map[string]string{"token": token, "key": longKey()} {
		b.Run(name, func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				external.Clean(text, secret)
			}
		})
	}
}

// A Model stands for an SDK's type with its own JSON form.
type Model struct {
	Size int
	Tags map[string]string
}

func (m Model) MarshalJSON() ([]byte, error) {
	return json.Marshal(map[string]any{"Size": m.Size, "Tags": m.Tags})
}

type Disk struct {
	*Model
	Passphrase string
}

// Settings is a named interface without methods, as SDKs have for free-form JSON.
type Settings any

// An Engine is one of several models, as SDKs have for a polymorphic field.
type Engine interface{ json.Marshaler }

type Server struct {
	external.Identity
	Model
	BackupDays int
	Zones      []string
	Disks      []Disk
	Settings   Settings
	Engine     Engine
	Password   string
	Token      string `json:"-"`
}

// oneServer is a provider with one server. It refuses each update, and echoes its secrets.
type oneServer struct {
	external.Client[*Server]
	updated *Server
}

func (*oneServer) Account(context.Context) (string, error) { return "account-1", nil }

func (*oneServer) Find(_ context.Context, key string) ([]*Server, error) {
	return []*Server{{
		ID: "1", Key: key, Cluster: clusterUID, Tags: map[string]string{}, BackupDays: 35, Zones: []string{"a"},
		Disks: []Disk{{Model: &Model{Size: 10}}}, Settings: map[string]any{}, Engine: &Model{},
	}}, nil
}

func (s *oneServer) Update(_ context.Context, _, desired *Server) error {
	s.updated = desired
	return errors.New("too weak: " + desired.Password + " " + desired.Token + " " + desired.Disks[0].Passphrase)
}

func serverReconciler(provider *oneServer, mutate func(*Server)) external.Reconciler[*Thing, *Server] {
	return external.Reconciler[*Thing, *Server]{
		Connect: func(context.Context, *Thing, *external.Session) (external.Client[*Server], error) {
			return provider, nil
		},
		Mutate: func(_ context.Context, _ *Thing, s *Server) error { mutate(s); return nil },
	}
}

func TestFieldsBesideAModelAreKeptAndRedacted(t *testing.T) {
	answering(t, http.StatusOK, nil, func(f *fixture) {
		provider := &oneServer{}
		r := serverReconciler(provider, func(s *Server) { s.Size = 2 })
		r.SentVersion = func(thing *Thing) *string { return &thing.Status.PasswordVersion }
		r.WriteOnly = func(_ context.Context, _ *Thing, s *Server) (string, error) {
			s.Password, s.Token = "hunter2", "hunter3"
			s.Disks = []Disk{{Model: &Model{}, Passphrase: "hunter4"}}
			return "1", nil
		}
		start(f, r)

		expect.Equal(f, "message", f.reconcile("Retrying"), "too weak: [redacted] [redacted] [redacted]")
		expect.Equal(f, "size and backup days", []int{provider.updated.Size, provider.updated.BackupDays}, []int{2, 35})
	})
}

func TestFieldsBesideAModelAreCompared(t *testing.T) {
	for name, tc := range map[string]struct {
		mutate     func(*Server)
		wantReason string
	}{
		"the same value":      {func(s *Server) { s.BackupDays = 35 }, "Reconciled"},
		"another value":       {func(s *Server) { s.BackupDays = 0 }, "Retrying"},
		"a list, in place":    {func(s *Server) { s.Zones[0] = "b" }, "Retrying"},
		"the model, in place": {func(s *Server) { s.Tags["team"] = "a" }, "Retrying"},
		"a nested model":      {func(s *Server) { s.Disks[0].Size = 20 }, "Retrying"},
		"beside a nested one": {func(s *Server) { s.Disks[0].Passphrase = "a" }, "Retrying"},
		"free-form, in place": {func(s *Server) { s.Settings.(map[string]any)["a"] = 1 }, "Retrying"},
		"behind an interface": {func(s *Server) { s.Engine.(*Model).Size = 2 }, "Retrying"},
		"without a JSON name": {func(s *Server) { s.Token = "a" }, "Retrying"},
	} {
		t.Run(name, func(t *testing.T) {
			answering(t, http.StatusOK, nil, func(f *fixture) {
				start(f, serverReconciler(&oneServer{}, tc.mutate))
				f.reconcile(tc.wantReason)
			})
		})
	}
}

// A Login has its own JSON form, in which alone its password shows.
type Login struct {
	external.Identity
	password string
}

func (l *Login) MarshalJSON() ([]byte, error) { return json.Marshal(l.password) }

// oneLogin is a provider without resources. It refuses each creation, and echoes the password.
type oneLogin struct{ external.Client[*Login] }

func (oneLogin) Account(context.Context) (string, error)        { return "account-1", nil }
func (oneLogin) Find(context.Context, string) ([]*Login, error) { return nil, nil }

func (oneLogin) Create(_ context.Context, desired *Login) error {
	return errors.New("too weak: " + desired.password)
}

func TestPasswordThatOnlyTheJSONShowsIsRedacted(t *testing.T) {
	answering(t, http.StatusOK, nil, func(f *fixture) {
		start(f, external.Reconciler[*Thing, *Login]{
			Connect: func(context.Context, *Thing, *external.Session) (external.Client[*Login], error) {
				return oneLogin{}, nil
			},
			Mutate:      func(context.Context, *Thing, *Login) error { return nil },
			WriteOnly:   func(_ context.Context, _ *Thing, l *Login) (string, error) { l.password = "hunter2"; return "1", nil },
			SentVersion: func(thing *Thing) *string { return &thing.Status.PasswordVersion },
		})

		expect.Equal(f, "message", f.reconcile("Retrying"), "too weak: [redacted]")
	})
}

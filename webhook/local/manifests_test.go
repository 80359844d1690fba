// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package local

import (
	"crypto/tls"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"

	"github.com/wherry-dev/wherry/internal/pki"
	"github.com/wherry-dev/wherry/webhook"
)

func TestReadConfigurations(t *testing.T) {
	const (
		mutating   = "apiVersion: admissionregistration.k8s.io/v1\nkind: MutatingWebhookConfiguration\nmetadata: {name: a}\nwebhooks: [{name: one}]\n"
		validating = "apiVersion: admissionregistration.k8s.io/v1\nkind: ValidatingWebhookConfiguration\nmetadata: {name: b}\n"
	)
	for name, c := range map[string]struct {
		text, wrong string
		count       int
	}{
		"as controller-gen writes it": {text: "---\n" + mutating + "---\n" + validating, count: 2},
		"one":                         {text: mutating, count: 1},
		"nothing":                     {text: "---\n", wrong: "there are none"},
		"another kind":                {text: "apiVersion: v1\nkind: Pod\n", wrong: `v1 "Pod" is not a webhook configuration`},
		"an old version":              {text: strings.Replace(mutating, "/v1", "/v1beta1", 1), wrong: "is not a webhook configuration"},
		"no YAML":                     {text: "a: b: c", wrong: "yaml"},
		"a wrong field":               {text: validating + "webhooks: 1", wrong: "cannot unmarshal"},
	} {
		t.Run(name, func(t *testing.T) {
			file := filepath.Join(t.TempDir(), "manifests.yaml")
			if err := os.WriteFile(file, []byte(c.text), 0o600); err != nil {
				t.Fatal(err)
			}
			all, err := readConfigurations(file)
			if c.wrong != "" {
				if err == nil || !strings.Contains(err.Error(), c.wrong) {
					t.Errorf("got %v, want an error with %q", err, c.wrong)
				}
				return
			}
			if err != nil || len(all) != c.count {
				t.Fatalf("%d configurations, %v; want %d", len(all), err, c.count)
			}
			if first, is := all[0].(*admissionregistrationv1.MutatingWebhookConfiguration); !is || first.Name != "a" || len(first.Webhooks) != 1 {
				t.Errorf("the first is %+v", all[0])
			}
		})
	}
	if _, err := New(filepath.Join(t.TempDir(), "missing.yaml")); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("of a missing file: %v", err)
	}
}

func TestEachWebhookOfAManifestCallsTheNewServer(t *testing.T) {
	const text = "---\napiVersion: admissionregistration.k8s.io/v1\nkind: %sWebhookConfiguration\nwebhooks: [{name: a}, {name: b}]\n"
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	file := filepath.Join(t.TempDir(), "manifests.yaml")
	must(os.WriteFile(file, fmt.Appendf(nil, text+text, "Mutating", "Validating"), 0o600))
	w, err := New(file)
	must(err)
	o, config := w.Server.(*webhook.DefaultServer).Options, &tls.Config{}
	o.TLSOpts[0](config)
	served, err := config.GetCertificate(nil)
	must(err)
	must(served.Leaf.VerifyHostname(o.Host))
	all, err := w.localConfigurations()
	must(err)
	want := admissionregistrationv1.WebhookClientConfig{
		URL: new(fmt.Sprintf("https://127.0.0.1:%d/", o.Port)), CABundle: pki.CertificatePEM(served.Leaf),
	}
	for n := range 2 {
		mutating := all[0].(*admissionregistrationv1.MutatingWebhookConfiguration).Webhooks[n].ClientConfig
		validating := all[1].(*admissionregistrationv1.ValidatingWebhookConfiguration).Webhooks[n].ClientConfig
		if !reflect.DeepEqual(mutating, want) || !reflect.DeepEqual(validating, want) {
			t.Errorf("got %v and %v, want %v", &mutating, &validating, &want)
		}
	}
}

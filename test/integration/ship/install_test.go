// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

//go:build unix

package ship_test

import (
	"path/filepath"
	"testing"

	"github.com/wherry-dev/wherry/internal/expect"
)

// install runs make install for a CRD, of which rendered is the form that make deploy applies.
func (f fixture) install(base, rendered string) (string, error) {
	f.t.Helper()
	writeFile(f.t, filepath.Join(f.dir, "config/crd/bases/backups.yaml"), "---\n"+base)
	return f.make("install", rendered)
}

// wantServed checks the served versions of Backup, followed by the strategy of their conversion.
func (f fixture) wantServed(when, want string) {
	f.t.Helper()
	got := f.kubectl("get crd backups.acme.io --output=jsonpath={.spec.versions[?(@.served==true)].name},{.spec.conversion.strategy}")
	expect.Equal(f.t, "served versions "+when, got, want)
}

var twoVersions = definition("Backup", "Namespaced", "v1", "v2")

// Until the conversion webhook is deployed, a write in another version fails instead of losing fields.
func TestInstallServesOnlyTheStorageVersion(t *testing.T) {
	f := newFixture(t)

	out, err := f.install(twoVersions, twoVersions+withWebhook)
	expect.ErrorIs(t, "make install", err, nil)
	expect.Contains(t, "output", out, "backups.acme.io serves only v1")
	f.wantServed("after make install", "v1,None")

	f.awaitCRDs()
	f.send("create", custom("Backup", "v1", "name: stored"))
	writeFile(t, filepath.Join(f.dir, "v2.yaml"), custom("Backup", "v2", "name: lossy"))
	_, err = f.tryKubectl("create --filename=v2.yaml")
	wantErrorWith(t, err, "acme.io/v2")

	f.mustMake("deploy", twoVersions+withWebhook)
	f.wantServed("after make deploy", "v1 v2,Webhook")

	_, err = f.install(twoVersions, twoVersions+withWebhook)
	expect.ErrorIs(t, "the second make install", err, nil)
	f.wantServed("after the second make install", "v1 v2,Webhook")
}

// Without a webhook, the objects that are stored in another version would lose their fields.
func TestInstallKeepsAnotherStoredVersion(t *testing.T) {
	f := newFixture(t)
	f.send("create", backups)
	f.awaitCRDs()
	promoted := definition("Backup", "Namespaced", "v2", "v1")

	_, err := f.install(promoted, promoted+withWebhook)

	wantErrorWith(t, err, "has stored backups.acme.io as v1", "Nothing was changed")
	f.wantServed("after the refusal", "v1,None")
}

// Projects that need no conversion install as they are.
func TestInstallWithoutConversion(t *testing.T) {
	f := newFixture(t)
	f.mustMake("install") // a project without a kind has no CRDs

	_, err := f.install(backups, "a rendering: [that fails")
	expect.ErrorIs(t, "make install with one version", err, nil)
	f.wantServed("with one version", "v1,None")

	_, err = f.install(twoVersions, twoVersions)
	expect.ErrorIs(t, "make install without a webhook", err, nil)
	f.wantServed("without a webhook", "v1 v2,None")
}

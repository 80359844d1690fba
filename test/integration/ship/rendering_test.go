// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

//go:build unix

package ship_test

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// A run of make keeps its manifests, even if another run renders others before they are read.
func TestOverlappingRunsKeepTheirManifests(t *testing.T) {
	f := newFixture(t)
	writeFile(t, filepath.Join(f.dir, "other.yaml"), account("kube-public"))
	// This stands in for the command, and first lets a second run of the same target go through.
	writeFile(t, filepath.Join(f.dir, "overtaken.sh"), `[ "$1" = check-installer ] ||
	make -o generate "$1" SHIP="$REAL" RENDER="cat other.yaml" && exec "$REAL" "$@"`)
	writeFile(t, filepath.Join(f.dir, "manifests.yaml"), account("default"))
	const accounts = "get serviceaccounts -A --field-selector=metadata.name=manager --output=jsonpath={.items[*].metadata.namespace}"

	for _, step := range []struct{ target, want string }{{"deploy", "default kube-public"}, {"undeploy", ""}} {
		_, err := runIn(t, f.dir, append(slices.Clone(f.env), "REAL="+shipCommand),
			"make", "-o", "generate", step.target, "SHIP=sh overtaken.sh", "RENDER=cat manifests.yaml")

		harness.Must(t, err)
		expect.Equal(t, "accounts after both runs of "+step.target, f.kubectl(accounts), step.want)
	}
}

// Only a whole, valid rendering replaces the installer, and no run leaves a file behind.
func TestInstallerSurvivesFailuresAndDryRuns(t *testing.T) {
	f := newFixture(t)
	installer := func() string {
		text, err := os.ReadFile(filepath.Join(f.dir, "dist/install.yaml"))
		harness.Must(t, err)
		return string(text)
	}
	f.mustMake("build-installer", account("default"))
	want := installer()
	expect.Contains(t, "installer", want, account("default"))

	for command, wantFailure := range map[string]bool{
		"build-installer RENDER=false": true, "deploy RENDER=false": true, "build-installer RENDER=true": true,
		"-n build-installer": false, "-n deploy": false, "-n uninstall undeploy": false,
	} {
		_, err := f.make(command, account("kube-public"))

		expect.Equal(t, "make "+command+" fails", err != nil, wantFailure)
		expect.Equal(t, "installer after make "+command, installer(), want)
	}

	left, err := filepath.Glob(filepath.Join(f.dir, "bin/*"))
	harness.Must(t, err)
	expect.Equal(t, "files in bin", len(left), 0)
	expect.Equal(t, "deployed", f.kubectl("get serviceaccount manager --namespace=kube-public --ignore-not-found"), "")
}

// A parallel make that prints its directory, as make -j -C does, writes the same installer.
func TestParallelMakeRendersOnlyManifests(t *testing.T) {
	f := newFixture(t)

	output := f.mustMake("--jobs=2 --directory=. build-installer", account("default"))

	installer, err := os.ReadFile(filepath.Join(f.dir, "dist/install.yaml"))
	harness.Must(t, err)
	expect.Equal(t, "installer", string(installer), documents(account("default")))
	wantMention(t, output, "warning", false)
}

// A missing or damaged IMG does not replace the running image. A first deploy needs none.
func TestImageMustBeNamed(t *testing.T) {
	f := newFixture(t)
	operator := documents(namespace("home"), deployment("home"))
	for range 2 {
		f.mustMake("deploy", operator)
	}
	f.wantImage("without IMG", "controller:latest")
	f.mustMake("deploy IMG=backup:1", operator)

	_, err := f.make("deploy", operator)
	wantErrorWith(t, err, "IMG is not set", "IMG=backup:1", "Nothing was changed")

	for _, image := range []string{"", "backup:2\r", "backup:2 ", "\r"} {
		user := f
		user.env = append(slices.Clone(f.env), "IMG="+image)
		for _, target := range []string{"deploy", "build-installer"} {
			_, err := user.make(target, operator)
			wantErrorWith(t, err, "check IMG")
		}
	}
	f.wantImage("after the refusals", "backup:1")
}

// The check of prefixes tells a renamed Certificate from an outside one whose name is a part of ours.
func TestOutsideCertificateIsNoRenaming(t *testing.T) {
	f := newFixture(t)
	certificate := func(name string) string {
		return "apiVersion: cert-manager.io/v1\nkind: Certificate\nmetadata: {name: " + name + ", namespace: default}"
	}
	trusting := func(name string) string {
		return withMetadata("annotations: {cert-manager.io/inject-ca-from: default/"+name+"}", webhooks("Validating", "any", "default"))
	}
	f.send("create", strings.ReplaceAll(definition("Certificate", "Namespaced", "v1"), "acme.io", "cert-manager.io"))
	f.awaitCRDs()
	writeFile(t, filepath.Join(f.dir, "config/cert-manager/certificate.yaml"), certificate("backup-serving-cert"))

	_, err := f.make("deploy", certificate("team-backup-serving-cert"), trusting("backup-serving-cert"))
	wantErrorWith(t, err, "would get no CA")

	f.mustMake("deploy", certificate("backup-serving-cert"), trusting("serving-cert"))
	f.kubectl("get validatingwebhookconfiguration any")
}

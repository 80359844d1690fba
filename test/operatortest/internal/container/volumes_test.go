// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package container

import (
	"io"
	"strings"
	"testing"

	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/test/internal/harness"
	"github.com/wherry-dev/wherry/test/operatortest/internal/project"
)

// Only a word that names the mounted directory, or a file in it, gets the local directory.
func TestReplaceDirectory(t *testing.T) {
	for _, tc := range []struct{ name, word, want string }{
		{name: "flag", word: "--cert-dir=/certs", want: "--cert-dir=/local"},
		{name: "value after a flag", word: "/certs", want: "/local"},
		{name: "file in a variable", word: "KEY=/certs/tls.key", want: "KEY=/local/tls.key"},
		{name: "longer name", word: "--dir=/certs2", want: "--dir=/certs2"},
		{name: "URL", word: "--url=http://127.0.0.1/certs", want: "--url=http://127.0.0.1/certs"},
	} {
		got := replaceDirectory([]string{tc.word}, "/certs/", "/local")

		expect.Equal(t, tc.name, got[0], tc.want)
	}
}

// The advice about a fixed path is given only if the container does not pass that path. Once the
// user has followed it, the operator gets the local directory.
func TestCertificateAtAFixedPath(t *testing.T) {
	const manifests = `{apiVersion: apps/v1, kind: Deployment, metadata: {name: a}, spec: {template: {spec: {
  containers: [{name: manager, volumeMounts: [{name: a, mountPath: /certs}, {name: b, mountPath: /password}]}],
  volumes: [{name: a, secret: {secretName: a}}, {name: b, secret: {secretName: b}}]}}}}`
	p, err := project.Parse(t.TempDir(), []byte(manifests))
	harness.Must(t, err)
	p.Layout.IsMigrated = true
	p.HasOwnCA = true
	local, err := New(p, Options{})
	harness.Must(t, err)

	expect.Contains(t, "hint", local.VolumeHint(), "set that to /certs in the container's args or env")
	expect.Contains(t, "hint", local.VolumeHint(), `Its volumes at ["/password"] are not mounted`)
	expect.Contains(t, "hint", local.VolumeHint(), "If the operator reads its namespace from them")

	p.Pod.Container.Args = []string{"--cert-dir=/certs", "--password=/password"}
	args, _ := local.CommandLine("/local", io.Discard)

	expect.Equal(t, "arguments", args, []string{"--cert-dir=/local", "--password=/password"})
	expect.Equal(t, "the hint still names the certificate", strings.Contains(local.VolumeHint(), "/certs"), false)
}

// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"testing"
	"testing/fstest"

	"github.com/wherry-dev/wherry/internal/expect"
)

// The closing lines suggest only a command that can work.
func TestSamplesCommand(t *testing.T) {
	const kustomization = "config/samples/kustomization.yaml"
	for name, tc := range map[string]struct{ file, text, want string }{
		"a sample":         {file: kustomization, text: "resources:\n- a.yaml\n", want: "kubectl apply -k config/samples"},
		"no kind yet":      {file: kustomization, text: "resources:\n# a marker\n"},
		"no directory":     {file: "go.mod"},
		"no kustomization": {file: "config/samples/a.yaml", want: "kubectl apply -f config/samples"},
	} {
		got := samplesCommand(fstest.MapFS{tc.file: {Data: []byte(tc.text)}})

		expect.Equal(t, name, got, tc.want)
	}
}

func TestReadyMessageOmitsWhatTheProjectLacks(t *testing.T) {
	got := readyMessage{kubeconfig: "/my data/kubeconfig", inTerminal: true}.String()

	expect.Equal(t, "message", got, `
The operator is ready, and runs until you press Ctrl-C.
Try in another terminal: export KUBECONFIG='/my data/kubeconfig'
`)
}

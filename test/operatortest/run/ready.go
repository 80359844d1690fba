// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"io/fs"
	"slices"

	"sigs.k8s.io/yaml"

	"github.com/wherry-dev/wherry/internal/shellword"
)

// A readyMessage holds the lines that end a successful start.
type readyMessage struct {
	kubeconfig   string
	applySamples string // a command, or empty if the project has no samples
	debugPage    string // a URL, or empty if the log names no debug page
	inTerminal   bool
}

func (m readyMessage) String() string {
	text := "\nThe operator is ready, and runs until you press Ctrl-C.\n"
	if m.debugPage != "" {
		text += "Its debug page is at " + m.debugPage + "\n" +
			"To see the reconciles of one object, append CONTROLLER/NAMESPACE/NAME.\n"
	}

	// Scripts wait for this line and take the commands from it, so only a terminal gets two lines.
	text += "Try in another terminal: export KUBECONFIG=" + shellword.Quote(m.kubeconfig)
	switch {
	case m.applySamples == "":
		return text + "\n"
	case m.inTerminal:
		return text + "\nThen create the sample:  " + m.applySamples + "\n"
	default:
		return text + "; " + m.applySamples + "\n"
	}
}

// samplesCommand returns the command that creates the project's samples, or "" if it has none.
func samplesCommand(project fs.FS) string {
	kustomizations, _ := fs.Glob(project, "config/samples/[kK]ustomization*")
	if len(kustomizations) == 0 {
		if manifests, _ := fs.Glob(project, "config/samples/*.y*ml"); len(manifests) > 0 {
			return "kubectl apply -f config/samples"
		}
		return ""
	}

	// A project without a kind has a kustomization that lists nothing. If the file is malformed,
	// suggest the command anyway, because kubectl explains what is wrong.
	var kustomization struct{ Resources, Bases, Components []string }
	text, _ := fs.ReadFile(project, kustomizations[0])
	err := yaml.Unmarshal(text, &kustomization)
	if err == nil && len(slices.Concat(kustomization.Resources, kustomization.Bases, kustomization.Components)) == 0 {
		return ""
	}
	return "kubectl apply -k config/samples"
}

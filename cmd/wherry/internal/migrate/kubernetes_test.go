// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package migrate

import (
	"slices"
	"strings"
	"testing"

	"golang.org/x/mod/modfile"
)

// raiseKubernetes upgrades only those modules that belong to an older release of Kubernetes.
func TestRaise(t *testing.T) {
	mod, err := modfile.Parse("go.mod", []byte(`require (
	k8s.io/kubernetes v1.36.1
	k8s.io/kubectl v0.37.9
	k8s.io/klog v0.4.0
)
replace k8s.io/api => example.com/fork v0.36.0
`), nil)
	must(t, err)

	must(t, raiseKubernetes(mod, "v0.37.3"))

	wantContains(t, string(modfile.Format(mod.Syntax)),
		"kubernetes v1.37.3",                 // raised
		"kubectl v0.37.9",                    // already newer
		"klog v0.4.0",                        // not released with Kubernetes
		"fork v0.36.0",                       // left to the user
		"v0.0.0 => k8s.io/streaming v0.37.3", // k8s.io/kubernetes needs each staging module replaced
	)
	findings := replacementFindings("go.mod", mod.Replace, "v0.37.3")
	wantPrefix(t, strings.Join(findings, "\n"), "go.mod:6: k8s.io/api is replaced")
}

// The list of staging modules is maintained by hand. The API server's go.mod has to replace all of
// them, so it shows when Kubernetes has added one.
func TestStagingModulesAreThoseOfTheServer(t *testing.T) {
	mod, err := readMod("../../../../test/apiserver/go.mod")
	must(t, err)

	var want []string
	for _, replace := range mod.Replace {
		want = append(want, strings.TrimPrefix(replace.Old.Path, "k8s.io/"))
	}
	slices.Sort(want)
	if !slices.Equal(staging, want) {
		t.Errorf("staging = %v, want %v", staging, want)
	}
}

// A project that depends on k8s.io/kubernetes gets a replace line for each staging module, but none
// that leads to a version which was never published.
func TestOnlyExistingStagingModulesAreReplaced(t *testing.T) {
	for version, want := range map[string]bool{"v0.37.4": false, "v0.38.0": true} {
		mod, err := modfile.Parse("go.mod", []byte("module example.com/x\nrequire k8s.io/kubernetes v1.36.0\n"), nil)
		must(t, err)
		must(t, raiseKubernetes(mod, version))

		for _, path := range []string{"k8s.io/apiextensions-api", "k8s.io/ktesting"} {
			got := slices.ContainsFunc(mod.Replace, func(r *modfile.Replace) bool { return r.Old.Path == path })
			if got != want {
				t.Errorf("at %s, %s is replaced: %t, want %t", version, path, got, want)
			}
		}
	}
}

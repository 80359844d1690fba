// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package conformance

import (
	"bytes"
	"encoding/json"
	"flag"
	"maps"
	"os"
	"slices"
	"sync"
	"testing"

	"k8s.io/client-go/kubernetes/scheme"
	"k8s.io/client-go/rest"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/internal/client/conformance"
	"github.com/wherry-dev/wherry/test/envtest"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// record makes the test write the server's responses instead of comparing them.
var record = flag.Bool("record", false, "write the server's answers to testdata")

const answersFile = "../../../internal/client/conformance/testdata/answers.json"

// together is the number of cases that run in parallel.
const maxParallel = 4

// newServer starts the embedded API server for a test and returns a client for it.
func newServer(t *testing.T) client.WithWatch {
	t.Helper()
	crd := &apiextensionsv1.CustomResourceDefinition{}
	if err := runtime.DefaultUnstructuredConverter.FromUnstructured(conformance.WidgetDefinition().Object, crd); err != nil {
		t.Fatal(err)
	}
	env := &envtest.Environment{CRDs: []*apiextensionsv1.CustomResourceDefinition{crd}}
	cfg := harness.Start(t, env)
	cfg = rest.CopyConfig(cfg)
	cfg.QPS = -1
	cfg.UserAgent = "unknown/1" // the default field manager of the fake client
	server, err := client.NewWithWatch(cfg, client.Options{Scheme: scheme.Scheme})
	if err != nil {
		t.Fatal(err)
	}
	return server
}

// TestServer runs all cases on the server and compares its responses with the stored ones.
func TestServer(t *testing.T) {
	kept, err := conformance.Kept()
	if err != nil {
		t.Fatal(err)
	}
	server := newServer(t)
	var mu sync.Mutex
	answers := map[string][]conformance.Step{}
	slots := make(chan struct{}, maxParallel)
	t.Run("cases", func(t *testing.T) {
		for _, c := range conformance.Cases() {
			t.Run(c.Name, func(t *testing.T) {
				t.Parallel()
				slots <- struct{}{}
				defer func() { <-slots }()
				got := conformance.Play(t, server, c)
				mu.Lock()
				answers[c.Name] = got
				mu.Unlock()
				if *record {
					return
				}
				for _, line := range conformance.Diff(kept[c.Name], got) {
					t.Errorf("the server's response differs from the stored one (record it again with -record and check the changes): %s", line)
				}
			})
		}
	})
	if *record {
		write(t, answers)
	}
}

// write writes each case on a line of its own, so that changes are readable in a diff.
func write(t *testing.T, answers map[string][]conformance.Step) {
	t.Helper()
	var out bytes.Buffer
	before := "{\n"
	for _, name := range slices.Sorted(maps.Keys(answers)) {
		steps, err := json.Marshal(map[string]any{name: answers[name]})
		if err != nil {
			t.Fatal(err)
		}
		out.WriteString(before)
		out.Write(steps[1 : len(steps)-1])
		before = ",\n"
	}
	out.WriteString("\n}\n")
	if err := os.WriteFile(answersFile, out.Bytes(), 0o644); err != nil {
		t.Fatal(err)
	}
}

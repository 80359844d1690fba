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

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/kubernetes/scheme"
	"k8s.io/client-go/rest"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/client/fake/conformance"
	"github.com/wherry-dev/wherry/test/envtest"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// record makes the test write the server's responses instead of comparing them.
var record = flag.Bool("record", false, "write the server's answers to testdata")

const answersFile = "../../../client/fake/conformance/testdata/answers.json"

// maxParallel is the number of cases that run in parallel.
const maxParallel = 4

// newServer starts the embedded API server for a test and returns a client for it.
func newServer(t *testing.T) client.WithWatch {
	t.Helper()
	crd := &apiextensionsv1.CustomResourceDefinition{}
	definition := conformance.WidgetDefinition().Object
	must(t, runtime.DefaultUnstructuredConverter.FromUnstructured(definition, crd))
	env := &envtest.Environment{CRDs: []*apiextensionsv1.CustomResourceDefinition{crd}}
	cfg := harness.Start(t, env)

	cfg = rest.CopyConfig(cfg)
	cfg.QPS = -1
	cfg.UserAgent = "unknown/1" // the default field manager of the fake client
	server, err := client.NewWithWatch(cfg, client.Options{Scheme: scheme.Scheme})
	must(t, err)
	return server
}

// The recorded responses, with which the fake client is compared, must be those of a real server.
// With -record, the test writes them instead.
func TestServer(t *testing.T) {
	recorded, err := conformance.Kept()
	must(t, err)
	server := newServer(t)

	var mu sync.Mutex
	answers := map[string][]conformance.Step{}
	slots := make(chan struct{}, maxParallel)

	// This subtest returns only when all parallel cases have finished.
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
				for _, line := range conformance.Diff(recorded[c.Name], got) {
					t.Errorf("the response differs from the recorded one (use -record and read the diff): %s",
						line)
				}
			})
		}
	})
	if *record {
		writeAnswers(t, answers)
	}
}

// writeAnswers writes each case on a line of its own, so that changes are readable in a diff.
func writeAnswers(t *testing.T, answers map[string][]conformance.Step) {
	t.Helper()
	var out bytes.Buffer
	separator := "{\n"
	for _, name := range slices.Sorted(maps.Keys(answers)) {
		steps, err := json.Marshal(map[string]any{name: answers[name]})
		must(t, err)
		out.WriteString(separator)
		out.Write(steps[1 : len(steps)-1]) // without the braces
		separator = ",\n"
	}
	out.WriteString("\n}\n")
	must(t, os.WriteFile(answersFile, out.Bytes(), 0o644))
}

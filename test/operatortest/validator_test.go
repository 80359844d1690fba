// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package operatortest_test

import (
	"context"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/rest"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/test/operatortest"
)

// validatorWarning records whether a response had the warning of the example's validator.
type validatorWarning struct{ wasGiven bool }

func (w *validatorWarning) HandleWarningHeaderWithContext(_ context.Context, _ int, _, text string) {
	w.wasGiven = w.wasGiven || strings.Contains(text, "spec.replicas is 0")
}

// A cleanup acts on the spec, so the generated validator must check a change to it even while the
// object is terminating. It must still let finalizers go, whatever else the update changes. The
// example's checks warn about zero replicas, which shows whether they have run.
func TestGeneratedValidatorChecksATerminatingObject(t *testing.T) {
	if testing.Short() {
		t.Skip("starts a cluster: make test-long runs it")
	}
	operator := operatortest.Start(t, operatortest.Options{Dir: "../../examples/operator"})
	var warning validatorWarning
	config := rest.CopyConfig(operator.Config)
	config.WarningHandlerWithContext = &warning
	c, err := client.New(config, client.Options{})
	must(t, err)

	site := website("terminating")
	site.SetFinalizers([]string{"example.com/a", "example.com/b", "example.com/c"})
	must(t, c.Create(t.Context(), site))
	must(t, c.Delete(t.Context(), site))

	// The steps build on each other.
	for _, step := range []struct {
		name, patch string
		wantChecked bool
	}{
		{"a new spec", `{"spec":{"replicas":0}}`, true},
		{"a new label", `{"metadata":{"labels":{"a":"b"}}}`, false},
		{"one finalizer less", `{"metadata":{"finalizers":["example.com/a","example.com/b"]}}`, false},
		{
			"one finalizer less, while the defaulter changes the spec",
			`{"metadata":{"finalizers":["example.com/a"]},"spec":{"html":null}}`, false,
		},
	} {
		warning.wasGiven = false

		must(t, c.Patch(t.Context(), site, client.RawPatch(types.MergePatchType, []byte(step.patch))))

		expect.Equal(t, "checked "+step.name, warning.wasGiven, step.wantChecked)
	}
}

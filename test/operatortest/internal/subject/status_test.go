// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package subject

import (
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/yaml"

	"github.com/wherry-dev/wherry/internal/expect"
)

// statusAtGeneration2 parses the status of an object whose generation is 2.
func statusAtGeneration2(t *testing.T, text string) Status {
	obj := &unstructured.Unstructured{}
	err := yaml.Unmarshal([]byte("{kind: Site, metadata: {generation: 2}, status: {"+text+"}}"), obj)
	expect.ErrorIs(t, "parse "+text, err, nil)
	return statusOf(obj)
}

// An object is ready if its condition Ready says so, or else if it looks like the sample. Only a
// status that names the current generation is final.
func TestReadyAndFinal(t *testing.T) {
	const (
		ready    = `conditions: [{type: Ready, status: "True"}]`
		stalled  = `conditions: [{type: Stalled, status: "True"}]`
		deployed = `conditions: [{type: Deployed, status: "True"}, {type: Degraded, status: "False"}]`
	)
	tests := map[string]struct {
		sample, status       string
		wantReady, wantFinal bool
	}{
		"ready":                        {sample: ready, status: "observedGeneration: 2, " + ready, wantReady: true, wantFinal: true},
		"ready for an earlier spec":    {sample: ready, status: "observedGeneration: 1, " + ready},
		"ready for an unknown spec":    {sample: ready, status: ready, wantReady: true},
		"stalled":                      {sample: ready, status: "observedGeneration: 2, " + stalled, wantFinal: true},
		"stalled for an earlier spec":  {sample: ready, status: "observedGeneration: 1, " + stalled},
		"an outdated condition":        {sample: ready, status: `conditions: [{type: Ready, status: "True", observedGeneration: 1}]`},
		"unready, unlike the sample":   {status: `conditions: [{type: Ready, status: "False"}]`},
		"the conditions of the sample": {sample: deployed, status: deployed, wantReady: true},
		"without those conditions":     {sample: deployed, status: "observedGeneration: 2"},
		"the phase of the sample":      {sample: "phase: Running", status: "phase: Running", wantReady: true},
		"another phase":                {sample: "phase: Running", status: "phase: Pending"},
	}
	for name, tc := range tests {
		sample := statusAtGeneration2(t, tc.sample)
		got := statusAtGeneration2(t, tc.status)

		expect.Equal(t, name+": ready", got.isReady(sample), tc.wantReady)
		expect.Equal(t, name+": final", got.IsFinal(sample), tc.wantFinal)
	}
}

// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package harm

import (
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/wherry-dev/wherry/test/operatortest/internal/written"
)

// Scaling a running workload to zero is a harm, even if the new release scales it up again.
func TestOutages(t *testing.T) {
	deployment := func(replicas string) *unstructured.Unstructured {
		return object("apps/v1/Deployment", "name: c, uid: u", "spec: {replicas: "+replicas+"}")
	}
	write := func(subresource string, dryRun bool, obj *unstructured.Unstructured) written.Request {
		response, _ := obj.MarshalJSON() // it comes from JSON
		return written.Request{Subresource: subresource, DryRun: dryRun, Response: response}
	}
	scale := func(spec string) written.Request {
		return write("scale", false, object("autoscaling/v1/Scale", "name: c, uid: u", "spec: {"+spec+"}"))
	}
	outage := []string{"Deployment c: scaled to zero"}

	for name, tc := range map[string]struct {
		before, after string
		write         written.Request
		want          []string
	}{
		"in the spec":             {"2", "2", write("", false, deployment("0")), outage},
		"through the subresource": {"2", "2", scale(""), outage},
		"scaled to one":           {"2", "2", scale("replicas: 1"), nil},
		"dry run":                 {"2", "2", write("", true, deployment("0")), nil},
		"was not running":         {"0", "2", scale(""), nil},
		"stays at zero":           {"2", "0", scale(""), nil},
	} {
		t.Run(name, func(t *testing.T) {
			log, harms := written.NewLog(), Set{}
			log.Add(scale("")) // by the earlier release
			earlier := log.State()
			log.Add(tc.write)

			harms.AddOutages(childrenOf(deployment(tc.before)), childrenOf(deployment(tc.after)), earlier, log.State())

			expectArguments(t, harms, tc.want...)
		})
	}
}

// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/wherry-dev/wherry/test/envtest"
	"github.com/wherry-dev/wherry/test/fault"
)

// TestFaults wants the right greeting in the end, whatever fails on the way.
func TestFaults(t *testing.T) {
	hello := &corev1.ConfigMap{Namespace: "default", Name: "hello", Data: map[string]string{"name": "world"}}
	fault.Explore(t, &envtest.Environment{}, fault.Scenario{
		Setup: setup,
		Steps: []fault.Step{
			fault.Create(hello), fault.Patch(hello, `{"data":{"name":"moon"}}`), fault.Patch(hello, `{"data":{"name":null}}`), fault.Delete(hello),
		},
	})
}

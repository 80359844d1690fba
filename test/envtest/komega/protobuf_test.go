// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package komega_test

import (
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	corev1 "k8s.io/api/core/v1"

	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/test/envtest/komega"
)

// protobufObject is an object that has a protobuf message, as Istio's types have.
type protobufObject struct {
	corev1.ConfigMap
	Spec any `json:"spec"`
}

// newProtobufObject returns an object whose spec is a Prometheus MetricFamily with the given help
// text. Once a message has been used, its unexported fields hold pointers that form cycles.
func newProtobufObject(t *testing.T, help string, used bool) *protobufObject {
	t.Helper()
	registry := prometheus.NewRegistry()
	registry.MustRegister(prometheus.NewGauge(prometheus.GaugeOpts{Name: "size", Help: help}))
	families, err := registry.Gather()
	if err != nil {
		t.Fatal(err)
	}

	if used {
		_ = families[0].String()
	}
	return &protobufObject{Spec: families[0]}
}

// EqualObject compares protobuf messages by their content, whatever their internal state.
func TestEqualObjectWithProtobufMessages(t *testing.T) {
	const used, unused = true, false
	for name, state := range map[string]bool{"used message": used, "unused message": unused} {
		t.Run(name, func(t *testing.T) {
			matcher := komega.EqualObject(newProtobufObject(t, "a", state))
			same, different := newProtobufObject(t, "a", used), newProtobufObject(t, "b", used)

			matches, err := matcher.Match(same)
			expect.ErrorIs(t, "Match of the same content", err, nil)
			expect.Equal(t, "the same content matches", matches, true)

			matches, err = matcher.Match(different)
			expect.ErrorIs(t, "Match of different content", err, nil)
			if matches {
				t.Fatal("different content matches, want a mismatch")
			}

			// "Expected" begins the next section, so spec.help is the only listed difference.
			const want = "differ in:\n    spec.help: \"b\", want \"a\"\nExpected"
			expect.Contains(t, "failure message", matcher.FailureMessage(different), want)
		})
	}
}

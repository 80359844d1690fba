// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package komega_test

import (
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	corev1 "k8s.io/api/core/v1"

	"github.com/wherry-dev/wherry/test/envtest/komega"
)

// withMessage is an object that has a protobuf message, as Istio's types have.
type withMessage struct {
	corev1.ConfigMap
	Spec any `json:"spec"`
}

// newWithMessage takes a generated message from Prometheus. Using a message fills in its unexported
// fields with pointers that form cycles.
func newWithMessage(t *testing.T, help string, used bool) *withMessage {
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
	return &withMessage{Spec: families[0]}
}

func TestEqualObjectWithProtobufMessages(t *testing.T) {
	for _, used := range []bool{false, true} {
		matcher := komega.EqualObject(newWithMessage(t, "a", used))
		if equal, err := matcher.Match(newWithMessage(t, "a", true)); !equal || err != nil {
			t.Errorf("equal messages, used %t: got %t and %v, want true", used, equal, err)
		}

		other := newWithMessage(t, "b", true)
		if equal, err := matcher.Match(other); equal || err != nil {
			t.Fatalf("different messages, used %t: got %t and %v, want false", used, equal, err)
		}
		if got, want := matcher.FailureMessage(other), "differ in:\n    spec.help: \"b\", want \"a\"\nExpected"; !strings.Contains(got, want) {
			t.Errorf("different messages, used %t: got %q, want %q", used, got, want)
		}
	}
}

// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package packed

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
)

func BenchmarkDecodeInto(b *testing.B) {
	o := compressed(sent(podKind, pod("p"), false))
	out := &corev1.Pod{}
	b.ReportAllocs()
	for b.Loop() {
		if err := o.DecodeInto(out); err != nil {
			b.Fatal(err)
		}
	}
}

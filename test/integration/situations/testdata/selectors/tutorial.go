// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/wherry-dev/wherry/test/integration/situations/testdata/tutorial/v1alpha1"
)

func TestAddedLabel(t *testing.T) {
	checkSelectorsStay(t, workers(&v1alpha1.WorkerPool{}, "mail", &corev1.Secret{}))
}

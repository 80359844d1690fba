// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"testing"

	"github.com/wherry-dev/wherry/examples/operator/api/v1alpha1"
)

func TestAddedLabel(t *testing.T) {
	website := &v1alpha1.Website{}
	checkSelectorsStay(t, desiredDeployment(website, nil), desiredService(website))
}

func podLabels(obj *v1alpha1.Website) map[string]string {
	return addLabel(originalPodLabels(obj))
}

// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package rehearsal

import (
	"fmt"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/test/internal/harness"
)

// Package keep works without the verb patch on an owner, but then cannot protect its restored data.
// So a project's tests must ask for that verb.
func TestPatchOfAnOwnerWithDataIsMissing(t *testing.T) {
	const deploymentRule = "- apiGroups:\n  - apps\n"
	const rule = "- {apiGroups: [''], resources: [secrets], verbs: ['*']}\n"
	rehearsal := startExample(t, replaceOnce(t, renderExample(t), deploymentRule, rule+deploymentRule))
	owner := unreconciledOwner(t, rehearsal)
	password := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "password"}}
	set := keep.Children{FieldOwner: "test", Kinds: []client.ObjectList{&corev1.SecretList{}}}

	applyErr := set.Apply(t.Context(), newOperatorClient(t, rehearsal), owner, keep.With(password, keep.Once, keep.Retain))
	stopErr := rehearsal.Stop()

	harness.Must(t, applyErr)
	expect.Contains(t, "error of Stop", fmt.Sprint(stopErr), "resources=configmaps,verbs=patch")
}

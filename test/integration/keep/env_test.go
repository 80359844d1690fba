// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/wherry-dev/wherry/internal/expect"
)

// An operator may set default variables that refer to each other, and then append the user's. If
// those override all of the defaults, nothing needs the earlier entries, so Apply leaves them out.
func TestVariableAndItsReferenceAreBothOverridden(t *testing.T) {
	f := newFixture(t)
	const env = `[{name: HOST, value: a}, {name: URL, value: "$(HOST)/"},
		{name: HOST, value: b}, {name: URL, value: "$(HOST)/x"}]`

	stored := f.mustApplyChild(deploymentYAML.with(firstContainer+".env", env))

	var deployment appsv1.Deployment
	f.must(runtime.DefaultUnstructuredConverter.FromUnstructured(stored.Object, &deployment))
	want := []corev1.EnvVar{{Name: "HOST", Value: "b"}, {Name: "URL", Value: "$(HOST)/x"}}
	expect.Equal(t, "env", deployment.Spec.Template.Spec.Containers[0].Env, want)
}

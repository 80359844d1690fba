// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package readiness_test

import (
	"fmt"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/yaml"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/controller/keep/internal/keeptest"
	"github.com/wherry-dev/wherry/internal/expect"
)

// The tests of keep.Ready write specs and statuses in YAML's flow style, without the outer braces.

// Kinds for objectAtGeneration2, each with its apiVersion.
const (
	deploymentKind  = "apps/v1 Deployment"
	replicaSetKind  = "apps/v1 ReplicaSet"
	statefulSetKind = "apps/v1 StatefulSet"
	daemonSetKind   = "apps/v1 DaemonSet"
	jobKind         = "batch/v1 Job"
	podKind         = "v1 Pod"
	pvcKind         = "v1 PersistentVolumeClaim"
	serviceKind     = "v1 Service"
	crdKind         = "apiextensions.k8s.io/v1 CustomResourceDefinition"
	httpRouteKind   = "gateway.networking.k8s.io/v1 HTTPRoute"
	customKind      = "example.com/v1 Broker"
)

// currentGeneration begins a status that is up to date.
const currentGeneration = "observedGeneration: 2, "

// objectAtGeneration2 returns the object shop/web as if it had been read from a server.
func objectAtGeneration2(t *testing.T, versionAndKind, spec, status string) *unstructured.Unstructured {
	t.Helper()
	const format = `{apiVersion: %s, kind: %s, spec: {%s}, status: {%s},
		metadata: {namespace: shop, name: web, generation: 2, resourceVersion: "1"}}`
	version, kind, _ := strings.Cut(versionAndKind, " ")
	obj := &unstructured.Unstructured{}
	keeptest.Must(t, yaml.Unmarshal(fmt.Appendf(nil, format, version, kind, spec, status), obj))
	return obj
}

// customResourceWithStatus returns an object of a kind for which keep has no special rules.
func customResourceWithStatus(t *testing.T, status string) *unstructured.Unstructured {
	t.Helper()
	return objectAtGeneration2(t, customKind, "", status)
}

// unstructuredAndTyped returns obj, and also its typed form if the scheme has its kind. Like a
// typed object from a client, that has no kind in its TypeMeta.
func unstructuredAndTyped(t *testing.T, obj *unstructured.Unstructured) []client.Object {
	typed, err := keeptest.NewScheme().New(obj.GroupVersionKind())
	if err != nil {
		return []client.Object{obj}
	}
	data, err := obj.MarshalJSON()
	keeptest.Must(t, err)
	keeptest.Must(t, yaml.Unmarshal(data, typed))
	typed.GetObjectKind().SetGroupVersionKind(schema.GroupVersionKind{})
	return []client.Object{obj, typed.(client.Object)}
}

// conditionsYAML returns the field "conditions". Each argument is Type=Status, optionally followed
// by more fields, as in "Synced=False, reason: Pending".
func conditionsYAML(conditions ...string) string {
	var items []string
	for _, condition := range conditions {
		typeAndStatus, otherFields, _ := strings.Cut(condition, ",")
		conditionType, status, _ := strings.Cut(typeAndStatus, "=")
		items = append(items, fmt.Sprintf("{type: %s, status: %q, %s}", conditionType, status, otherFields))
	}
	return "conditions: [" + strings.Join(items, ", ") + "]"
}

// readiness is the result of keep.Ready, as keep.Status would report it.
type readiness struct {
	condition, reason string
	cause             string // the message without its prefix, which names the object
}

var (
	isReady    = readiness{condition: "Ready", reason: "Reconciled"}
	isOutdated = notReady("its controller has not seen the last change")
)

func notReady(cause string) readiness {
	return readiness{condition: "Reconciling", reason: "ChildNotReady", cause: cause}
}

func hasFailed(cause string) readiness {
	return readiness{condition: "Stalled", reason: "ChildFailed", cause: cause}
}

func readinessOf(obj client.Object) readiness {
	condition, reason, message := keep.StateOf(keep.Ready(obj))
	_, cause, _ := strings.Cut(message, ": ")
	return readiness{condition: condition, reason: reason, cause: cause}
}

// readinessCases has, by the name of the case, an object and the result of keep.Ready for it.
type readinessCases map[string]struct {
	spec, status string
	want         readiness
}

// checkReadiness runs the cases for objects of one kind, both unstructured and typed.
func checkReadiness(t *testing.T, kind, namespace string, cases readinessCases, rules ...keep.Rule) {
	for name, tc := range cases {
		t.Run(kind+"/"+name, func(t *testing.T) {
			obj := objectAtGeneration2(t, kind, tc.spec, tc.status)
			obj.SetNamespace(namespace)

			for _, form := range unstructuredAndTyped(t, obj) {
				expect.Equal(t, fmt.Sprintf("readiness as %T", form), readinessOf(keep.With(form, rules...)), tc.want)
			}
		})
	}
}

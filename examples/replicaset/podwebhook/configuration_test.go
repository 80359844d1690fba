// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package podwebhook_test

import (
	"errors"
	"fmt"
	"reflect"
	"testing"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	"k8s.io/apimachinery/pkg/util/diff"
	"sigs.k8s.io/yaml"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/examples/replicaset/podwebhook"
)

// A webhook for pods can stop a whole cluster if it is down. These webhooks cannot: a failure is
// ignored after two seconds, the system's namespaces are exempt, and only the pods of ReplicaSets
// are sent.
func TestWebhooksCannotBlockTheCluster(t *testing.T) {
	// Both configurations have this form. They differ in the name, the path and the operations.
	const text = `
metadata: {name: replicaset-pods}
webhooks:
- name: %s.pods.replicaset.example.com
  clientConfig: {service: {namespace: ops, name: hooks, path: /%s--v1-pod}}
  rules: [{operations: [%s], apiGroups: [""], apiVersions: [v1], resources: [pods]}]
  failurePolicy: Ignore
  sideEffects: None
  timeoutSeconds: 2
  admissionReviewVersions: [v1]
  namespaceSelector:
    matchExpressions:
    - key: kubernetes.io/metadata.name
      operator: NotIn
      values: [kube-system, kube-public, kube-node-lease]
  matchConditions:
  - name: controlled-by-a-replicaset
    expression: has(object.metadata.ownerReferences) && object.metadata.ownerReferences.exists(o,
      o.apiVersion == 'apps/v1' && o.kind == 'ReplicaSet' && has(o.controller) && o.controller)
`
	var mutating admissionregistrationv1.MutatingWebhookConfiguration
	var validating admissionregistrationv1.ValidatingWebhookConfiguration
	mutatingYAML := fmt.Appendf(nil, text, "default", "mutate", "CREATE")
	validatingYAML := fmt.Appendf(nil, text, "validate", "validate", "CREATE, UPDATE")
	err := errors.Join(
		yaml.UnmarshalStrict(mutatingYAML, &mutating),
		yaml.UnmarshalStrict(validatingYAML, &validating),
	)
	want := []client.Object{&mutating, &validating}

	got := podwebhook.Configurations("ops", "hooks")

	if err != nil || !reflect.DeepEqual(got, want) {
		t.Error(err, diff.Diff(want, got))
	}
}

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

func TestWebhooksCannotBlockTheCluster(t *testing.T) {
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
    matchExpressions: [{key: kubernetes.io/metadata.name, operator: NotIn, values: [kube-system, kube-public, kube-node-lease]}]
  matchConditions:
  - name: controlled-by-a-replicaset
    expression: has(object.metadata.ownerReferences) && object.metadata.ownerReferences.exists(o,
      o.apiVersion == 'apps/v1' && o.kind == 'ReplicaSet' && has(o.controller) && o.controller)
`
	var mutating admissionregistrationv1.MutatingWebhookConfiguration
	var validating admissionregistrationv1.ValidatingWebhookConfiguration
	err := errors.Join(
		yaml.UnmarshalStrict(fmt.Appendf(nil, text, "default", "mutate", "CREATE"), &mutating),
		yaml.UnmarshalStrict(fmt.Appendf(nil, text, "validate", "validate", "CREATE, UPDATE"), &validating))
	got, want := podwebhook.Configurations("ops", "hooks"), []client.Object{&mutating, &validating}
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Error(err, diff.Diff(want, got))
	}
}

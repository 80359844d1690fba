// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/internal/expect"
)

// These tests are about fields for which a plain server-side apply would do the wrong thing, such
// as empty values, defaults and duplicates. Apply adjusts the manifest for them.

const networkPolicyYAML manifest = `{apiVersion: networking.k8s.io/v1, kind: NetworkPolicy,
	metadata: {name: deny}, spec: {podSelector: {}}}`

// The server never removes a key that was applied as stringData, so Apply sends it as data.
func TestStringDataCanBeDropped(t *testing.T) {
	f := newFixture(t)
	set := childSet(&corev1.SecretList{})
	twoKeys := &corev1.Secret{ObjectMeta: f.named("s"), StringData: map[string]string{"a": "1", "b": "2"}}
	f.must(set.Apply(t.Context(), liveClient, f.site, twoKeys))

	oneKey := &corev1.Secret{ObjectMeta: f.named("s"), StringData: map[string]string{"a": "3"}}
	f.must(set.Apply(t.Context(), liveClient, f.site, oneKey))

	expect.Equal(t, "data", oneKey.Data, map[string][]byte{"a": []byte("3")})
}

// Go encodes an unset targetPort as 0. Applying that would undo someone else's value.
func TestZeroValuesAreNotOwned(t *testing.T) {
	f := newFixture(t)
	f.must(siteChildren.Apply(t.Context(), liveClient, f.site, serviceFor(f.site)))
	edited := serviceFor(f.site)
	f.patch(edited, `{"spec":{"ports":[{"port":80,"targetPort":8080}]}}`)

	reapplied := serviceFor(f.site)
	f.must(siteChildren.Apply(t.Context(), liveClient, f.site, reapplied))

	expect.Equal(t, "spec", reapplied.Spec, edited.Spec)
}

// The server defaults policyTypes only while it is unset. Apply keeps it in step with the egress
// rules, unless someone else has set it.
func TestPolicyTypesFollowTheRules(t *testing.T) {
	f := newFixture(t)

	policy := f.mustApplyChild(networkPolicyYAML)
	f.wantField(policy, "spec.policyTypes", `["Ingress"]`)

	policy = f.mustApplyChild(networkPolicyYAML.with("spec.egress", "[{}]"))
	f.wantField(policy, "spec.policyTypes", `["Ingress","Egress"]`)

	policy = f.mustApplyChild(networkPolicyYAML)
	f.wantField(policy, "spec.policyTypes", `["Ingress"]`)

	// An administrator denies all egress.
	f.patch(policy, `{"spec":{"policyTypes":["Ingress","Egress"]}}`)
	policy = f.mustApplyChild(networkPolicyYAML)
	f.wantField(policy, "spec.policyTypes", `["Ingress","Egress"]`)
}

// The server rejects an apply that removes the last key of a map in a custom resource. Apply must
// empty the map anyway, without replacing the child.
func TestEmptiedObjectInACustomChild(t *testing.T) {
	t.Parallel()
	for _, rule := range []keep.Rule{noRule, keep.Replace} {
		t.Run("rule="+string(rule), func(t *testing.T) {
			f := newSerialFixture(t)
			old := f.mustApplyChild(childSiteYAML.with("spec.pages", "{home: hello}"), rule)

			emptied := f.mustApplyChild(childSiteYAML.with("spec.pages", "{}"), rule)

			f.wantField(emptied, "spec", `{"image":"x","pages":{}}`)
			expect.Equal(t, "UID", emptied.GetUID(), old.GetUID())
		})
	}
}

// In spec.config, which has no schema, an emptied object is stored as {} at any depth.
func TestEmptiedObjectInFreeFormJSON(t *testing.T) {
	t.Parallel()
	tests := []struct{ before, after string }{
		{before: `{"a":{"c":1}}`, after: `{"a":{}}`},
		{before: `{"a":{"b":{"c":1}}}`, after: `{"a":{"b":{}}}`},
		{before: `{"a":{"c":1},"b":1}`, after: `{"a":{},"b":1}`},
		{before: `{"a":[{"b":{"c":1}}]}`, after: `{"a":[{"b":{}}]}`},
	}
	for _, test := range tests {
		f := newSerialFixture(t)
		f.mustApplyChild(childSiteYAML.with("spec.config", test.before))

		emptied := f.mustApplyChild(childSiteYAML.with("spec.config", test.after))

		f.wantField(emptied, "spec.config", test.after)
	}
}

// Charts often render empty lists, maps and strings. Applying such a manifest must store the same
// spec as Create would, and applying it again must change nothing.
func TestRenderedChildrenComeToRest(t *testing.T) {
	policy := networkPolicyYAML.with("metadata.annotations", "{}")
	children := map[string]manifest{
		"empty list": policy.with("spec.ingress", "[]"),
		"empty map": policy.
			with("spec.podSelector.matchLabels", "{}").
			with("spec.ingress", "[{from: [], ports: [{port: 80}]}, {}]"),
		"Deployment": deploymentYAML.
			with(podSpec+".tolerations", "[]").
			with(podSpec+".nodeSelector", "{}").
			with(podSpec+".affinity", "{}"),
		"StatefulSet": statefulSetYAML,
		"Job":         jobYAML,
		"claim":       pvcYAML,
		"no protocol": deploymentYAML.with(firstContainer+".ports.0.protocol", `""`),
	}
	for name, child := range children {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			created := f.object(child)
			f.must(liveClient.Create(t.Context(), created, client.DryRunAll))

			f.wantApplyIsIdempotent(child)

			if child != jobYAML { // a Job's selector contains its UID, so no two specs are equal
				f.wantField(f.getStored(child), "spec", f.fieldJSON(created, "spec"))
			}
		})
	}
}

func TestEmptyAnnotationsOfACustomChild(t *testing.T) {
	f := newFixture(t)

	f.wantApplyIsIdempotent(childSiteYAML.with("metadata.annotations", "{}"))
}

// An empty list in the manifest still means "no items", so an item that someone adds is removed.
func TestEmptyListIsRepaired(t *testing.T) {
	f := newFixture(t)
	denyAll := networkPolicyYAML.with("spec.ingress", "[]")
	policy := f.mustApplyChild(denyAll)
	f.patch(policy, `{"spec":{"ingress":[{}]}}`) // allows all traffic

	f.wantApplyIsIdempotent(denyAll)

	f.wantField(f.getStored(denyAll), "spec.ingress", "null")
}

// An empty placeholder in the manifest does not clear the value that a controller has filled in.
func TestFieldsThatOthersFillIn(t *testing.T) {
	t.Parallel()
	set := childSet(
		unstructuredList("rbac.authorization.k8s.io/v1", "ClusterRoleList"),
		&corev1.PersistentVolumeClaimList{},
	)
	set.Anywhere = true
	tests := map[string]struct {
		child           manifest
		controllerPatch string
	}{
		"rules of an aggregated ClusterRole": {
			child: `{apiVersion: rbac.authorization.k8s.io/v1, kind: ClusterRole, metadata: {name: $NAMESPACE},
				rules: [], aggregationRule: {clusterRoleSelectors: [{matchLabels: {a: b}}]}}`,
			controllerPatch: `{"rules":[{"verbs":["get"],"apiGroups":[""],"resources":["pods"]}]}`,
		},
		"volumeName of a PVC": {
			child:           pvcYAML.with("spec.volumeName", `""`),
			controllerPatch: `{"spec":{"volumeName":"bound"}}`,
		},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			f := newSerialFixture(t)
			child := f.object(test.child)
			f.must(set.Apply(t.Context(), liveClient, f.site, keep.With(child, keep.Retain)))
			f.patch(child, test.controllerPatch)

			f.must(set.Apply(t.Context(), liveClient, f.site, keep.With(f.object(test.child), keep.Retain)))

			f.wantUnchanged(child)
		})
	}
}

// Apply omits empty fields named caBundle or protocol, but not a user's map keys with those names.
func TestKeysAreNoFieldNames(t *testing.T) {
	f := newFixture(t)
	page := f.configMap("page", "")
	page.Data = map[string]string{"caBundle": "", "protocol": ""}

	f.must(f.applyChildren(page))

	expect.Equal(t, "stored data", page.Data, map[string]string{"caBundle": "", "protocol": ""})
}

// The server copies serviceAccountName to the deprecated serviceAccount, and would copy it back.
func TestServiceAccountCanBeUnset(t *testing.T) {
	f := newFixture(t)
	f.mustApplyChild(deploymentYAML.with(podSpec+".serviceAccountName", "admin"))

	deployment := f.mustApplyChild(deploymentYAML)

	f.wantField(deployment, podSpec+".serviceAccountName", "null")
}

// Apply removes the TTL that jobYAML has. A Job that deleted itself would be created and run again.
func TestJobKeepsNoTimeToLive(t *testing.T) {
	t.Parallel()
	for _, rule := range []keep.Rule{noRule, keep.Once} {
		t.Run("rule="+string(rule), func(t *testing.T) {
			f := newSerialFixture(t)
			f.createAsEarlierRelease(f.object(jobYAML))

			job := f.mustApplyChild(jobYAML, rule)

			f.wantField(job, "spec.ttlSecondsAfterFinished", "null")
		})
	}
}

// Create accepts list items with the same key, but server-side apply does not. Apply merges them
// without changing their meaning: for example, the last value of a variable wins.
func TestRepeatedItems(t *testing.T) {
	f := newFixture(t)
	withDuplicates := deploymentYAML.
		with(firstContainer+".env", `[{name: A, value: ours}, {name: B, value: b}, {name: A, value: theirs},
			{name: POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}]`).
		with(podSpec+".imagePullSecrets", "[{name: x}, {name: z}, {name: x}]").
		with(podSpec+".hostAliases", "[{ip: 127.0.0.1, hostnames: [a]}, {ip: 127.0.0.1, hostnames: [b]}]")

	deployment := f.mustApplyChild(withDuplicates)

	const wantEnv = `"env":[{"name":"B","value":"b"},{"name":"A","value":"theirs"},{"name":"POD"`
	expect.Contains(t, "spec", f.fieldJSON(deployment, "spec"), wantEnv)
	f.wantField(deployment, podSpec+".imagePullSecrets", `[{"name":"x"},{"name":"z"}]`)
	f.wantField(deployment, podSpec+".hostAliases", `[{"hostnames":["a","b"],"ip":"127.0.0.1"}]`)
}

// wantApplyIsIdempotent applies child three times, and checks that the last time changes nothing.
func (f *fixture) wantApplyIsIdempotent(child manifest) {
	f.Helper()
	f.mustApplyChild(child)
	settled := f.mustApplyChild(child) // the first write after a creation may store defaults

	// The times in managedFields have whole seconds. Wait so that a new time would be a change.
	time.Sleep(1100 * time.Millisecond)
	reapplied := f.mustApplyChild(child)

	expect.Equal(f.T, "resourceVersion", reapplied.GetResourceVersion(), settled.GetResourceVersion())
}

// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"context"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	ctrl "github.com/wherry-dev/wherry"
	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/controller/reconcile"
)

func TestChildThatCanNeverBeApplied(t *testing.T) {
	const variable = "{name: POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}"
	for name, test := range map[string]struct{ child, old, new, want string }{
		"unknown field":     {webYAML, "replicas", "replikas", "replikas"},
		"wrong type":        {webYAML, "replicas: 1", "replicas: one", "replicas"},
		"wrong quantity":    {webYAML, `cpu: "1"`, "cpu: much", "quantities must match"},
		"needed repetition": {webYAML, variable, variable + `, {name: POD, value: "$(POD)-x"}`, "duplicate entries"},
		"custom resource":   {`{apiVersion: example.com/v1, kind: Site, metadata: {name: b}, spec: {image: x}}`, "image", "imago", "imago"},
		"too large":         {secretYAML, "first", strings.Repeat("x", 3<<20), "too large"},
		"slash in the name": {secretYAML, "login", "a/b", "may not contain"},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			f.wantStalled(f.apply(f.object(test.child, test.old, test.new)), "Refused", test.want)
			good := f.object(test.child)
			f.must(f.apply(good))
			f.wantStalled(f.apply(f.object(test.child, test.old, test.new)), "Refused", test.want)
			f.wantUnchanged(good)
		})
	}
}

func TestNoAdviceDestroysData(t *testing.T) {
	for name, test := range map[string]struct{ child, old, new string }{
		"claim":       {claimYAML, "1Gi", "1Mi"},
		"StatefulSet": {databaseYAML, "1Gi", "2Gi"},
		"Secret":      {secretYAML, "stringData", "type: other, stringData"},
		"Job":         {jobYAML, "migrate:1", "migrate:2"},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			f.must(f.apply(f.object(test.child)))
			err := f.apply(f.object(test.child, test.old, test.new))
			f.wantStalled(err, "Refused", "undo the change")
			f.wantNoText(err.Error(), "delete")
		})
	}
}

func TestRenderedChildrenComeToRest(t *testing.T) {
	const policy = `{apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {name: deny, annotations: {}}, spec: SPEC}`
	for name, child := range map[string]string{
		"empty list":  strings.Replace(policy, "SPEC", "{podSelector: {}, ingress: []}", 1),
		"empty map":   strings.Replace(policy, "SPEC", "{podSelector: {matchLabels: {}}, ingress: [{from: [], ports: [{port: 80}]}, {}]}", 1),
		"Deployment":  strings.Replace(webYAML, "volumes", "tolerations: [], nodeSelector: {}, affinity: {}, volumes", 1),
		"StatefulSet": databaseYAML,
		"Job":         jobYAML,
		"claim":       claimYAML,
		"no protocol": strings.Replace(webYAML, "containerPort: 80", `containerPort: 80, protocol: ""`, 1),
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			created := f.object(child)
			f.must(live.Create(t.Context(), created, client.DryRunAll))
			f.wantAtRest(func() client.Object { return f.object(child) })
			if name != "Job" { // its selector has its UID
				f.equal(f.field(f.stored(child), "spec"), f.field(created, "spec"))
			}
		})
	}
}

func TestEmptyListIsRepaired(t *testing.T) {
	const policy = `{apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {name: deny}, spec: {podSelector: {}, ingress: []}}`
	f := newFixture(t)
	f.must(f.apply(f.object(policy)))
	f.patch(f.object(policy), `{"spec":{"ingress":[{}]}}`)
	f.wantAtRest(func() client.Object { return f.object(policy) })
	f.equal(f.field(f.stored(policy), "spec.ingress"), "null")
}

func TestFieldsThatOthersFillIn(t *testing.T) {
	const role = `{apiVersion: rbac.authorization.k8s.io/v1, kind: ClusterRole, metadata: {name: NS}, rules: [],
		aggregationRule: {clusterRoleSelectors: [{matchLabels: {a: b}}]}}`
	set := setOf(unstructuredList("rbac.authorization.k8s.io/v1", "ClusterRoleList"), &corev1.PersistentVolumeClaimList{})
	set.Anywhere = true
	t.Parallel()
	for child, filled := range map[string]string{
		role: `{"rules":[{"verbs":["get"],"apiGroups":[""],"resources":["pods"]}]}`,
		strings.Replace(claimYAML, "accessModes", `volumeName: "", accessModes`, 1): `{"spec":{"volumeName":"bound"}}`,
	} {
		f := newNamespace(t)
		obj := f.object(child)
		f.must(set.Apply(t.Context(), live, f.site, keep.With(obj, keep.Retain)))
		f.patch(obj, filled)
		f.must(set.Apply(t.Context(), live, f.site, keep.With(f.object(child), keep.Retain)))
		f.wantUnchanged(obj)
	}
}

func TestKeysAreNoFieldNames(t *testing.T) {
	f := newFixture(t)
	page := f.configMap("page", "")
	page.Data = map[string]string{"caBundle": "", "protocol": ""}
	f.must(f.apply(page))
	f.equal(len(page.Data), 2)
}

func TestServiceAccountCanBeUnset(t *testing.T) {
	f := newFixture(t)
	f.must(f.apply(f.object(webYAML, "volumes", "serviceAccountName: admin, volumes")))
	web := f.object(webYAML)
	f.must(f.apply(web))
	f.equal(f.field(web, "spec.template.spec.serviceAccountName"), "null")
}

func TestJobKeepsNoTimeToLive(t *testing.T) {
	t.Parallel()
	for _, rule := range []keep.Rule{"", keep.Once} {
		f := newNamespace(t)
		f.createAsEarlierRelease(f.object(jobYAML))
		job := f.object(jobYAML)
		f.must(f.apply(keep.With(job, rule)))
		f.equal(f.field(job, "spec.ttlSecondsAfterFinished"), "null")
	}
}

func TestRepeatedItems(t *testing.T) {
	f := newFixture(t)
	web := f.object(webYAML,
		"env: [", "env: [{name: A, value: ours}, {name: B, value: b}, {name: A, value: theirs}, ",
		"volumes", "imagePullSecrets: [{name: x}, {name: z}, {name: x}], volumes",
		"volumes", "hostAliases: [{ip: 127.0.0.1, hostnames: [a]}, {ip: 127.0.0.1, hostnames: [b]}], volumes")
	f.must(f.apply(web))
	f.wantText(f.field(web, "spec"), `"env":[{"name":"B","value":"b"},{"name":"A","value":"theirs"},{"name":"POD"`)
	f.equal(f.field(web, "spec.template.spec.imagePullSecrets"), `[{"name":"x"},{"name":"z"}]`)
	f.equal(f.field(web, "spec.template.spec.hostAliases"), `[{"hostnames":["a","b"],"ip":"127.0.0.1"}]`)
}

func TestTwoCallsWithOneFieldOwner(t *testing.T) {
	f := newFixture(t)
	mgr := f.newManager(ctrl.Options{})
	c, pages, results := mgr.GetClient(), setOf(&corev1.ConfigMapList{}), make(chan error, 3)
	applyTwice := reconcile.Func(func(ctx context.Context, _ ctrl.Request) (ctrl.Result, error) {
		err := pages.Apply(ctx, c, f.site, f.configMap("first", "1"))
		if err == nil {
			err = pages.Apply(ctx, c, f.site, f.configMap("second", "2"))
		}
		select {
		case results <- err:
		default:
		}
		return ctrl.Result{}, err
	})
	f.must(ctrl.NewControllerManagedBy(mgr).For(&Site{}).Complete(applyTwice))
	stop := f.start(mgr)
	f.untilAtLeast(func() int { return len(results) }, cap(results))
	stop()
	for range cap(results) {
		f.wantStalled(<-results, "Refused", "give each call its own FieldOwner")
	}
	f.equal(f.pages(), "first=1")
}

func TestOldChildViolatesAPolicy(t *testing.T) {
	const policy = `{apiVersion: admissionregistration.k8s.io/v1, kind: ValidatingAdmissionPolicy, metadata: {name: NS}, spec: {
		matchConstraints: {namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: NS}},
			resourceRules: [{apiGroups: [""], apiVersions: [v1], operations: [CREATE, UPDATE], resources: [configmaps]}]},
		validations: [{expression: "object.data['index.html'] == 'good'"}]}}`
	const binding = `{apiVersion: admissionregistration.k8s.io/v1, kind: ValidatingAdmissionPolicyBinding, metadata: {name: NS},
		spec: {policyName: NS, validationActions: [Deny]}}`
	f := newFixture(t)
	for _, name := range []string{"plain", "retained"} {
		old := f.configMap(name, "bad")
		old.Data["old"] = "x"
		f.createAsEarlierRelease(old)
	}
	f.must(live.Create(t.Context(), f.object(policy)))
	f.must(live.Create(t.Context(), f.object(binding)))
	f.untilError(func() error { return live.Create(t.Context(), f.configMap("probe", "bad"), client.DryRunAll) })

	plain, retained := f.configMap("plain", "good"), f.configMap("retained", "good")
	f.must(f.apply(plain, keep.With(retained, keep.Retain)))
	f.equal(plain.Data, map[string]string{"index.html": "good"})
	f.equal(retained.Data, plain.Data)
	f.equal(len(retained.OwnerReferences), 0)

	// A policy is no reason to replace a child.
	f.wantStalled(f.apply(keep.With(f.configMap("plain", "bad"), keep.Replace)), "Refused", "denied request")
	f.wantUnchanged(plain)
}

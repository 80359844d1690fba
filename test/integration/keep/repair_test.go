// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/controller/keep"
	"github.com/wherry-dev/wherry/internal/expect"
)

// A valid manifest can become invalid when the server merges it with a user's edit. For example, a
// probe may end up with both httpGet and tcpSocket. Apply then repairs the child: it resets the
// rejected fields, and applies again. A repair must keep everything else that others have added.

// Additions by others that conflict with nothing, so no repair may remove them. A path that ends
// in "-" appends to a list.
var (
	deploymentAdditions = []patchOp{
		addField(podSpec+".containers.-", `{name: sidecar, image: "mesh:1"}`),
		addField(firstContainer+".env.-", "{name: THEIRS, value: x}"),
		addField(secondContainer+".livenessProbe.timeoutSeconds", "7"),
		addField("metadata.labels.theirs", "x"),
	}
	serviceAdditions = []patchOp{addField("spec.ports.-", "{name: metrics, port: 9090}")}
)

// Edits that conflict with the operator's manifests, which have an HTTP probe, port 80, an
// emptyDir, a ban on privilege escalation, and minAvailable.
var (
	useTCPProbe       = replaceField(firstContainer+".livenessProbe", "{tcpSocket: {port: 80}}")
	usePort81         = replaceField("spec.ports.0.port", "81")
	useHostPath       = replaceField(podSpec+".volumes.0", "{name: tmp, hostPath: {path: /x}}")
	makePrivileged    = replaceField(firstContainer+".securityContext", "{privileged: true}")
	useMaxUnavailable = moveField("spec.minAvailable", "spec.maxUnavailable")
)

// Apply undoes a conflicting edit in place, and keeps the harmless additions.
func TestEditsAreRepaired(t *testing.T) {
	tests := map[string]struct {
		child     manifest
		additions []patchOp
		conflict  patchOp
	}{
		"port":           {child: serviceYAML, additions: serviceAdditions, conflict: usePort81},
		"unnamed port":   {child: serviceYAML.without("spec.ports.0.name"), conflict: usePort81},
		"node port":      {child: nodePortServiceYAML, additions: serviceAdditions, conflict: usePort81},
		"probe":          {child: deploymentYAML, additions: deploymentAdditions, conflict: useTCPProbe},
		"volume":         {child: deploymentYAML, additions: deploymentAdditions, conflict: useHostPath},
		"mounted volume": {child: productionDeploymentYAML, additions: deploymentAdditions, conflict: useHostPath},
		"privileged":     {child: productionDeploymentYAML, additions: deploymentAdditions, conflict: makePrivileged},
		"budget":         {child: pdbYAML, conflict: useMaxUnavailable},
		"fixed node port": {
			child:     nodePortServiceYAML.with("spec.ports.0.nodePort", "30007"),
			additions: serviceAdditions,
			conflict:  usePort81,
		},
		"variable": {
			child:     deploymentYAML, // sets POD with valueFrom
			additions: deploymentAdditions,
			conflict:  replaceField(firstContainer+".env.0", "{name: POD, value: x}"),
		},
		"container port": {
			child:     deploymentYAML,
			additions: deploymentAdditions,
			conflict:  replaceField(firstContainer+".ports.0.containerPort", "81"),
		},
		"resources": {
			child:     deploymentYAML, // has a limit of 1 CPU
			additions: deploymentAdditions,
			conflict:  replaceField(firstContainer+".resources", `{requests: {cpu: "2"}}`),
		},
		"surge": {
			child:     productionDeploymentYAML, // has maxUnavailable: 0
			additions: deploymentAdditions,
			conflict:  replaceField("spec.strategy.rollingUpdate", "{maxSurge: 0, maxUnavailable: 1}"),
		},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			child := f.mustApplyChild(test.child)
			f.editAsUser(child, test.additions...)
			beforeConflict := child.DeepCopy()
			f.editAsUser(child, test.conflict)

			repaired := f.mustApplyChild(test.child)

			f.wantField(repaired, "spec", f.fieldJSON(beforeConflict, "spec"))
			expect.Equal(t, "labels", repaired.GetLabels(), beforeConflict.GetLabels())
			expect.Equal(t, "UID", repaired.GetUID(), beforeConflict.GetUID())

			// The next apply has nothing left to do.
			f.mustApplyChild(test.child)
			f.wantUnchanged(repaired)
		})
	}
}

// The server's own default for rollingUpdate conflicts with the strategy Recreate, and is removed.
func TestDefaultIsInTheWay(t *testing.T) {
	f := newFixture(t)
	f.must(siteChildren.Apply(t.Context(), liveClient, f.site, deploymentFor(f.site)))

	changed := deploymentFor(f.site)
	changed.Spec.Strategy.Type = "Recreate"
	f.must(siteChildren.Apply(t.Context(), liveClient, f.site, changed))

	expect.Equal(t, "strategy", changed.Spec.Strategy, appsv1.DeploymentStrategy{Type: "Recreate"})
}

// A repair also works during an adoption. Here it removes the emptyDir that Helm has set.
func TestAdoptedDeploymentGetsAnotherVolumeSource(t *testing.T) {
	f := newFixture(t)
	f.must(liveClient.Create(t.Context(), f.object(productionDeploymentYAML), client.FieldOwner("helm")))
	desired := productionDeploymentYAML.
		with(podSpec+".volumes.0", "{name: tmp, secret: {secretName: web}}").
		with(firstContainer+".image", "web:2")

	adopted := f.mustApplyChild(desired, keep.Adopt)

	f.wantField(adopted, podSpec+".volumes", `[{"name":"tmp","secret":{"defaultMode":420,"secretName":"web"}}]`)
	expect.Contains(t, "spec", f.fieldJSON(adopted, "spec"), "web:2")
}

func TestRepairKeepsTheLimitsOfOthers(t *testing.T) {
	addMemoryLimit := addField(firstContainer+".resources.limits.memory", "1Gi")
	conflicts := map[string]patchOp{
		"request":    replaceField(firstContainer+".resources", `{requests: {cpu: "2"}, limits: {cpu: "2", memory: 1Gi}}`),
		"privileged": makePrivileged,
	}
	for name, conflict := range conflicts {
		t.Run(name, func(t *testing.T) {
			testRepairKeepsAddition(t, productionDeploymentYAML, addMemoryLimit, conflict)
		})
	}
}

// Without its request, a pod would request as much memory as the limit that the repair has kept.
func TestRepairKeepsTheRequestOfALimit(t *testing.T) {
	const resources = firstContainer + ".resources"
	addMemory := replaceField(resources, `{requests: {memory: 64Mi}, limits: {cpu: "1", memory: 8Gi}}`)
	raiseCPU := replaceField(resources, `{requests: {cpu: "2", memory: 64Mi}, limits: {cpu: "2", memory: 8Gi}}`)

	testRepairKeepsAddition(t, productionDeploymentYAML, addMemory, raiseCPU)
}

func TestRepairKeepsTheEvictionPolicy(t *testing.T) {
	addPolicy := addField("spec.unhealthyPodEvictionPolicy", "AlwaysAllow")

	testRepairKeepsAddition(t, pdbYAML, addPolicy, useMaxUnavailable)
}

// testRepairKeepsAddition makes two edits to a child, and checks that Apply undoes only the second.
func testRepairKeepsAddition(t *testing.T, childYAML manifest, addition, conflict patchOp) {
	f := newFixture(t)
	child := f.mustApplyChild(childYAML)
	f.editAsUser(child, addition)
	wantSpec := f.fieldJSON(child, "spec")
	f.editAsUser(child, conflict)

	// If the repair took ownership of the addition, the second apply would remove it.
	for range 2 {
		f.mustApplyChild(childYAML)
		f.wantField(f.getStored(childYAML), "spec", wantSpec)
	}
}

// Wherever a repair is interrupted, the operator ends up as the only owner of the repaired field.
func TestRepairSurvivesACrash(t *testing.T) {
	forEachCrashPoint(t, func(f *fixture, crashingClient client.Client) error {
		deployment := f.mustApplyChild(deploymentYAML)
		f.editAsUser(deployment, useTCPProbe)

		crashErr := defaultSet.Apply(f.Context(), crashingClient, f.site, f.object(deploymentYAML))
		f.mustApplyChild(deploymentYAML) // after the restart

		// The operator can remove the repaired probe, which leaves that of the second container.
		deployment = f.mustApplyChild(deploymentYAML.without(firstContainer + ".livenessProbe"))
		expect.Equal(t, "probes", strings.Count(f.fieldJSON(deployment, "spec"), "livenessProbe"), 1)
		return crashErr
	})
}

// If the manifest itself is invalid, nothing is reset, and not even its valid changes are stored.
func TestInvalidChildIsNotRepaired(t *testing.T) {
	f := newFixture(t)
	deployment := f.mustApplyChild(deploymentYAML)
	f.editAsUser(deployment, deploymentAdditions...)
	withNegativePort := deploymentYAML.
		with(secondContainer+".livenessProbe.httpGet.port", "82").
		with(podSpec+".containers.-", "{name: new, image: x, livenessProbe: {httpGet: {port: -1}}}")

	err := f.applyChild(withNegativePort)

	f.wantStalled(err, "Refused", "must be between 1 and 65535")
	f.wantUnchanged(deployment)
}

// If the operator's new manifest conflicts with an administrator's restriction, the restriction
// wins. Neither a repair nor a replacement may remove it.
func TestSettingsOfOthersAreNotRepairedAway(t *testing.T) {
	const resources, securityContext = firstContainer + ".resources", firstContainer + ".securityContext"
	base := deploymentYAML.without(resources)
	tests := map[string]struct {
		original, changed manifest
		restriction       patchOp
		wantError         string
	}{
		"limits": {
			original:    base.with(resources, `{requests: {cpu: "1"}}`),
			restriction: addField(resources+".limits", `{cpu: "1", memory: 1Gi}`),
			changed:     base.with(resources, `{requests: {cpu: "2"}}`),
			wantError:   "less than or equal to cpu limit",
		},
		"security": {
			original:    base.with(securityContext, "{runAsUser: 1}"),
			restriction: addField(securityContext+".allowPrivilegeEscalation", "false"),
			changed:     base.with(securityContext, "{runAsUser: 1, privileged: true}"),
			wantError:   "allowPrivilegeEscalation",
		},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			deployment := f.mustApplyChild(test.original, keep.Replace)
			f.editAsUser(deployment, test.restriction)

			for _, rule := range []keep.Rule{noRule, keep.Replace} {
				err := f.applyChild(test.changed, rule)

				f.wantStalled(err, "Refused", test.wantError)
				f.wantUnchanged(deployment)
			}
		})
	}
}

// A conflict between top-level fields of a pod spec is not repaired. Resetting the whole pod spec
// would remove unrelated settings, such as an administrator's nodeSelector.
func TestNoRepairResetsAPodSpec(t *testing.T) {
	tests := []struct {
		adminField    string // an administrator sets this to true
		conflicting   manifest
		mayBeAccepted bool
	}{
		{
			adminField:    "hostNetwork",
			conflicting:   deploymentYAML.with(podSpec+".os", "{name: linux}").with(podSpec+".hostUsers", "false"),
			mayBeAccepted: true, // before Kubernetes 1.33, the server drops hostUsers
		},
		{adminField: "hostPID", conflicting: deploymentYAML.with(podSpec+".os", "{name: windows}")},
	}
	for _, test := range tests {
		t.Run(test.adminField, func(t *testing.T) {
			f := newFixture(t)
			adminPath := podSpec + "." + test.adminField
			deployment := f.mustApplyChild(deploymentYAML)
			f.editAsUser(deployment, deploymentAdditions...)
			f.editAsUser(deployment, addField(adminPath, "true"), addField(podSpec+".nodeSelector", "{pool: edge}"))

			for _, rule := range []keep.Rule{noRule, keep.Replace} {
				err := f.applyChild(test.conflicting, rule)

				stored := f.getStored(deploymentYAML)
				f.wantField(stored, podSpec+".nodeSelector", `{"pool":"edge"}`)
				f.wantField(stored, adminPath, "true")
				if err == nil && test.mayBeAccepted {
					continue
				}
				f.wantStalled(err, "Refused", test.adminField)
			}
		})
	}
}

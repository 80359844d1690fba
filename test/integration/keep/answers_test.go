// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"os"
	"slices"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/discovery"

	"github.com/wherry-dev/wherry/client"
)

// Package controller/keep/internal/rejection interprets the API server's errors, and its unit tests
// use errors that were recorded in answersFile. This file checks those against a real server.
//
// A case is an apply that the server rejects. It passes if the error's code, reason and causes
// match a recording of that case from any Kubernetes version. To add a case, extend
// rejectedApplies, run TestRecordedAnswersAreReal with -record, and then run the tests of package
// rejection.
const answersFile = "../../../controller/keep/internal/rejection/testdata/answers.json"

var record = flag.Bool("record", false, "store this server's answers in "+answersFile)

// answersByVersion has the recorded errors of one case, by a Kubernetes version such as "1.29".
type answersByVersion map[string]metav1.Status

func TestRecordedAnswersAreReal(t *testing.T) {
	f := newFixture(t)
	data, err := os.ReadFile(answersFile)
	f.must(err)
	var recorded map[string]answersByVersion
	f.must(json.Unmarshal(data, &recorded))
	version, err := discovery.NewDiscoveryClientForConfigOrDie(adminConfig).ServerVersion()
	f.must(err)

	for name, applyErr := range f.provokeRejections() {
		statusErr, ok := errors.AsType[*apierrors.StatusError](applyErr)
		if !ok {
			t.Errorf("%s: got %v, want an error from the API server", name, applyErr)
			continue
		}
		if *record {
			if recorded[name] == nil {
				recorded[name] = answersByVersion{}
			}
			recorded[name][version.Major+"."+version.Minor] = statusErr.ErrStatus
		}

		var known []string
		for _, status := range recorded[name] {
			known = append(known, summarizeStatus(status))
		}
		if got := summarizeStatus(statusErr.ErrStatus); !slices.Contains(known, got) {
			t.Errorf("%s: got the answer %q, want one of %q: "+
				"run this test with -record, and then the tests of package rejection", name, got, known)
		}
	}

	if *record {
		data, err = json.MarshalIndent(recorded, "", " ")
		f.must(err)
		f.must(os.WriteFile(answersFile, append(data, '\n'), 0o644))
	}
}

// summarizeStatus leaves out the messages, whose names and addresses differ between runs.
func summarizeStatus(status metav1.Status) string {
	var causes []string
	if status.Details != nil {
		for _, cause := range status.Details.Causes {
			causes = append(causes, fmt.Sprintf("%s %s", cause.Field, cause.Type))
		}
	}
	return fmt.Sprintf("%d %s %v", status.Code, status.Reason, causes)
}

var (
	tcpProbeDeploymentYAML = deploymentYAML.with(firstContainer+".livenessProbe", "{tcpSocket: {port: 80}}")
	nodePortServiceYAML    = serviceYAML.with("spec.type", "NodePort")
)

// rejectedApplies are the cases in which the operator applies a manifest over an object that
// someone else has created.
var rejectedApplies = map[string]struct{ existing, applied manifest }{
	// Both manifests are valid, but the result of merging them is not.
	"probe": {existing: tcpProbeDeploymentYAML, applied: deploymentYAML},
	"probe and selector": {
		existing: tcpProbeDeploymentYAML.
			with("spec.selector.matchLabels.app", "x").
			with("spec.template.metadata.labels.app", "x"),
		applied: deploymentYAML,
	},
	"variable": {
		existing: deploymentYAML.with(firstContainer+".env.0", "{name: POD, value: x}"),
		applied:  deploymentYAML, // has valueFrom
	},
	"mounted volume": {
		existing: productionDeploymentYAML.with(podSpec+".volumes.0", "{name: tmp, hostPath: {path: /x}}"),
		applied:  productionDeploymentYAML, // has emptyDir
	},
	"privileged": {
		existing: productionDeploymentYAML.with(firstContainer+".securityContext", "{privileged: true}"),
		applied:  productionDeploymentYAML, // forbids privilege escalation
	},
	"surge": {
		existing: productionDeploymentYAML.with("spec.strategy.rollingUpdate", "{maxSurge: 0}"),
		applied:  productionDeploymentYAML, // has maxUnavailable: 0
	},
	"strategy": {
		existing: deploymentYAML, // gets a default for rollingUpdate
		applied:  deploymentYAML.with("spec.strategy", "{type: Recreate}"),
	},
	"limit": {
		existing: deploymentYAML, // has a limit of 1 CPU
		applied:  deploymentYAML.with(firstContainer+".resources", `{requests: {cpu: "2"}}`),
	},
	"port": {
		existing: serviceYAML.with("spec.ports.0.port", "81"),
		applied:  serviceYAML, // has port 80 under the same name
	},
	"node port": {
		existing: nodePortServiceYAML.with("spec.ports", "[{name: old, port: 81, nodePort: 30008}]"),
		applied:  nodePortServiceYAML.with("spec.ports", "[{name: http, port: 80, nodePort: 30008}]"),
	},
	"budget": {
		existing: pdbYAML.without("spec.minAvailable").with("spec.maxUnavailable", "1"),
		applied:  pdbYAML,
	},

	// An immutable field changes.
	"pod":               {existing: podYAML, applied: podYAML.with("spec.containers.0.args", "[x]")},
	"job":               {existing: jobYAML, applied: jobYAML.with(firstContainer+".image", "migrate:2")},
	"template of a PVC": {existing: statefulSetYAML, applied: statefulSetYAML.with(claimTemplateSize, "2Gi")},
	"unbound PVC":       {existing: pvcYAML, applied: pvcYAML.with(pvcSize, "2Gi")},

	// The applied manifest is malformed.
	"unknown field": {
		existing: deploymentYAML,
		applied:  deploymentYAML.without("spec.replicas").with("spec.replikas", "1"),
	},
	"malformed quantity": {
		existing: deploymentYAML,
		applied:  deploymentYAML.with(firstContainer+".resources.limits.cpu", "much"),
	},

	// A precondition fails.
	"other UID":         {existing: secretYAML, applied: secretYAML.with("metadata.uid", "other")},
	"other version":     {existing: secretYAML, applied: secretYAML.with("metadata.resourceVersion", `"1"`)},
	"missing namespace": {existing: secretYAML, applied: secretYAML.with("metadata.namespace", "missing")},
}

// provokeRejections returns the server's error for each of rejectedApplies, and for three cases
// that need another setup.
func (f *fixture) provokeRejections() map[string]error {
	errs := map[string]error{}
	for name, test := range rejectedApplies {
		isolated := newSerialFixture(f.T)
		isolated.create(isolated.object(test.existing))
		errs[name] = isolated.serverSideApply(test.applied)
	}

	f.must(f.serverSideApply(childSiteYAML.with("spec.pages", "{home: hello}")))
	errs["emptied object"] = f.serverSideApply(childSiteYAML.with("spec.pages", "{}"))

	f.create(f.object(pvcYAML))
	f.bind(f.object(pvcYAML))
	errs["PVC without expansion"] = f.serverSideApply(pvcYAML.with(pvcSize, "2Gi"))

	restricted := namespaceNamed(f.ns + "-restricted")
	restricted.Labels = map[string]string{"pod-security.kubernetes.io/enforce": "baseline"}
	f.create(restricted)
	forbiddenPod := podYAML.with("metadata.namespace", restricted.Name).with("spec.hostPID", "true")
	errs["pod security"] = f.serverSideApply(forbiddenPod)
	return errs
}

// serverSideApply applies m without package keep, so the error is the server's own.
func (f *fixture) serverSideApply(m manifest) error {
	obj := f.object(m)
	data, err := json.Marshal(obj)
	f.must(err)
	patch := client.RawPatch(types.ApplyPatchType, data)
	return liveClient.Patch(f.Context(), obj, patch, client.FieldOwner("operator"), client.ForceOwnership)
}

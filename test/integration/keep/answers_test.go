// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package keep_test

import (
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/discovery"

	"github.com/wherry-dev/wherry/client"
)

// answersFile has the errors from which package rejection is tested, by the name of the case and the version of the server.
const answersFile = "../../../controller/keep/internal/rejection/testdata/answers.json"

var record = flag.Bool("record", false, "store this server's answers in "+answersFile)

// rejectedApply is an apply over an object that somebody else has created. Both are the same YAML, with pairs of texts replaced.
type rejectedApply struct {
	yaml         string
	theirs, ours []string
}

func rejectedApplies() map[string]rejectedApply {
	const (
		budget = `{apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: web}, spec: {minAvailable: 1, selector: {}}}`
		pod    = `{apiVersion: v1, kind: Pod, metadata: {name: web}, spec: {containers: [{name: web, image: "web:1"}]}}`
		probe  = "httpGet: {port: 80}"
	)
	nodePort := strings.NewReplacer("selector", "type: NodePort, selector", "port: 80", "port: 80, nodePort: 30008").Replace(serviceYAML)
	return map[string]rejectedApply{
		"probe":              {webYAML, []string{probe, "tcpSocket: {port: 80}"}, nil},
		"probe and selector": {webYAML, []string{probe, "tcpSocket: {port: 80}", "app: web", "app: x", "app: web", "app: x"}, nil},
		"variable":           {webYAML, []string{"valueFrom: {fieldRef: {fieldPath: metadata.name}}", "value: x"}, nil},
		"mounted volume":     {commonYAML, []string{"emptyDir: {}", "hostPath: {path: /x}"}, nil},
		"privileged":         {commonYAML, []string{"allowPrivilegeEscalation: false", "privileged: true"}, nil},
		"surge":              {commonYAML, []string{"maxUnavailable: 0", "maxSurge: 0"}, nil},
		"strategy":           {webYAML, nil, []string{"replicas", "strategy: {type: Recreate}, replicas"}},
		"limit":              {webYAML, nil, []string{`limits: {cpu: "1"}`, `requests: {cpu: "2"}`}},
		"port":               {serviceYAML, []string{"80", "81"}, nil},
		"node port":          {nodePort, []string{"port: 80", "port: 81", "http", "old"}, nil},
		"budget":             {budget, []string{"minAvailable", "maxUnavailable"}, nil},
		"pod":                {pod, nil, []string{"image", "args: [x], image"}},
		"job":                {jobYAML, nil, []string{"migrate:1", "migrate:2"}},
		"template of a PVC":  {databaseYAML, nil, []string{"1Gi", "2Gi"}},
		"unbound PVC":        {claimYAML, nil, []string{"1Gi", "2Gi"}},
		"unknown field":      {webYAML, nil, []string{"replicas", "replikas"}},
		"malformed quantity": {webYAML, nil, []string{`cpu: "1"`, "cpu: much"}},
		"other UID":          {secretYAML, nil, []string{"login", "login, uid: other"}},
		"other version":      {secretYAML, nil, []string{"login", `login, resourceVersion: "1"`}},
		"missing namespace":  {secretYAML, nil, []string{"login", "login, namespace: missing"}},
	}
}

func (f *fixture) applyDirectly(text string, changes ...string) error {
	obj := f.object(text, changes...)
	data, err := json.Marshal(obj)
	f.must(err)
	return live.Patch(f.Context(), obj, client.RawPatch(types.ApplyPatchType, data), client.FieldOwner("operator"), client.ForceOwnership)
}

// collectAnswers returns the server's error for each case.
func (f *fixture) collectAnswers() map[string]error {
	answers := map[string]error{}
	for name, test := range rejectedApplies() {
		f := newNamespace(f.T)
		f.must(live.Create(f.Context(), f.object(test.yaml, test.theirs...)))
		answers[name] = f.applyDirectly(test.yaml, test.ours...)
	}

	const site = `{apiVersion: example.com/v1, kind: Site, metadata: {name: b}, spec: {image: x, pages: {home: hello}}}`
	f.must(f.applyDirectly(site))
	answers["emptied object"] = f.applyDirectly(site, "{home: hello}", "{}")

	f.must(live.Create(f.Context(), f.object(claimYAML)))
	f.bind(f.object(claimYAML))
	answers["PVC without expansion"] = f.applyDirectly(claimYAML, "1Gi", "2Gi")

	restricted := &corev1.Namespace{}
	restricted.Name, restricted.Labels = f.ns+"-restricted", map[string]string{"pod-security.kubernetes.io/enforce": "baseline"}
	f.must(live.Create(f.Context(), restricted))
	answers["pod security"] = f.applyDirectly(`{apiVersion: v1, kind: Pod, metadata: {name: web, namespace: NS-restricted},
		spec: {hostPID: true, containers: [{name: web, image: "web:1"}]}}`)
	return answers
}

// outline leaves out the messages, which have names and addresses in them.
func outline(status metav1.Status) string {
	var causes []string
	if status.Details != nil {
		for _, cause := range status.Details.Causes {
			causes = append(causes, fmt.Sprint(cause.Field, " ", cause.Type))
		}
	}
	return fmt.Sprint(status.Code, " ", status.Reason, " ", causes)
}

func TestRecordedAnswersAreReal(t *testing.T) {
	f := newFixture(t)
	data, err := os.ReadFile(answersFile)
	f.must(err)
	var recorded map[string]map[string]metav1.Status
	f.must(json.Unmarshal(data, &recorded))
	version, err := discovery.NewDiscoveryClientForConfigOrDie(cfg).ServerVersion()
	f.must(err)

	for name, answer := range f.collectAnswers() {
		got, isStatus := errors.AsType[*apierrors.StatusError](answer)
		if !isStatus {
			t.Errorf("%s: got %v, want an error of the server", name, answer)
			continue
		}
		if *record {
			byVersion := map[string]metav1.Status{}
			maps.Copy(byVersion, recorded[name])
			byVersion[version.Major+"."+version.Minor] = got.ErrStatus
			recorded[name] = byVersion
		}
		isSame := func(status metav1.Status) bool { return outline(status) == outline(got.ErrStatus) }
		if !slices.ContainsFunc(slices.Collect(maps.Values(recorded[name])), isSame) {
			t.Errorf("%s: the answer %s is new: run this test with -record, and then the tests of package rejection", name, outline(got.ErrStatus))
		}
	}
	if *record {
		data, err = json.MarshalIndent(recorded, "", " ")
		f.must(err)
		f.must(os.WriteFile(answersFile, append(data, '\n'), 0o644))
	}
}

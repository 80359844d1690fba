// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package install

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/yaml"

	"github.com/wherry-dev/wherry/client/fake"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/test/internal/harness"
	"github.com/wherry-dev/wherry/test/operatortest/internal/project"
)

// withPrerequisite returns an Installer whose cluster knows only ConfigMaps, its copy of the
// prerequisite, and its log. The project has a CRD for the kind Site.
func withPrerequisite(t *testing.T, prerequisite string) (*Installer, *unstructured.Unstructured, *strings.Builder) {
	const crd = `
---
{apiVersion: apiextensions.k8s.io/v1, kind: CustomResourceDefinition, spec: {group: example.com, names: {kind: Site}}}`
	dir := t.TempDir()
	file := filepath.Join(dir, "test", "prerequisites", "a.yaml")
	harness.Must(t, os.MkdirAll(filepath.Dir(file), 0o700), os.WriteFile(file, []byte(prerequisite), 0o600))
	p, err := project.Parse(dir, fmt.Appendf(nil, operatorWithWebhook+crd, ""))
	harness.Must(t, err)

	mapper := meta.NewDefaultRESTMapper(nil)
	mapper.Add(corev1.SchemeGroupVersion.WithKind("ConfigMap"), meta.RESTScopeNamespace)
	log := &strings.Builder{}
	installer := New(p, Options{Client: fake.NewClientBuilder().WithRESTMapper(mapper).Build(), Log: log})
	return installer, installer.project.Objects[len(p.Objects)-1], log
}

// An owner reference is removed with a warning if the cluster knows its kind, or soon will.
func TestOwnersOfKnownKindsAreRemoved(t *testing.T) {
	installer, secret, log := withPrerequisite(t, `{apiVersion: v1, kind: Secret, metadata: {name: a, ownerReferences: [
  {apiVersion: v1, kind: ConfigMap, name: served},
  {apiVersion: example.org/v1, kind: Vault, name: unknown},
  {apiVersion: example.com/v1, kind: Site, name: shipped}]}}`)

	installer.removeOwners(secret)

	var kept []string
	for _, owner := range secret.GetOwnerReferences() {
		kept = append(kept, owner.Name)
	}
	expect.Equal(t, "owners", kept, []string{"unknown"})
	expect.Equal(t, "number of warnings", strings.Count(log.String(), "Warning"), 2)
	expect.Contains(t, "log", log.String(), "owner ConfigMap served")
	expect.Contains(t, "log", log.String(), "owner Site shipped")
}

// A Service loses only the addresses and ports that the server has rejected as unavailable.
func TestRejectedAddressesAreReleased(t *testing.T) {
	tests := []struct {
		name, spec, rejection string
		wantSpec, wantRemoved string
	}{
		{
			name: "IP address", spec: "{clusterIP: 127.1.0.1, clusterIPs: [127.1.0.1], ipFamilies: [IPv4]}", rejection: "spec.clusterIPs: Invalid",
			wantSpec: "{}", wantRemoved: "ipFamilies, clusterIP, clusterIPs",
		},
		{
			name: "family of a headless Service", spec: "{clusterIP: None, ipFamilyPolicy: RequireDualStack}", rejection: "spec.ipFamilyPolicy",
			wantSpec: "{clusterIP: None}", wantRemoved: "ipFamilyPolicy",
		},
		{
			name: "one of two node ports", spec: "{ports: [{nodePort: 1}, {nodePort: 2}]}", rejection: "spec.ports[1].nodePort: Invalid",
			wantSpec: "{ports: [{nodePort: 1}, {}]}", wantRemoved: "nodePort",
		},
		{
			name: "port of the health check", spec: "{healthCheckNodePort: 1, ports: [{nodePort: 2}]}", rejection: "spec.healthCheckNodePort",
			wantSpec: "{ports: [{nodePort: 2}]}", wantRemoved: "healthCheckNodePort",
		},
		{
			name: "type without node ports", spec: "{ports: [{nodePort: 1}]}", rejection: "spec.ports[0].nodePort: may not be used when",
			wantSpec: "{ports: [{nodePort: 1}]}",
		},
		{name: "another error", spec: "{clusterIP: 127.1.0.1}", rejection: "spec.selector: Invalid", wantSpec: "{clusterIP: 127.1.0.1}"},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			installer, service, log := withPrerequisite(t, "{apiVersion: v1, kind: Service, metadata: {name: a}, spec: "+test.spec+"}")
			var wantSpec corev1.ServiceSpec
			harness.Must(t, yaml.Unmarshal([]byte(test.wantSpec), &wantSpec))

			released := installer.releaseAddresses(service, errors.New(test.rejection))

			_, warning, _ := strings.Cut(log.String(), "is installed without its ")
			removed, _, _ := strings.Cut(warning, ", because")
			expect.Equal(t, "spec", project.As[corev1.Service](service).Spec, wantSpec)
			expect.Equal(t, "fields in the warning", removed, test.wantRemoved)
			expect.Equal(t, "released anything", released, test.wantRemoved != "")
		})
	}
}

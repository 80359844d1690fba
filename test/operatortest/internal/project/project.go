// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package project

import (
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/wherry-dev/wherry/test/operatortest/internal/missing"
)

// A Project describes an operator's project as a test needs it: the objects to install, and what
// they reveal about how the operator runs. It is read concurrently, so make changes only to a
// [Project.Clone].
type Project struct {
	// Dir is the project's root directory.
	Dir string
	// Layout says whether the project is migrated, and where its main package is.
	Layout missing.Layout
	// Objects holds the output of make render, followed by the objects in test/prerequisites.
	Objects []*unstructured.Unstructured
	// Pod is the operator's pod.
	Pod Pod
	// Services names the Services that select the pod, as NAMESPACE/NAME.
	Services []string

	// HasOwnCA is true if a migrated project has webhooks but does not use cert-manager. Their CA may
	// come from a chart, a Job, OLM, or the operator itself.
	HasOwnCA bool
	// Source describes where the manifests come from, such as "make render".
	Source string
	// Warning says why Source may not be what the user expects, or is "".
	Warning string
	// ReleaseNamespace is the namespace for the objects that the project ships without one.
	ReleaseNamespace string

	certificateSecrets []string // the names of the Secrets that cert-manager would write
	prerequisiteFiles  map[*unstructured.Unstructured]string
}

// PrerequisiteFile returns the file in test/prerequisites that object comes from. It returns "" for
// an object that the project ships.
func (p *Project) PrerequisiteFile(object *unstructured.Unstructured) string {
	return p.prerequisiteFiles[object]
}

// Clone returns a copy of the project whose objects can be changed.
func (p *Project) Clone() *Project {
	clone := *p
	clone.Objects = nil
	clone.prerequisiteFiles = map[*unstructured.Unstructured]string{}
	for _, object := range p.Objects {
		copied := object.DeepCopy()
		clone.Objects = append(clone.Objects, copied)
		clone.prerequisiteFiles[copied] = p.prerequisiteFiles[object]
	}
	return &clone
}

// Summary returns the facts about the manifests that package missing needs for its RBAC advice.
func (p *Project) Summary() (info missing.Install) {
	info.Layout, info.CertificateSecret = p.Layout, p.Pod.certificateSecret
	for _, object := range p.Objects {
		if object.GetKind() == "ClusterRole" && p.PrerequisiteFile(object) == "" {
			info.HasClusterRole = true
		}
		if len(ServiceHooks(object)) > 0 {
			info.Trusting = append(info.Trusting, object.GetName())
		}
		if object.GetKind() == "ClusterRoleBinding" {
			role, _, _ := unstructured.NestedString(object.Object, "roleRef", "name")
			info.BindsCARole = info.BindsCARole || strings.HasSuffix(role, missing.CARole)
		}
	}
	return info
}

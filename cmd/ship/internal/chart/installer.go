// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package chart

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/validation"
	"sigs.k8s.io/yaml"

	"github.com/wherry-dev/wherry/internal/manifest/workload"
)

// InstallerFile is the path of the installer in a project.
const InstallerFile = "dist/install.yaml"

// An installer holds the objects of a project's dist/install.yaml, from which the chart is
// generated.
type installer struct {
	project      string    // projectName in the PROJECT file
	hasWatchFlag bool      // the operator supports --watch-namespaces
	objects      []*object // all but the operator's Namespace, which Helm or the user creates

	// These fields point into objects.
	deployment *object // the operator's Deployment
	pod        fields  // the pod spec of deployment
	container  fields  // the container named "manager" in pod
}

// readInstaller reads the installer of the project in dir, and prepares its objects for the chart.
func readInstaller(dir string) (*installer, error) {
	project, err := projectName(dir)
	if err != nil {
		return nil, err
	}
	objects, err := readObjects(filepath.Join(dir, InstallerFile))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("run make build-installer first: %w", err)
	}
	if err != nil {
		return nil, err
	}

	in := &installer{project: project, hasWatchFlag: mentionsWatchFlag(os.DirFS(dir)), objects: objects}
	if err := in.findOperator(); err != nil {
		return nil, err
	}

	in.objects = slices.DeleteFunc(in.objects, func(o *object) bool {
		return o.GetKind() == "Namespace" && o.GetName() == in.namespace()
	})
	return in, in.reserveConversions()
}

func readObjects(file string) ([]*object, error) {
	text, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}

	objects, err := parse(text)
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", file, err)
	}
	return objects, nil
}

// projectName reads the name from the PROJECT file in dir, and checks that it is a valid chart
// name.
func projectName(dir string) (string, error) {
	text, err := os.ReadFile(filepath.Join(dir, "PROJECT"))
	if err != nil {
		return "", fmt.Errorf("run this command in a project directory: %w", err)
	}

	var project struct {
		Name string `json:"projectName"`
	}
	if err := yaml.Unmarshal(text, &project); err != nil {
		return "", fmt.Errorf("invalid PROJECT file: %w", err)
	}

	if len(validation.IsDNS1123Subdomain(project.Name)) > 0 {
		return "", fmt.Errorf("projectName %q in the PROJECT file is not a valid chart name: use lowercase letters, digits and hyphens",
			project.Name)
	}
	return project.Name, nil
}

// findOperator sets in.deployment, in.pod and in.container.
func (in *installer) findOperator() error {
	in.deployment, in.container = workload.Find(in.ofKind("Deployment"), workload.Manager)
	if in.deployment == nil {
		return errors.New(`dist/install.yaml has no Deployment with a container "manager": see make render. ` +
			"Charts do not support an operator that is a DaemonSet: use make deploy or make build-installer")
	}
	if in.namespace() == "" {
		return fmt.Errorf("%s has no namespace: set one in config/default/kustomization.yaml", describe(in.deployment))
	}

	in.pod = find(in.deployment.Object, "spec.template.spec")[0]
	return nil
}

func (in *installer) namespace() string { return in.deployment.GetNamespace() }

func (in *installer) ofKind(kind string) []*object {
	return slices.DeleteFunc(slices.Clone(in.objects), func(o *object) bool { return o.GetKind() != kind })
}

// webhooks returns the webhook configurations and CRDs that call a Service.
func (in *installer) webhooks() []*object {
	return slices.DeleteFunc(slices.Clone(in.objects), func(o *object) bool {
		return find(o.Object, admissionService) == nil && find(o.Object, conversionService) == nil
	})
}

// hasCertManager reports whether o is annotated for CA injection by cert-manager.
func hasCertManager(o *object) bool {
	return slices.ContainsFunc(caAnnotations, func(key string) bool { return o.GetAnnotations()[key] != "" })
}

// podLabels returns the labels of the operator's pods. As for the API server, null is an empty value.
func (in *installer) podLabels() labels.Set {
	set, _, _ := unstructured.NestedNullCoercingStringMap(in.deployment.Object, "spec", "template", "metadata", "labels")
	return set
}

// disruptionBudget returns the name of the PodDisruptionBudget that selects the operator's pods, or
// "" if there is none.
func (in *installer) disruptionBudget() string {
	for _, o := range in.ofKind("PodDisruptionBudget") {
		var budget policyv1.PodDisruptionBudget
		// Invalid fields are left for the API server to report at installation.
		_ = runtime.DefaultUnstructuredConverter.FromUnstructured(o.Object, &budget)

		selector, err := metav1.LabelSelectorAsSelector(budget.Spec.Selector)
		if err == nil && o.GetNamespace() == in.namespace() && selector.Matches(in.podLabels()) {
			return o.GetName()
		}
	}
	return ""
}

// image splits the operator's image reference into repository and tag. A digest is returned as part
// of the tag, as in v1@sha256:… or @sha256:….
func (in *installer) image() (repository, tag string) {
	image := textAt(in.container, "image")
	repository, _, _ = strings.Cut(image, "@")

	// A colon before the last slash introduces the registry's port, not a tag.
	if colon := strings.LastIndex(repository, ":"); colon > strings.LastIndex(repository, "/") {
		repository = repository[:colon]
	}
	return repository, strings.TrimPrefix(image[len(repository):], ":")
}

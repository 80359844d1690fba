// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package chart

import (
	"errors"
	"fmt"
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
)

// installer is what a project ships.
type installer struct {
	project    string
	canWatch   bool      // the operator has the flag --watch-namespaces
	objects    []*object // without the operator's Namespace, which Helm or the user creates
	deployment *object   // the operator's
	pod        fields    // its pod spec
	container  fields    // its container "manager"
}

func readInstaller(dir string) (*installer, error) {
	project, err := projectName(dir)
	if err != nil {
		return nil, err
	}
	objects, err := readObjects(dir)
	if err != nil {
		return nil, err
	}
	in := &installer{project: project, canWatch: mentionsWatchFlag(os.DirFS(dir)), objects: objects}
	if err := in.findOperator(); err != nil {
		return nil, err
	}
	in.objects = slices.DeleteFunc(in.objects, func(o *object) bool { return o.GetKind() == "Namespace" && o.GetName() == in.namespace() })
	return in, in.reserveConversions()
}

func readObjects(dir string) ([]*object, error) {
	text, err := os.ReadFile(filepath.Join(dir, "dist", "install.yaml"))
	if err != nil {
		return nil, fmt.Errorf("run make build-installer first: %w", err)
	}
	objects, err := parse(text)
	if err != nil {
		return nil, fmt.Errorf("read dist/install.yaml: %w", err)
	}
	return objects, nil
}

func projectName(dir string) (string, error) {
	text, err := os.ReadFile(filepath.Join(dir, "PROJECT"))
	if err != nil {
		return "", fmt.Errorf("go to the folder of a project: %w", err)
	}
	var project struct {
		Name string `json:"projectName"`
	}
	if err := yaml.Unmarshal(text, &project); err != nil {
		return "", fmt.Errorf("correct the file PROJECT: %w", err)
	}
	if len(validation.IsDNS1123Subdomain(project.Name)) > 0 {
		return "", fmt.Errorf("correct projectName in the file PROJECT: %q cannot name a chart; use lower-case letters, digits and hyphens", project.Name)
	}
	return project.Name, nil
}

// findOperator takes the first Deployment with a container "manager", as package operatortest does.
func (in *installer) findOperator() error {
	for _, o := range in.ofKind("Deployment") {
		for _, container := range find(o.Object, "spec.template.spec.containers") {
			if container["name"] != "manager" {
				continue
			}
			if o.GetNamespace() == "" {
				return fmt.Errorf("%s has no namespace: set one in config/default/kustomization.yaml", describe(o))
			}
			in.deployment, in.pod, in.container = o, find(o.Object, "spec.template.spec")[0], container
			return nil
		}
	}
	return errors.New(`dist/install.yaml has no Deployment with a container "manager": see make render. ` +
		"A chart cannot be made of an operator that is a DaemonSet: ship that with make deploy or make build-installer")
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

// hasCertManager reports whether cert-manager writes the CA into an object.
func hasCertManager(o *object) bool {
	return slices.ContainsFunc(caAnnotations, func(key string) bool { return o.GetAnnotations()[key] != "" })
}

// metricsService returns the name of the Service for the operator's metrics, or "".
func (in *installer) metricsService() string {
	for _, o := range in.ofKind("Service") {
		if strings.HasSuffix(o.GetName(), "metrics-service") {
			return o.GetName()
		}
	}
	return ""
}

// disruptionBudget returns the name of the PodDisruptionBudget that selects the operator's pods, or "".
func (in *installer) disruptionBudget() string {
	pods, _, _ := unstructured.NestedStringMap(in.deployment.Object, "spec", "template", "metadata", "labels")
	for _, o := range in.ofKind("PodDisruptionBudget") {
		var budget policyv1.PodDisruptionBudget
		_ = runtime.DefaultUnstructuredConverter.FromUnstructured(o.Object, &budget) // the API server explains wrong fields
		selector, err := metav1.LabelSelectorAsSelector(budget.Spec.Selector)
		if err == nil && o.GetNamespace() == in.namespace() && selector.Matches(labels.Set(pods)) {
			return o.GetName()
		}
	}
	return ""
}

// image returns the parts of the operator's image. A digest belongs to the tag, as in v1@sha256:… or @sha256:….
func (in *installer) image() (repository, tag string) {
	image := textAt(in.container, "image")
	repository, _, _ = strings.Cut(image, "@")
	if colon := strings.LastIndex(repository, ":"); colon > strings.LastIndex(repository, "/") { // an earlier one belongs to a port
		repository = repository[:colon]
	}
	return repository, strings.TrimPrefix(image[len(repository):], ":")
}

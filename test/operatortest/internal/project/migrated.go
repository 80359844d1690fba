// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package project

import (
	"context"
	"fmt"
	"path"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

const (
	defaultOverlay = "config/default"

	// renderAdvice is the way out for manifests that a rehearsal cannot use as they are.
	renderAdvice = "add a target render to the Makefile that prints"
)

// readMigrated finds the manifests and the main package of a migrated project. Its error lists
// everything that prevents a rehearsal.
func readMigrated(ctx context.Context, dir string, rendered rendering) (*Project, error) {
	if rendered.err == nil && rendered.source != defaultOverlay {
		rendered.helmNamespace = namespaceInRecipe(ctx, dir)
	}
	p, manifestErrs := readMigratedManifests(dir, rendered)

	packages, err := ownPackages(ctx, dir)
	if err != nil {
		return nil, listObstacles(append(manifestErrs, err))
	}
	var command []string
	if p != nil {
		command = p.Pod.Container.Command
	}
	main, mainErr := findMain(packages, dir, command)

	if err := listObstacles(append([]error{checkUsesWherry(packages), mainErr}, manifestErrs...)); err != nil {
		return nil, err
	}
	p.Layout.MigratedMain = mainFile(main, dir)
	p.HasSeveralManagers = createsSeveralManagers(packages, main)
	p.Source = rendered.source
	p.sourceWarning = rendered.warning
	return p, nil
}

// listObstacles returns one error with a list item for each of errs. It returns nil if all are nil.
func listObstacles(errs []error) error {
	var items strings.Builder
	for _, err := range errs {
		if err != nil {
			items.WriteString("\n- " + strings.ReplaceAll(strings.TrimSpace(err.Error()), "\n", "\n  "))
		}
	}
	if items.Len() == 0 {
		return nil
	}
	return fmt.Errorf("cannot run this project's operator:%s\nSee compat/README.md#test-the-whole-operator in Wherry's repository", &items)
}

// readMigratedManifests returns the manifests, and the results of all checks, which may be nil. If
// it does not find the operator, the manifests are nil and there is an error.
func readMigratedManifests(dir string, rendered rendering) (*Project, []error) {
	prerequisites, prerequisitesErr := readPrerequisites(dir)
	errs := []error{prerequisitesErr}

	objects, err := migratedObjects(rendered)
	if err != nil {
		return nil, append(errs, err)
	}
	container, containerErr := operatorContainer(objects)
	namespace := releaseNamespace(objects, container, rendered)
	setNamespaces(objects, namespace)

	errs = append(errs, checkCertificates(objects)...)
	if containerErr != nil {
		return nil, append(errs, containerErr)
	}
	p, err := newProject(dir, objects, container, prerequisites)
	if err != nil {
		return nil, append(errs, err)
	}

	p.ReleaseNamespace = namespace
	p.isChart = rendered.helmNamespace != "" || helmOutput.Match(rendered.text)
	p.allowsUncalledHooks = true
	p.HasOwnCA = slices.ContainsFunc(objects, hasServiceHooks) && !usesCertManager(objects)
	return p, append(errs, p.findServices(), checkCommand(p.Pod.Container.Command))
}

// migratedObjects returns the objects to install.
func migratedObjects(rendered rendering) ([]*unstructured.Unstructured, error) {
	if rendered.err != nil {
		return nil, rendered.err
	}
	objects, err := decode(rendered.text)
	if err != nil {
		return nil, fmt.Errorf("%w\nmake render must print only the manifests, and send other text to standard error", err)
	}

	// No Prometheus runs here to act on a ServiceMonitor, and its CRD is usually missing.
	return slices.DeleteFunc(objects, isForPrometheus), nil
}

func isForPrometheus(object *unstructured.Unstructured) bool {
	return object.GroupVersionKind().Group == "monitoring.coreos.com"
}

// operatorContainer returns the name of the container that runs the operator. If none is named
// "manager", the Deployments or else the DaemonSets must have only one main container.
func operatorContainer(objects []*unstructured.Unstructured) (string, error) {
	inDeployments, inDaemonSets := mainContainers(objects, "Deployment"), mainContainers(objects, "DaemonSet")
	all := slices.Concat(inDeployments, inDaemonSets)

	switch {
	case slices.Contains(inDeployments, managerContainer):
		return managerContainer, nil
	case len(inDeployments) == 1:
		return inDeployments[0], nil
	case slices.Contains(inDaemonSets, managerContainer):
		return managerContainer, nil
	case len(all) == 1:
		return all[0], nil
	case len(all) == 0:
		return "", fmt.Errorf("the manifests have no Deployment or DaemonSet: %s manifests that run the operator in one", renderAdvice)
	}
	return "", fmt.Errorf("the operator may be any of the containers %q: name its container %q, or %s manifests without the others",
		all, managerContainer, renderAdvice)
}

// mainContainers returns the names of the containers in the workloads of a kind, without those that
// are known to be sidecars.
func mainContainers(objects []*unstructured.Unstructured, kind string) []string {
	var names []string
	for _, object := range objects {
		if object.GroupVersionKind() != appsv1.SchemeGroupVersion.WithKind(kind) {
			continue
		}

		pod := As[appsv1.Deployment](object).Spec.Template // a DaemonSet has the same field
		var inPod []string
		for _, c := range pod.Spec.Containers {
			if !strings.Contains(c.Name+" "+c.Image, "kube-rbac-proxy") {
				inPod = append(inPod, c.Name)
			}
		}

		preferred := pod.Annotations["kubectl.kubernetes.io/default-container"]
		if slices.Contains(inPod, preferred) && !slices.Contains(inPod, managerContainer) {
			inPod = []string{preferred}
		}
		names = append(names, inPod...)
	}
	return names
}

// checkCommand returns an error if the container starts the operator through another program. The
// rehearsal replaces the command's first word with its own build, so the rest would make no sense.
func checkCommand(command []string) error {
	wrappers := []string{"sh", "bash", "ash", "env", "tini", "dumb-init"}
	if len(command) == 0 || !slices.Contains(wrappers, path.Base(command[0])) {
		return nil
	}
	return fmt.Errorf("the operator's container runs %s: %s manifests whose command is the operator's binary", command[0], renderAdvice)
}

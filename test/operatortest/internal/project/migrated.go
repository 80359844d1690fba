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

	"github.com/wherry-dev/wherry/internal/manifest/workload"
)

const (
	defaultOverlay = "config/default"

	// renderAdvice is the start of the advice for a project whose manifests cannot be tested as they
	// are.
	renderAdvice = "add a target render to the Makefile that prints"
)

// obstacles collects the problems that keep a project's operator from running in a test, so that
// the user sees them all at once. It never contains nil.
type obstacles []error

// add appends the non-nil errors in errs.
func (o *obstacles) add(errs ...error) {
	for _, err := range errs {
		if err != nil {
			*o = append(*o, err)
		}
	}
}

// asError returns one error with a list item for each obstacle.
func (o obstacles) asError() error {
	var items strings.Builder
	for _, err := range o {
		items.WriteString("\n- " + strings.ReplaceAll(strings.TrimSpace(err.Error()), "\n", "\n  "))
	}
	return fmt.Errorf("cannot run this project's operator:%s\nSee compat/README.md#test-the-whole-operator in Wherry's repository", &items)
}

// readMigrated reads a project that was migrated from controller-runtime. Its layout is not known
// in advance, so readMigrated has to find the operator's container and main package. The error
// lists every problem that keeps the operator from running, including renderErr if the manifests
// could not be rendered.
func readMigrated(ctx context.Context, dir string, rendered rendering, renderErr error) (*Project, error) {
	p, inManifests := readMigratedManifests(ctx, dir, rendered, renderErr)

	packages, err := ownPackages(ctx, dir)
	if err != nil {
		return nil, append(inManifests, err).asError()
	}

	// Look for the main package even without the operator's container, to report its problems too.
	var command []string
	if p != nil {
		command = p.Pod.Container.Command
	}
	main, mainErr := findMain(packages, dir, command)

	var all obstacles
	all.add(checkUsesWherry(packages), mainErr)
	all.add(inManifests...)
	if p == nil || len(all) > 0 {
		return nil, all.asError()
	}

	p.Layout.MigratedMain = mainFile(main, dir)
	p.HasSeveralManagers = createsSeveralManagers(packages, main)
	p.Source = rendered.source
	p.sourceWarning = rendered.warning
	return p, nil
}

// readMigratedManifests returns the project that the manifests describe, and any obstacles in them.
// The project is nil if an obstacle prevented finding the operator.
func readMigratedManifests(ctx context.Context, dir string, rendered rendering, renderErr error) (*Project, obstacles) {
	var found obstacles
	prerequisites, err := readPrerequisites(dir)
	found.add(err)

	if renderErr != nil {
		return nil, append(found, renderErr)
	}
	objects, err := migratedObjects(rendered.text)
	if err != nil {
		return nil, append(found, err)
	}

	var helmNamespace string
	if rendered.source != defaultOverlay {
		helmNamespace = namespaceInRecipe(ctx, dir)
	}

	// Don't return containerErr yet, because the certificates can be checked without the container.
	container, containerErr := operatorContainer(objects)
	namespace := releaseNamespace(objects, container, rendered, helmNamespace)
	setNamespaces(objects, namespace)
	found.add(checkCertificates(objects)...)
	if containerErr != nil {
		return nil, append(found, containerErr)
	}

	p, err := newProject(dir, objects, container, prerequisites)
	if err != nil {
		return nil, append(found, err)
	}
	p.ReleaseNamespace = namespace
	p.isChart = helmNamespace != "" || helmOutput.Match(rendered.text)
	p.HasOwnCA = slices.ContainsFunc(objects, hasServiceHooks) && !usesCertManager(objects)

	// findServices sets p.Services. It must skip the webhooks that are never called.
	p.allowsUncalledHooks = true
	servicesErr := p.findServices()

	found.add(servicesErr, checkCommand(p.Pod.Container.Command))
	return p, found
}

// migratedObjects returns the objects to install.
func migratedObjects(manifests []byte) ([]*unstructured.Unstructured, error) {
	objects, err := decode(manifests)
	if err != nil {
		return nil, fmt.Errorf("%w\nmake render must print only the manifests, and send other text to standard error", err)
	}

	// No Prometheus runs here to act on a ServiceMonitor, and its CRD is usually missing.
	return slices.DeleteFunc(objects, isForPrometheus), nil
}

func isForPrometheus(object *unstructured.Unstructured) bool {
	return object.GroupVersionKind().Group == "monitoring.coreos.com"
}

// operatorContainer returns the name of the container that runs the operator. It picks the one
// named "manager" or, failing that, the only one that is not a known sidecar. It looks in
// Deployments first, and then in DaemonSets.
func operatorContainer(objects []*unstructured.Unstructured) (string, error) {
	inDeployments, inDaemonSets := mainContainers(objects, "Deployment"), mainContainers(objects, "DaemonSet")
	all := slices.Concat(inDeployments, inDaemonSets)

	switch {
	case slices.Contains(inDeployments, workload.Manager):
		return workload.Manager, nil
	case len(inDeployments) == 1:
		return inDeployments[0], nil
	case slices.Contains(inDaemonSets, workload.Manager):
		return workload.Manager, nil
	case len(all) == 1:
		return all[0], nil
	case len(all) == 0:
		return "", fmt.Errorf("the manifests have no Deployment or DaemonSet: %s manifests that run the operator in one", renderAdvice)
	}
	return "", fmt.Errorf("the operator may be any of the containers %q: name its container %q, or %s manifests without the others",
		all, workload.Manager, renderAdvice)
}

// mainContainers returns the names of the containers in all workloads of a kind, except for known
// sidecars.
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
		if slices.Contains(inPod, preferred) && !slices.Contains(inPod, workload.Manager) {
			inPod = []string{preferred}
		}
		names = append(names, inPod...)
	}
	return names
}

// checkCommand returns an error if the container starts the operator through a wrapper such as sh
// -c. A test replaces the first word of the command with the binary that it built, which would then
// receive the wrapper's arguments.
func checkCommand(command []string) error {
	wrappers := []string{"sh", "bash", "ash", "env", "tini", "dumb-init"}
	if len(command) == 0 || !slices.Contains(wrappers, path.Base(command[0])) {
		return nil
	}
	return fmt.Errorf("the operator's container runs %s: %s manifests whose command is the operator's binary", command[0], renderAdvice)
}

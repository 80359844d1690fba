// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package project

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

// Options settle what a project's files leave open. They have the meaning of the fields with the
// same names in operatortest.Options.
type Options struct {
	Main      string
	Namespace string
}

// Read returns the project in dir. The error lists every problem that keeps its operator from
// running.
func Read(ctx context.Context, dir string, options Options) (*Project, error) {
	if _, err := os.Stat(filepath.Clean(dir)); err != nil {
		return nil, fmt.Errorf("%w: set Dir in operatortest.Options to the project's root directory", err)
	}

	var p *Project
	var found obstacles
	rendered, err := render(ctx, dir)
	if err != nil {
		found.add(err)
	} else {
		p, found = parse(dir, rendered.text, options.Namespace)
	}

	// Look for the main package even without the operator's container, to report its problems too.
	var container corev1.Container
	if p != nil {
		container = p.Pod.Container
	}
	main, mainErrs := findMain(ctx, dir, options.Main, container)
	if found.add(mainErrs...); len(found) > 0 {
		return nil, found.asError()
	}

	p.Layout.Main, p.Source, p.Warning = main, rendered.source, rendered.warning
	return p, nil
}

// Parse is like Read for the given manifests, and assumes that the main package is ./cmd.
func Parse(dir string, manifests []byte) (*Project, error) {
	p, found := parse(dir, manifests, "")
	if len(found) > 0 {
		return nil, found.asError()
	}
	return p, nil
}

// parse returns the project that the manifests describe, and any obstacles in them. The project is
// nil if an obstacle prevented finding the operator.
func parse(dir string, manifests []byte, namespace string) (*Project, obstacles) {
	var found obstacles
	prerequisites, err := readPrerequisites(dir)
	found.add(err)
	objects, err := decode(manifests)
	if err != nil {
		return nil, append(found, fmt.Errorf("%w\nmake render must print only the manifests, and send other text to standard error", err))
	}

	p := &Project{Dir: dir, Objects: objects, certificateSecrets: certificateSecrets(objects)}
	p.Layout.IsMigrated = !isGenerated(dir)

	// Find the operator first, because the prerequisites may include the Deployment of another one.
	if p.Pod, err = findOperatorPod(objects); err != nil {
		return nil, append(found, err)
	}
	if err := p.placeInNamespace(namespace, helmOutput.Match(manifests)); err != nil {
		return p, append(found, err)
	}

	// A generated operator without cert-manager must inject its own CA, so it gets none from the test.
	if p.Layout.IsMigrated {
		p.HasOwnCA = slices.ContainsFunc(objects, hasServiceHooks) && !usesCertManager(objects)
		found.add(checkCertificates(objects)...)
	} else {
		found.add(p.checkDaemonSetFlags())
	}

	p.addPrerequisites(prerequisites)
	found.add(p.findServices())

	// A generated operator has no subcommand, so its args are enough.
	if err := p.Pod.checkCommand(); err != nil && !p.Layout.IsMigrated {
		p.Pod.Container.Command = nil
	} else {
		found.add(err)
	}
	return p, found
}

// addPrerequisites appends prerequisites to p.Objects. It then drops the shipped objects for
// Prometheus whose CRD is still missing, because no Prometheus runs here to act on them.
func (p *Project) addPrerequisites(prerequisites []prerequisite) {
	p.prerequisiteFiles = map[*unstructured.Unstructured]string{}
	for _, extra := range prerequisites {
		p.Objects = append(p.Objects, extra.object)
		p.prerequisiteFiles[extra.object] = extra.file
	}

	p.Objects = slices.DeleteFunc(slices.Clone(p.Objects), func(object *unstructured.Unstructured) bool {
		kind := object.GroupVersionKind().GroupKind()
		return kind.Group == "monitoring.coreos.com" && p.PrerequisiteFile(object) == "" && p.CRDSpec(kind).Group == ""
	})
}

// isGenerated reports whether the project in dir has a file that only wherry new writes.
func isGenerated(dir string) bool {
	return slices.ContainsFunc([]string{"hack/scaffold.txtar", "hack/make/update-webhooks.sh"}, func(name string) bool {
		_, err := os.Stat(filepath.Join(dir, name))
		return err == nil
	})
}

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
	return fmt.Errorf("cannot run this project's operator:%s", &items)
}

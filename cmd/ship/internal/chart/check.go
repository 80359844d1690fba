// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package chart

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"os/exec"
	"reflect"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

const (
	// helmPackage is run with go run if there is no helm binary in PATH.
	helmPackage = "helm.sh/helm/v4/cmd/helm@v4.3.3"

	renderTimeout  = 5 * time.Minute
	compileTimeout = time.Hour
)

// standardLabels are the labels that the chart adds to each object and to the operator's pods.
var standardLabels = []string{
	"app.kubernetes.io/name", "app.kubernetes.io/instance", "app.kubernetes.io/version", "app.kubernetes.io/managed-by", "helm.sh/chart",
}

// check renders the chart in dir with its default values, and returns Helm's output. It returns an
// error if the rendered objects differ from those of the installer.
//
// Two differences are intended: the standard labels, and the annotation that keeps CRDs when the
// release is uninstalled.
func (in *installer) check(ctx context.Context, out io.Writer, dir string) ([]byte, error) {
	args := []string{"template", "check", dir, "--namespace", in.namespace()}
	var want []*object
	for _, original := range in.objects {
		o := original.DeepCopy()
		if o.GetKind() == crdKind {
			err := unstructured.SetNestedField(o.Object, "keep", "metadata", "annotations", "helm.sh/resource-policy")
			if err != nil {
				return nil, fmt.Errorf("%s: %w", describe(o), err)
			}
		}

		// With several replicas, the chart makes further changes, such as adding a
		// PodDisruptionBudget. Compare at one replica, so that those do not count as differences.
		replicas, _, _ := unstructured.NestedInt64(o.Object, "spec", "replicas")
		if original == in.deployment && replicas > 1 {
			args = append(args, "--set", "manager.replicas=1")
			find(o.Object, "spec")[0]["replicas"] = int64(1)
		}
		want = append(want, o)
	}

	text, err := helm(ctx, out, args...)
	if err != nil {
		return nil, err
	}
	got, err := parse(text)
	if err != nil {
		return nil, fmt.Errorf("parse the output of helm template: %w", err)
	}

	if diffs := compare(want, got); len(diffs) > 0 {
		return nil, errors.New("the new chart does not render the objects of dist/install.yaml. " +
			"Change these fields in your manifests, or use dist/install.yaml instead of a chart:\n\t" + strings.Join(diffs, "\n\t"))
	}
	return text, nil
}

// adoptStandardLabels copies the standard labels from got, a rendered object, to want, its
// counterpart in the installer, so that they do not count as differences. Labels that want already
// has keep their values.
func adoptStandardLabels(want, got *object) {
	for _, path := range []string{"metadata", "spec.template.metadata"} {
		wanted, rendered := find(want.Object, path), find(got.Object, path+".labels")
		if len(wanted) == 0 || len(rendered) == 0 {
			continue // if only one has labels, compare reports that
		}

		labels := maps.Clone(rendered[0])
		maps.DeleteFunc(labels, func(name string, _ any) bool { return !slices.Contains(standardLabels, name) })
		if len(labels) > 0 {
			existing, _ := wanted[0]["labels"].(fields)
			maps.Copy(labels, existing)
			wanted[0]["labels"] = labels
		}
	}
}

// helm runs Helm and returns its standard output. If Helm has to be compiled first, it writes a
// notice to out.
func helm(ctx context.Context, out io.Writer, args ...string) ([]byte, error) {
	command, timeout := []string{"helm"}, renderTimeout
	if _, err := exec.LookPath("helm"); err != nil {
		command, timeout = []string{"go", "run", helmPackage}, compileTimeout
		if _, err := fmt.Fprintln(out, "helm not found in PATH; building it to check the chart. The first build takes minutes."); err != nil {
			return nil, err
		}
	}

	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()

	var stderr strings.Builder
	cmd := exec.CommandContext(ctx, command[0], append(command[1:], args...)...)
	cmd.Stderr = &stderr
	cmd.WaitDelay = 10 * time.Second
	text, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("%s %s: %w\n%s", strings.Join(command, " "), args[0], errors.Join(err, ctx.Err()), &stderr)
	}
	return text, nil
}

// compare returns one line for each object or field in which the chart differs from the installer.
// As a side effect, it adds the standard labels to the objects in installer.
func compare(installer, chart []*object) (diffs []string) {
	chart = slices.Clone(chart)
	for _, want := range installer {
		i := slices.IndexFunc(chart, func(o *object) bool {
			return describe(o) == describe(want) && o.GetAPIVersion() == want.GetAPIVersion()
		})
		if i < 0 {
			diffs = append(diffs, describe(want)+": missing in the chart")
			continue
		}

		adoptStandardLabels(want, chart[i])
		for _, line := range differences("", want.Object, chart[i].Object) {
			diffs = append(diffs, describe(want)+": "+line)
		}
		chart = slices.Delete(chart, i, i+1)
	}

	// The loop above removed each object that has a counterpart in the installer.
	for _, o := range chart {
		diffs = append(diffs, describe(o)+": only in the chart")
	}
	return diffs
}

// differences compares two JSON values recursively, and returns one line for each field that
// differs. path is the position of the values in their object. Lists of different lengths are
// reported as a whole.
func differences(path string, want, got any) (diffs []string) {
	if reflect.DeepEqual(want, got) {
		return nil
	}

	wantMap, _ := want.(fields)
	gotMap, _ := got.(fields)
	wantList, _ := want.([]any)
	gotList, _ := got.([]any)
	switch {
	case wantMap != nil && gotMap != nil:
		union := maps.Clone(wantMap)
		maps.Copy(union, gotMap)
		for _, key := range slices.Sorted(maps.Keys(union)) {
			diffs = append(diffs, differences(path+"."+key, wantMap[key], gotMap[key])...)
		}
	case len(wantList) > 0 && len(wantList) == len(gotList):
		for i := range wantList {
			diffs = append(diffs, differences(fmt.Sprintf("%s[%d]", path, i), wantList[i], gotList[i])...)
		}
	default:
		diffs = []string{fmt.Sprintf("%s is %s in the installer, but %s in the chart", path, show(want), show(got))}
	}
	return diffs
}

// show formats a JSON value for an error message.
func show(value any) string {
	switch value := value.(type) {
	case nil:
		return "missing"
	case string:
		return fmt.Sprintf("%q", value) // quoting reveals invisible characters
	}

	text, _ := json.Marshal(value) // cannot fail, because value was decoded from JSON
	return string(text)
}

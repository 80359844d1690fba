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
	// helmPackage is compiled if PATH has no helm.
	helmPackage = "helm.sh/helm/v4/cmd/helm@v4.2.4"

	renderTimeout  = 5 * time.Minute
	compileTimeout = time.Hour
)

// standardLabels are those that the chart adds to each object, and to the operator's pods.
var standardLabels = []string{
	"app.kubernetes.io/name", "app.kubernetes.io/instance", "app.kubernetes.io/version", "app.kubernetes.io/managed-by", "helm.sh/chart",
}

// check returns what the chart in dir renders with its default values, and an error unless those are the installer's objects.
// The intended differences are the standard labels, and the annotation that keeps CRDs when the release is uninstalled.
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
		replicas, _, _ := unstructured.NestedInt64(o.Object, "spec", "replicas")
		if original == in.deployment && replicas > 1 { // the chart would add what several replicas need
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
		return nil, fmt.Errorf("read what Helm has rendered: %w", err)
	}
	if found := compare(want, got); len(found) > 0 {
		return nil, errors.New("the new chart does not render the objects of dist/install.yaml. " +
			"Change these in your manifests, or ship the installer:\n\t" + strings.Join(found, "\n\t"))
	}
	return text, nil
}

// adoptStandardLabels gives an object of the installer those standard labels of the rendered one that it lacks.
func adoptStandardLabels(installed, rendered *object) {
	for _, path := range [][]string{{"metadata", "labels"}, {"spec", "template", "metadata", "labels"}} {
		added, _, _ := unstructured.NestedStringMap(rendered.Object, path...)
		own, _, _ := unstructured.NestedStringMap(installed.Object, path...)
		maps.DeleteFunc(added, func(name, _ string) bool { return !slices.Contains(standardLabels, name) })
		if len(added) > 0 {
			maps.Copy(added, own)
			_ = unstructured.SetNestedStringMap(installed.Object, added, path...) // a failure shows as a difference
		}
	}
}

// helm runs Helm and returns its output. It tells out if that may take long.
func helm(ctx context.Context, out io.Writer, args ...string) ([]byte, error) {
	command, timeout := []string{"helm"}, renderTimeout
	if _, err := exec.LookPath("helm"); err != nil {
		command, timeout = []string{"go", "run", helmPackage}, compileTimeout
		if _, err := fmt.Fprintln(out, "There is no helm in PATH, so Go compiles it to check the chart. The first time this takes minutes."); err != nil {
			return nil, err
		}
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	var complaint strings.Builder
	cmd := exec.CommandContext(ctx, command[0], append(command[1:], args...)...)
	cmd.Stderr, cmd.WaitDelay = &complaint, 10*time.Second
	text, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("%s %s: %w\n%s", strings.Join(command, " "), args[0], errors.Join(err, ctx.Err()), &complaint)
	}
	return text, nil
}

// compare returns one line for each object or field in which the chart differs from the installer.
func compare(installer, chart []*object) (found []string) {
	chart = slices.Clone(chart)
	for _, want := range installer {
		i := slices.IndexFunc(chart, func(o *object) bool {
			return describe(o) == describe(want) && o.GetAPIVersion() == want.GetAPIVersion()
		})
		if i < 0 {
			found = append(found, describe(want)+": missing in the chart")
			continue
		}
		adoptStandardLabels(want, chart[i])
		for _, line := range differences("", want.Object, chart[i].Object) {
			found = append(found, describe(want)+": "+line)
		}
		chart = slices.Delete(chart, i, i+1)
	}
	for _, o := range chart {
		found = append(found, describe(o)+": only in the chart")
	}
	return found
}

func differences(path string, want, got any) (found []string) {
	if reflect.DeepEqual(want, got) {
		return nil
	}
	wantMap, _ := want.(fields)
	gotMap, _ := got.(fields)
	wantList, _ := want.([]any)
	gotList, _ := got.([]any)
	switch {
	case wantMap != nil && gotMap != nil:
		both := maps.Clone(wantMap)
		maps.Copy(both, gotMap)
		for _, key := range slices.Sorted(maps.Keys(both)) {
			found = append(found, differences(path+"."+key, wantMap[key], gotMap[key])...)
		}
	case len(wantList) > 0 && len(wantList) == len(gotList):
		for i := range wantList {
			found = append(found, differences(fmt.Sprintf("%s[%d]", path, i), wantList[i], gotList[i])...)
		}
	default:
		found = []string{fmt.Sprintf("%s is %s in the installer, but %s in the chart", path, show(want), show(got))}
	}
	return found
}

func show(value any) string {
	switch value := value.(type) {
	case nil:
		return "missing"
	case string:
		return fmt.Sprintf("%q", value) // shows invisible characters
	}
	text, _ := json.Marshal(value) // it was read from JSON
	return string(text)
}

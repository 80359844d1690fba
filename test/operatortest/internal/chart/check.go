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

// check returns an error unless the chart in dir, with its default values, renders the installer's objects.
// The one intended difference is the annotation that keeps CRDs when the release is uninstalled.
func (in *installer) check(ctx context.Context, out io.Writer, dir string) error {
	text, err := helm(ctx, out, "template", "check", dir, "--namespace", in.namespace())
	if err != nil {
		return err
	}
	got, err := parse(text)
	if err != nil {
		return fmt.Errorf("read what Helm has rendered: %w", err)
	}
	var want []*object
	for _, o := range in.objects {
		o = o.DeepCopy()
		if o.GetKind() == crdKind {
			if err := unstructured.SetNestedField(o.Object, "keep", "metadata", "annotations", "helm.sh/resource-policy"); err != nil {
				return fmt.Errorf("%s: %w", describe(o), err)
			}
		}
		want = append(want, o)
	}
	if found := compare(want, got); len(found) > 0 {
		return errors.New("the new chart does not render the objects of dist/install.yaml. " +
			"Change these in your manifests, or ship the installer:\n\t" + strings.Join(found, "\n\t"))
	}
	return nil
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

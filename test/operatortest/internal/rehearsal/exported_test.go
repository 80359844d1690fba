// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package rehearsal

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/client-go/util/jsonpath"

	"github.com/wherry-dev/wherry/client"
	"github.com/wherry-dev/wherry/internal/expect"
	"github.com/wherry-dev/wherry/test/internal/harness"
	"github.com/wherry-dev/wherry/test/operatortest/internal/project"
)

// Prerequisites are objects that a project installs only for its tests. They must work even if they
// were exported from another cluster, with its UIDs, owners and addresses.
//
// Each object in testdata/exported.yaml is one case, with its expectations in annotations:
//   - print: a JSONPath template, which is evaluated on the stored object
//   - want: the expected output, or "absent" if the object need not exist
//   - warning: the start of the warning that must be logged about it, if any
func TestExportedPrerequisites(t *testing.T) {
	t.Parallel()
	example := newPersistentProject(t)
	exported, err := os.ReadFile(filepath.Join("testdata", "exported.yaml"))
	harness.Must(t, err)

	for range 2 { // make run applies them again to the same cluster
		p, err := renderWithPrerequisites(t, example.rendered, map[string]string{"exported.yaml": string(exported)})
		harness.Must(t, err)
		log, err := os.Create(filepath.Join(t.TempDir(), "log"))
		harness.Must(t, err)
		rehearsal, err := start(t.Context(), Options{
			Dir: exampleDir, DataDir: example.dataDir, WithoutLeaderElection: true,
			Log: io.MultiWriter(log, t.Output()),
		}, p)
		harness.Must(t, err)

		// Check the objects after the garbage collector has had its chance to delete them.
		expect.ErrorIs(t, "garbage collection", awaitCollector(t.Context(), rehearsal), nil)
		for _, object := range prerequisitesOf(p) {
			err := rehearsal.Wait(t.Context(), func(ctx context.Context) error {
				return hasWantedFields(ctx, rehearsal, object)
			})
			expect.ErrorIs(t, project.Describe(object), err, nil)
		}
		harness.Must(t, rehearsal.Stop(), log.Close())

		text, err := os.ReadFile(log.Name())
		harness.Must(t, err)
		for _, object := range prerequisitesOf(p) {
			prefix := "exported.yaml: " + project.Describe(object) + " "
			if warning := object.GetAnnotations()["warning"]; warning != "" {
				expect.Contains(t, "log", string(text), prefix+warning)
			} else if strings.Contains(string(text), prefix) {
				t.Errorf("the log warns about %s, want no warning", project.Describe(object))
			}
		}
	}
}

// awaitCollector returns when the garbage collector has deleted an object that is newer than the
// prerequisites.
func awaitCollector(ctx context.Context, rehearsal *Rehearsal) error {
	missingOwner := metav1.OwnerReference{APIVersion: "v1", Kind: "ConfigMap", Name: "gone", UID: "gone"}
	orphan := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{
		Namespace: "default", Name: "orphan", OwnerReferences: []metav1.OwnerReference{missingOwner},
	}}
	if err := rehearsal.admin.Create(ctx, orphan); err != nil {
		return err
	}

	return rehearsal.Wait(ctx, func(ctx context.Context) error {
		if err := rehearsal.admin.Get(ctx, client.ObjectKeyFromObject(orphan), orphan); !apierrors.IsNotFound(err) {
			return errors.Join(errors.New("the orphan is not collected"), err)
		}
		return nil
	})
}

// hasWantedFields checks that the template in the annotation "print" gives the annotation "want".
func hasWantedFields(ctx context.Context, rehearsal *Rehearsal, object *unstructured.Unstructured) error {
	expression, want := object.GetAnnotations()["print"], object.GetAnnotations()["want"]
	if want == "absent" {
		return nil
	}
	stored := &unstructured.Unstructured{}
	stored.SetGroupVersionKind(object.GroupVersionKind())
	key := client.ObjectKey{Namespace: cmp.Or(object.GetNamespace(), "default"), Name: object.GetName()}
	if err := rehearsal.admin.Get(ctx, key, stored); err != nil {
		return err
	}

	template := jsonpath.New("print").AllowMissingKeys(true)
	if err := template.Parse(expression); err != nil {
		return err
	}
	var got strings.Builder
	if err := template.Execute(&got, stored.Object); err != nil {
		return err
	}
	if got.String() != want {
		return fmt.Errorf("%s is %q, want %q", expression, &got, want)
	}
	return nil
}

// The address of an exported Service is replaced. That must not hide the typo "none" for "None".
func TestMisspelledHeadlessServiceIsAnError(t *testing.T) {
	t.Parallel()
	const service = `{apiVersion: v1, kind: Service, metadata: {name: a},
  spec: {clusterIP: none, ports: [{port: 80}]}}`
	p, err := renderWithPrerequisites(t, renderExample(t), map[string]string{"a.yaml": service})
	harness.Must(t, err)

	err = tryToStart(t, p, noDataDir)

	wantErrorWith(t, err, "a.yaml", "clusterIP")
}

// The operator is recognized by its container "manager". A prerequisite may have one too.
func TestPrerequisiteIsNotTheOperator(t *testing.T) {
	workload := func(kind, namespace, container string) string {
		return fmt.Sprintf(`{apiVersion: apps/v1, kind: %s, metadata: {name: a, namespace: %s},
  spec: {template: {spec: {containers: [{name: %s}]}}}}`, kind, namespace, container)
	}
	prerequisites := map[string]string{
		"other.yaml": workload("Deployment", "other", "manager"),
		"role.yaml":  "{apiVersion: rbac.authorization.k8s.io/v1, kind: ClusterRole, metadata: {name: other}}",
	}

	// The project's DaemonSet is chosen, although a Deployment is usually preferred.
	p, err := renderWithPrerequisites(t, workload("DaemonSet", "own", "manager"), prerequisites)
	harness.Must(t, err)
	expect.Equal(t, "namespace of the operator", p.Pod.Namespace, "own")
	expect.Equal(t, "the operator has a ClusterRole", p.Summary().HasClusterRole, false)

	// The prerequisite is not used as a fallback either.
	_, err = renderWithPrerequisites(t, workload("ReplicaSet", "own", "manager"), prerequisites)
	wantErrorWith(t, err, "the manifests have no Deployment or DaemonSet")
}

func prerequisitesOf(p *project.Project) []*unstructured.Unstructured {
	isShipped := func(object *unstructured.Unstructured) bool { return p.PrerequisiteFile(object) == "" }
	return slices.DeleteFunc(slices.Clone(p.Objects), isShipped)
}

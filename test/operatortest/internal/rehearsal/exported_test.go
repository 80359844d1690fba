// SPDX-FileCopyrightText: The Wherry Authors
// SPDX-License-Identifier: Apache-2.0

package rehearsal

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/client-go/util/jsonpath"

	"github.com/wherry-dev/wherry/client"
)

func TestExportedPrerequisites(t *testing.T) {
	t.Parallel()
	p := newProject(t)
	exported, err := os.ReadFile(filepath.Join("testdata", "exported.yaml"))
	succeed(t, err)

	for range 2 { // make run applies them again to the same cluster
		m, err := renderWith(t, p.rendered, map[string]string{"exported.yaml": string(exported)})
		succeed(t, err)
		log, err := os.Create(filepath.Join(t.TempDir(), "log"))
		succeed(t, err)
		r, err := start(t.Context(), Options{Dir: example, DataDir: p.data, Log: io.MultiWriter(log, t.Output()), WithoutLeaderElection: true}, m)
		succeed(t, err)

		if err := awaitCollector(t.Context(), r); err != nil {
			t.Error(err)
		}
		for object := range m.prerequisiteFiles {
			if err := r.Wait(t.Context(), func(ctx context.Context) error { return hasWantedFields(ctx, r, object) }); err != nil {
				t.Errorf("%s: %v", describe(object), err)
			}
		}
		succeed(t, errors.Join(r.Stop(), log.Close()))

		text, err := os.ReadFile(log.Name())
		succeed(t, err)
		for object := range m.prerequisiteFiles {
			want, prefix := object.GetAnnotations()["warning"], "exported.yaml: "+describe(object)+" "
			if got := strings.Contains(string(text), prefix+want); got != (want != "") {
				t.Errorf("%s: the log has a warning: %v, want %q", describe(object), got, want)
			}
		}
	}
}

// awaitCollector returns when the garbage collector has deleted an object that is newer than the
// prerequisites.
func awaitCollector(ctx context.Context, r *Rehearsal) error {
	orphan := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "orphan",
		OwnerReferences: []metav1.OwnerReference{{APIVersion: "v1", Kind: "ConfigMap", Name: "gone", UID: "gone"}}}}
	if err := r.admin.Create(ctx, orphan); err != nil {
		return err
	}
	return r.Wait(ctx, func(ctx context.Context) error {
		if err := r.admin.Get(ctx, client.ObjectKeyFromObject(orphan), orphan); !apierrors.IsNotFound(err) {
			return errors.Join(errors.New("the orphan is not collected"), err)
		}
		return nil
	})
}

// hasWantedFields checks that the template in the annotation "print" gives the annotation "want".
func hasWantedFields(ctx context.Context, r *Rehearsal, object *unstructured.Unstructured) error {
	notes := object.GetAnnotations()
	if notes["want"] == "absent" {
		return nil
	}
	stored := &unstructured.Unstructured{}
	stored.SetGroupVersionKind(object.GroupVersionKind())
	template := jsonpath.New("print").AllowMissingKeys(true)
	if err := errors.Join(r.admin.Get(ctx, client.ObjectKeyFromObject(object), stored), template.Parse(notes["print"])); err != nil {
		return err
	}

	var got strings.Builder
	if err := template.Execute(&got, stored.Object); err != nil || got.String() != notes["want"] {
		return errors.Join(fmt.Errorf("%s is %q, want %q", notes["print"], &got, notes["want"]), err)
	}
	return nil
}

func TestMisspelledHeadlessServiceIsAnError(t *testing.T) {
	t.Parallel()
	const service = "{apiVersion: v1, kind: Service, metadata: {name: a}, spec: {clusterIP: none, ports: [{port: 80}]}}"
	m, err := renderWith(t, renderExample(t), map[string]string{"a.yaml": service})
	succeed(t, err)
	r, err := start(t.Context(), Options{Dir: example, Log: t.Output()}, m)
	if err == nil {
		succeed(t, r.Stop())
	}
	if err == nil || !strings.Contains(err.Error(), "a.yaml") || !strings.Contains(err.Error(), "clusterIP") {
		t.Errorf("got %v, want an error with a.yaml and clusterIP", err)
	}
}

func TestPrerequisiteIsNotTheOperator(t *testing.T) {
	const workload = "{apiVersion: apps/v1, kind: %s, metadata: {name: a, namespace: %s}, " +
		"spec: {template: {spec: {containers: [{name: %s}]}}}}"
	others := map[string]string{
		"other.yaml": fmt.Sprintf(workload, "Deployment", "other", "manager"),
		"role.yaml":  "{apiVersion: rbac.authorization.k8s.io/v1, kind: ClusterRole, metadata: {name: other}}",
	}

	m, err := renderWith(t, fmt.Sprintf(workload, "DaemonSet", "own", "manager"), others)
	succeed(t, err)
	if m.namespace != "own" {
		t.Errorf("the operator runs in the namespace %q, want own", m.namespace)
	}
	if m.summary().HasClusterRole {
		t.Error("the ClusterRole of a prerequisite counts as the operator's")
	}

	_, err = renderWith(t, fmt.Sprintf(workload, "Deployment", "own", "renamed"), others)
	if want := `with a container "manager"`; err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("without an operator: got %v, want %q", err, want)
	}
}
